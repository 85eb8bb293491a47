import CLinuxNet
import EngineKit
import Glibc

/// Wakes another thread. `raise` never blocks, and is not lost if no thread is waiting.
package final class WakeUp: Sendable {
    /// Readable after `raise`, so that an event loop can wait for it.
    package let reading: FileDescriptor
    private let writing: FileDescriptor

    /// Uses two descriptors.
    package init() throws(SystemCallError) {
        var ends: (reading: Int32, writing: Int32) = (0, 0)
        try SystemCallError.check(linuxnet_pipe(&ends.reading, &ends.writing), "create a pipe")
        for end in [ends.reading, ends.writing] { _ = fcntl(end, F_SETFL, O_NONBLOCK) }
        reading = FileDescriptor(owning: ends.reading)
        writing = FileDescriptor(owning: ends.writing)
    }

    /// Makes the current or next `wait` return.
    package func raise() {
        var byte: UInt8 = 0
        // If the pipe is full, the reader wakes anyway.
        _ = write(writing.number, &byte, 1)
    }

    /// Waits until `raise` has been called since the last wait, or until `limit` expires.
    package func wait(atMost limit: Interval? = nil) { wait([reading.number], limit) }

    /// Also returns when `other` is readable.
    package func wait(atMost limit: Interval?, or other: borrowing FileDescriptor) {
        wait([reading.number, other.number], limit)
    }

    private func wait(_ descriptors: [Int32], _ limit: Interval?) {
        var watched = descriptors.map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        poll(&watched, nfds_t(watched.count), limit.map { Int32(clamping: $0.milliseconds) } ?? -1)
        var bytes = [UInt8](repeating: 0, count: 512)
        while read(reading.number, &bytes, bytes.count) == bytes.count {}
    }
}
