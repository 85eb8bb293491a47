import TotemWire
import WireFormat

/// The identifiers that both dialects use for the processors and rings of one cluster.
///
/// corosync 3 identifies a processor by its node id. corosync 2 uses 22 bytes, of which an IPv4 address fills 10. The
/// rest is whatever the sender's memory held, and daemons compare all of it when they compare rings
/// (docs/protocol/totem.md#totem_ip_address). So the bytes that an old node chose are kept, also for each ring, whose
/// representative may have been upgraded since.
struct NameTable: Sendable {
    private struct Node: Sendable {
        var id: UInt32
        var identity: TotemIdentity
        /// Its corosync 2 identifier.
        var address: Corosync2.Address
        /// The initial value of `address`.
        var original: Corosync2.Address
    }

    // A cluster has so few nodes that a linear search is faster than hashing.
    private var nodes: [Node]
    /// Rings as old nodes write them, the latest last.
    private var rings: [AddressedRingID] = []
    /// The last lookup in each direction, since nearly every packet belongs to the same ring.
    private var latest:
        (numbered: (of: AddressedRingID, ring: RingID)?, addressed: (of: RingID, ring: AddressedRingID)?)

    /// Rings that are remembered. A commit token names one for each member, and rings of that many partitions don't
    /// merge at once.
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

    /// The corosync 2 identifier of node `id`; nil if it is unknown.
    func address(of id: UInt32) -> Corosync2.Address? { nodes.first { $0.id == id }?.address }

    /// The corosync 3 id of `ring`, which an old node sent; nil if its representative is unknown.
    mutating func numbered(_ ring: AddressedRingID) -> RingID? {
        if let latest = latest.numbered, latest.of == ring { return latest.ring }
        guard let node = node(at: ring.representative) else { return nil }
        learn(ring, of: node)
        let numbered = RingID(representative: node, sequence: ring.sequence)
        latest.numbered = (ring, numbered)
        return numbered
    }

    /// The corosync 2 id of `ring`; nil if its representative is unknown.
    mutating func addressed(_ ring: RingID) -> AddressedRingID? {
        if let latest = latest.addressed, latest.of == ring { return latest.ring }
        let known = rings.last { $0.sequence == ring.sequence && node(at: $0.representative) == ring.representative }
        let made = address(of: ring.representative).map {
            AddressedRingID(representative: $0.first, sequence: ring.sequence)
        }
        guard let addressed = known ?? made else { return nil }
        latest.addressed = (ring, addressed)
        return addressed
    }

    /// Records how an old node encodes `ring`, whose representative is `node`.
    private mutating func learn(_ ring: AddressedRingID, of node: UInt32) {
        guard rings.last != ring, !rings.contains(ring) else { return }
        // Keep the first of two encodings, because the old nodes have stored it.
        guard !rings.contains(where: { $0.sequence == ring.sequence && self.node(at: $0.representative) == node })
        else { return }
        if rings.count == Self.ringLimit { rings.removeFirst() }
        rings.append(ring)
        latest = (nil, nil)
    }

    /// Records the `address` that an old node uses for itself.
    mutating func learn(_ address: Corosync2.Address) {
        // The node id is 0 in a LEAVE.
        guard let index = nodes.firstIndex(where: { $0.identity == address.identity }),
            nodes[index].id == address.nodeID
        else { return }
        nodes[index].address = address
        latest.addressed = nil
    }

    /// Resets the identifier of upgraded node `id` to the one that every relay derives from its address.
    mutating func forget(_ id: UInt32) {
        guard let index = nodes.firstIndex(where: { $0.id == id }) else { return }
        nodes[index].address = nodes[index].original
        latest.addressed = nil
    }
}
