import EngineKit

/// Limits the rate of log lines about refused packets, which any host can send in any number. The counters still
/// include them all.
package struct RefusalLog {
    private var next = Instant.zero
    private var withheld: UInt64 = 0

    package init() {}

    static let interval = Interval.seconds(10)

    /// Records a refusal at `now`. Returns the number suppressed since the last line, or nil if this one is suppressed
    /// too.
    package mutating func admit(at now: Instant) -> UInt64? {
        guard next <= now else {
            withheld += 1
            return nil
        }
        defer {
            next = now + Self.interval
            withheld = 0
        }
        return withheld
    }
}
