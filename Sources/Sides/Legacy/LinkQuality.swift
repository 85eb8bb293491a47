import CmanNode
import EngineKit

/// Judges the legacy network by the native members' HELLOs, which come once per period.
///
/// A proxy that loses packets at the end of its join counts as a member that died there, and that costs the kernels a healthy node
/// (docs/protocol/cman-membership.md#b6). So proxies do not join while HELLOs go missing.
struct LinkQuality: Sendable {
    private let timers: CmanTimers
    /// By id. Only configured nodes are passed in.
    private var lastHello: [UInt32: Instant] = [:]
    private var lastGap: Instant?
    private var doubtedSince: Instant?

    init(timers: CmanTimers) { self.timers = timers }

    private var longestGap: Interval { timers.hello * 3 / 2 }

    mutating func hearHello(of node: UInt32, at now: Instant) {
        if let last = lastHello.updateValue(now, forKey: node), now - last > longestGap { lastGap = now }
    }

    /// The members have reported `node` as gone, so its silence says nothing about the network.
    mutating func forget(_ node: UInt32) { lastHello[node] = nil }

    /// Whether proxies should wait: until four periods have passed without a gap. A network that stays bad delays them by nine periods, no more.
    mutating func delaysJoins(at now: Instant) -> Bool {
        let hadGap = lastGap.map { now - $0 < timers.hello * 4 } ?? false
        guard hadGap || lastHello.values.contains(where: { now - $0 > longestGap && now - $0 <= timers.deadNode + timers.hello }) else {
            doubtedSince = nil
            return false
        }
        let since = doubtedSince ?? now
        doubtedSince = since
        return now - since < timers.hello * 9
    }
}
