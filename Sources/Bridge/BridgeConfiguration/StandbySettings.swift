import BridgeStandby
import Configuration
import LinuxRuntime
import Reporting
import WireFormat
import YAMLReading

/// The section `standby` of bridge.yaml (docs/upgrade/standby-bridge.md).
package struct StandbySettings: Sendable, Hashable {
    package struct Host: Sendable, Hashable {
        package var name: String
        package var endpoint: Endpoint
        /// Nil for a separate host.
        package var node: UInt32?
    }

    package var first: Host
    package var second: Host
    package var keyFile: String

    package static let defaultPort: UInt16 = 5410

    package subscript(seat: Seat) -> Host { seat == .first ? first : second }

    /// Reads `section`, whose paths are relative to `directory`.
    init(_ section: YAMLSection, of bridge: BridgeSettings, directory: String) throws(ConfigurationError) {
        try section.allowOnly(["first", "second", "port", "keyFile"])
        let port = try section.number("port", 1...UInt16.max) ?? Self.defaultPort
        first = try Self.host(try section.requiredSection("first"), port: port, bridge)
        second = try Self.host(try section.requiredSection("second"), port: port, bridge)
        keyFile = FilePaths.resolve(try section.text("keyFile") ?? "/etc/corosync/authkey", from: directory)
        guard first.name != second.name, first.endpoint != second.endpoint,
            first.endpoint.address.family == second.endpoint.address.family
        else {
            throw ConfigurationError(
                section.place(of: "second"),
                "standby.first and standby.second are not two hosts of one network",
                remedy: "give them different names, and different addresses of the same family"
            )
        }
        guard bridge.manageAddresses || bridge.addressHook != nil else {
            throw ConfigurationError(
                section.place,
                "a standby must be able to take the proxies' addresses over",
                remedy: "set manageAddresses: true"
            )
        }
    }

    private static func host(_ section: YAMLSection, port: UInt16, _ bridge: BridgeSettings)
        throws(ConfigurationError) -> Host
    {
        try section.allowOnly(["name", "address"])
        let name = try section.requiredText("name")
        let remedy = "give a spare address of \(name) in the legacy subnet"
        guard let address = try section.address("address") else {
            throw ConfigurationError(section.place, "\(name) has no address", remedy: remedy)
        }
        let owner = bridge.nodes.first {
            [$0.legacyAddress, $0.totemAddress, bridge.secondAddresses[$0.id]].contains(address)
        }
        if let owner {
            let problem = "\(address) is a cluster address of \(owner.name), which its proxy needs"
            throw ConfigurationError(section.place(of: "address"), problem, remedy: remedy)
        }
        return Host(name: name, endpoint: Endpoint(address, port), node: bridge.nodes.first { $0.name == name }?.id)
    }
}

extension FencePlan {
    /// These agents cut a host off from its storage or network, and leave its bridge running.
    private static let fabricAgents = [
        "brocade", "cisco_mds", "gnbd", "ifmib", "mcdata", "sanbox2", "vixel", "aws_vpc_net",
    ]

    /// Whether the fence methods of `host` in cluster.conf, from which Pacemaker has its own, all stop its bridge.
    package func alwaysCutsPower(of host: StandbySettings.Host, _ settings: BridgeSettings) -> Bool {
        guard case .agents = settings.fencing.method else { return false }
        let configured = settings.clusterConf.fencing.methods[host.name] ?? []
        return !configured.isEmpty && powerMethods(of: host, settings.fencing).count == configured.count
    }

    /// The methods that stop the bridge on `host`.
    package func powerMethods(of host: StandbySettings.Host, _ fencing: FencingSettings) -> [[Call]] {
        if case .hook(let path) = fencing.method { return [[.hook(path: path)]] }
        return (host.node.flatMap { methods[$0] } ?? []).filter { calls in
            calls.contains { call in
                guard case .agent(let path, _, _) = call else { return true }
                return !Self.fabricAgents.contains { path.hasSuffix("fence_\($0)") }
            }
        }
    }
}
