import EngineKit
import Glibc
import WireFormat

/// A heartbeat that one process writes and another watches (docs/internals/process-formats.md#the-heartbeat-file). It
/// is a timestamp in a memory-mapped file, so a beat is one memory write, and a hung process is as silent as a dead
/// one.
public final class Heartbeat {
    /// What a process records when it claims the heartbeat.
    public struct Details: Sendable, Equatable {
        /// The length of silence after which the node must be down.
        public var limit: Interval
        /// The start time of the process, as returned by `HostProcesses.startTime`.
        public var started: Int64?
        /// Whether the process is only a stand-in until systemd starts a relay.
        public var isStandIn: Bool
        /// The address and port of the daemon that depends on the process.
        public var daemon: Endpoint

        public init(limit: Interval, started: Int64?, isStandIn: Bool, daemon: Endpoint) {
            self.limit = limit
            self.started = started
            self.isStandIn = isStandIn
            self.daemon = daemon
        }
    }

    /// The file's layout. Times are nanoseconds of CLOCK_MONOTONIC.
    private struct Content {
        var magic: UInt64 = 0
        var beat: Int64 = 0
        /// 0 while the watchdog is disarmed.
        var watchdogTimeout: Int64 = 0
        var process: Int64 = 0
        var watch: Int64 = 0
        /// The process that wrote the following fields. They are invalid unless it equals `process`.
        var detailsOf: Int64 = 0
        var limit: Int64 = 0
        var started: Int64 = 0
        var isStandIn: Int64 = 0
        var port: Int64 = 0
        var family: Int64 = 0
        var address: (high: UInt64, low: UInt64) = (0, 0)
    }

    private static let magic: UInt64 = 0x3154_4145_4252_4252

    private let content: UnsafeMutablePointer<Content>
    private let own = Int64(getpid())

    /// Opens the file at `path`, or creates it with mode 0600.
    public init(path: String) throws(SystemCallError) {
        let number = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard number >= 0 else { throw SystemCallError("open \(path)", code: errno) }
        defer { close(number) }
        let size = MemoryLayout<Content>.size
        let result = posix_fallocate(number, 0, off_t(size))
        guard result == 0 else { throw SystemCallError("resize \(path)", code: result) }
        guard let start = mmap(nil, size, PROT_READ | PROT_WRITE, MAP_SHARED, number, 0), start != MAP_FAILED else {
            throw SystemCallError("map \(path)", code: errno)
        }
        content = start.bindMemory(to: Content.self, capacity: 1)
        if content.pointee.magic != Self.magic { content.pointee = Content(magic: Self.magic) }
    }

    deinit {
        munmap(content, MemoryLayout<Content>.size)
    }

    // MARK: Owner

    /// Records that the process is alive at `now`.
    public func beat(at now: Instant) { content.pointee.beat = now.nanoseconds }

    /// Makes this process the owner of the heartbeat.
    public func claim(_ details: Details) {
        let address = details.daemon.address
        content.pointee.limit = details.limit.nanoseconds
        content.pointee.started = details.started ?? 0
        content.pointee.isStandIn = details.isStandIn ? 1 : 0
        content.pointee.port = Int64(details.daemon.port)
        content.pointee.family = Int64(address.family.rawValue)
        content.pointee.address = address.ipv6Numbers ?? (0, UInt64(address.ipv4Number ?? 0))
        content.pointee.detailsOf = own
        content.pointee.process = own
    }

    /// Arms the watchdog: this process must not be silent for longer than `watchdogTimeout`. Nil disarms it.
    public func expect(within watchdogTimeout: Interval?) {
        content.pointee.watchdogTimeout = watchdogTimeout?.nanoseconds ?? 0
    }

    /// Whether this process was the last to claim the heartbeat.
    public var isOwn: Bool { content.pointee.process == own }

    /// Whether a watcher was active within the second before `now`.
    public func isWatched(at now: Instant) -> Bool {
        content.pointee.watch > 0 && now - Instant(nanoseconds: content.pointee.watch) < .seconds(1)
    }

    // MARK: Watchers

    /// The process that last claimed the heartbeat; 0 if none has.
    public var process: Int32 { Int32(truncatingIfNeeded: content.pointee.process) }

    /// When that process was last alive.
    public var lastBeat: Instant { Instant(nanoseconds: content.pointee.beat) }

    /// How long the process may be silent; nil while its silence is harmless.
    public var watchdogTimeout: Interval? {
        content.pointee.watchdogTimeout > 0 ? Interval(nanoseconds: content.pointee.watchdogTimeout) : nil
    }

    /// Nil until a process has claimed the heartbeat.
    public var details: Details? {
        let content = content.pointee
        guard content.process != 0, content.detailsOf == content.process else { return nil }
        let (high, low) = content.address
        let address =
            content.family == 4 ? IPAddress(ipv4: UInt32(truncatingIfNeeded: low)) : IPAddress(ipv6High: high, low: low)
        return Details(
            limit: Interval(nanoseconds: content.limit),
            started: content.started == 0 ? nil : content.started,
            isStandIn: content.isStandIn != 0,
            daemon: Endpoint(address, UInt16(truncatingIfNeeded: content.port))
        )
    }

    /// When any process last watched.
    public var lastWatch: Instant { Instant(nanoseconds: content.pointee.watch) }

    /// Records that this process is watching at `now`.
    public func watch(at now: Instant) { content.pointee.watch = now.nanoseconds }
}
