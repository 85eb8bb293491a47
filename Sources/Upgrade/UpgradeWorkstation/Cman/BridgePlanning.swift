import BridgeConfiguration
import BridgePreflight
import CmanConversion
import CmanTools
import Configuration
import Preflight
import PreflightKit
import Reporting
import UpgradeDriver
import WireFormat
import YAMLReading

/// The addresses, hosts and files of the bridge.
extension CmanPlanner {
    /// The bridge and its standby.
    private static let hostCount = 2

    /// `text` is the bridge.yaml of the conversion.
    func planBridge(_ text: String, ringText: String, _ ring: CorosyncConf, key: [UInt8]) throws {
        _ = try YAMLSection(text: text, file: path(of: .bridge))
        guard let root = try YAMLNode.document(text) else { return }
        var settings = YAMLValue(root)
        if let interface = root["totem"]?["secondInterface"]?.text, ring.networks.count > 1 {
            planSecondLink(ring, interface: interface)
        }
        // The new systems may have other names for their interfaces.
        planAddresses(ring, interface: request.cman.bridgeHost == nil ? root["totem"]?["interface"]?.text : nil)
        guard !planner.hasFailed, let old = cman.nodes[plan.order[0]]?.oldAddress,
            let new = cman.nodes[plan.order[0]]?.newAddress
        else { return }
        let interface = root["legacy"]?["interface"]?.text ?? new.interface
        planHosts(like: old, interface: interface)
        guard !planner.hasFailed else { return }
        settings.set(["legacy", "interface"], to: interface)
        settings.set(["totem", "interface"], to: root["totem"]?["interface"]?.text ?? new.interface)
        for (name, node) in cman.nodes {
            settings.set(["legacy", "addresses", name], to: node.oldAddress?.host ?? "")
        }
        for (key, value) in timers.overrides { settings.set(["legacy", "timers", key], to: value) }
        if root["addressHook"] == nil { settings.set(["manageAddresses"], to: "true") }
        settings.set(["state"], to: NodePaths.bridgeState)
        settings.set(["admin"], to: NodePaths.bridgeSocket)
        if root["recordings"] == nil { settings.set(["recordings"], to: NodePaths.bridgeRecordings) }
        try check(settings, ringText: ringText, ring)
        try planVotes(ringText, ring)

        settings.set(["legacy", "clusterConf"], to: NodePaths.bridgeClusterConf)
        settings.set(["totem", "corosyncConf"], to: NodePaths.bridgeCorosyncConf)
        for (role, host) in zip(["first", "second"], cman.bridgeHosts) {
            guard let address = host.spareAddress else { continue }
            settings.set(["standby", role, "name"], to: host.name)
            settings.set(["standby", role, "address"], to: address.host)
            settings.set(["standby", "keyFile"], to: NodePaths.bridgeKey)
        }
        let hasStandby = cman.bridgeHosts.count == Self.hostCount
        cman.ports.bridge = [conf.port] + (hasStandby ? [StandbySettings.defaultPort] : [])
        try storeFinalRing(ConfigurationEdit.removingKnetMTU(UpgradeCautions.safeKnetMTU, from: ringText, ring))
        // The bridge has copies of its own, so that /etc/corosync of a separate host stays as it is.
        let ownRing = ConfigurationEdit.settingKeyFile(NodePaths.bridgeKey, in: ringText, ring)
        cman.bridgeFiles = try [
            planner.directory.store(key, as: "authkey", for: NodePaths.bridgeKey, isSecret: true),
            planner.directory.store(Array(ownRing.utf8), as: "bridge-corosync.conf", for: NodePaths.bridgeCorosyncConf),
            planner.directory.store(Array(settings.text.utf8), as: "bridge.yaml", for: NodePaths.bridgeConfiguration),
        ]
    }

    private func planAddresses(_ ring: CorosyncConf, interface: String?) {
        for node in ring.nodes {
            let given =
                request.cman.newAddresses[node.name]?.split(separator: "/").map(String.init) ?? [node.address]
            guard let old = hosts[node.name]?.clusterAddress else {
                let remedy = "compare `cman_tool status` with `ip addr` there"
                planner.fail("addresses", "the cluster address of \(node.name) is unknown", remedy: remedy)
                continue
            }
            let length = given.count == 1 ? old.prefixLength : Int(given.dropFirst().joined(separator: "/")) ?? 0
            guard let address = IPAddress(node.address), address == given.first.flatMap({ IPAddress($0) }),
                (1...address.networkBytes.count * 8).contains(length)
            else {
                let remedy = "write ADDRESS or ADDRESS/PREFIX, with the IP address that is its ring0_addr"
                planner.fail("addresses", "the new address of \(node.name) is not valid", remedy: remedy)
                continue
            }
            cman.nodes[node.name]?.oldAddress = old
            cman.nodes[node.name]?.newAddress = .init(
                "\(address)",
                prefixLength: length,
                interface: interface ?? old.interface
            )
        }
        for address in document.services.flatMap(\.resources).compactMap(\.address) {
            let isCutOff = cman.nodes.values.contains {
                $0.oldAddress?.hasInSubnet(address) == true && $0.newAddress?.hasInSubnet(address) == false
            }
            guard isCutOff else { continue }
            let summary = "the service address \(address) is in a subnet that the nodes leave"
            let remedy =
                "choose new addresses in that subnet, or give IPaddr2 a nic and a cidr_netmask with --converted"
            let severity: Finding.Severity = request.cman.converted == nil ? .critical : .warning
            planner.findings.append(Finding(severity, about: "addresses", summary, remedy: remedy))
        }
    }

    private func planSecondLink(_ ring: CorosyncConf, interface: String) {
        for node in ring.nodes {
            guard let address = node.addresses.dropFirst().first.flatMap({ IPAddress($0) }),
                let neighbour = hosts[node.name]?.addresses.first(where: { $0.hasInSubnet("\(address)") })
            else {
                planner.fail(
                    "addresses",
                    "the ring1_addr of \(node.name) is not an IP address in one of that node's subnets",
                    remedy: "give it an unused address on the second network, or remove totem.secondInterface"
                )
                continue
            }
            let second = InterfaceAddress("\(address)", prefixLength: neighbour.prefixLength, interface: interface)
            cman.nodes[node.name]?.secondAddress = second
        }
    }

    private func planHosts(like old: InterfaceAddress, interface: String) {
        let spares = request.cman.spareAddresses
        if let host = request.cman.bridgeHost, spares.isEmpty {
            cman.bridgeHosts = [CmanPlan.BridgeHost(host, spareAddress: nil)]
            do { _ = try planner.site.ask(.observe(paths: [], links: false), on: host, for: \.asReport) } catch {
                planner.findings.append(Finding(.critical, about: "bridge", error.sentence))
            }
        } else if request.cman.bridgeHost == nil, spares.count == Self.hostCount,
            spares.allSatisfy(old.hasInSubnet)
        {
            cman.bridgeHosts = zip(plan.order, spares).map {
                CmanPlan.BridgeHost($0, spareAddress: .init($1, prefixLength: old.prefixLength, interface: interface))
            }
        } else {
            planner.fail(
                "bridge",
                "the bridge and its standby each need an unused address in the subnet of \(old.text)",
                remedy: "either pass --spare-address twice, or name a separate host with --bridge-host"
            )
        }
        var taken = Set(hosts.values.flatMap(\.addresses).map(\.host))
        taken.formUnion(document.services.flatMap(\.resources).compactMap(\.address))
        let ringAddresses = plan.order.flatMap { [cman.nodes[$0]?.newAddress, cman.nodes[$0]?.secondAddress] }
        for address in ringAddresses.compactMap({ $0?.host }) + spares where !taken.insert(address).inserted {
            planner.fail("addresses", "\(address) is in use, or is given twice", remedy: "choose an unused address")
        }
    }

    /// Runs the bridge's own checks on copies that refer to each other in the plan's directory.
    private func check(_ original: YAMLValue, ringText: String, _ ring: CorosyncConf) throws {
        let directory = planner.directory
        var revision = ClusterConfRevision(version: cman.version)
        revision.isBridged = true
        var settings = original
        settings.set(["legacy", "clusterConf"], to: "bridge-cluster.conf")
        settings.set(["totem", "corosyncConf"], to: "bridge-corosync.conf")
        let ownRing = ConfigurationEdit.settingKeyFile("\(directory.path)/authkey", in: ringText, ring)
        let copies = [
            "bridge-cluster.conf": try PlannedClusterConf(first.clusterConf, nodes: plan.nodes).bytes(of: revision),
            "bridge-corosync.conf": Array(ownRing.utf8),
            "bridge.yaml": Array(settings.text.utf8),
        ]
        for (name, content) in copies { try directory.write(content, as: name) }
        let report = UpgradeReport(bridge: try BridgeSettings(contentsOf: "\(directory.path)/bridge.yaml"))
        // The fence agents are not on this host, and the margins are those of another order.
        planner.findings += report.results.filter { !["bridge fencing", "margin"].contains($0.subject) }
        let summary = "not checked: the bridge's hosts need the fence agents of cluster.conf, or it refuses to start"
        planner.note("bridge fencing", summary)
    }
}

extension InterfaceAddress {
    fileprivate func hasInSubnet(_ other: String) -> Bool {
        guard let own = IPAddress(host), let other = IPAddress(other), own.family == other.family else { return false }
        return zip(own.networkBytes, other.networkBytes).enumerated().allSatisfy { index, bytes in
            (bytes.0 ^ bytes.1).leadingZeroBitCount >= min(8, prefixLength - 8 * index)
        }
    }
}
