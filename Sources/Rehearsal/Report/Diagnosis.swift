import EngineKit

/// Says why something did not hold, and what to do about it.
struct Diagnosis {
    let plan: RehearsalPlan
    /// The files, as far as their words are needed.
    let words: FileWords

    /// A finding for each kind of breach, the worst first. What broke again and again is told once, for the first step.
    func findings(of breaches: [Breach]) -> [RehearsalFinding] {
        struct Kind: Hashable {
            var promise: Breach.Promise
            var fault: NightFault?
        }
        var groups: [Kind: [Breach]] = [:]
        var order: [Kind] = []
        for var breach in breaches {
            // A loss of packets costs quorum only where it costs members.
            if breach.promise == .keepsQuorum, breach.place.fault == .loss { breach.promise = .keepsMembers }
            // Without quorum at a step, every fault there shows it again.
            let isPlain = breach.promise == .keepsQuorum || breach.promise == .worksOnce
            let kind = Kind(promise: breach.promise, fault: isPlain ? nil : breach.place.fault)
            if groups[kind] == nil { order.append(kind) }
            groups[kind, default: []].append(breach)
        }
        return order.compactMap { groups[$0].map(finding) }.sorted { left, right in
            (left.severity == .critical ? 0 : 1, left.step ?? 0) < (right.severity == .critical ? 0 : 1, right.step ?? 0)
        }
    }

    private func finding(_ breaches: [Breach]) -> RehearsalFinding {
        // On the way there before the way back, without faults before with them.
        func rank(_ breach: Breach) -> (Int, Int, Int) {
            (breach.place.passage == .upgrade ? 0 : 1, breach.place.step ?? -1, breach.place.fault == nil ? 0 : 1)
        }
        let first = breaches.min { rank($0) < rank($1) }
        let breach = first ?? breaches[0]
        let (severity, summary, cause, remedy) = explanation(breach)
        var finding = RehearsalFinding(severity: severity, summary: summary, cause: cause, remedy: remedy)
        finding.step = breach.place.step.map { $0 + 1 }
        finding.isOnTheWayBack = breach.place.passage == .back
        finding.node = breach.place.step.map { plan.nodes[plan.steps[$0].node].name }
        finding.repetition = breach.seed.map { "--seed \($0)" } ?? "--seeds 0"
        finding.details = ["seen \(when(breach)): \(breach.detail)"]
        let steps = Set(breaches.compactMap(\.place.step)).subtracting([breach.place.step ?? -1]).sorted()
        if !steps.isEmpty {
            finding.details.append("also at \(steps.count == 1 ? "step" : "steps") \(steps.map { "\($0 + 1)" }.joined(separator: ", "))")
        }
        return finding
    }

    private func when(_ breach: Breach) -> String {
        let fault = breach.place.fault.map { "with \($0.title(plan.kind))" } ?? "without any fault"
        return breach.place.isAway ? "\(fault) while the node was away" : fault
    }

    private func explanation(_ breach: Breach) -> (RehearsalFinding.Severity, String, cause: String, remedy: String) {
        switch breach.promise {
        case .keepsQuorum where words.waitsForAll && breach.place.fault != nil:
            return (
                .warning, "once quorum was lost, the others wait for the node that moves, too",
                "with wait_for_all a cluster that lost quorum has none before all nodes are there at once",
                "take wait_for_all out of both files until the last node has moved, or do not leave the others alone meanwhile"
            )
        case .keepsQuorum:
            let (cause, remedy) = lackOfVotes(breach)
            return (.critical, "the nodes that are left have no quorum: all services stop", cause, remedy)
        case .worksOnce: return severalParts()
        case .keepsMembers where breach.place.fault == .loss && words.token < .milliseconds(1000):
            return (
                .critical, "a short loss of packets breaks the cluster apart, and fencing ends healthy nodes",
                "the token times out after \(words.token.milliseconds) ms, and networks lose everything for \(NightFault.outage.length) now and then, as when a switch port starts anew",
                "write token: 1000 or more into both files, and load it on all nodes (`corosync-cfgtool -R`) before the first one moves"
            )
        case .keepsMembers:
            return (
                .critical, "\(names(breach.nodes)) is lost, though nothing happened to it", "\(breach.detail)",
                "do not begin; repeat the run, and report it with both files"
            )
        case .becomesWhole:
            return (
                .critical, "the nodes do not become one cluster again", "\(breach.detail)",
                "compare both files with `ringbridge check`; if it finds nothing, repeat the run, and report it"
            )
        case .delivers(let invariant):
            return (
                .critical, "messages do not arrive as they should", "broken: \(invariant)",
                "do not begin; repeat the run, and report it with both files"
            )
        }
    }

    /// With a bridge no step of two nodes is safe (docs/operating.md#two-nodes).
    private static let pairRemedy = "add a third node first, or stop both nodes and start both with corosync"

    /// Why those who are left lack votes.
    private func lackOfVotes(_ breach: Breach) -> (cause: String, remedy: String) {
        let all = plan.nodes.reduce(UInt64(0)) { $0 + UInt64($1.votes) }
        let away = breach.place.step.map { plan.steps[$0].node }
        let quorum = away.map { plan.quorum(without: [$0]) } ?? plan.quorum(without: [])
        guard let short = quorum.first(where: { !$0.isQuorate }) else {
            return (
                "the others have the votes, and votequorum keeps them waiting\(words.options.isEmpty ? "" : ": \(words.options)")",
                "make section quorum of both files equal, and take out what is not needed"
            )
        }
        let count = "the others have \(short.votes) of \(short.needed) votes needed"
        if let rules = plan.rules.first(where: { $0.expected > all }) {
            return (
                "\(count): \(words.expectedVotes)expected_votes is \(rules.expected) and all nodes together have \(all)",
                "take expected_votes out of the files: the votes of the nodelist then count; load it with `corosync-cfgtool -R` before the first node moves"
            )
        }
        if let away, plan.nodes.count == 2, plan.nodes[0].votes == plan.nodes[1].votes {
            guard plan.kind == .relay else { return (count, Self.pairRemedy) }
            return (
                "\(count): of two nodes none can go on alone without two_node",
                "write two_node: 1 into both files, with fencing that works; or stop the services while \(plan.nodes[away].name) moves"
            )
        }
        guard let away else { return (count, "start more nodes") }
        return (
            "\(count): \(plan.nodes[away].name) has \(plan.nodes[away].votes) of \(all)",
            "give every node one vote until the last one has moved (quorum_votes: 1 in both files), or stop the services for this step"
        )
    }

    private func severalParts() -> (RehearsalFinding.Severity, String, cause: String, remedy: String) {
        guard plan.nodes.count == 2 else {
            let isTwoNode = words.twoNode != nil
            return (
                .critical, "two parts of the cluster work at once: data is destroyed",
                isTwoNode
                    ? "\(words.twoNode ?? "")two_node is set for \(plan.nodes.count) nodes: as soon as only two are left, each of them goes on alone"
                    : "votes are counted so that a part without a majority goes on: \(words.options)",
                "take \(isTwoNode ? "two_node" : "these options") out of both files, and load it on all nodes (`corosync-cfgtool -R`) before the first one moves"
            )
        }
        return (
            plan.kind == .relay ? .warning : .critical, "when the nodes lose each other both go on, and each fences the other",
            "two_node lets each of them work alone",
            plan.kind == .relay
                ? "let the device that fences the old node wait (pcmk_delay_base), and see that the guard runs: docs/preparing.md#two-nodes"
                : Self.pairRemedy
        )
    }

    private func names(_ nodes: [Int]) -> String { nodes.map { plan.nodes[$0].name }.joined(separator: ", ") }
}

/// What findings quote of the files.
struct FileWords: Sendable {
    /// The shortest token timeout of the files.
    var token: Interval
    /// Where `two_node` stands, with a colon behind; nil where it is off.
    var twoNode: String?
    /// The same of `expected_votes`; empty where it is not written.
    var expectedVotes = ""
    /// Whether `wait_for_all` is on.
    var waitsForAll = false
    /// The options of votequorum that are on.
    var options: String
}
