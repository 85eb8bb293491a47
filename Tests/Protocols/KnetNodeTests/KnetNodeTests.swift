import EngineKit
import KnetNode
import Testing
import TotemSecurity
import TotemWire
import WireFormat

@Suite struct KnetLinkTests {
    @Test func linksComeUpAndFindThePathMTU() throws {
        let network = try KnetNetwork(3)
        network.startAll()
        network.run(.milliseconds(300))
        let status = try #require(network.hosts[1]).status
        #expect(status.map(\.host) == [2, 3])
        for link in status {
            #expect(link.isUp)
            #expect(link.latency == KnetNetwork.latency * 2)
            #expect(link.pathMTU == 1500)
            #expect(link.packetSize == 1446)
        }
    }

    @Test func aLinkIsDownAfterTheTimeoutAndComesBack() throws {
        let network = try KnetNetwork(2)
        network.startAll()
        // The last pings are of 750 ms.
        network.run(.milliseconds(900))
        network.fate = { _ in 0 }
        network.run(.milliseconds(300))
        #expect(network.changes[1] == [true])
        network.run(.milliseconds(100))
        #expect(network.changes[1] == [true, false])
        #expect(!network.send([1], from: 1))
        network.fate = { _ in 1 }
        network.run(.seconds(1))
        #expect(network.changes[1] == [true, false, true])
        #expect(network.send([1], from: 1))
    }

    /// A restarted relay restarts its knet hosts, and a ring cannot wait for three pings.
    @Test(arguments: [100, 600, 3000], [1, 2]) func aHostThatResumesIsHeardAtOnce(_ milliseconds: Int64, _ links: Int)
        throws
    {
        let network = try KnetNetwork(2, links: links)
        network.startAll()
        network.run(.milliseconds(990))
        #expect(network.send([1], from: 2))
        network.remove(2)
        network.run(.milliseconds(milliseconds))
        #expect(try #require(network.hosts[1]).status.allSatisfy { $0.isUp == (milliseconds == 100) })
        try network.add(KnetNetwork.configuration(2, of: 2, links: links))
        network.resume(2)
        network.run(.milliseconds(1))
        #expect(network.send([2], from: 1) && network.send([3], from: 2))
        let changes = network.changes
        network.run(.seconds(2))
        #expect(network.deliveries[1]?.map(\.bytes) == [[1], [3]] && network.deliveries[2]?.map(\.bytes) == [[2]])
        #expect(network.changes == changes && network.refusals.isEmpty)
    }

    @Test(arguments: [true, false]) func aHastenedLinkComesUpWithOnePing(isHastened: Bool) throws {
        let network = try KnetNetwork(2)
        network.startAll()
        network.run(.seconds(1))
        network.remove(2)
        network.run(.seconds(3))
        try network.add(KnetNetwork.configuration(2, of: 2))
        if isHastened { network.hastenLinks(of: 2) }
        network.start(2)
        for _ in 1...2 {
            network.run(KnetNetwork.timers.pingInterval + KnetNetwork.latency * 2)
            #expect(try #require(network.hosts[1]).status.map(\.isUp) == [isHastened])
            network.fate = { _ in 0 }
            network.run(.seconds(1))
            network.fate = { _ in 1 }
        }
    }

    @Test func aHostThatPingsAheadNeedsNoTimerAndPingsAtMostTwiceAsOften() throws {
        let network = try KnetNetwork(2)
        network.startAll()
        network.run(.seconds(2))
        network.sent = []
        let step = KnetNetwork.timers.pingInterval / 5
        for _ in 0..<50 {
            network.pingAhead(1, by: .seconds(10))
            #expect(try #require(network.hosts[1]?.nextDeadline) > network.now + step)
            network.run(step)
        }
        #expect(10...20 ~= network.sent.count { $0.source == 1 && $0.bytes[1] == KnetPacketKind.ping.rawValue })
        #expect(network.changes[1] == [true] && network.changes[2] == [true])
    }

    /// Under load pongs wait behind data, and may come too late.
    @Test func dataIsASignOfLife() throws {
        let network = try KnetNetwork(2)
        network.startAll()
        network.run(.seconds(1))
        network.fate = { $0.bytes[1] == KnetPacketKind.pong.rawValue ? 0 : 1 }
        for count in 0..<20 {
            for host: UInt16 in 1...2 { #expect(network.send([UInt8(count)], from: host)) }
            network.run(.milliseconds(100))
        }
        #expect(network.changes[1] == [true])
        network.run(.seconds(1))
        #expect(network.changes[1] == [true, false])
    }

    /// The interfaces have an MTU of 1500, but a router on the path has less.
    @Test(arguments: [576, 1000, 1400, 1492])
    func aSmallerPathMTUIsFound(_ mtu: Int) throws {
        let network = try KnetNetwork(2)
        network.mtus[0] = mtu
        network.startAll()
        network.run(.seconds(1))
        // Small packets get through during path MTU discovery.
        #expect(network.send(message(5000), from: 1))
        network.run(.seconds(15))
        #expect(network.send(message(5001), from: 1))
        network.run(.milliseconds(1))
        #expect(network.deliveries[2]?.map(\.bytes.count) == [5000, 5001])
        let found = try #require(network.hosts[1]?.status.first).pathMTU
        #expect(found <= mtu && found > mtu - 17)
    }

    /// As over loopback, where everything comes through.
    @Test func largerProbesThanTheInterfaceTakesAreRefused() throws {
        let network = try KnetNetwork(2)
        network.mtus[0] = 65_535
        var configuration = KnetNetwork.configuration(1, of: 2)
        configuration.links[0].interfaceMTU = 9000
        try network.add(configuration)
        network.startAll()
        network.run(.seconds(1))
        let found = try #require(network.hosts[1]?.status.first).pathMTU
        #expect(found <= 1500 && found > 1483)
    }

    /// The host reports an interface's new MTU, but nothing reports a router's.
    @Test(arguments: [false, true])
    func aPathThatShrinksIsFoundAgain(_ isInterface: Bool) throws {
        let network = try KnetNetwork(2)
        network.startAll()
        network.run(.seconds(1))
        network.mtus[0] = 1400
        if isInterface {
            for host: UInt16 in 1...2 { try network.setInterfaceMTU(1400, of: host) }
            #expect(network.hosts[1]?.status.first?.pathMTU == 1400)
        } else {
            network.run(KnetTimers(token: .seconds(1)).pathMTUInterval + .seconds(2))
        }
        // Immediately, before path MTU discovery has finished.
        #expect(network.send(message(5000), from: 1))
        network.run(.seconds(15))
        #expect(network.send(message(5001), from: 1))
        network.run(.milliseconds(1))
        #expect(network.deliveries[2]?.map(\.bytes.count) == [5000, 5001])
        let found = try #require(network.hosts[1]?.status.first).pathMTU
        #expect(found <= 1400 && found > 1383)
        #expect(throws: KnetConfiguration.Failure.interfaceMTU(100)) { try network.setInterfaceMTU(100, of: 1) }
    }

    @Test func impossibleConfigurationsAreRefused() throws {
        let good = KnetNetwork.configuration(1, of: 2)
        func failure(_ change: (inout KnetConfiguration) -> Void) -> KnetConfiguration.Failure? {
            var configuration = good
            change(&configuration)
            return #expect(throws: KnetConfiguration.Failure.self) {
                try KnetNode(configuration: configuration, salts: RandomSource(seed: 1))
            }
        }
        #expect(
            failure { $0.peers[0].links = (0..<9).map { KnetNetwork.endpoint(2, link: $0) } }
                == .links(host: 2, count: 9)
        )
        #expect(failure { $0.peers[0].links = [] } == .links(host: 2, count: 0))
        #expect(failure { $0.links = [] } == .links(host: 2, count: 1))
        let endpoint = KnetNetwork.endpoint(2)
        #expect(failure { $0.peers[0].links = [endpoint, endpoint] } == .repeatedEndpoint(host: 2, endpoint))
        #expect(failure { $0.peers[0].id = 1 } == .repeatedHost(1))
        #expect(failure { $0.links[0].interfaceMTU = 500 } == .interfaceMTU(500))
    }

    @Test func thoseWhoStayKeepTheirLinks() throws {
        var node = try KnetNode(configuration: KnetNetwork.configuration(1, of: 3), salts: RandomSource(seed: 1))
        var effects = KnetNode.Output()
        node.beginAnew(at: .zero, into: &effects)
        try node.setPeers(KnetNetwork.configuration(1, of: 4).peers)
        #expect(node.status.map(\.host) == [2, 3, 4])
        #expect(throws: KnetConfiguration.Failure.repeatedHost(1)) {
            try node.setPeers(KnetNetwork.configuration(2, of: 2).peers)
        }
        #expect(node.status.count == 3)
    }
}

@Suite struct KnetMessageTests {
    static let lengths = [1, 1445, 1446, 1447, 2892, 2893, 60_000, 65_536]

    @Test func everyoneGetsEveryMessageOnce() throws {
        let network = try KnetNetwork(3)
        network.startAll()
        network.run(.seconds(1))
        network.fate = { _ in 2 }
        for length in Self.lengths { #expect(network.send(message(length), from: 1)) }
        #expect(network.send([7], from: 2, to: .host(3)))
        network.run(.milliseconds(10))
        let expected = Self.lengths.map { KnetNetwork.Delivery(from: 1, bytes: message($0)) }
        #expect(network.deliveries[2] == expected)
        #expect(network.deliveries[3] == expected + [KnetNetwork.Delivery(from: 2, bytes: [7])])
        #expect(network.refusals.isEmpty)
        #expect(!network.send([], from: 1))
        #expect(!network.send(message(65_537), from: 1))
        #expect(!network.send([1], from: 1, to: .host(9)))
    }

    @Test func fragmentsMayComeInAnyOrder() throws {
        let network = try KnetNetwork(2)
        network.startAll()
        network.run(.seconds(1))
        network.fate = { _ in 0 }
        for seed in 0..<20 {
            var random = RandomSource(seed: UInt64(seed))
            network.sent = []
            network.send(message(20_000, UInt64(seed)), from: 1)
            for datagram in network.sent.shuffled(using: &random) {
                network.give(datagram.bytes, to: 2, from: KnetNetwork.endpoint(1))
            }
            #expect(network.deliveries[2]?.last?.bytes == message(20_000, UInt64(seed)))
        }
        #expect(network.deliveries[2]?.count == 20)
    }

    /// The caller decompresses them.
    @Test func compressedMessagesAreToldApart() throws {
        let network = try KnetNetwork(2)
        network.startAll()
        network.run(.seconds(1))
        var data = KnetData()
        for (sequence, compression) in [KnetCompression.zlib, .zstd, .none].enumerated() {
            (data.sequence, data.compression) = (UInt16(sequence + 1), compression.rawValue)
            network.give(
                try KnetPacket(node: 1, .data(data)).bytes(payload: [42]),
                to: 2,
                from: KnetNetwork.endpoint(1)
            )
        }
        #expect(network.compressed == [.zlib, .zstd])
        #expect(network.deliveries[2]?.map(\.bytes) == [[42]])
    }

    @Test func numbersGoRoundAndAreToldOnTheWay() throws {
        let network = try KnetNetwork(2)
        network.startAll()
        network.run(.seconds(1))
        network.sent = []
        for count in 1...70_000 {
            network.send([UInt8(truncatingIfNeeded: count)], from: 1)
            if count % 100 == 0 { network.run(.milliseconds(1)) }
        }
        #expect(network.deliveries[2]?.count == 70_000)
        let untimed = network.sent.filter { $0.bytes[1] == 0x81 && $0.bytes[25] == 0 }.map {
            Int($0.bytes[23]) << 8 | Int($0.bytes[24])
        }
        #expect(untimed == (1...8).map { $0 * 8191 })
    }

    /// Regardless of how many messages the host had sent, and of which process takes over its id.
    @Test(arguments: [0, 1, 5, 300])
    func aHostThatBeginsAnewIsHeard(_ earlier: Int) throws {
        let network = try KnetNetwork(3)
        network.startAll()
        network.run(.seconds(1))
        for count in 0..<earlier { network.send(message(10, UInt64(count)), from: 1) }
        network.run(.milliseconds(1))
        // Before its peers detect its absence.
        try network.add(KnetNetwork.configuration(1, of: 3))
        network.start(1)
        network.run(.milliseconds(300))
        network.deliveries = [:]
        #expect(network.send([42], from: 1))
        network.run(.milliseconds(1))
        #expect(network.deliveries[2] == [KnetNetwork.Delivery(from: 1, bytes: [42])])
        #expect(network.deliveries[3] == [KnetNetwork.Delivery(from: 1, bytes: [42])])
        #expect(network.changes[2] == [true, true])
    }

    /// A daemon that takes over the id starts with message 1 and a ping with number 0, which has no effect on a peer
    /// that has already seen one.
    @Test(arguments: [false, true])
    func aHostIsHandedOver(_ isAnnounced: Bool) throws {
        let network = try KnetNetwork(2)
        network.startAll()
        network.run(.seconds(1))
        for count: UInt8 in 1...3 { network.send([count], from: 1) }
        if isAnnounced { network.start(1) }
        network.run(.milliseconds(1))
        network.remove(1)
        network.deliveries = [:]
        var ping = KnetPing()
        ping.timed = 1
        var data = KnetData()
        data.sequence = 1
        for packet in [
            try KnetPacket(node: 1, .ping(ping)).bytes(), try KnetPacket(node: 1, .data(data)).bytes(payload: [42]),
        ] {
            network.give(packet, to: 2, from: KnetNetwork.endpoint(1))
        }
        #expect(network.deliveries[2]?.map(\.bytes) == (isAnnounced ? [[42]] : nil))
    }

    /// A lost packet must not leave a peer with a stale duplicate window.
    @Test func aNewBeginningIsToldUntilItIsAnswered() throws {
        for lost in 0..<4 {
            let network = try KnetNetwork(2)
            network.startAll()
            network.run(.seconds(1))
            network.send([1], from: 1)
            network.run(.milliseconds(1))
            try network.add(KnetNetwork.configuration(1, of: 2))
            var count = 0
            network.fate = { _ in
                count += 1
                return count == lost + 1 ? 0 : 1
            }
            network.start(1)
            network.run(.seconds(1))
            #expect(network.send([2], from: 1))
            network.run(.milliseconds(1))
            #expect(network.deliveries[2]?.map(\.bytes) == [[1], [2]], "lost \(lost)")
        }
    }
}
