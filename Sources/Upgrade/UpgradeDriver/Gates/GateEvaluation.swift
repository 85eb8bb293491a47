import Applications
import UpgradeModel

/// Evaluates the checks of one gate on one snapshot.
final class GateEvaluation {
    let gate: GateDefinition
    let snapshot: ClusterSnapshot
    let site: any UpgradeSite
    let options: Driver.Options
    /// One request answers all Pacemaker checks of a gate.
    var examinations: [NodeAnswer<[Check: Verdict]>]?
    var services: [ReplicatedService]?
    var hostSetup: HostSetup?
    /// By resource.
    var commits: [String: CommitTimes] = [:]
    var fencingProofs = FencingProofs()
    var testStarts = TestStartResults()
    var diskVerdicts = DiskVerdicts()
    /// The check that is being evaluated.
    private(set) var current: Check?
    /// The findings that the administrator has accepted.
    private(set) var waived: [DriverFinding] = []

    init(_ gate: GateDefinition, on snapshot: ClusterSnapshot, site: any UpgradeSite, options: Driver.Options) {
        self.gate = gate
        self.snapshot = snapshot
        self.site = site
        self.options = options
    }

    /// Why not all of `checks` have passed.
    func findings(of checks: [Check]) -> [DriverFinding] {
        var all: [DriverFinding] = []
        for check in checks where !options.accepted.skips(check) && (all.isEmpty || check.phase == .always) {
            for finding in allFindings(of: check) {
                if options.accepted.covers(finding) { waived.append(finding) } else { all.append(finding) }
            }
        }
        return all.map(\.notingMissingProgram).map(snapshot.explaining).distinct
    }

    private func allFindings(of check: Check) -> [DriverFinding] {
        current = check
        // Without an answer, none of its parts has passed.
        let unwaived = ([check] + check.parts).first { !options.accepted.contains($0) } ?? check
        do {
            return try check.evaluate(self).map { finding in
                guard finding.check ?? check == check, finding.isMissingAnswer else {
                    return finding.found(by: finding.check ?? check)
                }
                return finding.found(by: unwaived)
            }
        } catch {
            return [(error as? DriverFinding ?? DriverFinding(.stepFailed, "\(error)")).found(by: unwaived)]
        }
    }

    var isLockedOut: Bool { gate.node.map(snapshot.isLockedOut) == true }

    /// Whether the gate follows a start of services that the driver has caused.
    var followsMove: Bool {
        guard gate.name != .recover, gate.name != .trial else { return true }
        return gate.node != nil && !gate.isForRollback && (gate.name == .next || snapshot.progress.nodeInStandby != nil)
    }

    /// Whether the node runs no copy. Stopping such a node does no harm, and may be what lets it return.
    var hasNothingToHandOver: Bool {
        ![.next, .retreat].contains(gate.name) && (isLockedOut || gate.node.map(snapshot.hasLeft) == true)
    }

    /// Failed resources may be the reason for a rollback, or the work of a stack that started at boot.
    var toleratesFailures: Bool { gate.isForRollback || snapshot.progress.visit?.hasDone(.stop) == true }

    var node: UpgradePlan.Node { get throws(DriverFinding) { try visit.node } }

    var visit: (node: UpgradePlan.Node, purpose: VisitPurpose) {
        get throws(DriverFinding) {
            guard case .node(let node, let purpose) = gate.subject else { throw misplacedCheck }
            return (node, purpose)
        }
    }

    /// That of a reload's stage, or of a handover.
    var stageIndex: Int {
        get throws(DriverFinding) {
            guard case .stage(let index) = gate.subject else { throw misplacedCheck }
            return index
        }
    }

    var stage: UpgradePlan.Stage { get throws(DriverFinding) { snapshot.plan.stages[try stageIndex] } }

    var misplacedCheck: DriverFinding {
        DriverFinding(.stepFailed, "a check does not apply to the gate `\(gate.name.rawValue)`: report this bug").final
    }
}
