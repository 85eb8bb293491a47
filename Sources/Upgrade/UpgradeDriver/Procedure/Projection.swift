/// The steps that remain if all goes well. It runs the procedure against a copy of the journal.
struct Projection {
    private(set) var steps: [Step] = []
    private var procedure: Procedure
    private let snapshot: ClusterSnapshot
    private let currentValue: (CIBSetting) throws -> String?

    /// `currentValue` reads a setting of the CIB, which is what a later step restores.
    init(_ procedure: Procedure, on snapshot: ClusterSnapshot, currentValue: @escaping (CIBSetting) throws -> String?)
        throws
    {
        self.procedure = procedure
        self.snapshot = snapshot
        self.currentValue = currentValue
        try project()
    }

    private mutating func project() throws {
        guard !procedure.progress.hasEnded else { return }
        if procedure.progress.isBeingAbandoned { return try add(procedure.conclusion(.rollback)) }
        // Whether more nodes follow a rollback depends on the administrator's next command.
        if let visit = procedure.currentVisit, visit.purpose == .rollback { return try add(visit.steps) }
        // `apply` ends after a retreat.
        if procedure.progress.isRetreating { return try add(procedure.recall + procedure.withdrawal) }
        try add(procedure.readmission)
        let plan = procedure.plan
        while plan.method == .reload, let index = procedure.nextStage(towards: plan.stages.count - 1) {
            try prepare(gate: procedure.reloadGate(stage: index))
            try add(procedure.reloading(stage: index))
        }
        for name in plan.idleNodes where !procedure.progress.hasStarted(.prepare) {
            procedure.progress.add(JournalEntry(time: 0, step: .skip, state: .done, node: name))
        }
        if let first = procedure.nextVisit { try prepare(gate: first.firstGate) }
        while let visit = procedure.nextVisit { try add(visit.steps) }
        try add(procedure.verification)
        try add(procedure.relayRemoval)
        try add(procedure.conclusion(.upgrade))
    }

    private mutating func prepare(gate: GateDefinition) throws {
        try add([procedure.preparation(gate: gate, csyncNodes: snapshot.csyncNodes)])
    }

    private mutating func add(_ list: [Step]) throws {
        for var step in list where !procedure.progress.isComplete(step) {
            step.actions = try step.actions.compactMap { try resolve($0, for: step.node) }
            steps.append(step)
            var entry = step.entry(.done, at: 0)
            snapshot.addObservations(to: &entry)
            procedure.progress.add(entry)
        }
    }

    /// Replaces the restoration of a setting by the change that it will be.
    private mutating func resolve(_ action: Action, for node: UpgradePlan.Node?) throws -> Action? {
        if case .when(let condition, let inner) = action {
            return try resolve(inner, for: node).map { .when(condition, $0) }
        }
        if case .restore(let setting) = action { return procedure.progress.original(of: setting).map(Action.set) }
        if case .set(let change) = action, procedure.progress.original(of: change.setting) == nil {
            var entry = JournalEntry(time: 0, step: .remember, state: .done, node: node?.name)
            entry.original = CIBChange(
                change.setting,
                change.setting.constraintID == nil ? try currentValue(change.setting) : nil
            )
            procedure.progress.add(entry)
        }
        return action
    }
}
