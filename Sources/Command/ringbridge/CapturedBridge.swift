import BridgeConfiguration
import CmanWire
import Configuration
import Crossing
import TotemSecurity

/// What `--config` tells about the bridge in a capture: a whole bridge.yaml, or a file with only its `ports`.
struct CapturedBridge {
    private(set) var description = BridgeDescription()
    /// The ring's key, if it has one.
    private(set) var keys: [SecurityKey] = []
    private(set) var corosyncConf: CorosyncConf?

    init(contentsOf path: String) throws {
        if let ports = try BridgeSettings.portsAlone(in: path) {
            description.groups = Self.groups(of: ports)
            return
        }
        let settings = try BridgeSettings(contentsOf: path)
        description.clusterNumber = cmanClusterNumber(settings.cluster.utf8)
        description.ringAddresses = Set(settings.nodes.map(\.totemAddress))
            .union(settings.secondAddresses.values)
            .union(settings.furtherNodes.values)
        description.groups = Self.groups(of: settings.ports)
        keys = settings.totemSecurity.map { [$0.key] } ?? []
        corosyncConf = settings.corosyncConf
    }

    private static func groups(of ports: [BridgeSettings.Port]) -> [BridgeDescription.Group] {
        ports.map { BridgeDescription.Group(name: $0.group, port: $0.number, isRaw: $0.mapping == .raw) }
    }
}
