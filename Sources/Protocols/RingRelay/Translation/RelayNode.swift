import TotemWire
import WireFormat

/// A node of a ring that is on its way from corosync 2 to corosync 3, by all that both know it by.
public struct RelayNode: Sendable, Hashable {
    /// Its node id, the same on both sides.
    public var id: UInt32
    /// Its address on each network of the ring, of which there are two at most. corosync 2 tells processors apart by the first one.
    public var addresses: [IPAddress]
    /// Its name, which is no part of the ring's packets. With another one it would be another node to Pacemaker.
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
