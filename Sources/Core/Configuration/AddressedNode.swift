import WireFormat

/// A node with its addresses before and after an upgrade.
public struct AddressedNode: Sendable, Hashable {
    public var id: UInt32
    public var name: String
    /// Its address on each network of the old nodes. The first one is the same in both files.
    public var addresses: [IPAddress]
    /// Its address on each link of the upgraded nodes; there is one unless they use knet.
    public var links: [IPAddress]
    public var votes: UInt32

    /// Its address on the first network and the first link.
    public var address: IPAddress { addresses[0] }

    package init(id: UInt32, name: String, addresses: [IPAddress], links: [IPAddress], votes: UInt32) {
        self.id = id
        self.name = name
        self.addresses = addresses
        self.links = links
        self.votes = votes
    }
}
