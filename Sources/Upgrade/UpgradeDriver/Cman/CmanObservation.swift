import CmanTools
import Reporting
import UpgradeModel

extension CmanMethod: MethodObservation {
    func survey(isDuringHook: Bool) -> ClusterSurvey {
        // Clients wait meanwhile, and the upgraded nodes have no part in these steps.
        let onlyOld =
            state.journal.isInPause && [.removeService, .copyFiles, .startService].contains(driver.currentStep?.step)
        return site.survey(state, withVisited: !isDuringHook, onlyOld: onlyOld)
    }

    func addObservations(of snapshot: ClusterSnapshot, to entry: inout JournalEntry) {
        sides(of: snapshot).addObservations(to: &entry)
    }

    func problems(in snapshot: ClusterSnapshot, isRunning: Bool) -> [DriverFinding] {
        let gate = GateDefinition(.next, [.cmanHealthy, .bothSidesHealthy])
        var problems = GateEvaluation(gate, on: snapshot, site: site, options: options).findings(of: gate.checks)
        // The probe opens the devices for a moment, which could fail a step of the running handover.
        if !isRunning || state.journal.handover == nil {
            problems = (DeviceChecks(snapshot: sides(of: snapshot), site: site).intrusions() + problems).distinct
        }
        problems += snapshot.survey.ports.filter { $0.answer == nil }.compactMap(\.finding)
        if !isRunning, progress.hasStarted(.publish), Republication(sides(of: snapshot)) != nil {
            let text = "the old side has different versions of cluster.conf: `apply` or `rollback` repairs that"
            problems.append(DriverFinding(.filesChanged, text))
        }
        if !isRunning, state.hasShiftedVotes || state.awaitsVoteShift,
            state.shiftingVotes(seen: sides(of: snapshot)) != nil
        {
            let text = "the votes are not as planned, so services may need the bridge: `apply` or `rollback` sets them"
            problems.append(DriverFinding(Problem(.noMargin, text)))
        }
        if !isRunning, let move = state.journal.failover.openMove {
            let text = "the \(move.task) was interrupted: `apply` or `finish` returns the service"
            problems.append(DriverFinding(.ban, text))
        }
        for service in isRunning ? [] : state.journal.relocations.keys.sorted() {
            let text = "the move of \(service) was interrupted: `apply` or `rollback` completes it"
            problems.append(DriverFinding(.stepFailed, text))
        }
        problems += state.problemsOfBans(owners: sides(of: snapshot).owners)
        return problems
            + state.journal.fencedNodes.sorted().map { DriverFinding(.cman, node: $0, "is fenced: keep it off") }
    }

    func services(in snapshot: ClusterSnapshot) -> [ServiceStatus]? {
        let owners = sides(of: snapshot).owners
        let state = state
        return cman.handovers.enumerated().flatMap { index, handover in
            handover.services.map {
                ServiceStatus(name: $0.name, manager: state.manager(of: index), node: owners[$0.name])
            }
        }
    }

    // MARK: Services

    /// A service may be named by its group.
    func expanding(_ expendable: [String]) throws -> [String] {
        let known = Set(cman.services.flatMap { [$0.name, $0.group] })
        guard let unknown = expendable.first(where: { !known.contains($0) }) else { return expendable }
        let remedy = "Use one of \(Phrase.commaList(cman.services.map(\.group)))."
        throw DriverOutcome(.unusable, "--allow-stop \(unknown): the cluster has no such service.", remedy: remedy)
    }

    func missingServices(in snapshot: ClusterSnapshot, excluding excluded: Set<String>, expendable: [String])
        -> [MissingService]
    {
        sides(of: snapshot).missingServices(excluding: excluded, expendable: expendable).map(\.absence)
    }

    func running(_ addresses: [ServiceAddress], in snapshot: ClusterSnapshot) -> [(
        address: ServiceAddress, owner: String
    )] {
        let owners = sides(of: snapshot).owners
        return addresses.compactMap { address in owners[address.service].map { (address, $0) } }
    }

    func unaskedServices(in snapshot: ClusterSnapshot) -> Set<String> {
        Set(snapshot.survey.asksOnlyOldNodes ? state.services(of: state.journal.released).map(\.name) : [])
    }

    func mayBeMoving(_ service: String) -> Bool {
        if let move = state.journal.failover.openMove { return move.homes[service] != nil }
        if state.journal.relocations[service] != nil { return true }
        guard let handover = state.journal.handover else {
            return driver.currentStep?.step == .stop && progress.visit?.hasStarted(.relocate) == true
        }
        return handover.isReturning == isRollingBack
            && state.services(of: [handover.index]).contains { $0.name == service }
    }

    func showsFailure(_ snapshot: ClusterSnapshot) -> Bool {
        let survey = snapshot.survey
        let state = state
        return (state.oldNodes + state.newNodes).contains { survey.failures[$0.name] != nil }
            || state.oldNodes.contains { survey.cman[$0.name]?.membership?.isQuorate != true }
            || survey.reports.values.contains { $0.observed.pacemaker.value?.failures.isEmpty == false }
    }

    // MARK: Interruptions

    func follow(_ snapshot: ClusterSnapshot) {
        // A manager that gives no answer has not stopped anything.
        let unknown = missingServices(in: snapshot, excluding: [], expendable: []).filter { $0.state == .unknown }
        let enabled = state.enabledServices.subtracting(unaskedServices(in: snapshot)).subtracting(unknown.map(\.name))
        history.noteHosts(in: sides(of: snapshot))
        history.observe(cman.services.filter { enabled.contains($0.name) }, in: sides(of: snapshot), at: site.now)
    }

    func storeObservations() throws { try site.store(history) }

    func interruptions(measured: [Interruption]) -> [Interruption] { history.interruptions.replaced(by: measured) }

    func row(for visit: Visit) -> DriverOutcome.Row {
        let interruptions = driver.interruptions
        var row = DriverOutcome.Row(visit, driver.availability, interruptions)
        // An upgrade that a rollback has replaced lasts until then.
        let visits = progress.completed + progress.abandoned + [progress.visit].compactMap(\.self)
        let successor = row.abandoned ? visits.first { $0.number == visit.number + 1 } : nil
        let end = max(visit.period.upperBound, successor?.period.lowerBound ?? 0)
        row.interruption = interruptions.downtime(during: visit.period.lowerBound...end)
        row.isObserved = !interruptions.overlapping(visit.period.lowerBound...end).contains { $0.isObserved == false }
        return row
    }
}

extension Driver {
    /// For `plan`: why the services of a cman cluster could not be moved now, including what has been waived.
    package func cmanFindings() -> [DriverFinding] {
        guard let sides = surveyCluster().cman else { return [] }
        let faults = sides.cmanHealth(of: plan.nodes) + plan.nodes.flatMap { sides.margin(without: $0) }
        guard faults.isEmpty else { return faults }
        return HandoverChecks(snapshot: sides, site: site, services: sides.state.oldServices).disagreements()
            + StorageChecks(snapshot: sides, site: site).lag(of: sides.state.cman.replicas, on: plan.nodes)
    }

    /// For `plan`: why the kernels could not prove that a side has given the storage up.
    package func deviceFindings() -> [DriverFinding] {
        let gate = GateDefinition(.leave, [.devicesKnown])
        return GateEvaluation(gate, on: surveyCluster(), site: site, options: options).findings(of: gate.checks)
    }
}
