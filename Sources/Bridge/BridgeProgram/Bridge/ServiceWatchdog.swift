import CLinuxNet
import EngineKit
import Glibc

/// Shows systemd that the event loop runs (`WatchdogSec=`, sd_watchdog_enabled(3)), so that it restarts a bridge that
/// hangs.
struct ServiceWatchdog {
    private let socket: String
    private let period: Interval
    private(set) var nextDeadline = Instant.zero

    /// With the usual two, a pause of half the timeout could cost the process its life.
    private static let notificationsPerTimeout: Int64 = 6
    private static let notification = Array("WATCHDOG=1".utf8)

    /// Nil unless systemd watches this process.
    init?(environment: (String) -> String? = { getenv($0).map { String(cString: $0) } }) {
        guard let socket = environment("NOTIFY_SOCKET"),
            let microseconds = environment("WATCHDOG_USEC").flatMap({ UInt64($0) }), microseconds > 0,
            environment("WATCHDOG_PID").map({ $0 == "\(getpid())" }) ?? true
        else { return nil }
        self.socket = socket
        period = Interval.microseconds(Int64(UInt32(clamping: microseconds))) / Self.notificationsPerTimeout
    }

    mutating func advance(to now: Instant) {
        guard nextDeadline <= now else { return }
        nextDeadline = now + period
        // If systemd's queue is full, the next notification will do.
        _ = linuxnet_unix_notify(socket, Self.notification, Self.notification.count, 0)
    }
}
