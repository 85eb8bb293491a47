import LinuxRuntime

/// The event loop tokens of a member's sockets. A group socket sorts before its node socket, so that multicasts are
/// read before the Totem token.
package enum MemberToken {
    package static let input = EventLoop.Token(rawValue: 1)
    package static let group = EventLoop.Token(rawValue: 2)
    package static let node = EventLoop.Token(rawValue: 3)

    /// A Totem processor has one pair of sockets per network.
    static func node(of network: Int) -> EventLoop.Token {
        EventLoop.Token(rawValue: node.rawValue + 2 * UInt64(network))
    }

    static func group(of network: Int) -> EventLoop.Token {
        EventLoop.Token(rawValue: group.rawValue + 2 * UInt64(network))
    }

    /// The network whose socket is registered as `token`.
    static func network(of token: EventLoop.Token) -> (number: Int, viaGroup: Bool)? {
        guard token.rawValue >= group.rawValue, let offset = Int(exactly: token.rawValue - group.rawValue) else {
            return nil
        }
        return (offset / 2, offset % 2 == 0)
    }
}

extension EventLoop.Token {
    /// The token of a member whose tokens begin at `base`.
    func moved(by base: UInt64) -> Self { Self(rawValue: rawValue + base) }
}
