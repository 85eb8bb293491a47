import EngineKit
import KnetNode
import Testing
import TotemWire
import WireFormat

/// Hosts with several links to each other.
@Suite struct KnetLinkModeTests {
    /// Links over which messages went since `network.sent` was emptied, in order.
    private func links(_ network: KnetNetwork) -> [Int] {
        network.sent.filter { $0.bytes[1] == KnetPacketKind.data.rawValue }.map(\.link)
    }

    private func network(_ links: Int, _ mode: KnetLinkMode, priorities: [UInt8] = []) throws -> KnetNetwork {
        let network = try KnetNetwork(2, links: links, mode)
        for host: UInt16 in 1...2 {
            var configuration = KnetNetwork.configuration(host, of: 2, links: links, mode)
            for (link, priority) in priorities.enumerated() { configuration.links[link].priority = priority }
            try network.add(configuration)
        }
        network.startAll()
        network.run(.seconds(1))
        network.sent = []
        return network
    }

    @Test(arguments: [
        (KnetLinkMode.passive, [0, 0, 0, 0]), (.active, [0, 1, 2, 0, 1, 2, 0, 1, 2, 0, 1, 2]),
        (.roundRobin, [0, 1, 2, 0]),
    ])
    func messagesTakeTheirLinks(_ mode: KnetLinkMode, _ expected: [Int]) throws {
        let network = try network(3, mode)
        for count in 0..<4 { #expect(network.send([UInt8(count)], from: 1)) }
        network.run(.milliseconds(1))
        #expect(links(network) == expected)
        // A message that arrives over several links is delivered once.
        #expect(network.deliveries[2]?.map(\.bytes) == [[0], [1], [2], [3]])
        #expect(network.refusals.isEmpty)
    }

    /// Fragments of a message stay together, as in libknet.
    @Test func aMessageTakesOneLinkByTurns() throws {
        let network = try network(2, .roundRobin)
        for _ in 0..<2 { #expect(network.send(message(5000), from: 1)) }
        #expect(links(network) == [0, 0, 0, 0, 1, 1, 1, 1])
    }

    @Test func theLinkWithTheHighestPriorityIsTaken() throws {
        let network = try network(3, .passive, priorities: [1, 7, 7])
        #expect(network.send([1], from: 1))
        network.fate = { $0.link == 1 ? 0 : 1 }
        network.run(.seconds(1))
        #expect(network.send([2], from: 1))
        network.fate = { $0.link == 0 ? 1 : 0 }
        network.run(.seconds(1))
        #expect(network.send([3], from: 1))
        network.fate = { _ in 1 }
        network.run(.seconds(1))
        #expect(network.send([4], from: 1))
        #expect(links(network) == [1, 2, 0, 1])
    }

    /// A link failure loses only the messages sent before its detection, and none in `active` mode.
    @Test(arguments: KnetLinkMode.allCases)
    func aLinkIsCutAndComesBackUnderTraffic(_ mode: KnetLinkMode) throws {
        let network = try network(2, mode)
        func exchange() {
            network.deliveries = [:]
            for count in 0..<100 {
                for host: UInt16 in 1...2 { #expect(network.send(message(3000, UInt64(count)), from: host)) }
                network.run(.milliseconds(10))
            }
        }
        for link in 0..<2 {
            network.fate = { $0.link == link ? 0 : 1 }
            exchange()
            if mode == .active { #expect(network.deliveries[2]?.count == 100) }
            exchange()
            #expect(network.deliveries[1]?.count == 100 && network.deliveries[2]?.count == 100)
            let status = try #require(network.hosts[1]).status
            #expect(status.map(\.isUp) == [link == 1, link == 0])
            network.fate = { _ in 1 }
            exchange()
            #expect(network.deliveries[1]?.count == 100 && network.deliveries[2]?.count == 100)
            #expect(network.hosts[1]?.status.allSatisfy(\.isUp) == true)
        }
    }

    /// While a new link is being probed, its pings must not clear the peer's duplicate window.
    @Test func aLinkThatComesLateDisturbsNobody() throws {
        let network = try KnetNetwork(2, links: 2, .active)
        network.fate = { $0.link == 1 ? 0 : 1 }
        network.startAll()
        network.run(.seconds(1))
        for count in 0..<300 {
            if count == 100 { network.fate = { _ in 1 } }
            #expect(network.send(message(3000, UInt64(count)), from: 1))
            network.run(.milliseconds(5))
        }
        #expect(network.deliveries[2]?.map(\.bytes) == (0..<300).map { message(3000, UInt64($0)) })
        #expect(network.hosts[1]?.status.map(\.isUp) == [true, true])
    }

    /// The smaller MTU applies to messages that use both links.
    @Test func linksHaveTheirOwnPathMTU() throws {
        let network = try KnetNetwork(2, links: 2, .active)
        for host: UInt16 in 1...2 {
            var configuration = KnetNetwork.configuration(host, of: 2, links: 2, .active)
            configuration.links[0].interfaceMTU = 9000
            try network.add(configuration)
        }
        network.mtus[0] = 9000
        network.startAll()
        network.run(.seconds(1))
        #expect(network.hosts[1]?.status.map(\.pathMTU) == [9000, 1500])
        #expect(network.send(message(8000), from: 1))
        network.run(.milliseconds(1))
        #expect(network.deliveries[2]?.map(\.bytes.count) == [8000])
        network.fate = { $0.link == 1 ? 0 : 1 }
        network.run(.seconds(1))
        network.sent = []
        #expect(network.send(message(8000), from: 1))
        #expect(links(network) == [0])
    }

    /// Both ends add a link at run time, without interrupting traffic on the other links.
    @Test func linksAreAddedAndRemoved() throws {
        let network = try KnetNetwork(2)
        network.startAll()
        network.run(.seconds(1))
        for links in [2, 1] {
            for host: UInt16 in 1...2 {
                try network.setPeers(KnetNetwork.configuration(host, of: 2, links: links).peers, of: host)
            }
            #expect(network.send([UInt8(links)], from: 1))
            network.run(.seconds(1))
            #expect(network.hosts[1]?.status.map(\.isUp) == Array(repeating: true, count: links))
        }
        #expect(network.deliveries[2]?.map(\.bytes) == [[2], [1]])
        #expect(network.changes[1] == [true, true])
    }
}
