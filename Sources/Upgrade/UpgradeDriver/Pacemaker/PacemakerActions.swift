import Reporting
import UpgradeModel

/// The parts of a step that need a running Pacemaker, or compare a node with its former state.
extension PacemakerMethod {
    /// Runs a visit from wherever it is.
    func run(_ visit: VisitProcedure) throws {
        try prepare(gate: visit.firstGate)
        // The steps depend on what `prepare` has recorded.
        try driver.run(procedure.visit(visit.node, visit.purpose).steps)
    }

    /// The actions of this step depend on what its gate sees, so the gate comes first.
    func prepare(gate: GateDefinition) throws {
        guard !progress.hasDone(.prepare) else { return }
        try driver.announce(Step(.prepare))
        let snapshot = try driver.waitForGate(gate)
        if let silent = snapshot.silence(among: plan.nodes).first {
            throw driver.failure(at: gate.name, gate.node, [silent])
        }
        try driver.perform(procedure.preparation(gate: gate, csyncNodes: snapshot.csyncNodes), on: snapshot)
    }

    func record(
        _ preliminary: Step.Preliminary,
        for node: UpgradePlan.Node,
        in entry: inout JournalEntry,
        observed: () -> ClusterSnapshot
    ) throws {
        switch preliminary {
        case .checkDeadline: break
        case .recordPackages: try driver.recordPackages(of: [node.name])
        case .comparePackages: entry.hasOriginalPackages = try driver.recordPackages(of: [node.name])
        case .recordSystem: entry.system = driver.lastOpening?.snapshot.survey[node.name]?.system
        case .recordCapabilities:
            // A node that is locked out can do nothing.
            guard !options.accepted.contains(.capabilities), !observed().isLockedOut(node) else { return }
            let simulates = plan.isManaged(node) && !options.accepted.contains(.takeover)
            entry.departure?.capabilities = try baseline(for: .capabilities) {
                try site.capabilities(of: node, on: observed(), simulates: simulates)
            }
        case .recordProbes:
            // Without the other node there is no CIB to be had, and no service to protect.
            guard !options.accepted.contains(.probes), options.fencedNode == nil else { return }
            entry.probes = try baseline(for: .probes) { try site.probeResources(of: node, on: observed()) }
            let names = (entry.probes ?? [:]).filter(\.value.isInconclusive).keys.sorted()
            guard !names.isEmpty else { return }
            entry.warnings = [
                "Not compared: the probes of \(Phrase.shortList(names)) on \(node.name), "
                    + "which did not answer \"not running\" before the update."
            ]
        case .recordUnits:
            guard !options.accepted.contains(.capabilities), progress.visit?.hasStarted(.stop) == false else { return }
            entry.units = try baseline(for: .capabilities) {
                ActiveUnits(among: try site.ask(.readUnits(names: nil), on: node.name, for: \.asUnits))
            }
        case .recordTrial: entry.tried = observed().servicesOnTrial(beside: node)
        case .recordDefinition:
            entry.definition =
                try progress.visit?.definition
                ?? driver.require {
                    try site.ask(.readDefinition(node: node.name), on: observed().cibNode(besides: node), for: \.asText)
                }
        }
    }

    /// What `check` will compare with after the update.
    private func baseline<Answer>(for check: Check, _ question: () throws -> Answer) throws -> Answer {
        do { return try driver.require(question) } catch var outcome as DriverOutcome {
            outcome.remedy?.append("\nTo go on without this comparison, pass --accept \(check).")
            throw outcome
        }
    }

    func perform(_ action: Action, of step: Step, observed: () -> ClusterSnapshot) throws {
        func cibNode() throws -> String { try driver.require { try observed().cibNode(besides: step.node) } }
        switch action {
        case .send(let change, .eachRing):
            try driver.send(change, to: driver.require { try observed().oneMemberOfEachRing() })
        case .set(let change):
            if progress.original(of: change.setting) == nil {
                var entry = JournalEntry(time: site.now, step: .remember, state: .done, node: step.node?.name)
                entry.original = try driver.require {
                    try site.ask(.readSetting(change.setting), on: cibNode(), for: \.asSetting)
                }
                // A constraint with our id is never the administrator's, even if another plan has left it.
                if change.setting.constraintID != nil { entry.original?.value = nil }
                try driver.record(entry)
            }
            driver.availability.requestedAt = site.now
            try driver.send(.set(change), to: [cibNode()])
            driver.movingDC = observed().dc?.name
        case .restore(let setting):
            guard let original = progress.original(of: setting) else { return }
            try guardCopies(stoppedBy: setting, on: observed(), through: cibNode())
            try driver.send(.set(original), to: [cibNode()])
        case .moveServices: try moveServices(in: step, on: observed())
        case .rescueServices(let failed): try rescueServices(from: failed, in: step)
        case .loosenConstraints(let settings): try loosen(settings, in: step, on: observed())
        case .removeConstraints(let settings):
            for setting in settings { try perform(.restore(setting), of: step, observed: observed) }
        case .renumber(let node, let id):
            guard let definition = progress.visit?.definition else {
                throw driver.failure(
                    at: nil,
                    step.node,
                    [DriverFinding(.stepFailed, "the journal lacks the definition of \(node)")]
                )
            }
            try driver.send(.renumber(node: node, id: id, definition: definition), to: [cibNode()])
        case .saveCIB(let node):
            _ = try site.save(
                cib: driver.require { try site.ask(.readCIB, on: node, for: \.asText) },
                as: Driver.lastCIB
            )
        case .startDependents:
            guard let visit = progress.visit, let names = visit.units?.dependents else { return }
            // The check `capabilities` decides whether one that does not start matters.
            for name in names { _ = site.make(.startServices([name]), on: [visit.node]) }
        default: preconditionFailure("\(plan.method) has no action \(action)")
        }
    }
}
