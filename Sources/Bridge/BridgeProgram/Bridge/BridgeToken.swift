import LinuxRuntime

/// The event loop's tokens: a case for what a bridge has only one of, and above them ranges that do not overlap.
enum BridgeToken: UInt64 {
    // The loop reports low tokens first, and multicasts must be read before a Totem token, of whichever network.
    case legacyGroup = 1
    case totemGroup
    case input
    case secondGroup
    case pairLink

    /// The sockets of proxies, by knet link, node and side.
    static let firstProxy: UInt64 = 1 << 16
    /// The number of a knet link is in the token of its socket, above the node and the side.
    static let linkShift: UInt64 = 40
    /// The sockets of proxies on the second network of a redundant ring, by node.
    static let firstOfSecondNetwork: UInt64 = 1 << 44
    /// The probes and announcements of addresses.
    static let firstAddress: UInt64 = 1 << 48

    var token: EventLoop.Token { EventLoop.Token(rawValue: rawValue) }
}
