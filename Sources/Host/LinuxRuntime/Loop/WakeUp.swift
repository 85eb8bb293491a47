import CLinuxNet
import EngineKit
import Glibc

/// Wakes another thread. What is raised while nobody waits is not lost, and raising never waits.
package final class WakeUp: Sendable {
    /// Can be read after `raise`, so that an event loop can wait for it.
    package let reading: FileDescriptor
    private let writing: FileDescriptor

    /// Takes two descriptors.
    package init() throws(SystemCallError) {
        var ends: (reading: Int32, writing: Int32) = (0, 0)
        try SystemCallError.check(linuxnet_pipe(&ends.reading, &ends.writing), "create a pipe")
        for end in [ends.reading, ends.writing] { _ = fcntl(end, F_SETFL, O_NONBLOCK) }
        reading = FileDescriptor(owning: ends.reading)
        writing = FileDescriptor(owning: ends.writing)
    }

    /// Lets `wait` return, now or when it is called.
    package func raise() {
        var byte: UInt8 = 0
        // A full pipe wakes as well.
        _ = write(writing.number, &byte, 1)
    }

    /// Waits until somebody has called `raise` since the last call, or `limit` is over.
    package func wait(atMost limit: Interval? = nil) { wait([reading.number], limit) }

    /// The same, or until `other` can be read.
    package func wait(atMost limit: Interval?, or other: borrowing FileDescriptor) { wait([reading.number, other.number], limit) }

    private func wait(_ descriptors: [Int32], _ limit: Interval?) {
        var watched = descriptors.map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        poll(&watched, nfds_t(watched.count), limit.map { Int32(clamping: $0.milliseconds) } ?? -1)
        var bytes = [UInt8](repeating: 0, count: 512)
        while read(reading.number, &bytes, bytes.count) == bytes.count {}
    }
}
