import Captures
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import Synchronization
import WireFormat

/// Queues datagrams for a capture file, and runs the thread that writes them.
final class RecordingQueue: Sendable {
    private struct State {
        /// Filled by the event loop, then swapped with the writer thread's batch, so that no datagram needs an
        /// allocation.
        var waiting = PacketBatch()
        /// Datagrams dropped because the queue was full.
        var lost = 0
        var isClosing = false
        /// Writing has failed, and the recording has stopped.
        var isOver = false
    }

    /// Sendable because only the writer thread uses it.
    private struct Owned: @unchecked Sendable {
        let writer: CaptureWriter
    }

    private let limit: Int
    private let state = Mutex(State())
    private let work: WakeUp
    private let done: WakeUp

    /// How long the process waits for the file system when it exits.
    private static let shutdownTimeout = Interval.seconds(1)

    /// `limit` is the capacity in bytes.
    init(limit: Int = 32 << 20) throws(SystemCallError) {
        self.limit = limit
        work = try WakeUp()
        done = try WakeUp()
    }

    /// Starts the writer thread, which takes exclusive ownership of `writer`.
    func begin(_ writer: CaptureWriter, logger: Logger) throws(SystemCallError) {
        let owned = Owned(writer: writer)
        try BackgroundThread.start { [self] in
            write(into: owned.writer, logger: logger)
            done.raise()
        }
    }

    /// Queues a datagram, or drops it if the file system has stalled for too long.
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

    /// Writes the queued datagrams, unless the file system has stalled.
    func finish() {
        state.withLock { $0.isClosing = true }
        work.raise()
        done.wait(atMost: Self.shutdownTimeout)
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
                // The file was moved away, as by logrotate: start a new one.
                if access(writer.path, F_OK) != 0 {
                    writer = try CaptureWriter(path: writer.path, linkType: writer.linkType)
                }
                try batch.write(to: writer)
            } catch {
                // A full disk must not terminate a cluster member.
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
