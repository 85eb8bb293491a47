import EngineKit

/// Times and counts of a host's links (docs/protocol/knet.md#links).
public struct KnetTimers: Sendable, Hashable {
    /// Time between pings (`knet_ping_interval`).
    public var pingInterval: Interval
    /// A link goes down after this long without a pong. Also the timeout of a path MTU probe (`knet_ping_timeout`).
    public var pingTimeout: Interval
    /// A link comes up with the first pong after this many (`knet_pong_count`).
    public var pongCount: Int
    /// The number of pongs over which the latency is averaged (`knet_ping_precision`).
    public var pingPrecision = 2048
    /// Time between two searches for the path MTU (`knet_pmtud_interval`).
    public var pathMTUInterval = Interval.seconds(30)

    /// The timers that corosync derives from the token timeout: the ping timeout is `token` divided by `pongCount`, and
    /// the ping interval is half of that.
    public init(token: Interval, pongCount: Int = 2) {
        self.pongCount = pongCount
        pingTimeout = token / Int64(max(1, pongCount))
        pingInterval = pingTimeout / 2
    }
}
