import WireFormat

public struct RelayConfiguration: Sendable, Hashable {
    /// The local node.
    public var node: UInt32
    /// All nodes of the cluster, this one included.
    public var nodes: [RelayNode]
    /// The port of the relays themselves: packets from it come from an upgraded node.
    public var relayPort: UInt16

    /// The number of the daemons' links, each of which must be proven before the bypass.
    public var links = 0
    /// Whether the daemons use knet, and not udpu.
    public var isOverKnet = true
    /// A random number that distinguishes this relay process from all earlier ones.
    public var incarnation: UInt64 = 0
    /// The completion state that this node has recorded.
    public var completion = RelayCompletion()
    /// Whether it replaces a relay on which a running daemon depends.
    public var inheritsDaemon = false
    /// The state inherited from that relay.
    public var memory: RelayMemory?

    /// The configuration of the relay on `node`, which is one of `nodes`.
    public init(node: UInt32, nodes: [RelayNode], relayPort: UInt16) {
        self.node = node
        self.nodes = nodes
        self.relayPort = relayPort
    }

    /// Whether packets may come twice.
    var hasTwoNetworks: Bool { nodes.contains { $0.addresses.count > 1 } }

    var directPaths: [RelayPath] { (0..<min(links, RelayPath.count - 2)).map { .direct(link: $0) } }

    /// A hash of the settings that all relays must share: FNV-1a over ids, addresses and names.
    var fingerprint: UInt64 {
        var hash = FNV64()
        for node in nodes.sorted(by: { $0.id < $1.id }) {
            let id = (0..<4).map { UInt8(truncatingIfNeeded: node.id >> (8 * UInt32($0))) }
            hash.add(bytes: id + node.addresses.flatMap(\.networkBytes))
            hash.add(bytes: node.name.utf8)
            hash.add(0)
        }
        return hash.value
    }
}
