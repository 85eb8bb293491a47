import EngineKit

/// A histogram of durations in a status document.
public struct StatusHistogram: Codable, Sendable, Equatable {
    /// The upper bounds of the buckets in seconds, ascending. One more bucket is unbounded.
    public var limits: [Double]
    /// The count in each bucket.
    public var counts: [UInt64]
    /// The sum of all durations, in seconds.
    public var sum: Double

    package init(_ histogram: DurationHistogram) {
        limits = DurationHistogram.limits.map { Double($0.nanoseconds) / 1e9 }
        counts = histogram.counts
        sum = Double(histogram.sum.nanoseconds) / 1e9
    }
}
