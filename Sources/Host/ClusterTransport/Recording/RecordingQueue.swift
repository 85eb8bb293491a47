import Captures
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import Synchronization
import WireFormat

/// Datagrams on their way into a capture file, and the thread that writes them.
final class RecordingQueue: Sendable {
    private struct State {
        /// Whose the datagrams are: first the event loop's, then the thread's. They change hands together with their memory, so that none is
        /// allocated for each.
        var waiting = PacketBatch()
        /// Datagrams for which there was no room.
        var lost = 0
        var isClosing = false
        /// The file takes no more.
        var isOver = false
    }

    /// A writer that belongs to the thread alone.
    private struct Owned: @unchecked Sendable {
        let writer: CaptureWriter
    }

    private let limit: Int
    private let state = Mutex(State())
    private let work: WakeUp
    private let done: WakeUp

    /// How long the end of the process waits for the file system.
    private static let patience = Interval.seconds(1)

    /// A queue in which datagrams of `limit` bytes can wait.
    init(limit: Int = 32 << 20) throws(SystemCallError) {
        self.limit = limit
        work = try WakeUp()
        done = try WakeUp()
    }

    /// Begins to write into the file of `writer`, which nobody else may use.
    func begin(_ writer: CaptureWriter, logger: Logger) throws(SystemCallError) {
        let owned = Owned(writer: writer)
        try BackgroundThread.start { [self] in
            write(into: owned.writer, logger: logger)
            done.raise()
        }
    }

    /// Adds a datagram; it is lost when the file system has stood still for too long.
    func add(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, to target: Endpoint, time: Int64) {
        let isFirst = state.withLock { state in
            guard !state.isOver else { return false }
            let isFirst = state.waiting.isEmpty
            guard state.waiting.byteCount + datagram.count <= limit else {
                state.lost += 1
                return false
            }
            state.waiting.append(datagram, .datagram(source: source, target: target), time: time)
            return isFirst
        }
        if isFirst { work.raise() }
    }

    /// Writes what waits, unless the file system stands still.
    func finish() {
        state.withLock { $0.isClosing = true }
        work.raise()
        done.wait(atMost: Self.patience)
    }

    private func write(into first: CaptureWriter, logger: Logger) {
        var writer = first
        var batch = PacketBatch()
        while true {
            let (isLast, lost) = state.withLock { state in
                swap(&state.waiting, &batch)
                defer { state.lost = 0 }
                return (state.isClosing, state.lost)
            }
            do throws(CaptureError) {
                // Moved away, as logrotate does it: the next file begins.
                if access(writer.path, F_OK) != 0 { writer = try CaptureWriter(path: writer.path, linkType: writer.linkType) }
                try batch.write(to: writer)
            } catch {
                // A full disk must not end a member of a cluster.
                logger.error("recording stopped: \(error)")
                return state.withLock { $0 = State(isOver: true) }
            }
            if lost > 0 { logger.warning("\(lost) datagrams are missing in \(writer.path): its file system stalled") }
            batch.removeAll()
            if isLast { return }
            work.wait()
        }
    }
}
