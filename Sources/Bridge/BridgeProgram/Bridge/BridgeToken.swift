import LinuxRuntime

/// The event loop's tokens for what a bridge has only one of. Those of proxies and addresses are far higher.
enum BridgeToken: UInt64 {
    // The loop reports low tokens first, and multicasts must be read before a Totem token, of whichever network.
    case legacyGroup = 1
    case totemGroup
    case input
    case secondGroup
    case pairLink

    var token: EventLoop.Token { EventLoop.Token(rawValue: rawValue) }
}
