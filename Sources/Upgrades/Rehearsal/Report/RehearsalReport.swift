import Reporting
import UpgradeModel

/// What a rehearsal found.
public struct RehearsalReport: Sendable {
    /// What came of one kind of fault, or of the move itself, at one step.
    public struct Outcome: Sendable, Hashable {
        /// Place in the plan's steps; nil before the first one.
        public var step: Int?
        /// Whether nodes were on their way back.
        public var isOnTheWayBack: Bool
        /// nil for the move itself.
        public var fault: NightFault?
        /// How often it was gone through.
        public var count: Int
        /// How often something did not hold.
        public var broken: Int
    }

    /// The plan.
    public var plan: UpgradeSchedule
    /// What is done on each node, by its index in the plan.
    public var instructions: [[String]]
    /// The worst first.
    public var findings: [RehearsalFinding]
    /// In the order of the plan.
    public var outcomes: [Outcome]
    /// The seeds of the runs with faults.
    public var seeds: [UInt64]
    /// How much time passed in the runs, in seconds.
    public var virtualSeconds: Int
    /// The command that repeats the rehearsal, without seeds.
    public var command: String

    /// Whether all that was promised held.
    public var hasHeld: Bool { !findings.contains { $0.finding.severity == .critical } }

    /// How many faults there were.
    var faultCount: Int { outcomes.reduce(0) { $0 + ($1.fault == nil ? 0 : $1.count) } }

    /// The command that shows `finding` again.
    func repetition(of finding: RehearsalFinding) -> String? { finding.repetition.map { "\(command) \($0)" } }

    /// What came of all of it, in one line.
    public var result: String {
        let steps = plan.steps.count == 1 ? "1 step" : "\(plan.steps.count) steps"
        let critical = findings.count { $0.finding.severity == .critical }
        guard !outcomes.isEmpty else { return "Do not begin: the upgrade cannot be simulated with these files." }
        let time = virtualSeconds < 120 ? "\(virtualSeconds) seconds" : "\(virtualSeconds / 60) minutes"
        let what = "\(steps) and the rollback, \(faultCount) faults, \(time) of simulated time"
        guard hasHeld else { return "Do not begin: \(critical) critical \(critical == 1 ? "finding" : "findings") in \(what)." }
        return "Rehearsal passed: \(what)."
    }
}
