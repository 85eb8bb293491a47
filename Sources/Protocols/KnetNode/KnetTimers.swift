import EngineKit

/// Times and counts of a host's links (docs/protocol/knet.md#links).
public struct KnetTimers: Sendable, Hashable {
    /// Time between pings (`knet_ping_interval`).
    public var pingInterval: Interval
    /// A link is down when no pong came for so long; so long a path MTU probe waits for its answer, too (`knet_ping_timeout`).
    public var pingTimeout: Interval
    /// A link is up with the pong after so many (`knet_pong_count`).
    public var pongCount: Int
    /// Pongs that the latency is an average of (`knet_ping_precision`).
    public var pingPrecision = 2048
    /// Time between two searches for the path MTU (`knet_pmtud_interval`).
    public var pathMTUInterval = Interval.seconds(30)

    /// The times that corosync derives from its token's timeout `token`: two intervals of pings fit into a timeout, and `pongCount` of
    /// those into the token's.
    public init(token: Interval, pongCount: Int = 2) {
        self.pongCount = pongCount
        pingTimeout = token / Int64(max(1, pongCount))
        pingInterval = pingTimeout / 2
    }
}
