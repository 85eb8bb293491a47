/// A histogram of durations with fixed buckets. Adding a sample takes a few comparisons and no allocation.
package struct DurationHistogram: Sendable {
    /// The upper bound of each bucket. One more bucket is unbounded.
    package static let limits: [Interval] = [
        .microseconds(100), .microseconds(250), .microseconds(500), .milliseconds(1), .microseconds(2500),
        .milliseconds(5),
        .milliseconds(10), .milliseconds(25), .milliseconds(50), .milliseconds(100), .milliseconds(250),
        .milliseconds(500),
        .seconds(1), .milliseconds(2500), .seconds(5), .seconds(10),
    ]

    private var steps = InlineArray<17, UInt64>(repeating: 0)
    /// The sum of all samples.
    package private(set) var sum = Interval.zero

    package init() {}

    /// The number of samples in each bucket.
    package var counts: [UInt64] { steps.indices.map { steps[$0] } }

    package mutating func add(_ length: Interval) {
        // Constants are faster than a lookup in `limits`.
        let step =
            switch length.nanoseconds {
            case ...100_000: 0
            case ...250_000: 1
            case ...500_000: 2
            case ...1_000_000: 3
            case ...2_500_000: 4
            case ...5_000_000: 5
            case ...10_000_000: 6
            case ...25_000_000: 7
            case ...50_000_000: 8
            case ...100_000_000: 9
            case ...250_000_000: 10
            case ...500_000_000: 11
            case ...1_000_000_000: 12
            case ...2_500_000_000: 13
            case ...5_000_000_000: 14
            case ...10_000_000_000: 15
            default: 16
            }
        steps[step] &+= 1
        sum = Interval(nanoseconds: sum.nanoseconds &+ length.nanoseconds)
    }

    /// Merges another histogram into this one.
    package mutating func add(_ other: DurationHistogram) {
        for step in steps.indices { steps[step] &+= other.steps[step] }
        sum = Interval(nanoseconds: sum.nanoseconds &+ other.sum.nanoseconds)
    }
}
