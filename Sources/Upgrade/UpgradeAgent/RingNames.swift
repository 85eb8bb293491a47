import Configuration
import Reporting
import UpgradeDriver
import WireFormat

/// Compares the addresses that corosync would use on this node with those that cman had.
struct RingNames {
    let ring: CorosyncConf
    let node: String
    /// By node. Empty beside the bridge, where the nodes get new addresses.
    let former: [String: String]
    let local: [IPAddress]
    var resolve: (String, AddressOrder) -> IPAddress? = { NameResolver.address(of: $0, $1) }

    var faults: [String] {
        ring.nodes.flatMap { member in
            member.addresses.enumerated().compactMap { fault(of: $1, onLink: $0, of: member.name) }
        }
    }

    private func fault(of name: String, onLink link: Int, of member: String) -> String? {
        // A number in the file is the administrator's choice.
        let expected = link == 0 && IPAddress(name) == nil ? former[member].flatMap { IPAddress($0) } : nil
        let remedy = expected.map { "give that name only the address \($0) in /etc/hosts" } ?? "correct /etc/hosts"
        guard let address = resolve(name, ring.addressOrder) else {
            return "corosync could not resolve \(name): \(remedy)"
        }
        if expected.map({ $0 != address }) ?? address.isLoopback {
            let objection = expected.map { "cman used \($0)" } ?? "no other node can reach that"
            return "corosync would take \(address) for \(name), but \(objection): \(remedy)"
        }
        guard member == node, former[node] != nil, !local.contains(address) else { return nil }
        return "lacks its ring address \(address): configure it"
    }
}
