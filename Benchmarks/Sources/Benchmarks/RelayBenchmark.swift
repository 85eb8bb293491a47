import EngineKit
import RingRelay
import TotemWire
import WireFormat

/// The relay engine's cost per rewritten packet, in a small and a large ring.
struct RelayBenchmark {
    /// The allowed cost of a packet with 32 nodes, relative to 3.
    private static let limit = 1.5
    private static let port: UInt16 = 5408

    private let nodes: [RelayNode]
    // The same ring id in both dialects.
    private let numberedRing: RingID
    private let addressedRing: AddressedRingID

    static func run(_ report: inout Report) {
        do throws(WireError) {
            let few = try RelayBenchmark(nodes: 3).measure(&report)
            let many = try RelayBenchmark(nodes: 32).measure(&report)
            for ((name, few), (_, many)) in zip(few, many) {
                let ratio = many.nanoseconds / few.nanoseconds
                print("\(name): among 3 nodes \(few); among 32 \(many); ratio \(rounded(ratio, 2))")
                if ratio > limit {
                    report.fail("\(name): among 32 nodes it costs \(rounded(ratio, 1)) times as much as among 3")
                }
            }
        } catch {
            report.fail("a packet of the relay's benchmark cannot be written: \(error)")
        }
    }

    private init(nodes count: UInt32) {
        nodes = (1...count).map { RelayNode(id: $0, address: IPAddress(ipv4: 0x0A00_0000 + $0), name: "node\($0)") }
        numberedRing = RingID(representative: 1, sequence: 8)
        addressedRing = AddressedRingID(representative: TotemIPAddress(nodeID: 1, nodes[0].address), sequence: 8)
    }

    /// The relay runs on the last node, and the node before it is old: the worst case for a linear search.
    private func measure(_ report: inout Report) throws(WireError) -> [(String, Measurement)] {
        let (own, peer) = (nodes[nodes.count - 1], nodes[nodes.count - 2])
        var engine = RelayEngine(RelayConfiguration(node: own.id, nodes: nodes, relayPort: Self.port))
        var effects = RelayEffects()
        let old = Endpoint(peer.address, 5405)
        let now = Instant(nanoseconds: 1_000_000_000)
        engine.start(at: now, into: &effects)
        effects.removeAll()

        var results: [(String, Measurement)] = []
        func rate(_ name: String, _ datagram: [UInt8], isFromDaemon: Bool) {
            let measurement = Measurement.of(300_000) { _ in
                datagram.withUnsafeBytes {
                    if isFromDaemon {
                        engine.receiveFromDaemon($0, to: peer.id, at: now, into: &effects)
                    } else {
                        engine.receiveOld($0, from: old, at: now, into: &effects)
                    }
                }
                engine.finishTurn(at: now, into: &effects)
                let count = effects.effects.count
                effects.removeAll()
                return UInt64(count)
            }
            results.append((name, measurement))
            if measurement.allocations > 0.01 { report.fail("\(name): it allocates") }
        }
        rate(
            "message of corosync 2 rewritten for corosync 3",
            try message(Corosync2.self, from: peer, in: addressedRing),
            isFromDaemon: false
        )
        rate(
            "token of corosync 2 rewritten for corosync 3",
            try token(Corosync2.self, from: peer, in: addressedRing),
            isFromDaemon: false
        )
        rate(
            "message of corosync 3 rewritten for corosync 2",
            try message(Corosync3.self, from: own, in: numberedRing),
            isFromDaemon: true
        )
        rate(
            "token of corosync 3 rewritten for corosync 2",
            try token(Corosync3.self, from: own, in: numberedRing),
            isFromDaemon: true
        )
        let counters = engine.counters
        if counters.refused > 0 || counters.upgraded == 0 || counters.downgraded == 0 {
            report.fail("the relay refuses packets of its benchmark")
        }
        return results
    }

    private func message<Dialect: TotemDialect>(
        _ dialect: Dialect.Type,
        from node: RelayNode,
        in ring: Dialect.Ring
    ) throws(WireError) -> [UInt8] {
        var mcast = Mcast<Dialect>()
        mcast.header.type = TotemMessageKind.mcast.rawValue
        mcast.header.setSender(node.id)
        mcast.systemFrom = Dialect.Address(nodeID: node.id, at: [node.address])
        (mcast.sequence, mcast.thisSequence, mcast.nodeID, mcast.ring) = (9, 9, node.id, ring)
        var packet = ProcessGroupPacket()
        packet.messageLengths = [200]
        return try mcast.bytes(payload: packet.bytes(payload: [UInt8](repeating: 7, count: 200)))
    }

    private func token<Dialect: TotemDialect>(
        _ dialect: Dialect.Type,
        from node: RelayNode,
        in ring: Dialect.Ring
    ) throws(WireError) -> [UInt8] {
        var token = OrfToken<Dialect>()
        token.header.type = TotemMessageKind.token.rawValue
        token.header.setSender(node.id)
        token.ring = ring
        return try token.bytes()
    }
}
