import Configuration
import Reporting
import UpgradeModel
import WireFormat

/// What a bridge needs beyond cluster.conf. Nodes are given by name.
package struct BridgeRequest: Sendable {
    /// The addresses that cman uses. The bridge resolves the names of nodes that are missing here.
    var oldAddresses: [String: IPAddress]
    /// The addresses that corosync will use: of all nodes, or of none if there is no bridge.
    var newAddresses: [String: IPAddress]
    /// The node that is upgraded first, and loads the CIB.
    var first: String?

    package init(oldAddresses: [String: IPAddress] = [:], newAddresses: [String: IPAddress] = [:], first: String? = nil)
    {
        self.oldAddresses = oldAddresses
        self.newAddresses = newAddresses
        self.first = first
    }

    func check(against conf: ClusterConf, log: ConversionLog) {
        let mentioned = Set(oldAddresses.keys).union(newAddresses.keys).union(first.map { [$0] } ?? [])
        guard !mentioned.isEmpty else { return }
        let names = conf.nodes.map(\.name)
        for name in mentioned.subtracting(names).sorted() {
            log.refuse(nil, "has no node \(name)", remedy: "its nodes are \(Phrase.shortList(names))")
        }
        var seen: Set<IPAddress> = []
        for node in conf.nodes {
            if newAddresses[node.name] == nil {
                log.refuse(
                    node.place.line,
                    "\(node.name) has no new address",
                    remedy: "add --new-address \(node.name)=ADDRESS"
                )
            }
            let addresses = [oldAddresses[node.name], newAddresses[node.name]].compactMap(\.self)
            for address in addresses where !seen.insert(address).inserted {
                log.refuse(
                    node.place.line,
                    "\(address) is given twice",
                    remedy: "give each node two addresses of its own"
                )
            }
        }
    }

    /// All nodes but the first, which by default is the one that `ringbridge status` will name.
    func legacyNodes(among nodes: [ConvertedNode], expectedVotes: UInt32) -> [ConvertedNode] {
        let votes = Dictionary(uniqueKeysWithValues: nodes.map { ($0.id, UInt32($0.votes)) })
        let whole = Partition(QuorumRules(votes: votes, expected: expectedVotes, twoNode: false))
        let ascending = nodes.sorted { $0.id < $1.id }
        let proposed = UpgradeOrder.next(of: ascending) { whole.stopping($0.id).isSafe } ?? ascending.last
        return nodes.filter { $0.name != first ?? proposed?.name }
    }
}
