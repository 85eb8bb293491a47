import Configuration
import LinuxRuntime
import PacemakerPreflight
import Reporting
import UpgradeAgent
import UpgradeEngine
import UpgradeModel
import UpgradePreparation
import WireFormat

/// What all methods need: the nodes, their files and the CIB.
extension Planner {
    func discover(from first: ClusterObservation) throws {
        let user = request.ssh.lastIndex(of: "@").map { String(request.ssh[...$0]) } ?? ""
        // Not --ssh itself, which may be a service address that moves to another node.
        func destination(_ name: String) -> String { request.destinations[name] ?? user + name }
        plan.arrange(by: first, destination: destination)
        guard !plan.nodes.isEmpty, Set(plan.order).count == plan.nodes.count else {
            let summary = "corosync on \(request.ssh) lists no nodes, or one name twice"
            return fail("nodes", summary, remedy: "check `corosync-cmapctl nodelist.` there")
        }
        if plan.hasPacemaker {
            let text = try ask(.readCIB, on: request.ssh, for: \.asText)
            cib = try PacemakerCIB(text: text, file: try site.save(cib: text, as: "cib.xml"))
        }
        for remote in request.changesConfiguration ? [] : cib?.remoteNodes ?? [] {
            var node = Rollout.Node(name: remote.name, destination: destination(remote.name))
            node.kind = remote.isGuest ? .guest : .remote
            node.resource = remote.resource
            plan.nodes.append(node)
        }
        for name in Set(request.destinations.keys).union(request.addresses.keys).subtracting(plan.order).sorted() {
            fail("nodes", "the cluster has no node called \(name)", remedy: "use one of \(Problem.list(plan.order))")
        }
        plan.method = request.changesConfiguration ? .reload : .rolling
        site.learn(plan.nodes)
        progress("asking \(plan.nodes.count) nodes")
        survey = site.survey(plan)
        // Pacemaker is often busy for a moment.
        for _ in 0..<10 where survey.failures.isEmpty && !plan.faults(in: survey).isEmpty {
            site.sleep(1)
            survey = site.survey(plan)
        }
        findings += plan.findings(in: survey)
        if !hasFailed { checkIdentities() }
        if !hasFailed { try saveFiles() }
    }

    private func checkIdentities() {
        for (index, node) in plan.nodes.enumerated() {
            guard let report = survey[node.name] else { continue }
            plan.nodes[index].host = report.system.host
            if node.kind == .cluster, let id = report.observed.corosync.value?.node, id != node.id {
                let remedy = "pass --ssh-node \(node.name)=DESTINATION"
                fail(
                    "nodes",
                    "`ssh \(node.destination)` reaches node id \(id), but \(node.name) has \(node.id)",
                    remedy: remedy
                )
            }
            if report.relay != nil {
                fail("nodes", "a relay runs on \(node.name)", remedy: "complete or roll back that upgrade first")
            }
            let isThisHost = report.system.bootID == ThisHost.bootID && report.system.host == ThisHost.name
            if isThisHost, request.system != nil, plan.method != .reload {
                fail(
                    "nodes",
                    "this host is \(node.name), which will be upgraded",
                    remedy: "run `ringbridge upgrade` outside the cluster"
                )
            }
            if node.kind == .cluster, report.system.corosyncMajor ?? 0 < 2 {
                fail(
                    "corosync",
                    "\(node.name) has corosync \(report.system.corosync ?? "of an unknown version")",
                    remedy: "2.0 or later is needed"
                )
            }
        }
    }

    /// Keeps each node's corosync.conf and key, for a rollback and for a node that is reinstalled.
    private func saveFiles() throws {
        let contents = try askAll(.readFile(path: Rollout.configurationPath), for: \.asOptionalFile).compactMap(\.self)
        guard contents.count == plan.clusterNodes.count else {
            return fail("files", "not every node has \(Rollout.configurationPath)", remedy: "restore it")
        }
        texts = contents.map { String(decoding: $0, as: UTF8.self) }
        let conf = try parse(texts[0])
        if let refusal = ConfigurationError(conf.inlineKeys) { throw refusal }
        plan.usesUDP = conf.transport != .knet
        let keys = try askAll(.readFile(path: conf.keyPath), for: \.asOptionalFile)
        let listed = survey[plan.nodes[0].name]?.observed.corosync.value?.nodes ?? []
        for (index, node) in plan.clusterNodes.enumerated() {
            plan.nodes[index].files = [
                try directory.store(contents[index], as: "original-\(node.id).conf", for: Rollout.configurationPath)
            ]
            if let key = keys[index] {
                plan.nodes[index].files.append(
                    try directory.store(key, as: "original-\(node.id).key", for: conf.keyPath, isSecret: true)
                )
            }
            let named =
                (conf.nodes.first { $0.id == node.id }?.addresses ?? [])
                + listed.filter { $0.id == node.id }.map(\.address)
            let own = Set(named.compactMap { IPAddress($0)?.description })
            plan.nodes[index].addresses = survey[node.name]?.addresses.filter(own.contains) ?? []
        }
        if try askAll(.readFile(path: "/etc/pve/.version"), for: \.asOptionalFile).contains(where: { $0 != nil }) {
            fail(
                "platform",
                "the nodes run Proxmox VE, whose pmxcfs owns corosync.conf",
                remedy: "follow its own upgrade guide"
            )
        }
    }

    func chooseMethod() throws {
        plan.method = request.method ?? (request.changesConfiguration ? .reload : plan.usesUDP ? .relay : .rolling)
        plan.system = plan.method == .reload ? nil : request.system
        if plan.method != .rolling { requireEqualFiles() }
        if hasFailed { return }
        switch plan.method {
        case .relay: try planRelay()
        case .rolling: planRolling()
        case .reload: try planReload()
        }
        if plan.method != .reload { try planHooks() }
    }

    /// One file is written for all nodes, which would lose what sets one of them apart.
    private func requireEqualFiles() {
        func meaning(_ text: String) -> [String] {
            text.split(whereSeparator: \.isNewline).map { $0.filter { !$0.isWhitespace } }.filter {
                !$0.isEmpty && !$0.hasPrefix("#")
            }
        }
        let nodes = plan.clusterNodes
        for (node, text) in zip(nodes, texts).dropFirst() where meaning(text) != meaning(texts[0]) {
            fail(
                "files",
                "corosync.conf differs between \(nodes[0].name) and \(node.name)",
                remedy: "give all nodes the same file"
            )
        }
        if Set(nodes.map { $0.files.first(where: \.isSecret)?.digest }).count > 1 {
            fail(
                "key",
                "the nodes have different key files, or only some have one",
                remedy: "copy one authkey to all nodes"
            )
        }
    }

    /// The cluster as the Pacemaker checks see it.
    var pacemakerUpgrade: PacemakerUpgrade? {
        guard let cib else { return nil }
        let members = plan.clusterNodes.map { PacemakerUpgrade.Member(id: $0.id, name: $0.name, place: cib.place) }
        let version = request.pacemaker ?? (plan.system == nil ? survey[plan.nodes[0].name]?.system.pacemaker : nil)
        let target = PacemakerTarget(version: version.flatMap { PacemakerVersion($0) })
        var upgrade = PacemakerUpgrade(
            cib: cib,
            members: members,
            clusterName: plan.cluster.isEmpty ? nil : plan.cluster,
            target: target
        )
        upgrade.isTwoNode = survey[plan.nodes[0].name]?.observed.corosync.value?.quorumOptions["two_node"] == "1"
        return upgrade
    }

    private func planRolling() {
        adopt(pacemakerUpgrade?.findings() ?? [], mayRaiseFeatureSet: request.pacemaker != nil)
        guard plan.usesUDP, plan.system != nil else { return }
        note(
            "transport",
            "the ring stays on udp or udpu, so the new systems need the same major version of corosync, built with them"
        )
    }

    /// Takes the findings of `check`, less what `apply` does by itself.
    func adopt(_ found: [Finding], mayRaiseFeatureSet: Bool) {
        let race = PacemakerUpgrade.Subject.fenceRace.rawValue
        let isRaceRelevant = mayRaiseFeatureSet && plan.system != nil
        if isRaceRelevant, found.contains(where: { $0.subject == race && $0.severity == .warning }) {
            plan.fenceDelays = (pacemakerUpgrade?.fenceDelayChanges ?? []).map { change in
                CIBChange(
                    change.device.map { .parameter(resource: $0, name: change.name) } ?? .property(name: change.name),
                    change.value
                )
            }
        }
        findings += found.compactMap { finding in
            switch PacemakerUpgrade.Subject(rawValue: finding.subject) {
            case .fenceRace where !plan.fenceDelays.isEmpty:
                let text =
                    "`apply` changes the fence delays so that \(plan.clusterNodes[1].name) wins a fence race, "
                    + "and restores them at the end"
                return Finding(.notice, about: race, text)
            case .fenceRace: return isRaceRelevant ? finding : nil
            case nil where finding.subject == "two nodes: guard": return nil
            case .pacemaker where !plan.hasPacemaker: return nil
            case .scheduler where finding.severity == .notice:
                return Finding(
                    .notice,
                    about: "scheduler",
                    "`apply` asks the new scheduler before the point of no return"
                )
            case .sbd where finding.severity == .notice, .dlm where finding.severity == .notice:
                return Finding(
                    .notice,
                    about: finding.subject,
                    finding.summary,
                    remedy: "a reinstalled node needs its configuration"
                )
            default: return finding
            }
        }
    }
}
