import Applications
import Reporting
import UpgradeModel

/// What a node in service can do. Comparing that before and after its update needs no knowledge of the update.
struct Capabilities: Codable, Sendable {
    /// For each knet link, the other nodes that it is connected to.
    var links: [Int: [UInt32]]
    /// The services that the scheduler would give it if every other node were in standby; nil if it was not asked.
    var services: [String]?
}

extension UpgradeSite {
    /// The CIB for a node that is out of the cluster. Quorum is not needed: the peers may be waiting for its vote.
    func readCIB(for node: UpgradePlan.Node, on snapshot: ClusterSnapshot) throws(Obstacle) -> String {
        let peers = snapshot.plan.peers(of: node).map(\.name)
        guard let holder = peers.last(where: { snapshot.survey[$0]?.observed.pacemaker.value != nil }) else {
            let text = "needs the CIB from one of \(Phrase.commaList(peers)): start Pacemaker there"
            throw Obstacle(.noOldNode, node: node.name, text)
        }
        return try ask(.readCIB, on: holder, for: \.asText)
    }

    func probeResources(of node: UpgradePlan.Node, on snapshot: ClusterSnapshot) throws(Obstacle) -> [String:
        ProbeResult]
    {
        try ask(.probeResources(cib: readCIB(for: node, on: snapshot)), on: node.name, for: \.asProbes)
    }

    func capabilities(of node: UpgradePlan.Node, on snapshot: ClusterSnapshot, simulates: Bool) throws(Obstacle)
        -> Capabilities
    {
        let links = try ask(.observe(paths: [], links: true), on: node.name, for: \.asReport).links
        guard simulates else { return Capabilities(links: links) }
        let alone = try placement(without: snapshot.plan.order.filter { $0 != node.name }, on: snapshot)
        return Capabilities(links: links, services: alone.filter { $0.node == node.name && $0.isService }.resources)
    }

    /// Where the DC's scheduler would run the resources with the nodes `names` in standby.
    func placement(without names: [String], on snapshot: ClusterSnapshot) throws(Obstacle) -> [ResourceInstance] {
        guard let instances = snapshot.instances, let dc = snapshot.dc else { throw ClusterSnapshot.noDC }
        let changes = names.map { PlannedChange(CIBChange(.standby(node: $0), "on")) }
        let simulation = try ask(.simulate([changes]), on: dc.name) { $0.asSimulation(count: 1) }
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
    func changedProbes(of node: UpgradePlan.Node) throws(Obstacle) -> [Obstacle] {
        guard let before = snapshot.progress.visit?.probes else { return [] }
        return try site.probeResources(of: node, on: snapshot).sorted { $0.key < $1.key }.compactMap { resource, now in
            before[resource].flatMap { now.regression(of: resource, since: $0) }.map { loss($0, of: node, .probes) }
        }
    }

    func lostCapabilities(of node: UpgradePlan.Node) throws(Obstacle) -> [Obstacle] {
        // Links and instances are missing for as long as another node is locked out.
        guard let before = snapshot.progress.visit?.departure?.capabilities, snapshot.lockedOut.isEmpty else {
            return []
        }
        let now = try site.capabilities(of: node, on: snapshot, simulates: before.services != nil)
        var losses: [String] = []
        for (link, ids) in before.links.sorted(by: { $0.key < $1.key }) {
            let lost = Set(ids).subtracting(now.links[link] ?? [])
            let names = snapshot.plan.clusterNodes.filter { lost.contains(snapshot.progress.id(of: $0)) }.map(\.name)
            if !lost.isEmpty {
                losses.append("link \(link) no longer reaches \(Phrase.commaList(names)): check its interface")
            }
        }
        let remedy = "see `crm_simulate --live-check --show-scores`"
        losses += reducedResources.map { "\($0) has fewer instances than before the update: \(remedy)" }
        let lost = Set(before.services ?? []).subtracting(now.services ?? []).intersection(
            snapshot.expectedInstances.resources
        )
        // These agents let only one replica be promoted, and whatever follows the primary depends on that.
        let isElected = snapshot.plan.replicated.contains {
            lost.contains($0.resource) && !$0.kind.application.promotesAnyReplica && $0.copies.count > 2
        }
        let required = lost.subtracting(options.expendable).sorted()
        if !isElected, !required.isEmpty { losses.append("can no longer run \(Phrase.commaList(required)): \(remedy)") }
        return losses.map { loss($0, of: node, .capabilities) }
    }

    /// The checks of the replicas have their own timeouts and overrides.
    private var reducedResources: [String] {
        let exempt = Set(options.expendable + snapshot.plan.replicated.map(\.resource))
        let running = Dictionary(grouping: snapshot.instances?.filter(\.isRunning) ?? [], by: \.resource)
        let expected = Dictionary(grouping: snapshot.expectedInstances, by: \.resource)
        return expected.filter { !exempt.contains($0.key) && running[$0.key, default: []].count < $0.value.count }.keys
            .sorted()
    }

    private func loss(_ text: String, of node: UpgradePlan.Node, _ check: Check) -> Obstacle {
        Obstacle(.wrongSystem, node: node.name, "\(text); to override this, pass --accept \(check.rawValue)")
            .lasting(Self.capabilityTimeout)
    }
}
