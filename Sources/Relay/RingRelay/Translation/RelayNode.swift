import TotemWire
import WireFormat

/// A node of a ring that is being upgraded from corosync 2 to corosync 3, with its identifiers in both.
public struct RelayNode: Sendable, Hashable {
    /// Its node id, the same on both sides.
    public var id: UInt32
    /// Its address on each of the ring's one or two networks. corosync 2 identifies processors by the first.
    public var addresses: [IPAddress]
    /// Its name, which the ring's packets do not carry. Pacemaker would treat a different name as a different node.
    public var name: String

    /// Node `id` at `addresses`, of which there is at least one.
    public init(id: UInt32, addresses: [IPAddress], name: String = "") {
        precondition(!addresses.isEmpty)
        self.id = id
        self.addresses = addresses
        self.name = name
    }

    /// Node `id` of a ring with one network.
    public init(id: UInt32, address: IPAddress, name: String = "") {
        self.init(id: id, addresses: [address], name: name)
    }

    /// Its address on the first network.
    public var address: IPAddress { addresses[0] }
}
