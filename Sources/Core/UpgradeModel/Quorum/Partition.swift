/// A set of nodes that see each other, and its quorum in votequorum as nodes leave. The quorum depends on history: it
/// does not drop when they leave, and a tie-breaker uses the last membership that had a majority
/// (votequorum.c:1107@cs3, recalculate_quorum).
package struct Partition: Sendable {
    package let rules: QuorumRules
    package private(set) var members: Set<UInt32>
    package private(set) var margin: QuorumMargin
    /// Whether the quorum device casts its votes here.
    package private(set) var hasDevice: Bool
    private let deviceRuns: Bool
    private var lastMajority: Set<UInt32>

    /// The whole cluster, once every node has started.
    package init(_ rules: QuorumRules) {
        let device = rules.device?.votes ?? 0
        let hasDevice = rules.device != nil && rules.device?.refusal == nil
        let expected = max(rules.expectedVotes ?? 0, rules.nodeVotes + device)
        var margin = QuorumMargin(
            total: rules.nodeVotes + (hasDevice ? device : 0),
            expected: expected,
            twoNode: rules.twoNode && rules.votes.count <= 2
        )
        self.init(rules, members: Set(rules.votes.keys), margin: margin, hasDevice: hasDevice)
        // Half of the expected votes are enough with a tie-breaker, which knows no lowest or highest node before the
        // first majority.
        if case .nodes = rules.tieBreaker, breaksTie(after: members) { margin.isQuorate = true }
        if rules.waitsForAll, margin.total != expected { margin.isQuorate = false }
        self.margin = margin
    }

    /// A partition as corosync reports it.
    package init(_ rules: QuorumRules, members: Set<UInt32>, margin: QuorumMargin, hasDevice: Bool) {
        self.rules = rules
        self.members = members
        self.margin = margin
        self.hasDevice = hasDevice
        deviceRuns = hasDevice
        lastMajority = margin.total >= margin.needed ? members : []
    }

    /// Whether the nodes are certain to keep quorum. While lms decides, the device withholds its votes for a moment,
    /// and `wait_for_all` can then block a partition that depends on them.
    package var isSafe: Bool { margin.isQuorate && !mayBeBlocked }

    var mayBeBlocked: Bool {
        guard rules.waitsForAll, hasDevice, rules.device?.algorithm == .lms else { return false }
        return rules.votes(of: members) < margin.needed
    }

    /// After `node` has stopped corosync cleanly.
    package func stopping(_ node: UInt32) -> Partition {
        var next = self
        if rules.allowsDownscale, members.contains(node) {
            // The node announces that it leaves. That lowers the expected votes, but never the quorum below that of the
            // nodelist.
            let rest = members.subtracting([node])
            next.margin.needed =
                QuorumMargin(total: rules.votes(of: rest), expected: max(rules.nodeVotes, UInt64(rest.count))).needed
            next.margin.expected = UInt64(rest.count)
        }
        return next.losing([node])
    }

    /// After `nodes` have died, or, if they `stillRun`, have formed a partition of their own.
    package func losing(_ nodes: Set<UInt32>, stillRun: Bool = false) -> Partition {
        var next = self
        next.members.subtract(nodes)
        next.hasDevice =
            deviceRuns
            && rules.device?.votes(for: next.members, against: stillRun ? nodes : [], of: rules.votes.count) == true
        next.margin.total = rules.votes(of: next.members) + (next.hasDevice ? rules.device?.votes ?? 0 : 0)
        next.margin.expected = max(margin.expected, next.margin.total)
        next.decide(
            needed: max(margin.needed, QuorumMargin(total: next.margin.total, expected: next.margin.expected).needed),
            after: members
        )
        return next
    }

    /// The partition once `last_man_standing_window` has passed since it was `previous`.
    package func settled(since previous: Partition) -> Partition {
        let count = UInt64(members.count)
        let hasLowest = rules.tieBreaker != nil && previous.lastMajority.min().map(members.contains) == true
        guard rules.lastManStanding, margin.isQuorate, count >= previous.margin.needed || hasLowest else { return self }
        var next = self
        next.margin.expected = count
        let floor = rules.allowsDownscale ? max(rules.nodeVotes, count) : count
        next.decide(needed: QuorumMargin(total: margin.total, expected: floor).needed, after: previous.members)
        return next
    }

    private mutating func decide(needed: UInt64, after previous: Set<UInt32>) {
        let isBlocked = rules.waitsForAll && !margin.isQuorate && margin.total != margin.expected
        margin.needed = rules.twoNode && members.count <= 2 ? 1 : needed
        if !isBlocked, margin.total >= margin.needed { lastMajority = members }
        margin.isQuorate = !isBlocked && (margin.total >= margin.needed || breaksTie(after: previous))
    }

    private func breaksTie(after previous: Set<UInt32>) -> Bool {
        guard let tieBreaker = rules.tieBreaker, margin.total == margin.expected / 2,
            previous.count - members.count < margin.needed
        else {
            return false
        }
        if case .nodes = tieBreaker { return tieBreaker.node(among: previous).map(members.contains) ?? false }
        return tieBreaker.node(among: lastMajority).map(members.contains) ?? false
    }
}
