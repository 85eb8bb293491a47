import Captures
import Configuration
import EngineKit
import LinuxRuntime
import Logging
import WireFormat

/// Records the datagrams that this process sends and receives: in a capture file for `ringbridge decode`, in a
/// `FlightRecorder`, or in both.
///
/// A separate thread writes the file, so that a stalled file system cannot block the event loop.
package final class PacketRecorder {
    private let direction: CaptureDirection
    private let queue: RecordingQueue?
    private let flight: FlightRecorder?

    /// Truncates the file `path` and records into it. `direction` applies to that file only.
    package init(path: String?, direction: CaptureDirection, flight: FlightRecorder? = nil, logger: Logger)
        throws(CaptureError)
    {
        self.direction = direction
        self.flight = flight
        guard let path else {
            queue = nil
            return
        }
        let writer = try CaptureWriter(path: path)
        do throws(SystemCallError) {
            let queue = try RecordingQueue()
            try queue.begin(writer, logger: logger)
            self.queue = queue
        } catch {
            throw CaptureError(path: path, reason: "\(error)")
        }
    }

    deinit { queue?.finish() }

    /// A datagram that is about to be sent.
    package func sent(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, to target: Endpoint) {
        let time = WallClock.now()
        queue?.add(datagram, from: source, to: target, time: time)
        flight?.add(datagram, from: source, to: target, time: time)
    }

    /// A datagram that came in on a socket bound to `local`.
    package func received(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, at local: Endpoint) {
        let time = WallClock.now()
        if direction == .all { queue?.add(datagram, from: source, to: local, time: time) }
        flight?.add(datagram, from: source, to: local, time: time)
    }
}
