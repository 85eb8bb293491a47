import EngineKit

/// How long a relay may be silent before each step of the guard (docs/upgrade/relay.md#when-a-relay-fails).
public struct GuardTimeouts: Sendable, Hashable {
    /// The steps before the limit are fractions of this.
    public let patience: Interval
    /// After this the node must be gone.
    public let limit: Interval

    /// The timeouts that a relay has published.
    public init(patience: Interval, limit: Interval) {
        self.patience = patience
        self.limit = max(patience, limit)
    }

    /// The timeouts for a ring with this `token` and `consensus`.
    ///
    /// A daemon that is cut off forms its own ring `token` plus `consensus` after its last token, which an idle ring
    /// may already have held for a fifth of `token`. Until then no membership has changed, and the other nodes cannot
    /// distinguish the outage from a crash.
    public init(token: Interval, consensus: Interval) {
        self.init(patience: token * 6 / 10, limit: token * 8 / 10 + min(consensus / 2, token * 6 / 10))
    }

    /// The longest interval between heartbeats.
    public var beatPeriod: Interval { min(patience / 4, .seconds(1)) }

    /// After this the relay counts as hung, and is killed.
    public var hang: Interval { min(patience / 2, .seconds(3)) }

    /// After this the guard no longer waits for systemd to restart the relay.
    public var standIn: Interval { hang + min(patience / 6, .milliseconds(500)) }

    /// The guard's polling interval.
    public var lookPeriod: Interval { min(max(patience / 24, .milliseconds(25)), .milliseconds(250)) }
}
