import Captures
import Configuration
import Logging
import TestSupport
import Testing
import TotemNode
import TotemWire
import WireFormat

@testable import ClusterTransport

@Suite struct TotemSocketsTests {
    /// Each test has its own site.
    private let site: LoopbackSite

    init() throws { site = try LoopbackSite() }

    /// The udpu packets that node 2 sends in a ring of nodes 1 to 4, in order: the last byte of the target's address,
    /// and the payload.
    private func sent(_ body: (TotemSockets) -> Void) throws -> [String] {
        let folder = try TemporaryFolder()
        let path = "\(folder.path)/sent.pcap"
        var peers: [UInt32: Endpoint] = [:]
        for id in 1...4 as ClosedRange<UInt32> { peers[id] = Endpoint(site.address(Int(id)), site.totemPort) }
        let local = try #require(peers[2])
        // The capture is complete once its recorder has been released.
        do {
            let sockets = try TotemSockets(
                .corosync3,
                local: local,
                interface: try NetworkInterface.holding(local.address).interface,
                group: nil,
                hops: 1,
                peers: peers,
                nodeID: 2,
                isSealed: false,
                recorder: try PacketRecorder(path: path, direction: .sent, logger: Logger(label: "test"))
            )
            body(sockets)
            sockets.flush()
        }
        return try CaptureFile.datagrams(atPath: path).map { datagram in
            let target = (datagram.destination.address.ipv4Number ?? 0) & 0xFF
            return "\(target) \(String(decoding: datagram.payload, as: UTF8.self))"
        }
    }

    private func send(_ text: String, to destination: TotemDestination, through sockets: TotemSockets) {
        Array(text.utf8).withUnsafeBytes { sockets.send($0, to: destination, members: [1, 2, 3, 4]) }
    }

    @Test func theTokenFollowsTheNextMembersCopyOfAMessage() throws {
        let order = try sent { sockets in
            send("message", to: .members, through: sockets)
            send("token", to: .node(3), through: sockets)
        }
        #expect(order == ["3 message", "3 token", "4 message", "1 message"])
    }

    @Test func behindABurstTheTokenComesLast() throws {
        let order = try sent { sockets in
            for text in ["first", "second"] { send(text, to: .members, through: sockets) }
            send("token", to: .node(3), through: sockets)
        }
        #expect(order == ["3 first", "3 second", "4 first", "4 second", "1 first", "1 second", "3 token"])
    }

    /// Packets of equal length pass through the kernel as one batch, and are separated again at the receiver.
    @Test(arguments: [false, true]) func whatIsSentArrivesInOrder(viaGroup: Bool) throws {
        var peers: [UInt32: Endpoint] = [:]
        for id in 1...2 as ClosedRange<UInt32> { peers[id] = Endpoint(site.address(Int(id)), site.totemPort) }
        let interface = try NetworkInterface.holding(site.address(1)).interface
        let group = viaGroup ? Endpoint(IPAddress(ipv4: 0xEFC0_4D32), site.totemPort) : nil
        let sockets = try (1...2).map { id in
            try TotemSockets(
                .corosync3,
                local: try #require(peers[id]),
                interface: interface,
                group: group,
                hops: 1,
                peers: peers,
                nodeID: id,
                isSealed: false,
                recorder: nil
            )
        }
        // More than one batch holds, which forces an early flush.
        let sizes = (0..<300).map { $0 % 10 == 9 ? 100 : 1400 }
        for (number, size) in sizes.enumerated() {
            let packet = [UInt8](repeating: UInt8(truncatingIfNeeded: number), count: size)
            packet.withUnsafeBytes { sockets[0].send($0, to: .members, members: [1, 2]) }
        }
        sockets[0].flush()
        var received: [[UInt8]] = []
        var count = -1
        while count != received.count {
            count = received.count
            sockets[1].receive(viaGroup: viaGroup, inOrder: true) { datagram, _, _ in received.append(Array(datagram)) }
        }
        #expect(received.map(\.count) == sizes)
        #expect(received.map { $0.first } == sizes.indices.map { UInt8(truncatingIfNeeded: $0) })
        #expect(sockets[0].sent == 300 && sockets[0].failed == 0)
    }

    @Test func recordersAreFound() {
        let title = "sk               RefCnt Type Proto  Iface R Rmem   User   Inode\n"
        #expect(!PacketTaps.names(recorderIn: title) && !PacketTaps.names(recorderIn: ""))
        // lldpd, then tcpdump.
        let others = title + "0000000000000000 3      3    88cc   2     1 0      0      21233\n"
        #expect(!PacketTaps.names(recorderIn: others))
        #expect(
            PacketTaps.names(recorderIn: others + "0000000000000000 3      3    0003   0     1 0      0      40713\n")
        )
    }

    @Test func nothingElseOvertakesAMessage() throws {
        let order = try sent { sockets in
            send("message", to: .members, through: sockets)
            send("answer", to: .node(4), through: sockets)
        }
        #expect(order == ["3 message", "4 message", "1 message", "4 answer"])
    }
}
