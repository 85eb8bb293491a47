import CmanNode
import EngineKit
import VirtualNetworking

/// The duration of one transition in a large legacy cluster, compared with the protocol's minimum.
///
/// Engines take no time here and every datagram has the same delay, so a transition lasts one delay for each datagram
/// in the longest dependency chain.
public struct LegacyTransition: Sendable, Hashable {
    /// The cause of the transition.
    public enum Kind: String, Sendable, Hashable, CaseIterable {
        /// A node joins; measured from its JOINREQ.
        case join
        /// A member leaves cleanly; measured from its LEAVE.
        case leave

        /// The longest chain of datagrams that depend on each other, in any implementation
        /// (docs/protocol/cman.md#acknowledgements, docs/protocol/cman-membership.md). A reliable message goes out when
        /// all members have acknowledged the previous one, and no member passes the barrier without COMPLETE from the
        /// master, whose WAIT comes last. JOINACK goes out with STARTTRANS. A view of several packets would need one
        /// more acknowledgement for each.
        public var chain: [String] {
            let first = self == .join ? ["JOINREQ"] : ["LEAVE", "NODEDOWN", "ACK"]
            let confirmation = self == .join ? ["JOINCONF", "CONFACK"] : []
            return first + ["STARTTRANS", "STARTACK", "MASTERVIEW", "VIEWACK"] + confirmation
                + ["ENDTRANS", "ACK", "WAIT", "ACK", "COMPLETE"]
        }
    }

    public var kind: Kind
    /// From the first datagram until the last node is back in normal operation.
    public var span: Interval
    /// The delay of each datagram.
    public var delay: Interval

    /// The time in multiples of what the protocol needs.
    public var ratio: Double { Double(span.nanoseconds) / Double((delay * Int64(kind.chain.count)).nanoseconds) }

    /// Longer than it takes from the command to join until a node is a member.
    private static let pause = Interval.seconds(12)

    /// Measures one transition of `members` nodes that all show the same behaviour, the one that joins or leaves
    /// included. Nil when they do not get that far.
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
            cluster.records(of: host).last {
                if case .view(_, let nodes, _) = $0.fact { nodes.count == remaining } else { false }
            }?.time
        }
        guard let start, ends.count == remaining, let end = ends.max(), end > start else { return nil }
        self.kind = kind
        self.delay = delay
        span = end - start
    }
}

extension LegacyCluster {
    /// The history of a host's first process.
    fileprivate func records(of host: Int) -> [LegacyHistory.Record] {
        history.records[ProcessID(host: host, incarnation: 1)] ?? []
    }
}
