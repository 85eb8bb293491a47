/// How a method watches for harm while the driver runs its steps.
protocol MethodSupervision {
    /// Throws if the run must end before `step`.
    func willRun(_ step: Step) throws
    /// Adds to `entry` what a later check compares with.
    func record(
        _ preliminary: Step.Preliminary,
        for node: UpgradePlan.Node,
        in entry: inout JournalEntry,
        observed: () -> ClusterSnapshot
    ) throws
    /// After each survey of a gate. Returns whether it has changed the cluster.
    func tend(_ snapshot: ClusterSnapshot) throws -> Bool
    /// What ends a step that `retreats` at once.
    func harm(in snapshot: ClusterSnapshot) -> [DriverFinding]
    /// While an urgent gate waits only for the agents' view of the replicas.
    func updateScores(on snapshot: ClusterSnapshot)
    func watchHook(of step: Step, on snapshot: ClusterSnapshot) throws
    /// Limits the damage of a failed step, and returns how the run ends.
    func respond(to failure: DriverOutcome, in step: Step, undoing: Bool) throws -> DriverOutcome
    /// At the end of a run: adds what has become known since `outcome` was made. A failure comes with a new survey.
    func completing(_ outcome: DriverOutcome, on present: ClusterSnapshot?) -> DriverOutcome
    /// Nil if none is under way.
    func abandonRetreat() throws -> DriverOutcome?
    /// For `status`; nil unless the update has done harm.
    func commandAfterHarm(in snapshot: ClusterSnapshot) -> String?
    /// Whether it may fence a lost node before Pacemaker does.
    var hasFenceRace: Bool { get }
}
