import Dissection
import WireFormat

/// Maps source addresses to nodes.
///
/// The node id in a packet is not always the sender's: openais 0.80 retransmits tokens under the id of the original
/// sender, and a retransmitted message names its originator. JOIN and merge detect messages always carry the sender's
/// own id.
struct NodeIdentities {
    private var votes: [IPAddress: [UInt32: Int]] = [:]
    private let known: [IPAddress: UInt32]

    /// `nodes` takes precedence over the packets.
    init(_ nodes: [FixtureNode]) {
        var known: [IPAddress: UInt32] = [:]
        for node in nodes { for address in node.addresses.compactMap({ IPAddress($0) }) { known[address] = node.id } }
        self.known = known
    }

    /// Records the node id in a packet from `source`.
    mutating func record(_ packet: Dissection, from source: IPAddress) {
        guard known[source] == nil, let node = packet.node, node != 0 else { return }
        let weight =
            switch packet.message.description {
            case "mcast": 0
            case "join", "merge-detect": 1 << 20
            default: 1
            }
        votes[source, default: [:]][node, default: 0] += weight
    }

    /// The node that sends from `address`.
    func node(at address: IPAddress) -> UInt32? {
        known[address] ?? votes[address]?.max { ($0.value, $1.key) < ($1.value, $0.key) }?.key
    }

    /// The addresses of each node.
    var addresses: [UInt32: Set<IPAddress>] {
        var result: [UInt32: Set<IPAddress>] = [:]
        for address in Set(known.keys).union(votes.keys) {
            if let node = node(at: address) { result[node, default: []].insert(address) }
        }
        return result
    }
}
