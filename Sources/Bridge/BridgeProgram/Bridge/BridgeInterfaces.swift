import BridgeConfiguration
import Bridging
import ClusterTransport
import Configuration
import WireFormat

/// The interfaces of the bridge's networks on this host.
extension BridgeSettings {
    /// The interface of each side.
    func interfaces() throws -> PerSide<NetworkInterface> {
        PerSide(
            legacy: try interface(named: legacyInterface, of: nodes.map(\.legacyAddress), "legacy.interface"),
            totem: try interface(named: totemInterface, of: nodes.map(\.totemAddress), "totem.interface")
        )
    }

    /// The interface of a redundant ring's second network, or of knet's second link; nil if the proxies use only one.
    func interfaceOfSecondNetwork() throws -> NetworkInterface? {
        secondAddresses.isEmpty
            ? nil : try interface(named: secondInterface, of: Array(secondAddresses.values), "totem.secondInterface")
    }

    /// A socket that receives the legacy members' broadcasts or multicasts.
    func openLegacyGroup(on interface: NetworkInterface) throws -> DatagramSocket {
        let group = try legacyGroup ?? interface.broadcast(for: nodes.first?.legacyAddress ?? IPAddress(ipv4: 0))
        return try DatagramSocket.receivingGroup(Endpoint(group, clusterConf.port), on: interface)
    }

    private func interface(named name: String?, of addresses: [IPAddress], _ key: String) throws -> NetworkInterface {
        if let name { return try NetworkInterface(named: name) }
        for address in addresses {
            if let interface = try? NetworkInterface.holding(address).interface { return interface }
        }
        throw ConfigurationError(place, "no interface of this host holds any of its addresses", remedy: "set \(key)")
    }
}
