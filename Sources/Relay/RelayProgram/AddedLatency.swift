import EngineKit
import LinuxRuntime

/// Measures how long packets stay in the relay, from their arrival at the host until they are sent, including the wait
/// for a CPU. It samples the latest datagram of every hundredth turn of the event loop.
struct AddedLatency {
    private static let interval = 100

    private var turns = 0
    private var sum: Int64 = 0
    private var count: Int64 = 0
    private var longest: Int64 = 0
    private var isMeasured = false

    /// Call when a socket is readable.
    mutating func begin() {
        guard !isMeasured else { return }
        turns += 1
        isMeasured = turns % Self.interval == 0
    }

    /// Call when the turn's packets have been sent. `arrival` is when the latest of them arrived, in nanoseconds since
    /// 1970.
    mutating func end(_ arrival: @autoclosure () -> Int64?) {
        guard isMeasured else { return }
        isMeasured = false
        guard let arrival = arrival() else { return }
        let time = WallClock.now() - arrival
        // The clock may have been stepped.
        guard 0..<1_000_000_000 ~= time else { return }
        sum += time
        count += 1
        longest = max(longest, time)
    }

    /// Returns and resets the mean and the maximum; nil if nothing was measured.
    mutating func take() -> (mean: Interval, longest: Interval)? {
        defer {
            sum = 0
            count = 0
            longest = 0
        }
        return count > 0 ? (Interval(nanoseconds: sum / count), Interval(nanoseconds: longest)) : nil
    }
}
