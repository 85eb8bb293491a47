import EngineKit
import Reporting
import UpgradeModel

/// Explains the violated invariants of a rehearsal, with their remedies.
struct Diagnosis {
    let plan: UpgradeSchedule
    let timing: RingTiming
    /// Whether the runs with faults spared some steps. `--seed` spares none, so it would not repeat such a run.
    let skipsSteps: Bool

    /// A finding for each kind of violation, and for the problems that the plan shows without a run; worst first. A
    /// repeated violation is reported once, for its first step.
    func findings(of violations: [InvariantViolation]) -> [RehearsalFinding] {
        struct Kind: Hashable {
            var invariant: InvariantViolation.Invariant
            var fault: InjectedFault?
        }
        var groups: [Kind: [InvariantViolation]] = [:]
        var order: [Kind] = []
        for var violation in violations {
            // Packet loss costs quorum only by costing members.
            if violation.invariant == .keepsQuorum, violation.place.fault == .loss {
                violation.invariant = .keepsMembers
            }
            // A step that lacks quorum shows that under every fault, so do not group by fault.
            let isPlain = violation.invariant == .keepsQuorum || violation.invariant == .singleQuoratePartition
            let kind = Kind(invariant: violation.invariant, fault: isPlain ? nil : violation.place.fault)
            if groups[kind] == nil { order.append(kind) }
            groups[kind, default: []].append(violation)
        }
        var findings = order.compactMap { groups[$0].map(finding) }
        for planned in plan.findings
        where planned.severity <= .warning && !findings.contains(where: { $0.finding.subject == planned.subject }) {
            findings.append(
                RehearsalFinding(
                    planned,
                    headline: planned.subject == "margin" ? Self.noQuorum : "the quorum settings are unsafe"
                )
            )
        }
        return findings.sorted { ($0.finding.severity, $0.step ?? 0) < ($1.finding.severity, $1.step ?? 0) }
    }

    private static let noQuorum = "the remaining nodes lose quorum"

    private func finding(_ violations: [InvariantViolation]) -> RehearsalFinding {
        // Prefer the upgrade to the rollback, and a run without faults to one with them.
        func rank(_ violation: InvariantViolation) -> (Int, Int, Int) {
            (
                violation.place.direction == .upgrade ? 0 : 1, violation.place.step ?? -1,
                violation.place.fault == nil ? 0 : 1
            )
        }
        let violation = violations.min { rank($0) < rank($1) } ?? violations[0]
        var finding = explanation(violation)
        finding.step = violation.place.step.map { $0 + 1 }
        finding.isRollback = violation.place.direction == .back
        finding.node = violation.place.step.map { plan.nodes[plan.steps[$0].node].name }
        finding.repetition = violation.seed.map { skipsSteps ? "" : "--seed \($0)" } ?? "--seeds 0"
        finding.finding.details = ["seen \(when(violation)): \(violation.detail)"]
        let steps = Set(violations.compactMap(\.place.step)).subtracting([violation.place.step ?? -1]).sorted()
        if !steps.isEmpty {
            finding.finding.details.append(
                "also at \(steps.count == 1 ? "step" : "steps") \(steps.map { "\($0 + 1)" }.joined(separator: ", "))"
            )
        }
        return finding
    }

    private func when(_ violation: InvariantViolation) -> String {
        let fault = violation.place.fault.map { "with \($0.title(plan.kind))" } ?? "without any fault"
        return violation.place.isAway ? "\(fault) while the node was offline" : fault
    }

    private func explanation(_ violation: InvariantViolation) -> RehearsalFinding {
        let report = "do not start the upgrade; repeat the run, and report it with both files"
        switch violation.invariant {
        case .keepsQuorum: return lossOfQuorum(violation)
        case .singleQuoratePartition: return splitBrain()
        case .keepsMembers where violation.place.fault == .loss && timing.token < .milliseconds(1000):
            return RehearsalFinding(
                .critical,
                "brief packet loss splits the cluster, and healthy nodes are fenced",
                cause:
                    """
                    the token times out after \(timing.token.milliseconds) ms, and a network can drop everything for \
                    \(InjectedFault.outage.length), as when a switch port restarts
                    """,
                remedy: "set token: 1000 or more in both files, and run `corosync-cfgtool -R` before the upgrade"
            )
        case .keepsMembers:
            let names = violation.nodes.map { plan.nodes[$0].name }.joined(separator: ", ")
            return RehearsalFinding(
                .critical,
                "\(names) is lost, although it is healthy",
                cause: violation.detail,
                remedy: report
            )
        case .converges:
            let remedy =
                "compare both files with `ringbridge check`; if it finds nothing, repeat the run, and report it"
            return RehearsalFinding(
                .critical,
                "the nodes do not form one cluster again",
                cause: violation.detail,
                remedy: remedy
            )
        case .delivers(let invariant):
            return RehearsalFinding(
                .critical,
                "messages are not delivered correctly",
                cause: "violated invariant: \(invariant)",
                remedy: report
            )
        }
    }

    private func lossOfQuorum(_ violation: InvariantViolation) -> RehearsalFinding {
        if let shortage = violation.place.step.flatMap(plan.shortage(in:))
            ?? (plan.isQuorate(without: []) ? nil : plan.margin)
        {
            return RehearsalFinding(shortage, headline: Self.noQuorum)
        }
        guard timing.waitsForAll, violation.place.fault != nil else {
            return RehearsalFinding(
                .critical,
                Self.noQuorum,
                cause: "they have enough votes, but votequorum does not grant it",
                remedy: "make the quorum sections of both files equal, and remove the options that you do not need"
            )
        }
        return RehearsalFinding(
            .warning,
            "after a loss of quorum, the others also wait for the node that is being upgraded",
            cause: "with wait_for_all, a cluster that has lost quorum regains it only when all nodes are present",
            remedy:
                "remove wait_for_all from both files for the upgrade, or watch the remaining nodes while one is offline"
        )
    }

    private func splitBrain() -> RehearsalFinding {
        guard plan.nodes.count == 2 else {
            let headline = "split brain: two partitions have quorum, which can corrupt shared data"
            if let cause = plan.findings.first(where: { $0.subject == "two_node" }) {
                return RehearsalFinding(cause, headline: headline)
            }
            return RehearsalFinding(
                .critical,
                headline,
                cause: "the quorum options let a partition without a majority run",
                remedy: "remove them from both files, and run `corosync-cfgtool -R` before the upgrade"
            )
        }
        return RehearsalFinding(
            plan.kind == .relay ? .warning : .critical,
            "in a partition both nodes keep quorum, and each fences the other",
            cause: "two_node gives each node quorum on its own",
            remedy: plan.kind == .relay
                ? """
                set pcmk_delay_base on the fence device of the old node, \
                so that it wins (\(Documentation.path("docs/upgrade/two-node-clusters.md")))
                """
                : UpgradeSchedule.bridgedPairRemedy
        )
    }
}

/// The settings that explain the results of a run with faults.
struct RingTiming: Sendable {
    /// The shortest token timeout of the files.
    var token: Interval
    var waitsForAll: Bool
}
