import ClusterTransport
import EngineKit
import Glibc
import LinuxRuntime
import Logging

/// Makes one file of each incident. The ring buffer is saved at the first change, because the node may be about to be
/// fenced. The file then grows every second until the changes have ceased.
struct IncidentRecorder {
    private struct Incident {
        var end: Instant
        var nextWrite: Instant
        var hasFile = false
    }

    let flight: FlightRecorder
    private let aftermath: Interval
    private let sizeLimit: Int
    private let logger: Logger
    private var incident: Incident?

    /// A file ends `aftermath` after the last change, or once it has `sizeLimit` bytes.
    init(_ flight: FlightRecorder, aftermath: Interval, sizeLimit: Int, logger: Logger) {
        self.flight = flight
        self.aftermath = aftermath
        self.sizeLimit = sizeLimit
        self.logger = logger
    }

    /// When `advance` must be called next.
    var nextDeadline: Instant? { incident?.nextWrite }

    /// Starts an incident, or prolongs the current one.
    mutating func noteChange(at now: Instant) {
        incident = Incident(
            end: now + aftermath,
            nextWrite: incident?.nextWrite ?? now,
            hasFile: incident?.hasFile ?? false
        )
    }

    mutating func advance(to now: Instant) {
        guard let current = incident, current.nextWrite <= now else { return }
        incident?.nextWrite = now + .seconds(1)
        guard !flight.isWriting else { return }
        guard current.hasFile else {
            incident?.hasFile = true
            return flight.record("ring", at: now, keepingOpen: true)
        }
        let isFull = flight.fileSize >= sizeLimit
        if isFull {
            logger.warning(
                "the recording ends early, at twice the size of the ring buffer; raise --memory, or cut packets with -s"
            )
        }
        flight.extend(closing: isFull || current.end <= now)
        if isFull || current.end <= now { incident = nil }
    }

    /// Writes the rest of the current incident before the process exits, unless the file system has stalled.
    mutating func finish() {
        guard waitForWriter(), let current = incident.take() else { return }
        if current.hasFile { flight.extend(closing: true) } else { flight.record("ring", at: MonotonicClock.now()) }
        _ = waitForWriter()
    }

    private func waitForWriter() -> Bool {
        let limit = MonotonicClock.now() + .seconds(10)
        while flight.isWriting {
            guard MonotonicClock.now() < limit else {
                logger.error("the recording is incomplete: its file system does not respond")
                return false
            }
            usleep(10_000)
        }
        return true
    }
}
