import EngineKit

/// The behaviour of a link in one direction.
public struct LinkProfile: Sendable, Hashable {
    /// The fraction of datagrams that are lost, 0...1.
    public var loss: Double
    /// The fraction of datagrams that arrive twice, 0...1.
    public var duplication: Double
    /// The minimum delay.
    public var delay: Interval
    /// The maximum extra delay, drawn for each datagram. A large value reorders datagrams.
    public var jitter: Interval
    /// The fraction of datagrams that are corrupted or truncated, 0...1. UDP's checksum catches these, but hosts
    /// without one let them through.
    public var damage: Double

    public init(
        loss: Double = 0,
        duplication: Double = 0,
        delay: Interval = .microseconds(200),
        jitter: Interval = .microseconds(50),
        damage: Double = 0
    ) {
        self.loss = loss
        self.duplication = duplication
        self.delay = delay
        self.jitter = jitter
        self.damage = damage
    }

    /// A quiet local network.
    public static let local = LinkProfile()
}

extension LinkProfile: CustomStringConvertible {
    public var description: String {
        """
        loss \(loss), duplication \(duplication), delay \(delay), \
        jitter \(jitter)\(damage > 0 ? ", damage \(damage)" : "")
        """
    }
}
