import BridgeConfiguration
import BridgeStandby
import ClusterTransport
import Configuration
import Reporting
import WireFormat

/// The part that this host plays in a bridged cluster, according to its addresses.
struct LocalHost {
    /// The upgraded node that it is; nil for a separate host.
    let node: BridgeSettings.Node?
    /// Nil unless it is exactly one of the hosts under `standby`.
    let seat: Seat?

    init(_ settings: BridgeSettings) {
        let all = (try? NetworkInterface.localAddresses()) ?? []
        self.init(settings, addresses: all, added: (try? NetworkInterface.localAddresses(withoutNetwork: true)) ?? [])
    }

    /// `added` are the addresses without a network, which is how a bridge adds those of its proxies.
    init(_ settings: BridgeSettings, addresses: Set<IPAddress>, added: Set<IPAddress>) {
        let seats = Seat.allCases.filter { seat in
            settings.standby.map { addresses.contains($0[seat].endpoint.address) } ?? false
        }
        seat = seats.count == 1 ? seats[0] : nil
        let own = addresses.subtracting(added).filter { !$0.isLoopback }
        let nodes = settings.nodes.filter { own.contains($0.totemAddress) }
        if nodes.count == 1, settings.manageAddresses, settings.addressHook == nil {
            node = nodes[0]
        } else {
            let named = seat.flatMap { settings.standby?[$0].node }
            node = settings.nodes.first { $0.id == named }
        }
    }

    /// This host's seat. Under another node's name, the standby would fence the wrong host and then start as well.
    func seat(in pair: StandbySettings, at place: ConfigurationPlace) throws(ConfigurationError) -> Seat {
        guard let seat else {
            throw ConfigurationError(
                place,
                "standby: this host must have either \(pair.first.endpoint.address) or \(pair.second.endpoint.address)",
                remedy: "add the first address on \(pair.first.name), and the second on \(pair.second.name)"
            )
        }
        if let node, node.id != pair[seat].node {
            throw ConfigurationError(
                place,
                "standby.\(seat) is \(pair[seat].name), but its address is on \(node.name)",
                remedy: "use the node's name from cluster.conf"
            )
        }
        return seat
    }
}
