import CmanTools
import Reporting
import UpgradeModel

/// The checks of the services of one handover. They ask the resources, because a manager can be wrong about them.
struct HandoverChecks {
    /// For how many seconds a resource may disagree with its manager.
    static let lag = 15.0
    /// For how many seconds a service that has started may refuse its clients.
    static let servingTime = 60.0
    /// How many good greetings in a row a server must send.
    private static let greetingCount = 5

    let snapshot: CmanSnapshot
    let site: any UpgradeSite
    let services: [CmanPlan.Service]
    var accepted: Waivers = []
    /// Whether the hook `convert-data` will run before the applications start.
    var convertsData = false
    var storage = CmanPlan.Storage()

    /// Each resource must be active on its owner and nowhere else, which also shows that its probe can be trusted.
    func disagreements() -> [DriverFinding] {
        probeOldNodes(for: services, awaitsEnd: false) { service, node in snapshot.oldOwner(of: service.name) == node }
    }

    /// In a rollback, a service that rgmanager has already started is where it belongs.
    func activeOnOldNodes() -> [DriverFinding] {
        let silence = snapshot.findings(on: state.oldNodes)
        guard silence.isEmpty else { return silence }
        guard state.journal.handover?.isReturning != true else { return disagreements() }
        let restarted = services.filter { snapshot.holds(.isEnabled($0.name)) }.map {
            DriverFinding(.cman, "rgmanager has not kept \($0.name) disabled: repeat the command").lasting(Self.lag)
        }
        return restarted.isEmpty ? probeOldNodes(for: services, awaitsEnd: true) { _, _ in false } : restarted
    }

    /// Without a service in cluster.conf, `clustat` does not show whether rgmanager runs.
    func stoppedManagers() -> [DriverFinding] {
        let nodes = state.oldNodes.filter { node in services.contains { $0.nodes.contains(node.name) } }
        let query = NodeQuery.probeByShell(["rgmanager": .runsRgmanager])
        return site.ask(query, on: nodes.map(\.name), for: \.asAnswers).findings { results in
            let answer = results["rgmanager"] ?? .absent
            let fault = answer.cause.map { "is not known to run (\($0))" } ?? "does not run"
            let finding = DriverFinding(.cman, "rgmanager \(fault): run `/etc/init.d/rgmanager start`")
            return answer == .yes ? [] : [finding.lasting(Self.lag)]
        }
    }

    func notStartedByRgmanager() -> [DriverFinding] {
        let names = state.enabledServices
        let stopped = services.filter {
            names.contains($0.name) && state.hasOldNode($0) && snapshot.oldOwner(of: $0.name) == nil
        }
        guard !stopped.isEmpty else { return disagreements() }
        return stopped.map { DriverFinding(.outage, "rgmanager has not started \($0.name): read its log") }
    }

    /// The facts are measured again, because the administrator may have corrected the data or a setting since `plan`.
    func invalidOnNewNodes() -> [DriverFinding] {
        let checks = SystemChecks(snapshot: snapshot, site: site, accepted: accepted)
        return (storage.clones + services).flatMap { service -> [DriverFinding] in
            do throws(DriverFinding) {
                let facts = try checks.facts(of: service, on: snapshot.oldOwner(of: service.name))
                return checks.unfitness(of: newNodes(for: service), for: service, with: facts).filter {
                    !convertsData || $0.check != .data || $0.isMissingAnswer
                }
            } catch { return [error] }
        }
    }

    func missingTags() -> [DriverFinding] {
        services.flatMap { service -> [DriverFinding] in
            guard !service.taggedVolumes.isEmpty, let owner = snapshot.oldOwner(of: service.name) else { return [] }
            var storage = ServiceStorage()
            storage.volumes = service.taggedVolumes
            return site.ask(.readFacts(storage), on: [owner], for: \.asFacts).findings { facts in
                let unread = facts.gaps.map {
                    DriverFinding(Problem(.unknown, "`lvs` gives no tags for \($0): check LVM"))
                }
                return unread
                    + facts.volumes.filter { !$0.tags.contains(owner) }.map(\.volume).map { volume in
                        let command = Shell.line([
                            volume.name == nil ? "vgchange" : "lvchange", "--addtag", owner, volume.path,
                        ])
                        let text =
                            "\(volume.path) has lost its tag, so rgmanager will stop \(service.name): run `\(command)`"
                        return DriverFinding(.resource, text).final
                    }
            }
        }
    }

    /// Whether the scheduler would start all resources, and stop no other for them.
    func unplaced() throws(DriverFinding) -> [DriverFinding] {
        let ids = storage.replicas.map(\.clone) + storage.clones.map(\.name) + enabled.map(\.group)
        let changes = ids.map { PlannedChange(CIBChange(.meta(resource: $0, name: "target-role"), "Started")) }
        let node = try snapshot.cluster.cibNode(besides: nil)
        let transitions = try site.ask(.simulate([changes]), on: node) { $0.asSimulation(count: 1) }[0]
        let before = (snapshot.cluster.instances ?? []).filter { !$0.isFenceDevice }
        var after = before
        for operations in transitions { after.apply(operations, like: before) }
        let missing = Set((startingClones + enabled).flatMap(\.resources) + before.resources).subtracting(
            after.resources
        ).sorted()
        guard !missing.isEmpty else { return [] }
        // Pacemaker remembers a probe that has found no agent.
        let remedy = "if you have just installed it, run `crm_resource --cleanup`; otherwise check its constraints"
        let text = "Pacemaker would not run \(Phrase.commaList(missing)): \(remedy)"
        return [DriverFinding(.preflight, text).lasting(Self.lag)]
    }

    /// A failure counts even if Pacemaker has recovered from it.
    func unmonitored() throws(DriverFinding) -> [DriverFinding] {
        let unstarted = try unstarted(\.resources)
        guard unstarted.isEmpty, let peer = snapshot.cluster.nodesWithDC().first else { return unstarted }
        let owners = snapshot.owners
        let passed = Set(try site.ask(.readMonitors, on: peer.node.name, for: \.asInstances))
        return enabled.flatMap { service in
            service.resources.filter { !passed.contains(ResourceInstance($0, on: owners[service.name] ?? "")) }.map {
                DriverFinding(.notMoved, "no monitor of \($0) has passed yet")
            }
        }
    }

    /// The first of each service's `resources` that does not run yet. A start has its own limit, because the timeout
    /// in the CIB has to allow for the worst case.
    func unstarted(_ resources: (CmanPlan.Service) -> [String]) throws(DriverFinding) -> [DriverFinding] {
        let cluster = snapshot.cluster
        guard let peer = cluster.nodesWithDC().first else { throw cluster.noDC }
        guard peer.pacemaker.failures.isEmpty else {
            let text = "\(Phrase.commaList(peer.pacemaker.failures)) failed: read `journalctl -u pacemaker` there"
            return [DriverFinding(Problem(.pacemakerFailure, text)).final]
        }
        let running = Set(peer.report.instances.filter(\.isRunning).resources)
        return (startingClones + enabled).compactMap { service in
            guard let resource = resources(service).first(where: { !running.contains($0) }) else { return nil }
            let node = peer.report.pendingActions.first { $0.resource == resource }?.node
            // It may be waiting for another service.
            let isWaiting = node == nil && !peer.report.pendingActions.isEmpty
            guard let limit = state.plan.startLimit ?? service.startLimits[resource], !isWaiting else {
                return DriverFinding(.notMoved, "Pacemaker has not started \(service.group)")
            }
            let error = node.flatMap { cluster.survey[$0]?.agentErrors?[resource] }.map { " (\($0))" } ?? ""
            let fault = node == nil ? "Pacemaker has not started \(resource)" : "the start of \(resource) has not ended"
            let text = "\(fault) within \(elapsedTime(limit))\(error): fix that, or raise --start-timeout"
            var finding = DriverFinding(.notMoved, node: node, text).lasting(limit)
            finding.starting = resource
            return finding
        }
    }

    /// Every upgraded node must answer, because one that is cut off may run the services.
    func activeOnNewNodes() -> [DriverFinding] {
        let services = storage.clones + services
        let resources = Set(services.flatMap(\.resources))
        let found = snapshot.cluster.findings(on: state.newNodes) { node, report in
            guard let enabled = report.enabledResources, enabled.isDisjoint(with: resources) else {
                return [
                    DriverFinding(
                        .twoOwners,
                        "its Pacemaker does not show the services as disabled: check that it runs"
                    )
                ]
            }
            let active = report.instances.filter { resources.contains($0.resource) }.resources
            let isIdle = report.observed.pacemaker.value?.isIdle == true
            let failures = report.observed.pacemaker.value?.failures ?? []
            let blocked = active.filter { failures.contains("\($0)_stop_0 on \(node.name)") }
            guard blocked.isEmpty || !isIdle else { return blocked.map { Self.failedStop(of: $0, on: node.name) } }
            return active.map { DriverFinding(.notMoved, "Pacemaker has not stopped \($0): see `crm_mon -1rf`") }
                + (isIdle
                    ? [] : [DriverFinding(Problem(.pacemakerBusy, "Pacemaker has actions pending: wait for them"))])
                + snapshot.cluster.activity(on: node)
        }
        guard found.isEmpty else { return found }
        let active = services.flatMap { service -> [DriverFinding] in
            let group = SystemChecks(snapshot: snapshot, site: site, accepted: []).group(of: service, with: nil)
            let query = NodeQuery.probeGroups(GroupProbe([group], .state))
            return site.ask(query, on: newNodes(for: service), for: \.asProbes).flatMap { answer in
                [answer].findings { results in
                    service.resources.compactMap { Self.remains(of: $0, in: service, results[$0], on: answer.node) }
                }
            }
        }
        return active + processes(on: .new).remainsBesidePacemaker(of: self.services)
    }

    func processes(on side: ClusterSide) -> ServiceProcesses {
        ServiceProcesses(snapshot: snapshot, site: site, side: side)
    }

    static func failedStop(of resource: String, on node: String) -> DriverFinding {
        let command = Shell.line(["crm_resource", "--cleanup", "--resource=\(resource)", "--node=\(node)"])
        let text =
            "the stop of \(resource) has failed, so it may still use its storage: end its processes, "
            + "repair its agent or script, and run `\(command)`; if it cannot be repaired, power-cycle the node"
        return DriverFinding(.resource, text).final
    }

    private static func remains(
        of resource: String,
        in service: CmanPlan.Service,
        _ result: ProbeResult?,
        on node: String
    ) -> DriverFinding? {
        // Pacemaker takes this answer for "stopped" too: the agent misses a file on the unmounted storage.
        let lacksFiles =
            result?.monitor == ProbeResult.notInstalled && result?.isInstalled == true
            && service.needingStorage.contains(resource)
        guard result?.monitor != ProbeResult.notRunning, !lacksFiles else {
            return result?.doubt(about: resource, on: node)
        }
        if result?.isActive == true {
            return DriverFinding(.resource, "\(resource) is still active: stop it by hand").lasting(lag)
        }
        let text = "\(resource) may still be active, because its probe fails\(result?.quotedReason ?? ""): repair that"
        let answer = "\(result?.monitor ?? -1) \(result?.reason ?? "")"
        let waiver = Waiver(
            .stopKnown,
            saying: "\(resource) \(answer)",
            fact: "\(resource) answers \(answer)",
            on: node
        )
        return DriverFinding(.resource, text).lasting(lag).offering(
            waiver,
            ", or make sure that it has stopped and pass"
        )
    }

    func has(_ port: PortState) -> Bool { services.contains { $0.name == port.address.service } }

    /// A server that is still starting may refuse its first clients. One that does so after a good greeting has a
    /// fault, which waiting would only hide.
    func wrongGreetings() -> [DriverFinding] {
        let owners = snapshot.owners
        let running = state.addressesThatGreet(of: services).compactMap { address in
            owners[address.service].map { (address: address, owner: $0) }
        }
        let limit = state.plan.startLimit ?? Self.servingTime
        for count in 0..<Self.greetingCount {
            let findings = site.probe(running, from: snapshot.cluster.observers, withGreetings: true).compactMap {
                $0.finding?.lasting(count > 0 && $0.answer?.isError == true ? 0 : limit).about($0.address.service)
            }
            guard findings.isEmpty else { return findings }
        }
        return []
    }

    /// The nodes that run the services.
    var owners: [UpgradePlan.Node] {
        let owners = snapshot.owners
        return state.plan.nodes.filter { node in services.contains { owners[$0.name] == node.name } }
    }

    var state: CmanState { snapshot.state }

    /// The services that Pacemaker should start now.
    var enabled: [CmanPlan.Service] {
        let names = state.enabledServices
        return services.filter { names.contains($0.name) && state.hasNewNode($0) }
    }

    private var startingClones: [CmanPlan.Service] { storage.clones.filter(state.hasNewNode) }

    /// With `awaitsEnd`, the services have just been stopped, and their processes get as long as the gate waits.
    private func probeOldNodes(
        for services: [CmanPlan.Service],
        awaitsEnd: Bool,
        isActive: (CmanPlan.Service, String) -> Bool
    ) -> [DriverFinding] {
        let kernels = processes(on: .old)
        return services.flatMap { service -> [DriverFinding] in
            let nodes = state.oldNodes.map(\.name).filter(service.nodes.contains)
            var probes = service.probes
            if nodes.contains(where: { !isActive(service, $0) }) {
                probes[ServiceProcesses.label] = kernels.probe(for: service)
            }
            return site.ask(.probeByShell(probes), on: nodes, for: \.asAnswers).flatMap { answer -> [DriverFinding] in
                let expected = ProbeAnswer(isActive(service, answer.node))
                return [answer].findings { results in
                    let surprises = service.probes.keys.sorted().filter { results[$0] != expected }
                        .filter { results[$0] != .yes || !isShared($0, of: service, on: answer.node) }
                        .map { surprise(results[$0] ?? .absent, from: $0, of: service, instead: expected) }
                    guard expected == .no, results[ServiceProcesses.label] != .no else { return surprises }
                    let remains = kernels.remains(of: service, on: [answer.node])
                    if !remains.isEmpty, let change = change(of: service) { return [change] }
                    return surprises + remains.map { awaitsEnd ? $0 : $0.lasting(Self.lag) }
                }
            }
        }
    }

    private func change(of service: CmanPlan.Service) -> DriverFinding? {
        guard snapshot.rgmanager[service.name]?.state == .changing else { return nil }
        let text = "rgmanager is starting or stopping \(service.name): wait for it"
        return DriverFinding(.cman, text).found(by: .stoppedByRgmanager)
    }

    /// Whether another service that runs on `node` has the same script, share or application, and so keeps it active.
    private func isShared(_ resource: String, of service: CmanPlan.Service, on node: String) -> Bool {
        guard let subject = service.subjects[resource] else { return false }
        return state.oldServices.contains { other in
            other.name != service.name && other.subjects.values.contains(subject)
                && snapshot.oldOwner(of: other.name) == node
        }
    }

    private func surprise(
        _ answer: ProbeAnswer,
        from resource: String,
        of service: CmanPlan.Service,
        instead expected: ProbeAnswer
    ) -> DriverFinding {
        if let change = change(of: service) { return change }
        let subject = "\(resource) of \(service.name)"
        if let cause = answer.cause {
            let fault = "\(subject) does not say whether it runs"
            let remedy = "repair its tool, or let its script's `status` exit with 3 once it has stopped"
            // A script says "stopped" in the same way on each node. Any other answer is another finding, and so is the
            // same answer while its service runs.
            let runs = expected == .yes
            let fact = "\(resource) \(runs ? "running" : "stopped") \(cause)"
            let waiver = Waiver(.stopKnown, saying: "\(subject) \(runs) \(cause)", fact: fact)
            return DriverFinding(.resource, "\(fault) (\(cause)): \(remedy)").lasting(Self.lag)
                .offering(waiver, runs ? "; to override this, pass" : "; to take that for stopped, pass")
        }
        let ifIdle = service.probes[resource]?.isOfScript == true ? "; if it is not, let its `status` exit with 3" : ""
        let text =
            answer == .yes
            ? "is active, although rgmanager does not run it there: stop it by hand\(ifIdle)"
            : "is not active, although rgmanager runs it there: check the service"
        var finding = DriverFinding(.resource, "\(subject) \(text)").lasting(Self.lag).found(by: .stoppedByRgmanager)
        // rgmanager may have begun a start since the survey.
        finding.passingState = "\(subject) and rgmanager do not agree yet"
        return finding
    }

    private func newNodes(for service: CmanPlan.Service) -> [String] {
        state.newNodes.map(\.name).filter(service.nodes.contains)
    }
}

extension HandoverChecks {
    /// For the handover `index`.
    init(of index: Int, on snapshot: CmanSnapshot, site: any UpgradeSite, accepted: Waivers) {
        self.init(snapshot: snapshot, site: site, services: snapshot.state.services(of: [index]), accepted: accepted)
        convertsData = snapshot.state.convertsData(in: index, hooks: site.hooks)
        storage = snapshot.state.storage(of: index)
    }
}
