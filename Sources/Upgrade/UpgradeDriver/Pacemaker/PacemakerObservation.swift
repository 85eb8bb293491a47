import Reporting
import UpgradeModel

extension PacemakerMethod: MethodObservation {
    func survey(isDuringHook: Bool) -> ClusterSurvey {
        let isAbsent = isDuringHook && progress.visit?.absentSince != nil
        return notingLosses(in: site.survey(plan, besides: isAbsent ? progress.visit?.node : nil))
    }

    func addObservations(of snapshot: ClusterSnapshot, to entry: inout JournalEntry) {
        snapshot.addObservations(to: &entry)
    }

    func problems(in snapshot: ClusterSnapshot, isRunning: Bool) -> [DriverFinding] {
        let away = procedure.currentVisit?.node
        let isBack = progress.visit?.hasDone(.online) == true
        var problems = snapshot.health(excusing: isBack ? nil : away ?? lockedOutNode(in: snapshot))
        if problems.isEmpty, plan.hasPacemaker, plan.method != .reload {
            let checks = [Check.replication, .replicas]
            let gate =
                away.map { procedure.visit($0, .upgrade).gate(.leave, checks) }
                ?? GateDefinition(name: .next, checks: checks, subject: .cluster)
            problems = GateEvaluation(gate, on: snapshot, site: site, options: options).findings(of: checks)
        }
        // The driver's own standby has stopped these copies.
        problems.removeAll { $0.isOf(problem: .replica) && $0.node.map(progress.withdrawn.contains) == true }
        // Those of the services are among the outages.
        problems += snapshot.survey.ports.filter { $0.address.node != nil || $0.answer == nil }.compactMap(\.finding)
        problems += progress.withdrawn.sorted().map { name in
            let cause = snapshot.survey.losses[name] == nil ? "a service has failed there" : "of its loss"
            return DriverFinding(.stepFailed, node: name, "is in standby, because \(cause); `apply` ends that")
        }
        if !isRunning, let maintenance = progress.lastingMaintenance { problems.append(maintenance) }
        return snapshot.lossReports + problems + (isRunning ? [] : leftoverBans(on: snapshot) + remainingBans)
    }

    func shiftedVotes(in snapshot: ClusterSnapshot?) -> ShiftedVotes? { nil }

    func services(in snapshot: ClusterSnapshot) -> [ServiceStatus]? {
        guard let instances = snapshot.instances else { return nil }
        let unclean = snapshot.uncleanNodes
        let running = instances.filter { $0.isRunning && !unclean.contains($0.node) }
        let byResource = Dictionary(grouping: running.sorted { $0.node < $1.node }, by: \.resource)
        return (snapshot.expectedInstances + instances).filter(\.isService).resources.map { name in
            let own = byResource[name] ?? []
            var status = ServiceStatus(name: name, manager: .pacemaker, node: own.first(where: \.isService)?.node)
            if own.contains(where: \.isClone) {
                status.primaries = own.filter(\.isPromoted).map(\.node)
                status.replicas = own.filter { !$0.isPromoted }.map(\.node)
            }
            return status
        }
    }

    /// The next node, if it cannot rejoin before it is upgraded.
    func lockedOutNode(in snapshot: ClusterSnapshot) -> UpgradePlan.Node? {
        procedure.nextVisit.flatMap { snapshot.isLockedOut($0.node) ? $0.node : nil }
    }

    /// The constraints of the journal, unless the CIB shows that they are gone.
    private func leftoverBans(on snapshot: ClusterSnapshot) -> [DriverFinding] {
        progress.constraints.compactMap { setting in
            let found = try? site.ask(.readSetting(setting), on: snapshot.cibNode(besides: nil), for: \.asSetting)
            guard found == nil || found?.value != nil, let id = setting.constraintID else { return nil }
            let state = found == nil ? "may still be" : "is still"
            let end = found?.value.flatMap { $0.hasPrefix(CIBChange.expiryPrefix) ? " \($0)" : nil } ?? ""
            if let visit = progress.visit, setting.bannedNode == visit.node, visit.hasStarted(.recall) {
                let text = "the constraint \(id) protects its copy, which therefore cannot take over: leave it in place"
                return DriverFinding(.ban, node: visit.node, text)
            }
            let effect = setting.bannedNode == nil ? "draws services to that node" : "can prevent a failover\(end)"
            return DriverFinding(.ban, "the constraint \(id) \(state) in the CIB, and \(effect): resume the run")
        }
    }

    // MARK: Services

    /// A group, a clone or a bundle stands for its members.
    func expanding(_ expendable: [String]) throws -> [String] {
        guard plan.hasPacemaker else { throw DriverOutcome(.unusable, "--allow-stop needs a cluster with Pacemaker.") }
        let snapshot = driver.surveyCluster()
        let catalog = try driver.require { try driver.readCatalog(on: snapshot) }
        // Bundles and guest nodes have resources that the configuration does not list.
        let visits = progress.completed + [progress.visit].compactMap(\.self)
        let recorded = visits.compactMap(\.departure).flatMap(\.instances)
        let implicit = (snapshot.survey.reports.values.flatMap(\.instances) + recorded).map(\.resource)
        let known = Set(catalog.primitives.keys).union(catalog.members.keys).union(implicit)
        if let unknown = expendable.first(where: { !known.contains($0) }) {
            let remedy = "Use one of \(Phrase.commaList(known.sorted()))."
            throw DriverOutcome(.unusable, "--allow-stop \(unknown): the cluster has no such resource.", remedy: remedy)
        }
        return expendable + expendable.compactMap { catalog.members[$0] }.joined()
    }

    func missingServices(in snapshot: ClusterSnapshot, excluding excluded: Set<String>, expendable: [String])
        -> [MissingService]
    {
        let missing = snapshot.missingInstances(excluding: excluded, expendable: expendable)
        let primaries = Set(missing.filter(\.isPromoted).map(\.resource))
        return missing.resources.map { resource in
            guard snapshot.instances != nil else { return MissingService(name: resource, state: .unknown) }
            return MissingService(name: resource, state: primaries.contains(resource) ? .noPrimary : .down)
        }
    }

    /// The administrator may have disabled the application, and left its address running.
    func running(_ addresses: [ServiceAddress], in snapshot: ClusterSnapshot) -> [(
        address: ServiceAddress, owner: String
    )] {
        let unclean = snapshot.uncleanNodes
        let instances = (snapshot.instances ?? []).filter { $0.isRunning && !unclean.contains($0.node) }
        let enabled = snapshot.nodesWithDC().first?.report.enabledResources
        let primariesFirst = instances.filter(\.isPromoted) + instances.filter { !$0.isPromoted }
        let nodes = Dictionary(grouping: primariesFirst, by: \.resource).mapValues { $0.map(\.node) }
        return addresses.compactMap { address in
            guard enabled?.isSuperset(of: address.companions) != false else { return nil }
            return nodes[address.service]?.first { $0 == address.node ?? $0 }.map { (address, $0) }
        }
    }

    func unaskedServices(in snapshot: ClusterSnapshot) -> Set<String> { [] }

    func mayBeMoving(_ service: String) -> Bool {
        // The trial begins once the services have arrived.
        let isArranging = progress.nodeInStandby != nil || !progress.constraints.isEmpty
        return isArranging && !progress.isRetreating && driver.currentStep?.step != .trial
    }

    func showsFailure(_ snapshot: ClusterSnapshot) -> Bool {
        let views = snapshot.survey.reports.values.compactMap(\.observed.pacemaker.value)
        return views.isEmpty || views.contains { !$0.failures.isEmpty } || !snapshot.uncleanNodes.isEmpty
    }

    // MARK: Interruptions

    func follow(_ snapshot: ClusterSnapshot) {
        driver.availability.observe(snapshot, at: site.now) { try? driver.readCatalog(on: snapshot).colocated }
    }

    /// They are part of the driver's `Availability`.
    func storeObservations() {}

    func interruptions(measured: [Interruption]) -> [Interruption] {
        driver.availability.allInterruptions.extended(by: measured)
    }

    func row(for visit: Visit) -> DriverOutcome.Row {
        DriverOutcome.Row(visit, driver.availability, driver.interruptions)
    }
}
