import BridgeConfiguration
import ClusterTransport
import WireFormat

/// The ring's addresses on its second network, or on knet's second link.
final class SecondAddresses {
    let interface: NetworkInterface
    private(set) var byNode: [UInt32: IPAddress] = [:]
    /// The node of every address.
    private(set) var owners: [IPAddress: UInt32] = [:]

    /// Nil if the proxies use only one network.
    init?(_ settings: BridgeSettings) throws {
        guard let interface = try settings.interfaceOfSecondNetwork() else { return nil }
        self.interface = interface
        add(settings.secondAddresses)
    }

    /// Adds the addresses of new nodes.
    func add(_ nodes: [UInt32: IPAddress]) {
        for (node, address) in nodes where byNode[node] == nil {
            byNode[node] = address
            owners[address] = node
        }
    }
}
