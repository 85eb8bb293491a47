import CmanTools
import UpgradeDriver

/// cman, ccsd and rgmanager of a `TwoSidedCluster`, as their sources have them.
final class OldSide {
    typealias Node = TwoSidedCluster.Node

    enum CCSDState {
        case stopped
        /// It has had no client yet.
        case fresh
        case holding(ClusterConfRevision)
    }

    unowned let cluster: TwoSidedCluster
    let generation: CmanGeneration
    /// Then a node that leaves causes a failback too.
    var hasCentralProcessing = false
    var ignoresStop: Set<String> = []
    /// Whether a node that leaves lowers nothing, whatever it is told.
    var keepsQuorum = false
    /// The version of cman, and that with which the bridge's proxies join.
    var version = 1
    var bridgeVersion = 1
    /// What rgmanager has loaded.
    private(set) var inEffect = ClusterConfRevision(version: 1)
    private(set) var expected: Int
    private(set) var quorum: Int
    /// By node, the settings on its old system, and on its new one.
    private(set) var bootChecks: [BootCheck.Side: [String: BootCheck]] = [:]
    private var owners: [String: String] = [:]
    /// The services that rgmanager has stopped for their prerequisite, with their former nodes.
    private var waiting: [String: String] = [:]
    /// The nodes whose rgmanager the driver has stopped, and not started again.
    private var unmanaged: Set<String> = []

    init(of cluster: TwoSidedCluster, _ generation: CmanGeneration) {
        self.cluster = cluster
        self.generation = generation
        expected = cluster.nodes.count == 2 ? 1 : cluster.configuredVotes
        quorum = expected / 2 + 1
    }

    var members: [Node] { cluster.nodes.filter { $0.isOn && $0.hasCman } }
    /// A kernel rejects a join with another version (membership.c:2406@cman-kernel).
    var proxies: [Node] { cluster.bridges.isEmpty || members.isEmpty || bridgeVersion != version ? [] : cluster.ring }
    var isQuorate: Bool { (members + proxies).votes >= quorum }

    /// Those of all disks, of each member's ccsd, and of cman.
    var versions: Set<Int> {
        let disks = cluster.nodes.filter { $0.isOn && !$0.isNew && $0.startsAtBoot }.map(\.file.version)
        return Set(disks + (generation.hasCCSD ? members.map { serve($0)?.version ?? 0 } : []) + [version])
    }

    // MARK: Faults

    /// rgmanager then forgets what was disabled, and starts all that its file has.
    func reboot(_ nodes: [Node]) {
        for node in nodes {
            node.hasCman = false
            node.active = []
            node.ccsd = .stopped
            node.timer = nil
        }
        // Among peers without quorum, the highest version wins.
        for node in nodes.sorted(by: { $0.file.version > $1.file.version }) { join(node) }
        for node in members { node.active = [] }
        owners = [:]
        guard let first = members.first else { return }
        inEffect = serve(first) ?? first.file
        for name in inEffect.services { start(name, on: first) }
    }

    /// The services that a fenced old node's check at boot leaves in its cluster.conf.
    func servicesAfterBoot(of node: Node) -> [String] {
        guard bootChecks[.old]?[node.name] != nil else { return node.file.services }
        let answers = cluster.nodes.filter { $0.isOn && $0.isNew }.compactMap { bootChecks[.new]?[$0.name] }
        if answers.isEmpty, node.file.removedNodes.count == cluster.nodes.count - 1 { return [] }
        let later = answers.filter { $0.version > node.file.version }
        let barred = later.flatMap(\.services).filter(\.isGiven).map(\.group)
        return node.file.services.filter { !barred.contains($0) }
    }

    /// Whether the check at boot lets Pacemaker start on a node whose CIB enables these groups.
    func admitsPacemaker(on node: Node, enabling groups: Set<String>) -> Bool {
        guard let own = bootChecks[.new]?[node.name], own.canReturn else { return true }
        let answers = cluster.nodes.filter { $0.isOn && !$0.isNew && bootChecks[.old]?[$0.name] != nil }
        return !answers.contains { old in
            let check = bootChecks[.old]?[old.name]
            let claimed = old.file.services + (check?.services ?? []).filter(\.isGiven).map(\.group)
            return max(old.file.version, check?.version ?? 0) >= own.version && !groups.isDisjoint(with: claimed)
        }
    }

    /// The node stays out if its version differs.
    func join(_ node: Node) {
        if generation.hasCCSD { node.ccsd = .fresh }
        let own = (serve(node) ?? node.file).version
        if members.isEmpty { version = own }
        node.hasCman = own == version
        node.votes = node.configuredVotes
        guard node.hasCman, cluster.nodes.count > 2 else { return }
        expected = max(expected, members.count)
        quorum = max(quorum, members.count / 2 + 1)
    }

    /// A transition never lowers the quorum (membership.c:1592-1598@cman-kernel).
    func countVotes() { quorum = max(quorum, (members + proxies).votes / 2 + 1) }

    /// Ends the gaps whose timers have run out.
    func advance(to now: Double) {
        for node in cluster.nodes where node.timer.map({ $0 <= now }) == true {
            node.timer = nil
            if case .stopped = node.ccsd { node.ccsd = .fresh }
            if let served = serve(node) { announce(served.version) }
        }
    }

    func stop(_ service: String) {
        guard let owner = owners.removeValue(forKey: service), !ignoresStop.contains(service) else { return }
        cluster[owner].active.remove(service)
        for dependent in dependents(of: service) where owners[dependent] != nil {
            waiting[dependent] = owners[dependent]
            stop(dependent)
        }
    }

    private func dependents(of service: String) -> [String] {
        (cluster.plan.cman?.services ?? []).filter { $0.prerequisite?.group == service }.map(\.group)
    }

    // MARK: The tools

    /// Returns false if the command fails.
    func make(_ change: ShellChange, on node: Node) -> Bool {
        switch change {
        case .relocate(let service, let target):
            stop(service.group)
            start(service.group, on: cluster[target])
        case .disable(let service):
            waiting[service.group] = nil
            stop(service.group)
        case .enable(let service, let target):
            guard !unmanaged.contains(node.name) else { return false }
            // A random choice may fall on any other node.
            let other = members.first { hasCentralProcessing && $0 !== node && !unmanaged.contains($0.name) }
            start(service.group, on: target.map { cluster[$0] } ?? other ?? node)
        case .stop([.rgmanager], _, _):
            cluster.expect(node.active.isEmpty, else: "rgmanager stopped with a service")
            stopRgmanager(on: node)
        case .stop: leave(node, by: change.commands(content: []).map(\.text))
        case .start(let scripts):
            if scripts.contains(.cman), !node.hasCman { join(node) }
            if scripts.contains(.rgmanager), unmanaged.remove(node.name) != nil { failBack(to: node) }
        case .join: if !node.hasCman { join(node) }
        case .enableAtBoot: node.startsAtBoot = true
        case .expectVotes(let votes):
            expected = votes
            quorum = max(votes, members.count) / 2 + 1
        case .setVotes(let votes):
            // cnxman.c:1604-1631@cman-kernel
            let total = (members + proxies).votes - node.votes + votes
            guard node.hasCman, expected / 2 < total else { return false }
            node.votes = votes
            quorum = max(expected, total) / 2 + 1
        case .write(let revision, NodePaths.clusterConf): node.file = revision
        case .write(let revision, _): if cluster.bridges.isEmpty { bridgeVersion = revision.version }
        case .activate(let activation): return activate(activation, on: node)
        case .acknowledgeFencing(let name, _, _): cluster.expect(!cluster[name].isOn, else: "fenced spared \(name)")
        case .installBootCheck(let check), .updateBootCheck(let check):
            cluster.expect(node.isNew == (check.side == .new), else: "\(node.name) got the other side's check")
            if case .updateBootCheck = change, bootChecks[check.side]?[node.name] == nil { break }
            bootChecks[check.side, default: [:]][node.name] = check
        case .testBootCheck: return bootChecks[node.isNew ? .new : .old]?[node.name] != nil
        case .removeBootCheck: bootChecks[node.isNew ? .new : .old]?[node.name] = nil
        case .claim, .addAddress, .removeAddress, .release, .storage, .stopQuorumDisk, .startQuorumDisk: break
        }
        return true
    }

    func report(of node: Node) -> CmanReport {
        var report = CmanReport()
        report.bootID = "\(node.boots)"
        report.hasSystemd = node.isNew
        report.hasCmanTool = !node.isNew
        if generation.hasCCSD, !node.isNew { report.ccsd = serve(node).map { .serves($0.version) } ?? .silent }
        let services = Set(node.file.services.map { "service:\($0)" })
        report.file = .init(version: node.file.version, services: services, isAsPlanned: true)
        guard node.hasCman else { return report }
        var membership = CmanReport.Membership()
        for member in members + proxies {
            membership.members[member.name] = member.id
            membership.votesByID[member.id] = member.votes
        }
        membership.votes = (members + proxies).votes
        membership.expectedVotes = expected
        membership.quorum = quorum
        membership.isSettled = true
        membership.isQuorate = isQuorate
        membership.version = version
        report.membership = membership
        guard isQuorate, !inEffect.services.isEmpty, !unmanaged.contains(node.name) else { return report }
        report.services = [:]
        for name in inEffect.services {
            report.services?["service:\(name)"] = .init(owners[name] == nil ? .disabled : .started, owner: owners[name])
        }
        return report
    }

    /// On `wanted` if its domain allows that.
    private func start(_ service: String, on wanted: Node) {
        guard let node = ([wanted] + members).first(where: { cluster.mayRun(service, on: $0) }) else { return }
        owners[service] = node.name
        node.active.insert(service)
        waiting[service] = nil
        for dependent in dependents(of: service) {
            guard let former = waiting[dependent] else { continue }
            start(dependent, on: members.first { $0.name != former && !unmanaged.contains($0.name) } ?? node)
        }
    }

    private func failBack(to node: Node) {
        for (service, owner) in owners where cluster.placement.favourites[service] == node.name && owner != node.name {
            stop(service)
            start(service, on: node)
        }
    }

    private func stopRgmanager(on node: Node) {
        guard unmanaged.insert(node.name).inserted, hasCentralProcessing else { return }
        members.filter { !unmanaged.contains($0.name) }.forEach(failBack)
    }

    private func leave(_ node: Node, by commands: [String]) {
        stopRgmanager(on: node)
        cluster.expect(node.active.isEmpty, else: "\(node.name) left with a service")
        node.hasCman = false
        node.startsAtBoot = false
        node.ccsd = .stopped
        let removal =
            switch generation {
            case .kernel: commands.contains { $0.contains("cman_tool leave remove") }
            // cman/init.d/cman:475@cluster2
            case .openais: commands.contains("/etc/init.d/cman stop")
            case .corosync: commands.contains("/etc/init.d/cman stop remove")
            }
        if removal, !keepsQuorum {
            // The older ones raise it again from the expected votes.
            if generation == .corosync { expected = members.count }
            quorum = max(expected, members.count) / 2 + 1
        }
        if !isQuorate { for name in Array(owners.keys) { stop(name) } }
    }

    /// At its first client, a ccsd takes a peer's copy, and writes it to its disk (ccs/daemon/cnx_mgr.c:383@ccs4).
    private func serve(_ node: Node) -> ClusterConfRevision? {
        switch node.ccsd {
        case .stopped: return nil
        case .holding(let revision): return revision
        case .fresh:
            let copies = members.filter { $0 !== node }.compactMap { peer -> ClusterConfRevision? in
                if case .holding(let revision) = peer.ccsd { return revision }
                return if case .fresh = peer.ccsd { peer.file } else { nil }
            }
            // The worst one answers first.
            node.file = copies.min { $0.version < $1.version } ?? node.file
            node.ccsd = .holding(node.file)
            return node.file
        }
    }

    private func announce(_ new: Int) {
        if !proxies.isEmpty { bridgeVersion = new }
        version = new
    }

    private func load(_ revision: ClusterConfRevision?, on node: Node) {
        guard let revision else { return }
        let added = Set(revision.services).subtracting(inEffect.services)
        // It stops a service that is removed (rgmanager/src/daemons/groups.c:736@ccs4).
        for name in inEffect.services where !revision.services.contains(name) { stop(name) }
        inEffect = revision
        // rgmanager starts only some of the services that are added.
        if added.contains("db") { start("db", on: node) }
    }

    private func activate(_ activation: Activation, on node: Node) -> Bool {
        switch activation {
        case .reload:
            cluster.expect(members.allSatisfy { $0.file == node.file }, else: "cman reloaded files that differ")
            guard node.file.version > version else { return false }
            announce(node.file.version)
            load(node.file, on: node)
            guard cluster.nodes.count > 2 else { break }
            expected = cluster.nodes.count {
                !node.file.removedNodes.contains($0.name) && node.file.joiningNode != $0.name
            }
            quorum = max(expected, members.count) / 2 + 1
        case .update:
            let served = members.map { serve($0)?.version ?? .max }
            guard isQuorate, proxies.isEmpty, served.allSatisfy({ $0 < node.file.version }) else { return false }
            for member in members {
                member.file = node.file
                member.ccsd = .holding(node.file)
            }
            announce(node.file.version)
        case .suspend(let revision, _):
            node.ccsd = .stopped
            node.file = revision
            node.timer = cluster.now + Double(Activation.longestGap)
        case .resume: if case .stopped = node.ccsd { node.ccsd = .fresh }
        case .announce(let version): announce(version)
        case .conclude(let revision):
            node.timer = nil
            node.file = revision
            load(serve(node), on: node)
        case .restartAlone(let revision):
            node.file = revision
            announce(revision.version)
            node.ccsd = .fresh
            load(serve(node), on: node)
        }
        return true
    }
}

extension [TwoSidedCluster.Node] {
    var votes: Int { reduce(0) { $0 + $1.votes } }
}

extension String {
    /// The group of the service that rgmanager knows under this name.
    var group: String { replacing("service:", with: "") }
}

extension ClusterConfRevision {
    /// The groups of its services.
    var services: [String] { TwoSidedCluster.services.filter { !removedServices.contains("service:\($0)") } }
}
