import Applications
import Reporting
import UpgradeModel

/// What a node in service can do. Comparing that before and after its update needs no knowledge of the update.
struct Capabilities: Codable, Sendable {
    /// For each knet link, the other nodes that it is connected to.
    var links: [Int: [UInt32]]
    /// The services that the scheduler could give it; nil if it was not asked.
    var services: [String]?
    /// What it could start whatever its attributes are. Unlike `services`, that can be asked again in standby.
    var startable: [String]?
}

extension UpgradeSite {
    /// The CIB for a node that is out of the cluster. Quorum is not needed: the peers may be waiting for its vote.
    func readCIB(for node: UpgradePlan.Node, on snapshot: ClusterSnapshot) throws(DriverFinding) -> String {
        let peers = snapshot.plan.peers(of: node).map(\.name)
        guard let holder = peers.last(where: { snapshot.survey[$0]?.observed.pacemaker.value != nil }) else {
            let text = "needs the CIB from one of \(Phrase.commaList(peers)): start Pacemaker there"
            throw DriverFinding(.noOldNode, node: node.name, text)
        }
        return try ask(.readCIB, on: holder, for: \.asText)
    }

    func probeResources(of node: UpgradePlan.Node, on snapshot: ClusterSnapshot) throws(DriverFinding) -> [String:
        ProbeResult]
    {
        try ask(.probeResources(cib: readCIB(for: node, on: snapshot)), on: node.name, for: \.asProbes)
    }

    func capabilities(of node: UpgradePlan.Node, on snapshot: ClusterSnapshot, simulates: Bool) throws(DriverFinding)
        -> Capabilities
    {
        var capabilities = Capabilities(links: try links(of: node))
        guard simulates else { return capabilities }
        let present = snapshot.instances?.filter { $0.node == node.name && $0.isService && !$0.isClone }
        capabilities.services = try services(for: node, preferring: present?.resources ?? [], on: snapshot)
        if node.kind == .cluster { capabilities.startable = try startableResources(of: node, on: snapshot) }
        return capabilities
    }

    fileprivate func links(of node: UpgradePlan.Node) throws(DriverFinding) -> [Int: [UInt32]] {
        try ask(.observe(paths: [], links: true), on: node.name, for: \.asReport).links
    }

    /// What a cluster node would run alone. A remote node needs the others, so it gets a preference for `resources`.
    fileprivate func services(for node: UpgradePlan.Node, preferring resources: [String], on snapshot: ClusterSnapshot)
        throws(DriverFinding) -> [String]
    {
        let standbys = snapshot.plan.resourceHosts(besides: node).map { CIBChange(.standby(node: $0), "on") }
        let preferences = resources.map { CIBChange(.location(resource: $0, node: node.name, role: nil), "INFINITY") }
        let instances = try placement(after: node.kind == .cluster ? standbys : preferences, on: snapshot)
        let services = instances.filter { $0.node == node.name && $0.isService }.resources
        return node.kind == .cluster ? services : services.filter(resources.contains)
    }

    fileprivate func startableResources(of node: UpgradePlan.Node, on snapshot: ClusterSnapshot) throws(DriverFinding)
        -> [String]
    {
        guard let dc = snapshot.dc else { throw snapshot.noDC }
        let query = NodeQuery.simulateStart(node: node.name, others: snapshot.plan.resourceHosts(besides: node))
        let operations = try ask(query, on: dc.name) { $0.asSimulation(count: 1) }[0].joined()
        return Set(operations.filter { $0.task == .start && $0.node == node.name }.map(\.resource)).sorted()
    }

    /// Where the DC's scheduler would run the resources after `changes`.
    func placement(after changes: [CIBChange], on snapshot: ClusterSnapshot) throws(DriverFinding) -> [ResourceInstance]
    {
        guard let instances = snapshot.instances, let dc = snapshot.dc else { throw snapshot.noDC }
        let simulation = try ask(.simulate([changes.map { PlannedChange($0) }]), on: dc.name) {
            $0.asSimulation(count: 1)
        }
        var after = instances
        for operations in simulation[0] { after.apply(operations, like: instances) }
        return after
    }
}

/// A visit that an earlier release has begun has nothing to compare with, which the summary says.
extension GateEvaluation {
    /// For how many seconds a node may lack something after its boot or its standby. Interfaces come up late, and
    /// agents set their attributes with a monitor.
    private static let capabilityTimeout = 60.0

    /// Standby does not prevent probes, and Pacemaker's reaction to a bad one hits the serving node.
    func changedProbes(of node: UpgradePlan.Node) throws(DriverFinding) -> [DriverFinding] {
        guard let before = snapshot.progress.visit?.probes else { return [] }
        return try site.probeResources(of: node, on: snapshot).sorted { $0.key < $1.key }.compactMap { resource, now in
            before[resource].flatMap { now.regression(of: resource, since: $0) }.map { loss($0, of: node, .probes) }
        }
    }

    func lostCapabilities(of node: UpgradePlan.Node) throws(DriverFinding) -> [DriverFinding] {
        // Links and instances are missing for as long as another node is locked out.
        guard let before = snapshot.progress.visit?.departure?.capabilities, snapshot.lockedOut.isEmpty else {
            return []
        }
        let isInStandby = gate.name == .online
        // Until the node's probes have ended, the scheduler assumes that they succeed.
        if isInStandby, snapshot.transition != nil {
            return [DriverFinding(Problem(.pacemakerBusy, "Pacemaker has actions pending"))]
        }
        var losses = try lostLinks(of: node, since: before)
        losses += try lostUnits(of: node)
        let remedy = "see `crm_simulate --live-check --show-scores`"
        let lost: Set<String>
        if isInStandby {
            lost = try lostStarts(of: node, since: before)
        } else {
            lost = try lostServices(of: node, since: before)
            losses += reducedResources.map { "\($0) has fewer instances than before the update: \(remedy)" }
        }
        if !lost.isEmpty { losses.append("can no longer run \(Phrase.commaList(lost.sorted())): \(remedy)") }
        return losses.map { loss($0, of: node, .capabilities) }
    }

    private func lostLinks(of node: UpgradePlan.Node, since before: Capabilities) throws(DriverFinding) -> [String] {
        let now = try site.links(of: node)
        return before.links.sorted { $0.key < $1.key }.compactMap { link, ids in
            let lost = Set(ids).subtracting(now[link] ?? [])
            let names = snapshot.plan.clusterNodes.filter { lost.contains(snapshot.progress.id(of: $0)) }.map(\.name)
            return lost.isEmpty ? nil : "link \(link) no longer reaches \(Phrase.commaList(names)): check its interface"
        }
    }

    private func lostUnits(of node: UpgradePlan.Node) throws(DriverFinding) -> [String] {
        guard let names = snapshot.progress.visit?.units?.names, !names.isEmpty else { return [] }
        return try site.ask(.readUnits(names: names), on: node.name, for: \.asUnits).compactMap { unit in
            unit.regression(isSameRelease: snapshot.plan.isPatchRun).map {
                "\(unit.name) \($0), and ran before the update: read `journalctl -u \(Shell.word(unit.name))` there"
            }
        }
    }

    private func lostStarts(of node: UpgradePlan.Node, since before: Capabilities) throws(DriverFinding) -> Set<String>
    {
        guard let startable = before.startable else { return [] }
        // Any replica of a bundle may be the one that starts.
        let replicas = snapshot.expectedInstances.filter { $0.bundlePart != nil }.resources
        let now = try site.startableResources(of: node, on: snapshot)
        return required(among: startable).subtracting(now + replicas)
    }

    private func lostServices(of node: UpgradePlan.Node, since before: Capabilities) throws(DriverFinding) -> Set<
        String
    > {
        guard let services = before.services.map(required) else { return [] }
        let lost = services.subtracting(try site.services(for: node, preferring: services.sorted(), on: snapshot))
        // These agents let only one replica be promoted, and whatever follows the primary depends on that.
        let elected = snapshot.plan.replicated.filter {
            lost.contains($0.resource) && !$0.kind.application.promotesAnyReplica && $0.copies.count > 2
        }.map(\.resource)
        guard !elected.isEmpty else { return lost }
        let catalog = try site.ask(.readCatalog, on: snapshot.cibNode(besides: nil), for: \.asCatalog)
        let followers = (catalog.colocated ?? []).filter { !$0.isDisjoint(with: elected) }.joined()
        return lost.subtracting(elected + followers)
    }

    private func required(among resources: [String]) -> Set<String> {
        Set(resources).intersection(snapshot.expectedInstances.resources).subtracting(options.expendable)
    }

    /// The checks of the replicas have their own timeouts and overrides.
    private var reducedResources: [String] {
        let exempt = Set(options.expendable + snapshot.plan.replicated.map(\.resource))
        let running = Dictionary(grouping: snapshot.instances?.filter(\.isRunning) ?? [], by: \.resource)
        let expected = Dictionary(grouping: snapshot.expectedInstances, by: \.resource)
        return expected.filter { !exempt.contains($0.key) && running[$0.key, default: []].count < $0.value.count }.keys
            .sorted()
    }

    private func loss(_ text: String, of node: UpgradePlan.Node, _ check: Check) -> DriverFinding {
        DriverFinding(.wrongSystem, node: node.name, text).offering(check)
            .lasting(Self.capabilityTimeout)
    }
}
