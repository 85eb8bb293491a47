import Reporting
import UpgradeModel

/// The result of a rehearsal.
public struct RehearsalReport: Sendable {
    /// The result of one kind of fault, or of the step without faults, at one step.
    public struct Outcome: Sendable, Hashable {
        /// The index in the plan's steps; nil before the first one.
        public var step: Int?
        public var isRollback: Bool
        /// Nil for the step without faults.
        public var fault: InjectedFault?
        /// The number of times it was run.
        public var count: Int
        /// The number of those runs that violated an invariant.
        public var broken: Int
    }

    public var plan: UpgradeSchedule
    /// The steps to perform on each node, by its index in the plan.
    public var instructions: [[String]]
    /// The worst first.
    public var findings: [RehearsalFinding]
    /// In the order of the plan.
    public var outcomes: [Outcome]
    /// The seeds of the runs with faults.
    public var seeds: [UInt64]
    /// The simulated time of all runs, in seconds.
    public var virtualSeconds: Int
    /// The command that repeats the rehearsal, without seeds.
    public var command: String
    /// Nil unless the size of the cluster has reduced the faults.
    var sample: FaultSample?

    /// Whether there is no critical finding.
    public var hasPassed: Bool { !findings.contains { $0.finding.severity == .critical } }

    /// The number of injected faults.
    var faultCount: Int { outcomes.reduce(0) { $0 + ($1.fault == nil ? 0 : $1.count) } }

    /// The command that reproduces `finding`.
    func repetition(of finding: RehearsalFinding) -> String? {
        finding.repetition.map { $0.isEmpty ? command : "\(command) \($0)" }
    }

    /// The verdict in one line.
    public var result: String {
        let steps = Phrase.count(plan.steps.count, "step")
        let critical = findings.count { $0.finding.severity == .critical }
        guard !outcomes.isEmpty else { return "Do not begin: the upgrade cannot be simulated with these files." }
        let time = virtualSeconds < 120 ? "\(virtualSeconds) seconds" : "\(virtualSeconds / 60) minutes"
        let what = "\(steps) and the rollback, \(faultCount) faults, \(time) of simulated time"
        guard hasPassed else { return "Do not begin: \(Phrase.count(critical, "critical finding")) in \(what)." }
        return "Rehearsal passed: \(what)."
    }
}
