import TotemWire
import WireFormat

/// What both dialects call the processors and the rings of one cluster.
///
/// corosync 3 names a processor by its node id. corosync 2 names it by 22 bytes of which an IPv4 address uses 10; the others are whatever
/// the sender's memory held, and daemons compare all of them when they compare rings (docs/protocol/totem.md#totem_ip_address). So bytes
/// that an old node has chosen are kept, for each ring as well: its representative may have been upgraded since.
struct NameTable: Sendable {
    private struct Node: Sendable {
        var id: UInt32
        var identity: TotemIdentity
        /// What corosync 2 calls it.
        var address: Corosync2.Address
        /// What `address` began with.
        var original: Corosync2.Address
    }

    // A cluster has so few nodes that to look at each is faster than any hash.
    private var nodes: [Node]
    /// Rings as old nodes write them, the latest last.
    private var rings: [AddressedRingID] = []
    /// What was asked last of each form: nearly every packet is of the same ring.
    private var latest: (numbered: (of: AddressedRingID, ring: RingID)?, addressed: (of: RingID, ring: AddressedRingID)?)

    /// Rings that are remembered. A commit token names one for each member, and rings of that many partitions don't merge at once.
    private static let ringLimit = 64

    init(_ nodes: [RelayNode]) {
        self.nodes = nodes.map { node in
            let address = Corosync2.Address(nodeID: node.id, at: node.addresses)
            return Node(id: node.id, identity: address.identity, address: address, original: address)
        }
    }

    /// The node id of the processor at `address`; nil when it is none of the cluster's.
    func node(at address: TotemIPAddress) -> UInt32? {
        let identity = TotemIdentity(address)
        return nodes.first { $0.identity == identity }?.id
    }

    /// What corosync 2 calls node `id`; nil when there is none.
    func address(of id: UInt32) -> Corosync2.Address? { nodes.first { $0.id == id }?.address }

    /// What corosync 3 calls `ring`, which an old node has written; nil when its representative is no node.
    mutating func numbered(_ ring: AddressedRingID) -> RingID? {
        if let latest = latest.numbered, latest.of == ring { return latest.ring }
        guard let node = node(at: ring.representative) else { return nil }
        learn(ring, of: node)
        let numbered = RingID(representative: node, sequence: ring.sequence)
        latest.numbered = (ring, numbered)
        return numbered
    }

    /// What corosync 2 calls `ring`; nil when its representative is no node.
    mutating func addressed(_ ring: RingID) -> AddressedRingID? {
        if let latest = latest.addressed, latest.of == ring { return latest.ring }
        let known = rings.last { $0.sequence == ring.sequence && node(at: $0.representative) == ring.representative }
        let made = address(of: ring.representative).map { AddressedRingID(representative: $0.first, sequence: ring.sequence) }
        guard let addressed = known ?? made else { return nil }
        latest.addressed = (ring, addressed)
        return addressed
    }

    /// An old node has written `ring`, which is representative `node`'s.
    private mutating func learn(_ ring: AddressedRingID, of node: UInt32) {
        guard rings.last != ring, !rings.contains(ring) else { return }
        // Of two spellings the first one counts: old nodes have it in their memory.
        guard !rings.contains(where: { $0.sequence == ring.sequence && self.node(at: $0.representative) == node }) else { return }
        if rings.count == Self.ringLimit { rings.removeFirst() }
        rings.append(ring)
        latest = (nil, nil)
    }

    /// An old node calls itself `address`.
    mutating func learn(_ address: Corosync2.Address) {
        // The node id is 0 in a LEAVE.
        guard let index = nodes.firstIndex(where: { $0.identity == address.identity }), nodes[index].id == address.nodeID else { return }
        nodes[index].address = address
        latest.addressed = nil
    }

    /// Node `id` has been upgraded: its name is what every relay makes of its address.
    mutating func forget(_ id: UInt32) {
        guard let index = nodes.firstIndex(where: { $0.id == id }) else { return }
        nodes[index].address = nodes[index].original
        latest.addressed = nil
    }
}
