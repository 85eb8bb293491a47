import EngineKit
import LinuxRuntime

/// How long packets stay in a relay: from their arrival at the host until they have left, the time in which the relay waits for a processor
/// included. One turn of the loop in a hundred is measured, with the latest datagram that it read.
struct AddedLatency {
    private static let interval = 100

    private var turns = 0
    private var sum: Int64 = 0
    private var count: Int64 = 0
    private var longest: Int64 = 0
    private var isMeasured = false

    /// A socket can be read.
    mutating func begin() {
        guard !isMeasured else { return }
        turns += 1
        isMeasured = turns % Self.interval == 0
    }

    /// All that was read has left; `arrival` says when the latest of it came, in nanoseconds since 1970.
    mutating func end(_ arrival: @autoclosure () -> Int64?) {
        guard isMeasured else { return }
        isMeasured = false
        guard let arrival = arrival() else { return }
        let time = WallClock.now() - arrival
        // The clock may have been set.
        guard 0..<1_000_000_000 ~= time else { return }
        (sum, count, longest) = (sum + time, count + 1, max(longest, time))
    }

    /// The mean and the longest since the last question; nil when nothing was measured.
    mutating func take() -> (mean: Interval, longest: Interval)? {
        defer { (sum, count, longest) = (0, 0, 0) }
        return count > 0 ? (Interval(nanoseconds: sum / count), Interval(nanoseconds: longest)) : nil
    }
}
