import EngineKit
import TotemNode
import TotemWire
import VirtualNetworking
import WireFormat

/// Processors with two networks between them, and what they reported.
final class RedundantRingNetwork<Dialect: TotemDialect> {
    private let cluster: EngineCluster<RedundantProcessor<Dialect>>
    let ids: [UInt32]
    /// What each processor delivered.
    private(set) var delivered: [UInt32: [String]] = [:]
    /// Regular configurations of each processor.
    private(set) var rings: [UInt32: [[UInt32]]] = [:]
    /// Faults and recoveries of each processor.
    private(set) var faults: [UInt32: [RedundantRingEvent]] = [:]
    private(set) var refusals: [TotemRefusal] = []

    init(_ count: Int, _ mode: RedundantRingMode, seed: UInt64) {
        let ids = (1...UInt32(count)).map { $0 }
        self.ids = ids
        cluster = EngineCluster(on: VirtualNetwork(seed: seed, start: .zero)) { destination, _, host in
            let targets = destination.node.map { [$0] } ?? ids.filter { $0 != ids[host] }
            return targets.map { Endpoint(Self.address($0, destination.interface), 5405) }
        }
        cluster.observer = { [unowned self] host, event, _ in observe(event, of: ids[host]) }
        setLoss(0)
        for id in ids {
            var configuration = TotemConfiguration(nodeID: id, nodes: ids)
            configuration.timers = TotemTimers(token: .milliseconds(1000))
            configuration.networkMTU = 1200
            for id in ids { configuration.addresses[id] = (0...1).map { Self.address(id, $0) } }
            let redundant = RedundantRingConfiguration(
                nodeID: id,
                mode: mode,
                generation: Dialect.generation,
                tokenRetransmit: configuration.timers.tokenRetransmit
            )
            let processor = RedundantProcessor(
                node: TotemNode<Dialect>(configuration: configuration, seed: 0),
                ring: RedundantRing(configuration: redundant)
            )
            cluster.start(processor, on: cluster.addHost(at: (0...1).map { Endpoint(Self.address(id, $0), 5405) }))
        }
        for host in ids.indices {
            cluster.command(host) { processor, now, effects in processor.start(at: now, into: &effects) }
        }
    }

    private static func address(_ id: UInt32, _ interface: Int) -> IPAddress {
        IPAddress(ipv4: 0x0A4D_0200 + UInt32(interface) << 8 + id)
    }

    private func observe(_ event: RedundantProcessor<Dialect>.Event, of id: UInt32) {
        switch event {
        case .delivered(let text): delivered[id, default: []].append(text)
        case .ring(let members): rings[id, default: []].append(members)
        case .fault(let fault): faults[id, default: []].append(fault)
        case .refused(let refusal): refusals.append(refusal)
        }
    }

    /// Sets the loss rate of both networks, 0...1. Their delays differ, so packets are reordered.
    func setLoss(_ loss: Double) {
        for interface in 0...1 {
            let delay = Interval.microseconds(20 + 15 * Int64(interface))
            cluster.network.setProfile(
                LinkProfile(loss: loss, delay: delay, jitter: .microseconds(10)),
                network: interface
            )
        }
    }

    /// Disconnects `ids` from one network.
    func disconnect(_ ids: Set<UInt32>, from interface: Int) {
        cluster.network.disconnect(Set(self.ids.indices.filter { ids.contains(self.ids[$0]) }), from: interface)
    }

    /// Reconnects all nodes.
    func heal() {
        cluster.network.heal()
        setLoss(0)
    }

    /// Whether all form one ring.
    var isRing: Bool {
        cluster.hosts.allSatisfy { $0.engine?.node.state == .operational && $0.engine?.node.members == ids }
    }

    /// The nodes that have marked network `interface` faulty.
    func faulty(_ interface: Int) -> [UInt32] {
        ids.indices.filter { cluster[$0]?.ring.isFaulty(interface) ?? false }.map { ids[$0] }
    }

    func send(_ text: String, from id: UInt32) {
        guard let host = ids.firstIndex(of: id) else { return }
        cluster.command(host) { processor, now, effects in processor.send(text, at: now, into: &effects) }
    }

    /// Re-enables faulty networks on all nodes.
    func reenable() {
        for host in ids.indices {
            cluster.command(host) { processor, now, effects in processor.reenable(at: now, into: &effects) }
        }
    }

    /// Runs until `condition` holds or `limit` has passed, and returns whether it holds.
    func run(_ limit: Interval, until condition: (RedundantRingNetwork) -> Bool = { _ in false }) -> Bool {
        cluster.run(atMost: limit) { condition(self) }
    }
}
