import TotemWire
import WireFormat

/// The processors that are or were configured, with their wire identifiers and token order.
///
/// Inside the engine a processor is its node id. On the wire the dialect defines its identifier, and in lists a daemon
/// repeats what it received byte for byte, garbage included (docs/protocol/totem.md#totem_ip_address). This
/// implementation does the same.
struct Identities<Dialect: TotemDialect>: Sendable {
    private struct Entry: Sendable {
        var node: UInt32
        var identity: TotemIdentity
        var address: Dialect.Address
        /// Whether it may take part. A removed processor can still be named by members that have not noticed yet.
        var isConfigured = true
    }

    /// In the order in which a token passes them.
    private var entries: [Entry]

    /// The processors of `configuration`.
    init(_ configuration: TotemConfiguration) {
        entries = []
        update(configuration)
    }

    /// From now on the processors of `configuration` may take part.
    mutating func update(_ configuration: TotemConfiguration) {
        for index in entries.indices { entries[index].isConfigured = false }
        for node in configuration.nodes {
            let address = Dialect.Address(nodeID: node, at: configuration.addresses[node] ?? [])
            if let index = entries.firstIndex(where: { $0.node == node && $0.identity == address.identity }) {
                entries[index].isConfigured = true
            } else {
                entries.removeAll { $0.node == node }
                entries.append(Entry(node: node, identity: address.identity, address: address))
            }
        }
        entries.sort { TotemIdentity.precedes($0.identity, $1.identity) }
    }

    /// Which processor `address` names; nil when none is known there.
    func node(of address: Dialect.Address) -> UInt32? {
        let identity = address.identity
        for entry in entries where entry.identity == identity { return entry.node }
        return nil
    }

    /// Whether node `node` is known.
    func contains(_ node: UInt32) -> Bool {
        for entry in entries where entry.node == node { return true }
        return false
    }

    /// Whether node `node` may take part.
    func isConfigured(_ node: UInt32) -> Bool {
        for entry in entries where entry.node == node { return entry.isConfigured }
        return false
    }

    /// The wire identifier of `node`, which must be known.
    subscript(node: UInt32) -> Dialect.Address {
        for entry in entries where entry.node == node { return entry.address }
        return Dialect.Address(nodeID: node, at: [])
    }

    /// Adopts the `address` that a processor uses for itself as its wire identifier.
    mutating func remember(_ address: Dialect.Address) {
        for index in entries.indices
        where entries[index].identity == address.identity && entries[index].node == address.nodeID {
            entries[index].address = address
        }
    }

    /// The nodes of `list`, all of them known, in the order in which a token passes them.
    func ordered(_ list: NodeList) -> [UInt32] {
        entries.compactMap { list.contains($0.node) ? $0.node : nil }
    }

    /// The first of `list` in that order: the one that makes the commit token (lowest,
    /// docs/protocol/totem-ring.md#representative).
    func first(of list: NodeList) -> UInt32? {
        for entry in entries where list.contains(entry.node) { return entry.node }
        return nil
    }

    /// The nodes that `addresses` name; nil when one of them is not known.
    func nodes(of addresses: [Dialect.Address]) -> NodeList? {
        var list = NodeList()
        for address in addresses {
            guard let node = node(of: address) else { return nil }
            list.insert(node)
        }
        return list
    }

    /// `list` as messages write it.
    func addresses(of list: NodeList) -> [Dialect.Address] { list.nodes.map { self[$0] } }
}
