import Configuration
import PacemakerPreflight
import Preflight
import Reporting
import UpgradeDriver
import UpgradeModel
import WireFormat

/// The method `reload`: one configuration for each change that corosync can make while it runs.
extension Planner {
    func planReload() throws {
        guard request.changesConfiguration else {
            return fail("method", "there is nothing to reload", remedy: "pass --encrypt, --new-key or --address")
        }
        guard !plan.usesUDP else {
            return fail("transport", "only knet can do this by a reload", remedy: "first upgrade with --method relay")
        }
        let conf = try parse(texts[0])
        var stage = UpgradePlan.Stage("the configuration as it was", files: plan.nodes[0].files)
        stage.links = ConfigurationEdit.links(of: conf)
        stage.isEncrypted = conf.protection != nil
        plan.stages = [stage]
        var text = texts[0]
        if request.encrypts || request.replacesKey { text = try planKey(text, conf) }
        if !request.addresses.isEmpty, !hasFailed { try planAddresses(text) }
    }

    /// Adds a stage that differs from the last one in corosync.conf, and in whatever `change` sets.
    private func addStage(_ title: String, _ text: String, _ change: (inout UpgradePlan.Stage) -> Void = { _ in })
        throws
    {
        var stage = plan.stages[plan.stages.count - 1]
        let file = try directory.store(
            Array(text.utf8),
            as: "reload-\(plan.stages.count).conf",
            for: UpgradePlan.configurationPath
        )
        stage.text = title
        stage.files = [file] + stage.files.filter(\.isSecret)
        stage.links = ConfigurationEdit.links(of: try parse(text))
        change(&stage)
        plan.stages.append(stage)
    }

    private func planKey(_ text: String, _ conf: CorosyncConf) throws -> String {
        let versions = Set(plan.clusterNodes.map { survey[$0.name]?.system.corosync ?? "unknown" }).sorted()
        if versions.count > 1 || versions[0].hasPrefix("3.0.") {
            let remedy = "update all nodes to the same version, 3.1.0 or later"
            fail(
                "corosync",
                "a change of key or cipher is not safe with corosync \(Phrase.commaList(versions))",
                remedy: remedy
            )
        }
        let isEncrypted = conf.protection != nil
        if isEncrypted ? !request.replacesKey : !request.encrypts {
            let remedy = isEncrypted ? "pass --new-key to replace its key" : "pass --encrypt"
            fail("key", "the ring \(isEncrypted ? "already has a" : "has no") key", remedy: remedy)
        }
        let race = "a busy node can miss the change of key, and then leaves the ring for a moment"
        let precaution = ", so `apply` keeps Pacemaker in maintenance mode meanwhile, and nothing fails over"
        note("key", race + (plan.hasPacemaker ? precaution : ""), remedy: "choose a quiet time")
        let changed = request.encrypts ? ConfigurationEdit.encrypting(text, conf) : text
        let key = try directory.store(Self.randomBytes(256), as: "authkey", for: conf.keyPath, isSecret: true)
        try addStage(isEncrypted ? "replace the key" : "enable encryption (aes256, sha256) with a new key", changed) {
            stage in
            stage.files = stage.files.filter { !$0.isSecret } + [key]
            stage.isEncrypted = true
        }
        return changed
    }

    /// corosync cannot change a link's addresses, but it can add and delete links. A spare link carries the ring
    /// meanwhile.
    private func planAddresses(_ text: String) throws {
        let conf = try parse(text)
        let link = request.link
        let nodes = plan.clusterNodes
        let links = ConfigurationEdit.links(of: conf)
        guard links.contains(link), let spare = (0..<8).first(where: { !links.contains($0) }) else {
            return fail(
                "links",
                "link \(link) does not exist, or no link number is free",
                remedy: "pass --link with one of \(links)"
            )
        }
        if cib?.whereDLMIs != nil || nodes.contains(where: { survey[$0.name]?.observed.dlm != .absent }) {
            return fail(
                "dlm",
                "the DLM keeps the addresses that it started with",
                remedy: "stop its lockspaces, or schedule downtime"
            )
        }
        var wanted: [UInt32: (address: String, name: String)] = [:]
        for node in nodes {
            guard let given = request.addresses[node.name], let address = IPAddress(given) else {
                fail(
                    "addresses",
                    "\(node.name) has no new IP address",
                    remedy: "pass --address \(node.name)=ADDRESS for every node"
                )
                continue
            }
            // knet binds to an address that the node lacks, and the link then never connects.
            if survey[node.name]?.addresses.contains(address.description) != true {
                fail(
                    "addresses",
                    "\(node.name) does not have the address \(address)",
                    remedy: "configure it there first, permanently"
                )
            }
            if let version = conf["totem.ip_version"]?.value, version == (address.family == .ipv4 ? "ipv6" : "ipv4") {
                fail(
                    "addresses",
                    "ip_version is \(version), and cannot change live",
                    remedy: "remove it, and restart the nodes one at a time"
                )
            }
            wanted[node.id] = (address.description, node.name)
        }
        if Set(wanted.values.map(\.address)).count < wanted.count {
            fail("addresses", "two nodes get one address", remedy: "give each its own")
        }
        guard !hasFailed else { return }
        let addresses = wanted.values.map(\.address).sorted()
        func layout(_ changes: [Int: [UInt32: (address: String, name: String)]?]) -> String {
            ConfigurationEdit.relinking(changes, in: text, conf)
        }
        try addStage("add link \(spare) with the new addresses", layout([spare: wanted])) { $0.addresses = addresses }
        try addStage("delete link \(link)", layout([spare: wanted, link: nil]))
        try addStage("add link \(link) with the new addresses", layout([spare: wanted, link: wanted]))
        try addStage("delete link \(spare)", layout([link: wanted]))
        note(
            "firewall",
            "link \(spare) uses UDP port \(5405 + spare) meanwhile",
            remedy: "open it between the new addresses"
        )
        noteOtherUsers(of: conf)
    }

    /// Warns of other users of the old network, which the upgrade does not change.
    private func noteOtherUsers(of conf: CorosyncConf) {
        let remedy = "before you remove the old addresses, make sure that every node reaches it without them"
        if let host = conf["quorum.device.net.host"] {
            note("quorum device", "corosync-qdevice keeps connecting to \(host.value)", remedy: remedy)
        }
        guard let devices = cib?.fenceDevices, !devices.isEmpty else { return }
        note(
            "fencing",
            "the fence devices keep their addresses (\(Phrase.commaList(devices)))",
            remedy: remedy.replacing(" it ", with: " them ")
        )
    }
}
