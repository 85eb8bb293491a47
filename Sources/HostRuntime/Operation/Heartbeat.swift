import EngineKit
import Glibc

/// A sign of life that one process gives and another one watches: a time in a memory-mapped file, so that a beat is one memory write and
/// a process that hangs is as silent as one that is dead.
public final class Heartbeat {
    /// What the file holds.
    private struct Content {
        var magic: UInt64 = 0
        /// When the process was last alive (CLOCK_MONOTONIC, nanoseconds).
        var beat: Int64 = 0
        /// How long it may be silent, in nanoseconds; 0 when nobody need care.
        var patience: Int64 = 0
        /// Its process id.
        var process: Int64 = 0
        /// When somebody last watched.
        var watch: Int64 = 0
    }

    private static let magic: UInt64 = 0x3154_4145_4252_4252

    private let content: UnsafeMutablePointer<Content>

    /// Opens the file at `path`, or makes it with mode 0600.
    public init(path: String) throws(SystemCallError) {
        let number = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard number >= 0 else { throw SystemCallError("open \(path)", code: errno) }
        defer { close(number) }
        let size = MemoryLayout<Content>.size
        let result = posix_fallocate(number, 0, off_t(size))
        guard result == 0 else { throw SystemCallError("size \(path)", code: result) }
        guard let start = mmap(nil, size, PROT_READ | PROT_WRITE, MAP_SHARED, number, 0), start != MAP_FAILED else {
            throw SystemCallError("map \(path)", code: errno)
        }
        content = start.bindMemory(to: Content.self, capacity: 1)
        if content.pointee.magic != Self.magic { content.pointee = Content(magic: Self.magic) }
    }

    deinit {
        munmap(content, MemoryLayout<Content>.size)
    }

    /// The process is alive at `now`.
    public func beat(at now: Instant) {
        content.pointee.beat = now.nanoseconds
    }

    /// From now on this process must not be silent for longer than `patience`; nil when its silence does no harm.
    public func expect(within patience: Interval?, at now: Instant) {
        beat(at: now)
        content.pointee.process = Int64(getpid())
        content.pointee.patience = patience?.nanoseconds ?? 0
    }

    /// Whether silence does harm. To a process that begins it tells that the one before it died at work.
    public var isExpected: Bool { content.pointee.patience > 0 }

    /// For how long the process has been silent at `now`, when that is longer than it may be.
    public func overdue(at now: Instant) -> Interval? {
        guard isExpected else { return nil }
        let silence = now - Instant(nanoseconds: content.pointee.beat)
        return silence.nanoseconds > content.pointee.patience ? silence : nil
    }

    /// Whether a process has beaten within `span` before `now`, or has ended when its silence did no harm.
    public func isRecent(at now: Instant, within span: Interval) -> Bool {
        guard content.pointee.process != 0 else { return false }
        return content.pointee.patience == 0 || now - Instant(nanoseconds: content.pointee.beat) <= span
    }

    /// This process watches at `now`.
    public func watch(at now: Instant) {
        content.pointee.watch = now.nanoseconds
    }

    /// Whether somebody watches, or did within a second before `now`.
    public func isWatched(at now: Instant) -> Bool {
        content.pointee.watch > 0 && now - Instant(nanoseconds: content.pointee.watch) < .seconds(1)
    }
}
