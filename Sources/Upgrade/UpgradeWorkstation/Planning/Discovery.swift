import Applications
import Configuration
import LinuxRuntime
import PacemakerPreflight
import Preflight
import RelayConfiguration
import Reporting
import TotemWire
import UpgradeAgent
import UpgradeDriver
import UpgradeModel
import WireFormat

/// Reads the inputs of every method: the nodes, their files and the CIB.
extension Planner {
    func discover(from first: ClusterObservation) throws {
        plan.arrange(by: first, destination: destination)
        guard !plan.nodes.isEmpty, Set(plan.order).count == plan.nodes.count else {
            let summary = "corosync on \(request.ssh) lists no nodes, or one name twice"
            return fail("nodes", summary, remedy: "check `corosync-cmapctl nodelist.` there")
        }
        try readCIB()
        for remote in request.changesConfiguration ? [] : cib?.remoteNodes ?? [] {
            var node = UpgradePlan.Node(name: remote.name, destination: destination(remote.name))
            node.kind = remote.isGuest ? .guest : .remote
            node.resource = remote.resource
            plan.nodes.append(node)
        }
        for name in Set(request.destinations.keys).union(request.addresses.keys).subtracting(plan.order).sorted() {
            fail(
                "nodes",
                "the cluster has no node called \(name)",
                remedy: "use one of \(Phrase.commaList(plan.order))"
            )
        }
        plan.method = request.changesConfiguration ? .reload : .rolling
        site.learn(plan)
        progress("asking \(Phrase.count(plan.nodes.count, "node"))")
        survey = site.survey(plan)
        plan.noteVoters(in: survey)
        // Pacemaker is often busy for a moment.
        for _ in 0..<10 where survey.failures.isEmpty && !plan.faults(in: survey).isEmpty {
            site.sleep(1)
            try readCIB()
            survey = site.survey(plan)
        }
        findings += plan.findings(in: survey)
        if !hasFailed { checkIdentities() }
        if !hasFailed { try saveFiles() }
        site.learn(plan)
    }

    /// Not --ssh itself, which may be a service address that moves to another node.
    func destination(_ name: String) -> String {
        let user = request.ssh.lastIndex(of: "@").map { String(request.ssh[...$0]) } ?? ""
        return request.destinations[name] ?? user + name
    }

    private func readCIB() throws {
        guard plan.hasPacemaker else { return }
        let text = try ask(.readCIB, on: request.ssh, for: \.asText)
        let cib = try PacemakerCIB(text: text, file: try site.save(cib: text, as: "cib.xml"))
        self.cib = cib
        mentionsDRBD = text.contains("/dev/drbd")
        plan.services = cib.replicatedServices.filter(\.isRedundant).map(ServiceBaseline.init)
        plan.singleClones = cib.replicatedServices.filter { $0.cloneMax == 1 }.map(\.topLevel)
        plan.promotedRoleName = cib.promotedRole
        plan.servesNFS = cib.servesNFS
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

    /// `named` are the addresses or host names of the nodelist. Only corosync knows how it has resolved a name.
    private func ringAddresses(of node: UpgradePlan.Node, named: [String]) throws -> [String] {
        var addresses = named.compactMap { IPAddress($0) }
        if addresses.isEmpty || addresses.count < named.count {
            addresses += Self.addresses(of: node.id, inCmap: try ask(.readMembers, on: node.name, for: \.asText))
        }
        let own = survey[node.name]?.addresses.filter(Set(addresses.map(\.description)).contains) ?? []
        if own.isEmpty {
            let summary =
                "the ring address of \(node.name) is unknown, so its network and firewall zone are not checked"
            let remedy = "compare `corosync-cfgtool -s` with `ip address` there"
            findings.append(.warn(summary, remedy: remedy, about: "nodes"))
        }
        return own
    }

    /// From `runtime.members.1.ip (str) = r(0) ip(10.0.0.1) r(1) ip(10.1.0.1)`. corosync 2 has a longer prefix.
    static func addresses(of id: UInt32, inCmap text: String) -> [IPAddress] {
        let line = text.split(separator: "\n").first { $0.hasPrefix("runtime.") && $0.contains(".members.\(id).ip ") }
        return (line ?? "").split { "() ".contains($0) }.compactMap { IPAddress(String($0)) }
    }

    /// A daemon keeps running after an edit that it would refuse at its next start.
    private func requireStart(of node: UpgradePlan.Node, with text: String) throws {
        guard let major = survey[node.name]?.system.corosyncMajor, major >= 2 else { return }
        let generation: TotemGeneration = major == 2 ? .corosync2 : .corosync3
        let file = "\(node.name):\(UpgradePlan.configurationPath)"
        let conf = try? CorosyncConf(tolerating: text, file: file, generation: generation, knownIDs: knownIDs)
        findings += (conf?.refusals ?? []).map { $0.finding.about("files") }
    }

    /// Keeps each node's corosync.conf and key, for a rollback and for a node that is reinstalled.
    private func saveFiles() throws {
        let contents = try askAll(.readFile(path: UpgradePlan.configurationPath), for: \.asOptionalFile).compactMap(
            \.self
        )
        guard contents.count == plan.clusterNodes.count else {
            return fail("files", "not every node has \(UpgradePlan.configurationPath)", remedy: "restore it")
        }
        texts = contents.map { String(decoding: $0, as: UTF8.self) }
        let conf = try parse(texts[0])
        if let refusal = ConfigurationError(conf.inlineKeys) { throw refusal }
        for (node, text) in zip(plan.clusterNodes, texts) { try requireStart(of: node, with: text) }
        plan.isUnencrypted = conf.protection == nil
        plan.usesUDP = conf.transport != .knet
        let keys = try askAll(.readFile(path: conf.keyPath), for: \.asOptionalFile)
        let listed = survey[plan.nodes[0].name]?.observed.corosync.value?.nodes ?? []
        for (index, node) in plan.clusterNodes.enumerated() {
            plan.nodes[index].files = [
                try directory.store(contents[index], as: "original-\(node.id).conf", for: UpgradePlan.configurationPath)
            ]
            if let key = keys[index] {
                plan.nodes[index].files.append(
                    try directory.store(key, as: "original-\(node.id).key", for: conf.keyPath, isSecret: true)
                )
            }
            let named =
                (conf.nodes.first { $0.id == node.id }?.addresses ?? [])
                + listed.filter { $0.id == node.id }.map(\.address)
            plan.nodes[index].addresses = try ringAddresses(of: node, named: named)
        }
        if try askAll(.readFile(path: "/etc/pve/.version"), for: \.asOptionalFile).contains(where: { $0 != nil }) {
            fail(
                "platform",
                "the nodes run Proxmox VE, whose pmxcfs owns corosync.conf",
                remedy: "follow its own upgrade guide"
            )
        }
    }
}
