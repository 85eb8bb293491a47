import EngineKit
import Simulation
import TotemNode
import TotemWire
import WireFormat

/// Feeds arbitrary datagrams to an unencrypted three-processor ring of any generation. Afterwards the ring must
/// re-form.
struct TotemNodeTarget: FuzzTarget {
    private let rings: [any FuzzedRing] = [
        Ring<OpenAIS2005>(), Ring<OpenAIS080>(), Ring<Corosync1>(), Ring<Corosync2>(), Ring<Corosync3>(),
    ]

    func run(_ input: UnsafeRawBufferPointer) {
        var choices = ChoiceReader(input)
        choices.choice(of: rings).run(choices.rest)
    }

    /// For each generation, the traffic of its ring in normal operation and while it loses a processor.
    func seeds() -> [[UInt8]] {
        rings.enumerated().map {
            [UInt8($0.offset)]
                + PacketRun.bytes(of: $0.element.conversation().map { [UInt8($0.host), 3] + $0.datagram })
        }
    }
}

private protocol FuzzedRing: Sendable {
    func run(_ input: UnsafeRawBufferPointer)
    func conversation() -> [(host: Int, datagram: [UInt8])]
}

private struct Ring<Dialect: TotemDialect>: FuzzedRing {
    private typealias Cluster = FuzzedCluster<TotemNode<Dialect>>

    private static var stranger: Endpoint { Endpoint(IPAddress(ipv4: 0x0A09_0001), RingTransport.port) }

    private let ring: RingTransport
    private let engines: [TotemNode<Dialect>]
    private let time: Instant

    private static func cluster(of engines: [TotemNode<Dialect>], on ring: RingTransport, since time: Instant)
        -> Cluster
    {
        let cluster = Cluster(engines, at: ring.nodeIDs.map(ring.endpoint), group: RingTransport.group, start: time) {
            destination,
            engine,
            host in
            ring.targets(of: destination, from: ring.nodeIDs[host], members: engine.members)
        }
        // There are no services to synchronise.
        cluster.cluster.program = { _, engine, _, _ in
            if engine.state == .operational { engine.completeSynchronisation() }
        }
        return cluster
    }

    init() {
        var ring = RingTransport(kind: .udp, nodeIDs: [1, 2, 3])
        if Dialect.generation == .totem2005 {
            ring.nodeIDs = ring.nodeIDs.map { RingTransport.endpoint(of: $0).address.ipv4Number ?? 0 }
            ring.idsAreAddresses = true
        }
        self.ring = ring
        let processors = ring.nodeIDs.map { node in
            var configuration = TotemConfiguration(nodeID: node, nodes: ring.nodeIDs, generation: Dialect.generation)
            for node in ring.nodeIDs { configuration.addresses[node] = [ring.endpoint(of: node).address] }
            return TotemNode<Dialect>(configuration: configuration, seed: UInt64(node))
        }
        let cluster = Self.cluster(of: processors, on: ring, since: Instant(nanoseconds: 1_000_000_000))
        for host in ring.nodeIDs.indices {
            cluster.cluster.command(host) { engine, now, effects in engine.start(at: now, into: &effects) }
        }
        cluster.run(for: .seconds(10))
        guard Self.isWhole(cluster) else { fatalError("three processors of \(Dialect.generation.name) form no ring") }
        engines = cluster.engines
        time = cluster.cluster.now
    }

    private static func isWhole(_ cluster: Cluster) -> Bool {
        let engines = cluster.engines
        return engines.count == cluster.cluster.hosts.count
            && engines.allSatisfy { $0.state == .operational && $0.members.count == engines.count }
    }

    func conversation() -> [(host: Int, datagram: [UInt8])] {
        let cluster = Self.cluster(of: engines, on: ring, since: time)
        cluster.recording = []
        for host in engines.indices {
            cluster.cluster.command(host) { engine, now, effects in
                [1, 2, 3].withUnsafeBytes { try? engine.send($0, group: "fuzz", at: now, into: &effects) }
            }
        }
        cluster.run(for: .milliseconds(3))
        let work = cluster.recording?.prefix(20) ?? []
        cluster.recording = []
        cluster.cluster.crash(2)
        cluster.run(for: .seconds(20))
        let loss = cluster.recording?.filter { $0.datagram.count != cluster.lastSent.count }.prefix(30) ?? []
        return Array(work + loss)
    }

    /// Each step has a byte for the sender and the pause, a byte for the target, and a datagram.
    func run(_ input: UnsafeRawBufferPointer) {
        let cluster = Self.cluster(of: engines, on: ring, since: time)
        for step in PacketRun(input).prefix(100) {
            var choices = ChoiceReader(step)
            let kind = choices.choice(256)
            let target = choices.choice(8)
            if kind & 0x80 != 0 {
                cluster.cluster.command(kind % engines.count) { engine, now, effects in
                    try? engine.send(choices.rest, group: "fuzz", at: now, into: &effects)
                }
            } else {
                let source = kind % 4 < engines.count ? ring.endpoint(of: ring.nodeIDs[kind % 4]) : Self.stranger
                cluster.inject(Array(choices.rest), from: source, to: target < engines.count ? target : nil)
            }
            cluster.run(for: kind & 0x10 == 0 ? .microseconds(100) : .milliseconds(700))
        }
        cluster.run(for: .seconds(120))
        if !Self.isWhole(cluster) {
            fatalError("no ring of \(Dialect.generation.name): \(cluster.engines.map { "\($0.state)" })")
        }
    }
}
