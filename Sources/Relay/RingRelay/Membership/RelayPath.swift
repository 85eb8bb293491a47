/// A path from one upgraded node to another, which a firewall can block separately.
public enum RelayPath: Sendable, Hashable {
    /// To the relays' own port.
    case relayPort
    /// To the old nodes' port, on which a relay also listens until the bypass.
    case oldPort
    /// To corosync 3's port on one link: the path that the daemons use after the bypass.
    case direct(link: Int)

    /// The two ports of a relay, and the eight links that knet can have.
    static let count = 10

    /// Its number in greetings.
    var number: Int {
        switch self {
        case .relayPort: 0
        case .oldPort: 1
        case .direct(let link): 2 + link
        }
    }

    /// Its bit in a set of paths.
    var bit: UInt16 { 1 << UInt16(number) }
}

/// A path on which greetings do not arrive.
public struct BlockedPath: Sendable, Hashable {
    public var from: UInt32
    public var to: UInt32
    public var path: RelayPath
}
