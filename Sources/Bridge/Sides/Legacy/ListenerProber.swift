import Bridging
import CmanNode
import CmanWire
import EngineKit

/// Tracks the queries for listeners on the ports of native members.
struct ListenerProber: Sendable {
    struct Probe: Sendable, Hashable {
        var node: UInt32
        var port: UInt8
    }

    private static let period = Interval.seconds(10)

    /// The members of a ring with cman answer `is_listening` from their records, which only a poll keeps current.
    private let polls: Bool
    private let namedPorts: Set<UInt8>
    /// The ports that had a listener, whose PORTCLOSED the proxies may miss.
    private var watched = PortMask()
    private(set) var nextDeadline: Instant?
    private var pending: [Probe: (proxy: UInt32, began: Instant)] = [:]
    /// When the last probe that was answered had begun.
    private var answers: [Probe: Instant] = [:]
    /// The nodes that have left a probe unanswered since the last round.
    private(set) var silentNodes: Set<UInt32> = []

    init(_ configuration: BridgeEngineConfiguration) {
        polls = configuration.totem.cman != nil
        namedPorts = Set(configuration.ports.entries.keys)
    }

    mutating func watch(_ port: UInt8) { watched.insert(port) }

    mutating func probeNow(at now: Instant) { nextDeadline = now }

    /// Returns nil unless a round is due. A port is watched again unless all members deny that they listen.
    mutating func takeDuePorts(at now: Instant) -> Set<UInt8>? {
        guard let nextDeadline, nextDeadline <= now else { return nil }
        self.nextDeadline = polls ? now + Self.period : nil
        silentNodes = []
        defer { watched = PortMask() }
        return namedPorts.union(watched.ports)
    }

    /// Returns false while the answer to the same probe is outstanding.
    mutating func begin(_ probe: Probe, by proxy: UInt32, at now: Instant) -> Bool {
        guard pending[probe] == nil else { return false }
        pending[probe] = (proxy, now)
        return true
    }

    mutating func end(_ probe: Probe, isListening: Bool?) {
        if isListening != false { watch(probe.port) }
        if isListening == nil { silentNodes.insert(probe.node) }
        if let began = pending.removeValue(forKey: probe)?.began, isListening != nil { answers[probe] = began }
    }

    /// The time since which all of `nodes` have answered for `port`.
    func oldestAnswer(for port: UInt8, of nodes: some Sequence<UInt32>) -> Instant {
        nodes.map { answers[Probe(node: $0, port: port)] ?? .zero }.min() ?? .zero
    }

    /// Forgets the probes to or from `node`, which is gone.
    mutating func forget(_ node: UInt32) {
        for (probe, entry) in pending where probe.node == node || entry.proxy == node { end(probe, isListening: nil) }
    }
}

extension LegacySide {
    mutating func refreshListeners(at now: Instant, into effects: inout BridgeEffects) {
        guard authority != nil, let ports = prober.takeDuePorts(at: now) else { return }
        for port in ports.union(proxies.flatMap(\.identity.openPorts)).sorted() {
            survey(port, at: now, into: &effects)
        }
    }

    /// A listener that sends nothing would otherwise stay unknown until the next transition. The probes wait for proof
    /// that `node` counts the proxies, because a LISTENREQ from a non-member delays a kernel.
    mutating func repeatProbes(of node: UInt32, after hello: CmanHello, at now: Instant) {
        guard prober.silentNodes.contains(node), let authority, proxies[authority].node.sharesView(of: hello) else {
            return
        }
        prober.probeNow(at: now)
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
        prober.end(.init(node: node, port: port), isListening: isListening)
        guard let isListening, natives[node] != nil else { return }
        reports.append(.listening(node: node, port: port, isListening))
        reports.append(.surveyed(port: port, since: prober.oldestAnswer(for: port, of: natives.keys)))
    }
}
