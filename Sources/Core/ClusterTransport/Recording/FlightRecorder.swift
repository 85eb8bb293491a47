import Captures
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import Synchronization
import WireFormat

/// Keeps the recent packets of a process in memory, and writes them to a pcapng file after an incident.
///
/// The thread that adds packets never blocks: another thread writes the file while recording continues. A stalled file
/// system costs only the later files.
package final class FlightRecorder {
    package struct Limits: Sendable {
        /// Bytes of packets in memory; twice as many at most while a file is written.
        package var memory = 16 << 20
        /// Files kept per kind of event. Older ones are removed.
        package var files = 2
        /// The delay between an event and the write, so that the file includes what followed.
        package var aftermath = Interval.seconds(5)
        /// The minimum time between two files for one kind of event.
        package var pause = Interval.seconds(60)

        package init() {}
    }

    /// The state shared with the writer thread.
    private final class Outcome: Sendable {
        let isWriting = Atomic<Bool>(false)
        let latest = Mutex<String?>(nil)
        /// The file that `extend` adds to.
        let open = Mutex<OpenFile?>(nil)
    }

    /// Sendable because only the one writer thread uses it.
    private struct OpenFile: @unchecked Sendable {
        let writer: PcapngWriter
    }

    private let directory: String
    private let name: String
    private let limits: Limits
    private let logger: Logger
    private let outcome = Outcome()
    /// Oldest first; the last one is being filled.
    private var batches: [PacketBatch]
    private var due: (event: String, at: Instant)?
    private var recorded: [String: Instant] = [:]
    /// Packets added since the last write.
    private var unwritten = 0
    /// The memory used by the packets of the latest file, including those that `extend` would add. The file itself is
    /// somewhat smaller.
    package private(set) var fileSize = 0

    /// The number of batches in which the memory is recycled.
    private static let parts = 32

    /// File names begin with `name`. `directory` is created when first needed.
    package init(directory: String, name: String, limits: Limits = Limits(), logger: Logger) {
        self.directory = directory
        self.name = name
        self.limits = limits
        self.logger = logger
        batches = [PacketBatch(capacity: limits.memory / Self.parts)]
    }

    /// The file that was written last; nil when there is none yet.
    package var latestFile: String? { outcome.latest.withLock { $0 } }

    /// Keeps a copy of a datagram. `time` is in nanoseconds since 1970.
    func add(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, to target: Endpoint, time: Int64) {
        add(datagram, .datagram(source: source, target: target), time: time)
    }

    /// Keeps a copy of a captured frame.
    package func add(_ frame: CapturedPacket) {
        add(frame.bytes, .frame(frame.linkType, originalLength: frame.originalLength), time: frame.time)
    }

    private func add(_ packet: UnsafeRawBufferPointer, _ kind: PacketBatch.Kind, time: Int64) {
        let size = PacketBatch.overhead + packet.count
        if batches[batches.count - 1].byteCount + size > limits.memory / Self.parts { beginBatch() }
        batches[batches.count - 1].append(packet, kind, time: time)
        unwritten += 1
        fileSize += size
    }

    private func beginBatch() {
        guard batches.count >= Self.parts else {
            return batches.append(PacketBatch(capacity: limits.memory / Self.parts))
        }
        var oldest = batches.removeFirst()
        oldest.removeAll()
        batches.append(oldest)
    }

    // MARK: Files

    /// Schedules a file for an incident. `event` names its kind and becomes part of the file name.
    package func note(_ event: String, at now: Instant) {
        guard due == nil, recorded[event].map({ now - $0 >= limits.pause }) ?? true else { return }
        due = (event, now + limits.aftermath)
    }

    /// When `advance` must be called next.
    package var nextDeadline: Instant? { due?.at }

    /// Writes the file that is due.
    package func advance(to now: Instant) {
        guard let due, due.at <= now else { return }
        self.due = nil
        record(due.event, at: now)
    }

    /// Whether a write is in progress. A second one would be refused.
    package var isWriting: Bool { outcome.isWriting.load(ordering: .acquiring) }

    /// Writes the recorded packets to a file in the background. With `keepingOpen`, `extend` can append to it.
    package func record(_ event: String, at now: Instant, keepingOpen: Bool = false) {
        recorded[event] = now
        guard !isWriting else {
            return logger.warning("no recording of this \(event): the last one is still being written")
        }
        let batches = batches
        let recording = Recording(directory: directory, name: name, event: event, files: limits.files)
        unwritten = 0
        fileSize = batches.reduce(0) { $0 + $1.byteCount }
        // The writer shares the memory of the existing batches until it is done.
        beginBatch()
        write(failing: "no recording of this \(event)") { [outcome, logger] in
            let writer = try recording.write(batches)
            let file = keepingOpen ? OpenFile(writer: writer) : nil
            let path = writer.path
            outcome.open.withLock { $0 = file }
            outcome.latest.withLock { $0 = path }
            logger.notice("flight recorder: saved the recent packets to \(path)")
        }
    }

    /// Appends the packets since the last write to the file that `record` kept open, in the background. Does nothing
    /// while `isWriting`.
    package func extend(closing: Bool) {
        guard !isWriting else { return }
        var first = batches.count
        var held = 0
        while first > 0, held < unwritten {
            first -= 1
            held += batches[first].count
        }
        let newest = Array(batches[first...])
        let surplus = held - unwritten
        unwritten = 0
        write(failing: "the recording ends early") { [outcome, logger] in
            guard let file = outcome.open.withLock({ $0.take() }) else { return }
            if surplus < 0 {
                logger.warning(
                    """
                    \(-surplus) packets are missing in \(file.writer.path): \
                    they arrived faster than they could be written
                    """
                )
            }
            for (index, batch) in newest.enumerated() {
                try batch.write(to: file.writer, skipping: index == 0 ? surplus : 0)
            }
            try file.writer.synchronise()
            if !closing { outcome.open.withLock { $0 = file } }
        }
    }

    /// Runs `work` on a separate thread, and logs an error with `consequence` as its prefix.
    private func write(failing consequence: String, _ work: @escaping @Sendable () throws -> Void) {
        outcome.isWriting.store(true, ordering: .releasing)
        do throws(SystemCallError) {
            try BackgroundThread.start { [outcome, logger] in
                do { try work() } catch { logger.error("\(consequence): \(error)") }
                outcome.isWriting.store(false, ordering: .releasing)
            }
        } catch {
            outcome.isWriting.store(false, ordering: .releasing)
            logger.error("\(consequence): \(error)")
        }
    }
}

/// A file of a `FlightRecorder`.
private struct Recording: Sendable {
    let directory: String
    let name: String
    let event: String
    let files: Int

    /// Writes the packets of `batches` into a new file, removes older files of the same kind, and returns the new one.
    func write(_ batches: [PacketBatch]) throws -> PcapngWriter {
        if mkdir(directory, 0o700) != 0, errno != EEXIST {
            throw SystemCallError("create the directory \(directory)", code: errno)
        }
        // The file names of one kind sort by time.
        let kind = "\(name)-\(event)-"
        let file = "\(kind)\(Self.stamp()).pcapng"
        do throws(CaptureError) {
            let writer = try PcapngWriter(path: "\(directory)/\(file)")
            for batch in batches { try batch.write(to: writer) }
            // The host may be fenced at any moment.
            try writer.synchronise()
            removeOldest(of: kind, sparing: file)
            return writer
        } catch {
            // The partial file lacks the newest packets, and would later displace a complete one.
            unlink("\(directory)/\(file)")
            throw error
        }
    }

    private static func stamp() -> String {
        var seconds = time(nil)
        var parts = tm()
        gmtime_r(&seconds, &parts)
        var text = [CChar](repeating: 0, count: 32)
        strftime(&text, text.count, "%Y%m%dT%H%M%SZ", &parts)
        return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    /// `new` stays even if the clock has been set back.
    private func removeOldest(of kind: String, sparing new: String) {
        guard let entries = opendir(directory) else { return }
        defer { closedir(entries) }
        var found: [String] = []
        while let entry = readdir(entries) {
            let file = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: Int(NAME_MAX) + 1) { String(cString: $0) }
            }
            if file.hasPrefix(kind), file.hasSuffix(".pcapng"), file != new { found.append(file) }
        }
        for file in found.sorted().dropLast(max(0, files - 1)) { unlink("\(directory)/\(file)") }
    }
}
