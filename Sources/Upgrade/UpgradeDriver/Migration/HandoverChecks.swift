import CmanTools
import Reporting
import UpgradeModel

/// The checks of the services of one handover. They ask the resources, because a manager can be wrong about them.
struct HandoverChecks {
    /// For how many seconds a resource may disagree with its manager.
    static let lag = 15.0

    let snapshot: MigrationSnapshot
    let site: any UpgradeSite
    let services: [Migration.Service]
    var accepted: [Check] = []
    /// Whether the hook `convert-data` will run before the applications start.
    var convertsData = false
    var storage = Migration.Storage()

    /// Each resource must be active on its owner and nowhere else, which also shows that its probe can be trusted.
    func disagreements() -> [Obstacle] {
        probeOldNodes(for: services) { service, node in snapshot.oldOwner(of: service.name) == node }
    }

    /// In a rollback, a service that rgmanager has already started is where it belongs.
    func activeOnOldNodes() -> [Obstacle] {
        let silence = snapshot.obstacles(on: state.oldNodes)
        guard silence.isEmpty else { return silence }
        guard state.journal.handover?.isReturning != true else { return disagreements() }
        let restarted = services.filter { snapshot.holds(.isEnabled($0.name)) }.map {
            Obstacle(.cman, "rgmanager has not kept \($0.name) disabled: repeat the command").lasting(Self.lag)
        }
        return restarted.isEmpty ? probeOldNodes(for: services) { _, _ in false } : restarted
    }

    func notStartedByRgmanager() -> [Obstacle] {
        let names = state.enabledServices
        let stopped = services.filter {
            names.contains($0.name) && state.hasOldNode($0) && snapshot.oldOwner(of: $0.name) == nil
        }
        guard !stopped.isEmpty else { return disagreements() }
        return stopped.map { Obstacle(.outage, "rgmanager has not started \($0.name): read its log") }
    }

    /// The facts are measured again, because the administrator may have corrected the data or a setting since `plan`.
    func invalidOnNewNodes() -> [Obstacle] {
        let checks = SystemChecks(snapshot: snapshot, site: site, accepted: accepted + (convertsData ? [.data] : []))
        return (storage.clones + services).flatMap { service -> [Obstacle] in
            do throws(Obstacle) {
                let facts = try checks.facts(of: service, on: snapshot.oldOwner(of: service.name))
                return checks.unfitness(of: newNodes(for: service), for: service, with: facts)
            } catch { return [error] }
        }
    }

    func missingTags() -> [Obstacle] {
        services.flatMap { service -> [Obstacle] in
            guard !service.taggedVolumes.isEmpty, let owner = snapshot.oldOwner(of: service.name) else { return [] }
            var storage = ServiceStorage()
            storage.volumes = service.taggedVolumes
            return site.ask(.readFacts(storage), on: [owner], for: \.asFacts).obstacles { facts in
                let unread = facts.gaps.map { Obstacle(Problem(.unknown, "`lvs` gives no tags for \($0): check LVM")) }
                return unread
                    + facts.volumes.filter { !$0.tags.contains(owner) }.map(\.volume).map { volume in
                        let command = Shell.line([
                            volume.name == nil ? "vgchange" : "lvchange", "--addtag", owner, volume.path,
                        ])
                        let text =
                            "\(volume.path) has lost its tag, so rgmanager will stop \(service.name): run `\(command)`"
                        return Obstacle(.resource, text).final
                    }
            }
        }
    }

    /// Whether the scheduler would start all resources, and stop no other for them.
    func unplaced() throws(Obstacle) -> [Obstacle] {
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
        return [Obstacle(.preflight, text).lasting(Self.lag)]
    }

    /// A failure counts even if Pacemaker has recovered from it.
    func unmonitored() throws(Obstacle) -> [Obstacle] {
        let unstarted = try unstarted(\.resources)
        guard unstarted.isEmpty, let peer = snapshot.cluster.nodesWithDC().first else { return unstarted }
        let owners = snapshot.owners
        let passed = Set(try site.ask(.readMonitors, on: peer.node.name, for: \.asInstances))
        return enabled.flatMap { service in
            service.resources.filter { !passed.contains(ResourceInstance($0, on: owners[service.name] ?? "")) }.map {
                Obstacle(.notMoved, "no monitor of \($0) has passed yet")
            }
        }
    }

    /// The first of each service's `resources` that does not run yet. A start has its own limit, because the timeout
    /// in the CIB has to allow for the worst case.
    func unstarted(_ resources: (Migration.Service) -> [String]) throws(Obstacle) -> [Obstacle] {
        let cluster = snapshot.cluster
        guard let peer = cluster.nodesWithDC().first else { throw cluster.noDC }
        guard peer.pacemaker.failures.isEmpty else {
            let text = "\(Phrase.commaList(peer.pacemaker.failures)) failed: read `journalctl -u pacemaker` there"
            return [Obstacle(Problem(.pacemakerFailure, text)).final]
        }
        let running = Set(peer.report.instances.filter(\.isRunning).resources)
        return (startingClones + enabled).compactMap { service in
            guard let resource = resources(service).first(where: { !running.contains($0) }) else { return nil }
            let node = peer.report.pendingActions.first { $0.resource == resource }?.node
            // It may be waiting for another service.
            let isWaiting = node == nil && !peer.report.pendingActions.isEmpty
            guard let limit = state.plan.startLimit ?? service.startLimits?[resource], !isWaiting else {
                return Obstacle(.notMoved, "Pacemaker has not started \(service.group)")
            }
            let error = node.flatMap { cluster.survey[$0]?.agentErrors?[resource] }.map { " (\($0))" } ?? ""
            let fault = node == nil ? "Pacemaker has not started \(resource)" : "the start of \(resource) has not ended"
            let text = "\(fault) within \(elapsedTime(limit))\(error): fix that, or raise --start-timeout"
            var obstacle = Obstacle(.notMoved, node: node, text).lasting(limit)
            obstacle.starting = resource
            return obstacle
        }
    }

    /// Every upgraded node must answer, because one that is cut off may run the services.
    func activeOnNewNodes() -> [Obstacle] {
        let services = storage.clones + services
        let resources = Set(services.flatMap(\.resources))
        let found = snapshot.cluster.obstacles(on: state.newNodes) { node, report in
            guard let enabled = report.enabledResources, enabled.isDisjoint(with: resources) else {
                return [
                    Obstacle(.twoOwners, "its Pacemaker does not show the services as disabled: check that it runs")
                ]
            }
            let active = report.instances.filter { resources.contains($0.resource) }.resources
            let isIdle = report.observed.pacemaker.value?.isIdle == true
            return active.map { Obstacle(.notMoved, "Pacemaker has not stopped \($0): see `crm_mon -1rf`") }
                + (isIdle ? [] : [Obstacle(Problem(.pacemakerBusy, "Pacemaker has actions pending: wait for them"))])
                + snapshot.cluster.activity(on: node)
        }
        guard found.isEmpty else { return found }
        // An agent that is broken cannot say "not running", but its stop has succeeded.
        return services.flatMap { service in
            let query = NodeQuery.probeGroups(GroupProbe([.init(service.group)], .state))
            return site.ask(query, on: newNodes(for: service), for: \.asProbes).obstacles { results in
                service.faults(in: results) { resource, result in
                    result.monitor == nil || result.isActive ? ["\(resource) may still be active: stop it by hand"] : []
                }.map { Obstacle(.resource, $0).lasting(Self.lag) }
            }
        }
    }

    func has(_ port: PortState) -> Bool { services.contains { $0.name == port.address.service } }

    /// The nodes that run the services.
    var owners: [UpgradePlan.Node] {
        let owners = snapshot.owners
        return state.plan.nodes.filter { node in services.contains { owners[$0.name] == node.name } }
    }

    var state: MigrationState { snapshot.state }

    /// The services that Pacemaker should start now.
    var enabled: [Migration.Service] {
        let names = state.enabledServices
        return services.filter { names.contains($0.name) && state.hasNewNode($0) }
    }

    private var startingClones: [Migration.Service] { storage.clones.filter(state.hasNewNode) }

    private func probeOldNodes(for services: [Migration.Service], isActive: (Migration.Service, String) -> Bool)
        -> [Obstacle]
    {
        services.flatMap { service in
            let nodes = state.oldNodes.map(\.name).filter(service.nodes.contains)
            return site.ask(.probeByShell(service.probes), on: nodes, for: \.asProbes).flatMap { answer in
                let expected = isActive(service, answer.node) ? ProbeResult.success : ProbeResult.notRunning
                return [answer].obstacles { results in
                    let surprises = service.probes.keys.sorted().filter { results[$0]?.monitor != expected }
                    return surprises.filter {
                        results[$0]?.monitor != ProbeResult.success || !isShared($0, of: service, on: answer.node)
                    }.map {
                        Self.surprise(results[$0]?.monitor, from: "\($0) of \(service.name)")
                    }
                }
            }
        }
    }

    /// Whether another service that runs on `node` has the same script, share or application, and so keeps it active.
    private func isShared(_ resource: String, of service: Migration.Service, on node: String) -> Bool {
        guard let subject = service.subjects?[resource] else { return false }
        return state.oldServices.contains { other in
            other.name != service.name && other.subjects?.values.contains(subject) == true
                && snapshot.oldOwner(of: other.name) == node
        }
    }

    private static func surprise(_ status: Int32?, from resource: String) -> Obstacle {
        let text =
            switch status {
            case ProbeResult.success: "is active, although rgmanager does not run it there: stop it by hand"
            case ProbeResult.notRunning: "is not active, although rgmanager runs it there: check the service"
            default: "cannot be asked whether it runs: check that its script or tool is installed"
            }
        return Obstacle(.resource, "\(resource) \(text)").lasting(lag)
    }

    private func newNodes(for service: Migration.Service) -> [String] {
        state.newNodes.map(\.name).filter(service.nodes.contains)
    }
}

extension HandoverChecks {
    /// For the handover `index`.
    init(of index: Int, on snapshot: MigrationSnapshot, site: any UpgradeSite, accepted: [Check]) {
        self.init(snapshot: snapshot, site: site, services: snapshot.state.services(of: [index]), accepted: accepted)
        convertsData = snapshot.state.convertsData(in: index, hooks: site.hooks)
        storage = snapshot.state.storage(of: index)
    }
}
