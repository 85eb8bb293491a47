import EngineKit
import Glibc
import Synchronization

/// Writes to a descriptor from a thread of its own: whoever reads a terminal or a pipe may stand still, and the event loop must not.
public final class BackgroundOutput: Sendable {
    /// What happens when the reader stands still for so long that `limit` bytes wait.
    public enum Overflow: Sendable {
        /// Further lines are lost, and their number is told when the reader goes on.
        case loses
        /// `write` waits for the reader: nothing may be lost.
        case waits
    }

    private struct State {
        var waiting: [UInt8] = []
        var lost = 0
        /// Bytes that the thread has taken and not written yet.
        var underWay = 0
        var isThreaded = true
    }

    /// The log of this process. Its last lines are written when the process ends, if that takes no longer than a second.
    package static let log: BackgroundOutput = {
        let output = BackgroundOutput(to: STDERR_FILENO, limit: 1 << 20, whenFull: .loses)
        atexit { BackgroundOutput.log.finish(within: .seconds(1)) }
        return output
    }()

    private let descriptor: Int32
    private let limit: Int
    private let overflow: Overflow
    private let state = Mutex(State())
    /// Nil when there is no thread, for want of memory or descriptors: everything is then written at once.
    private let work: WakeUp?

    /// An output to `descriptor`. Both live as long as the process.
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
                if state.waiting.count + state.underWay + bytes.count > limit, state.waiting.count + state.underWay > 0 {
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

    /// Waits until everything is written, or until `limit` is over; whether it is.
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

    /// Writes all of it. Several processes may have one log: there a call writes one line, so that lines do not mix. A reader that has gone is no
    /// error.
    private func write(_ bytes: ArraySlice<UInt8>) {
        var rest = bytes
        while !rest.isEmpty {
            let end = overflow == .loses ? rest.firstIndex(of: UInt8(ascii: "\n")) : nil
            let count = rest[...(end ?? rest.endIndex - 1)].withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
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
