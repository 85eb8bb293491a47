import EngineKit
import LinuxRuntime

/// The time that a test gives a status. One that is two seconds old tells that its program hangs, and a busy machine
/// can take longer than that to ask for it: so it is dated ahead.
package enum StatusTime {
    private static let lead = 3600.0

    /// Seconds since 1970 of a status that stays fresh while a test runs.
    package static var fresh: Double { Double(WallClock.now()) / 1e9 + lead }

    /// The same on the monotonic clock.
    package static var freshClock: Double { Double(MonotonicClock.now().nanoseconds) / 1e9 + lead }
}
