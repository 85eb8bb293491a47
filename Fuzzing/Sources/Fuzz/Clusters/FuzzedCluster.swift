import EngineKit
import Simulation
import WireFormat

/// Engines on a fault-free network. Records what they send, and injects datagrams from any address.
final class FuzzedCluster<Engine: NodeEngine> {
    let cluster: EngineCluster<Engine>
    /// The last datagram of the first host.
    private(set) var lastSent: [UInt8] = []
    /// Collects the datagrams of all hosts, unless nil.
    var recording: [(host: Int, datagram: [UInt8])]?

    /// Resumes the engines at time `start`, each at the address with its number.
    init(
        _ engines: [Engine],
        at addresses: [Endpoint],
        group: Endpoint,
        start: Instant = Instant(nanoseconds: 1_000_000_000),
        route: @escaping EngineCluster<Engine>.Route
    ) {
        cluster = EngineCluster(on: VirtualNetwork(seed: 1, start: start), groups: [group], route: route)
        for (engine, address) in zip(engines, addresses) { cluster.start(engine, on: cluster.addHost(at: [address])) }
        cluster.network.tap = { [unowned self] _, source, _, datagram in
            guard let host = addresses.firstIndex(of: source) else { return }
            if host == 0 { lastSent = Array(datagram) }
            recording?.append((host, Array(datagram)))
        }
    }

    /// The engines that run.
    var engines: [Engine] { cluster.hosts.compactMap(\.engine) }

    func run(for interval: Interval) {
        cluster.run(for: interval)
        if let host = cluster.network.stalledHost { fatalError("host \(host) is woken for ever") }
    }

    /// Delivers a datagram to one host, or to all as if it had been sent to the group.
    func inject(_ datagram: [UInt8], from source: Endpoint, to target: Int?) {
        for host in target.map({ $0...$0 }) ?? 0...cluster.hosts.count - 1 {
            cluster.deliver(datagram, from: source, to: host, viaGroup: target == nil)
        }
    }
}
