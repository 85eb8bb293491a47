import CmanNode
import EngineKit
import VirtualNetworking

/// How long a large legacy cluster takes for one transition, beside what the protocol itself needs.
///
/// Engines take no time here and every datagram is under way for the same time, so that a transition lasts as many delays as datagrams
/// wait for each other.
public struct LegacyTransition: Sendable, Hashable {
    /// What the transition is about.
    public enum Kind: String, Sendable, Hashable, CaseIterable {
        /// A node is let in, from its JOINREQ on.
        case join
        /// A member leaves in order, from its LEAVE on.
        case leave

        /// The longest chain of datagrams of which each has to wait for the one before, whoever implements the protocol
        /// (docs/protocol/cman.md#acknowledgements, docs/protocol/cman-membership.md). A reliable message goes out when everybody has
        /// acknowledged the one before it, and nobody is past the barrier without COMPLETE of the master, whose WAIT comes last. JOINACK
        /// goes out with STARTTRANS. A view of several packets would need an acknowledgement more for each.
        public var chain: [String] {
            let first = self == .join ? ["JOINREQ"] : ["LEAVE", "NODEDOWN", "ACK"]
            let confirmation = self == .join ? ["JOINCONF", "CONFACK"] : []
            return first + ["STARTTRANS", "STARTACK", "MASTERVIEW", "VIEWACK"] + confirmation
                + ["ENDTRANS", "ACK", "WAIT", "ACK", "COMPLETE"]
        }
    }

    /// What it was about.
    public var kind: Kind
    /// From the first datagram until the last node is back in normal operation.
    public var span: Interval
    /// How long each datagram was under way.
    public var delay: Interval

    /// The time in multiples of what the protocol needs.
    public var ratio: Double { Double(span.nanoseconds) / Double((delay * Int64(kind.chain.count)).nanoseconds) }

    /// Longer than it takes from the command to join until a node is a member.
    private static let pause = Interval.seconds(12)

    /// Measures one transition of `members` nodes that all show the same behaviour, the one that joins or leaves included. Nil when they
    /// do not get that far.
    public init?(_ kind: Kind, members: Int, profile: CmanConfiguration.Profile, delay: Interval = .microseconds(200)) {
        let cluster = LegacyCluster(profiles: Array(repeating: profile, count: members), networks: 1, seed: 1)
        cluster.network.setProfile(LinkProfile(delay: delay, jitter: .zero))
        var time = cluster.network.now
        for host in 0..<members {
            cluster.scheduleStart(of: host, at: time)
            // The first one forms the cluster.
            time = time + (host == 0 ? .seconds(45) : Self.pause)
        }
        cluster.run(for: time - cluster.network.now + Self.pause)
        guard cluster.hosts.allSatisfy({ cluster.members(of: $0).count == members }) else { return nil }
        let last = members - 1
        var start: Instant?
        switch kind {
        case .join:
            start = cluster.records(of: last).last { $0.fact == .state(CmanState.joining.rawValue) }?.time
        case .leave:
            start = cluster.network.now
            cluster.perform(.leave(host: last, removed: false))
            cluster.run(for: Self.pause)
        }
        let remaining = kind == .join ? members : members - 1
        let ends = (0..<remaining).compactMap { host in
            cluster.records(of: host).last { if case .view(_, let nodes, _) = $0.fact { nodes.count == remaining } else { false } }?.time
        }
        guard let start, ends.count == remaining, let end = ends.max(), end > start else { return nil }
        self.kind = kind
        self.delay = delay
        span = end - start
    }
}

extension LegacyCluster {
    /// What the first process of a host saw.
    fileprivate func records(of host: Int) -> [LegacyHistory.Record] { history.records[ProcessID(host: host, incarnation: 1)] ?? [] }
}
