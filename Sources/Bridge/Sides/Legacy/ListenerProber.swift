import Bridging
import CmanNode
import EngineKit

/// Tracks the queries for listeners on the ports of native members.
struct ListenerProber: Sendable {
    struct Probe: Sendable, Hashable {
        var node: UInt32
        var port: UInt8
    }

    /// The period of the poll that shows silent listeners to the ring. No message depends on it.
    private static let period = Interval.seconds(10)

    /// The ports to poll: mapped by name, listened to on the other side, or seen in messages.
    private(set) var ports: Set<UInt8>
    private(set) var nextDeadline: Instant?
    private var pending: [Probe: (proxy: UInt32, began: Instant)] = [:]
    /// When the last probe that was answered had begun.
    private var answers: [Probe: Instant] = [:]

    init(ports: Set<UInt8>) { self.ports = ports }

    mutating func add(_ ports: Set<UInt8>) { self.ports.formUnion(ports) }

    mutating func probeNow(at now: Instant) { nextDeadline = now }

    mutating func takeDuePorts(at now: Instant) -> [UInt8] {
        guard let nextDeadline, nextDeadline <= now else { return [] }
        self.nextDeadline = now + Self.period
        return ports.sorted()
    }

    /// Returns false while the answer to the same probe is outstanding.
    mutating func begin(_ probe: Probe, by proxy: UInt32, at now: Instant) -> Bool {
        guard pending[probe] == nil else { return false }
        pending[probe] = (proxy, now)
        return true
    }

    mutating func end(_ probe: Probe, isAnswered: Bool) {
        if let began = pending.removeValue(forKey: probe)?.began, isAnswered { answers[probe] = began }
    }

    /// The time since which all of `nodes` have answered for `port`.
    func oldestAnswer(for port: UInt8, of nodes: some Sequence<UInt32>) -> Instant {
        nodes.map { answers[Probe(node: $0, port: port)] ?? .zero }.min() ?? .zero
    }

    /// Forgets the probes to or from `node`, which is gone.
    mutating func forget(_ node: UInt32) { pending = pending.filter { $0.key.node != node && $0.value.proxy != node } }
}

extension LegacySide {
    mutating func pollListeners(at now: Instant, into effects: inout BridgeEffects) {
        guard authority != nil else { return }
        for port in prober.takeDuePorts(at: now) { survey(port, at: now, into: &effects) }
    }

    mutating func survey(_ port: UInt8, at now: Instant, into effects: inout BridgeEffects) {
        guard let authority else { return }
        for node in natives.keys.sorted() {
            guard prober.begin(.init(node: node, port: port), by: proxies[authority].id, at: now) else { continue }
            run(authority, at: now, into: &effects) { $0.probeListener(node: node, port: port, at: now, into: &$1) }
        }
    }

    /// `isListening` is nil if the node has not answered.
    mutating func noteListener(_ isListening: Bool?, on port: UInt8, of node: UInt32) {
        prober.end(.init(node: node, port: port), isAnswered: isListening != nil)
        guard let isListening, natives[node] != nil else { return }
        reports.append(.listening(node: node, port: port, isListening))
        reports.append(.surveyed(port: port, since: prober.oldestAnswer(for: port, of: natives.keys)))
    }
}
