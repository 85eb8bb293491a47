/// A move from cman has no retreat: a handover that fails returns its services as a phase of its own.
extension CmanMethod: MethodSupervision {
    func willRun(_ step: Step) {}
    func record(_: Step.Preliminary, for _: UpgradePlan.Node, in _: inout JournalEntry, observed: () -> ClusterSnapshot)
    {}
    func tend(_ snapshot: ClusterSnapshot) -> Bool { false }
    func harm(in snapshot: ClusterSnapshot) -> [DriverFinding] { [] }
    func updateScores(on snapshot: ClusterSnapshot) {}
    func watchHook(of step: Step, on snapshot: ClusterSnapshot) {}
    func abandonRetreat() -> DriverOutcome? { nil }
    func commandAfterHarm(in snapshot: ClusterSnapshot) -> String? { nil }
    var hasFenceRace: Bool { false }
}
