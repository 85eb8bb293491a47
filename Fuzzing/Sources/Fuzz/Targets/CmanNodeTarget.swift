import CmanNode
import CmanWire
import EngineKit
import Simulation
import WireFormat

/// Feeds a legacy cluster datagrams from members and non-members, time, and commands. Afterwards no node may hang. If
/// all datagrams came from non-members that were not admitted, the cluster must be unchanged.
struct CmanNodeTarget: FuzzTarget {
    private typealias Cluster = FuzzedCluster<CmanNode>

    private static let group = Endpoint(IPAddress(ipv4: 0x0A4D_01FF), 6809)

    /// The addresses in the captures. Non-members use the addresses after the last member's.
    private static func endpoint(_ number: Int) -> Endpoint {
        Endpoint(IPAddress(ipv4: 0x0A4D_0101 + UInt32(number)), 6809)
    }

    private static func cluster(of engines: [CmanNode], since time: Instant) -> Cluster {
        Cluster(engines, at: (0..<size).map(endpoint), group: group, start: time) { destination, _, _ in
            switch destination {
            case .group: [group]
            case .endpoint(let endpoint, _): [endpoint]
            }
        }
    }

    private static let size = 3

    /// A three-node cluster that is formed once, and its current time.
    private static let formed: (engines: [CmanNode], time: Instant) = {
        let engines = (1...size).map { number in
            var configuration = CmanConfiguration(
                clusterName: "lctest",
                nodeName: "node\(number)",
                addresses: [endpoint(number - 1)]
            )
            configuration.wantedNodeID = UInt32(number)
            configuration.expectedVotes = 3
            configuration.mayFormCluster = number == 1
            configuration.listeningPorts = [5, 11]
            configuration.heldPorts = [12]
            return CmanNode(configuration: configuration, seed: UInt64(number))
        }
        let cluster = CmanNodeTarget.cluster(of: engines, since: Instant(nanoseconds: 1_000_000_000))
        for host in 0..<size {
            cluster.cluster.command(host) { engine, now, effects in engine.join(at: now, into: &effects) }
        }
        cluster.run(for: .seconds(60))
        guard isWhole(cluster) else { fatalError("three nodes form no cluster") }
        return (cluster.engines, cluster.cluster.now)
    }()

    private static func isWhole(_ cluster: Cluster) -> Bool {
        cluster.engines.allSatisfy {
            $0.state == .member && $0.members.filter { $0.state == .member }.map(\.id) == [1, 2, 3]
        }
    }

    /// Pauses between two steps.
    private static let pauses: [Interval] = [.zero, .milliseconds(1), .seconds(1), .seconds(12)]

    /// The first byte selects whether only non-members send. Each step has a byte for the sender, the fields to fill in
    /// and the pause, a byte for the target or the command, and a datagram.
    func run(_ input: UnsafeRawBufferPointer) {
        var choices = ChoiceReader(input)
        let hasOnlyStrangers = choices.choice(2) == 0
        let cluster = Self.cluster(of: Self.formed.engines, since: Self.formed.time)
        for (number, step) in PacketRun(choices.rest).prefix(100).enumerated() {
            var choices = ChoiceReader(step)
            let kind = choices.choice(256)
            let argument = choices.choice(256)
            if kind & 0x80 != 0, !hasOnlyStrangers {
                command(argument, cluster.cluster, kind % Self.size, choices.rest)
            } else {
                let datagram = complete(Array(choices.rest), number, kind, cluster)
                let source = hasOnlyStrangers ? Self.size + kind % 2 : kind % 4
                cluster.inject(datagram, from: Self.endpoint(source), to: argument < Self.size ? argument : nil)
            }
            cluster.run(for: Self.pauses[kind >> 4 & 3])
        }
        cluster.run(for: .seconds(600))
        for (host, engine) in cluster.engines.enumerated() {
            if engine.isInTransition { fatalError("host \(host) hangs in \(engine.state)") }
            if engine.queuedMessages > 0, engine.quorum.isQuorate { fatalError("host \(host) still waits to send") }
        }
        if hasOnlyStrangers, !Self.isWhole(cluster), cluster.engines.allSatisfy({ $0.members.count <= Self.size }) {
            fatalError("a stranger broke the cluster: \(cluster.engines.map { "\($0.state)" })")
        }
    }

    /// Fills in the cluster number and, if selected, a new sequence number and an acknowledgement of the last message
    /// sent.
    private func complete(_ datagram: [UInt8], _ number: Int, _ kind: Int, _ cluster: Cluster) -> [UInt8] {
        guard datagram.count >= 8 else { return datagram }
        var datagram = datagram
        let sequence = 40_000 + number
        if kind & 4 != 0 { datagram.replaceSubrange(2..<4, with: [UInt8(sequence & 0xFF), UInt8(sequence >> 8)]) }
        if kind & 8 != 0, cluster.lastSent.count > 4 { datagram.replaceSubrange(4..<6, with: cluster.lastSent[2..<4]) }
        let cluster = cmanClusterNumber("lctest".utf8)
        datagram.replaceSubrange(6..<8, with: [UInt8(cluster & 0xFF), UInt8(cluster >> 8)])
        return datagram
    }

    private func command(
        _ number: Int,
        _ cluster: EngineCluster<CmanNode>,
        _ host: Int,
        _ payload: UnsafeRawBufferPointer
    ) {
        cluster.command(host) { engine, now, effects in
            let value = payload.first ?? 0
            let node = UInt32(value % 4)
            switch number % 11 {
            case 0: engine.leave(removed: value % 2 == 1, at: now, into: &effects)
            case 1: engine.join(at: now, into: &effects)
            case 2: _ = try? engine.send(payload, from: 11, to: 11, node: node, at: now, into: &effects)
            case 3: engine.kill(node: node, at: now, into: &effects)
            case 4: engine.probeListener(node: node, port: value, at: now, into: &effects)
            case 5: engine.enterBarrier(name: "b", count: Int(value % 4), timeout: .seconds(5), at: now, into: &effects)
            case 6: engine.closePort(value, at: now, into: &effects)
            case 7: engine.openPort(value)
            case 8: engine.pollQuorumDevice(votes: value, at: now, into: &effects)
            case 9:
                engine.reconfigure(
                    CmanParameter.allCases[Int(value % 3)],
                    value: UInt32(value),
                    at: now,
                    into: &effects
                )
            default: engine.acknowledge(CmanTag(UInt64(value)), at: now, into: &effects)
            }
        }
    }
}
