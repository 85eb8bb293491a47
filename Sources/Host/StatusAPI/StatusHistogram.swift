import EngineKit

/// How often something took how long, as a status tells it.
public struct StatusHistogram: Codable, Sendable, Equatable {
    /// Up to how many seconds each step counts, ascending; one step more has no end.
    public var limits: [Double]
    /// How many were counted in each step.
    public var counts: [UInt64]
    /// All of them together, in seconds.
    public var sum: Double

    /// What `histogram` has counted.
    package init(_ histogram: DurationHistogram) {
        limits = DurationHistogram.limits.map { Double($0.nanoseconds) / 1e9 }
        counts = histogram.counts
        sum = Double(histogram.sum.nanoseconds) / 1e9
    }
}
