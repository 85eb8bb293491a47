import EngineKit
import LinuxRuntime

/// Has Pacemaker fence a node, so that it knows of that fence, and merges it with one of its own.
struct PacemakerFence {
    /// The largest lead of the wall clock over the monotonic one.
    private var largestOffset = Int64.min

    /// Pacemaker dates its history in whole seconds.
    private static let rounding = Interval.seconds(2)

    /// Call it regularly. After a step back, an old fence would look recent.
    @discardableResult
    mutating func noteClocks(wall: Int64 = WallClock.now(), at now: Instant) -> Interval {
        let offset = wall - now.nanoseconds
        largestOffset = max(largestOffset, offset)
        return Interval(nanoseconds: largestOffset - offset)
    }

    /// The arguments of stonith_admin. It does nothing if a fence has succeeded since `node` was last heard.
    mutating func arguments(
        toFence node: String,
        silentFor silence: Interval,
        timeout: Interval,
        wall: Int64 = WallClock.now(),
        at now: Instant
    ) -> [String] {
        let tolerance = max(.zero, silence - Self.rounding - noteClocks(wall: wall, at: now))
        return [
            "--reboot=\(node)", "--tolerance=\(tolerance.milliseconds / 1000)",
            "--timeout=\(timeout.milliseconds / 1000)", "--tag=ringbridge",
        ]
    }
}
