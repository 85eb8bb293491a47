import EngineKit

/// Measures the token rotation time at the local daemon.
struct TokenRotation: Sendable {
    private(set) var histogram = DurationHistogram()
    /// When the token came last; nil while no ring has one.
    private var arrival: Instant?
    /// Whether the daemon has passed it on since.
    private var hasLeft = false

    /// The daemon gets the token, or a copy of the one that it still has.
    mutating func arrive(at now: Instant) {
        if let arrival {
            guard hasLeft else { return }
            histogram.add(now - arrival)
        }
        arrival = now
        hasLeft = false
    }

    /// The daemon passes the token on.
    mutating func leave() { hasLeft = true }

    /// A ring is being formed: the next token has not gone round.
    mutating func restart() { arrival = nil }
}
