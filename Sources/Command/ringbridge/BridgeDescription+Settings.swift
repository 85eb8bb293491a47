import BridgeConfiguration
import CmanWire
import Configuration
import Crossing
import TotemSecurity

extension BridgeSettings {
    /// The ring's key, if it has one.
    var keys: [SecurityKey] { totemSecurity.map { [$0.key] } ?? [] }
}

extension BridgeDescription {
    init(_ settings: BridgeSettings) {
        self.init()
        clusterNumber = cmanClusterNumber(settings.cluster.utf8)
        ringAddresses = Set(settings.nodes.map(\.totemAddress))
            .union(settings.secondAddresses.values)
            .union(settings.furtherNodes.values)
        groups = settings.ports.map { Group(name: $0.group, port: $0.number, isRaw: $0.mapping == .raw) }
    }
}
