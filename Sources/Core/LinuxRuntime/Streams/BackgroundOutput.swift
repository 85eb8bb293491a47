import EngineKit
import Glibc
import Synchronization

/// Writes to a descriptor from a separate thread, so that a stalled terminal or pipe cannot block the event loop.
public final class BackgroundOutput: Sendable {
    /// The policy when the reader stalls and `limit` bytes are queued.
    public enum Overflow: Sendable {
        /// Further lines are dropped, and their number is reported when the reader resumes.
        case loses
        /// `write` blocks until the reader resumes, so that no line is lost.
        case waits
    }

    private struct State {
        var waiting: [UInt8] = []
        var lost = 0
        /// Bytes that the thread has dequeued but not yet written.
        var underWay = 0
        var isThreaded = true
    }

    /// The log of this process. At exit it is flushed for up to a second.
    package static let log: BackgroundOutput = {
        let output = BackgroundOutput(to: STDERR_FILENO, limit: 1 << 20, whenFull: .loses)
        atexit { BackgroundOutput.log.finish(within: .seconds(1)) }
        return output
    }()

    private let descriptor: Int32
    private let limit: Int
    private let overflow: Overflow
    private let state = Mutex(State())
    /// Nil if there is no thread for lack of memory or descriptors. Writes are then synchronous.
    private let work: WakeUp?

    /// The output and `descriptor` both live as long as the process.
    public init(to descriptor: Int32, limit: Int, whenFull overflow: Overflow) {
        self.descriptor = descriptor
        self.limit = limit
        self.overflow = overflow
        work = try? WakeUp()
        guard let work else { return }
        do {
            try BackgroundThread.start { [self] in
                while true {
                    work.wait()
                    writeWaiting()
                }
            }
        } catch {
            state.withLock { $0.isThreaded = false }
        }
    }

    /// Adds `bytes`, which are whole lines.
    public func write(_ bytes: [UInt8]) {
        guard let work, state.withLock({ $0.isThreaded }) else { return write(bytes[...]) }
        while true {
            let isTaken = state.withLock { state in
                if state.waiting.count + state.underWay + bytes.count > limit, state.waiting.count + state.underWay > 0
                {
                    if overflow == .loses { state.lost += 1 }
                    return overflow == .loses
                }
                state.waiting += bytes
                return true
            }
            if isTaken { break }
            usleep(10_000)
        }
        work.raise()
    }

    /// Waits up to `limit` for the queue to drain, and returns whether it did.
    @discardableResult
    public func finish(within limit: Interval) -> Bool {
        let end = MonotonicClock.now() + limit
        while state.withLock({ !$0.waiting.isEmpty || $0.underWay > 0 }) {
            guard MonotonicClock.now() < end else { return false }
            usleep(1000)
        }
        return true
    }

    private func writeWaiting() {
        let (bytes, lost) = state.withLock { state in
            defer { state = State(underWay: state.waiting.count) }
            return (state.waiting, state.lost)
        }
        write(bytes[...])
        if lost > 0 { write(Array("\(lost) lines are missing here: the reader of this output stalled\n".utf8)[...]) }
        state.withLock { $0.underWay = 0 }
    }

    /// Writes all of `bytes`. Several processes may share a log, so a log is written one line per system call to keep
    /// lines from mixing. A reader that has gone is not an error.
    private func write(_ bytes: ArraySlice<UInt8>) {
        var rest = bytes
        while !rest.isEmpty {
            let end = overflow == .loses ? rest.firstIndex(of: UInt8(ascii: "\n")) : nil
            let count = rest[...(end ?? rest.endIndex - 1)].withUnsafeBytes {
                Glibc.write(descriptor, $0.baseAddress, $0.count)
            }
            if count > 0 {
                rest = rest.dropFirst(count)
            } else if errno == EAGAIN {
                var poll = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                Glibc.poll(&poll, 1, 1000)
            } else if errno != EINTR {
                return
            }
        }
    }
}
