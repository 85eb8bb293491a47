import Captures
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import Synchronization
import WireFormat

/// Keeps the last packets of a process in memory, and writes them into a pcapng file when something has happened that somebody will want to look
/// into.
///
/// The thread that hands packets in never waits: another one writes the file, while packets go on being kept. A file system that stands still
/// costs later files, and nothing else.
package final class FlightRecorder {
    /// Its bounds.
    package struct Limits: Sendable {
        /// Bytes of packets in memory; twice as many at most while a file is written.
        package var memory = 16 << 20
        /// Files of each kind of event. Older ones are removed.
        package var files = 2
        /// How long it goes on after an event before it writes, so that the file has what followed.
        package var aftermath = Interval.seconds(5)
        /// Time between two files of a kind of event.
        package var pause = Interval.seconds(60)

        /// The defaults.
        package init() {}
    }

    /// What the writing thread tells.
    private final class Outcome: Sendable {
        let isWriting = Atomic<Bool>(false)
        let latest = Mutex<String?>(nil)
    }

    private let folder: String
    private let name: String
    private let limits: Limits
    private let logger: Logger
    private let outcome = Outcome()
    /// Oldest first; the last one is being filled.
    private var batches: [DatagramBatch]
    private var due: (event: String, at: Instant)?
    private var recorded: [String: Instant] = [:]

    /// In how many parts the memory is used again.
    private static let parts = 32

    /// Files go into `folder`, which is made when it is needed, and begin with `name`.
    package init(folder: String, name: String, limits: Limits = Limits(), logger: Logger) {
        self.folder = folder
        self.name = name
        self.limits = limits
        self.logger = logger
        batches = [DatagramBatch(capacity: limits.memory / Self.parts)]
    }

    /// The file that was written last; nil when there is none yet.
    package var latestFile: String? { outcome.latest.withLock { $0 } }

    /// Keeps a copy of a datagram. `time` is in nanoseconds since 1970.
    func add(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, to target: Endpoint, time: Int64) {
        if batches[batches.count - 1].byteCount + DatagramBatch.overhead + datagram.count > limits.memory / Self.parts { beginBatch() }
        batches[batches.count - 1].append(datagram, from: source, to: target, time: time)
    }

    private func beginBatch() {
        guard batches.count >= Self.parts else { return batches.append(DatagramBatch(capacity: limits.memory / Self.parts)) }
        var oldest = batches.removeFirst()
        oldest.removeAll()
        batches.append(oldest)
    }

    // MARK: Files

    /// Something has happened, a kind of event in a word that fits into a file's name: there is to be a file of it, soon.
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

    /// Writes what there is into a file, in the background.
    package func record(_ event: String, at now: Instant) {
        recorded[event] = now
        guard !outcome.isWriting.exchange(true, ordering: .acquiring) else {
            return logger.warning("no recording of this \(event): the last one is still being written")
        }
        let (batches, recording) = (batches, Recording(folder: folder, name: name, event: event, files: limits.files))
        // The writer has the memory of the others until it is done.
        beginBatch()
        do throws(SystemCallError) {
            try BackgroundThread.start { [outcome, logger] in
                do {
                    let path = try recording.write(batches)
                    outcome.latest.withLock { $0 = path }
                    logger.notice("the last packets are in \(path)")
                } catch {
                    logger.error("no recording of this \(event): \(error)")
                }
                outcome.isWriting.store(false, ordering: .releasing)
            }
        } catch {
            outcome.isWriting.store(false, ordering: .releasing)
            logger.error("no recording of this \(event): \(error)")
        }
    }
}

/// A file of a `FlightRecorder`.
private struct Recording: Sendable {
    let folder: String
    let name: String
    let event: String
    let files: Int

    /// Writes the datagrams of `batches` into a new file, removes older files of the same kind, and returns the new one's path.
    func write(_ batches: [DatagramBatch]) throws -> String {
        if mkdir(folder, 0o700) != 0, errno != EEXIST { throw SystemCallError("make folder \(folder)", code: errno) }
        // Names of one kind are in the order of time.
        let kind = "\(name)-\(event)-"
        let path = "\(folder)/\(kind)\(Self.stamp()).pcapng"
        let writer = try PcapngWriter(path: path)
        for batch in batches {
            try batch.forEach { (datagram, source, target, time) throws(CaptureError) in
                try writer.write(datagram, from: source, to: target, time: time)
            }
        }
        removeOldest(of: kind)
        return path
    }

    private static func stamp() -> String {
        var seconds = time(nil)
        var parts = tm()
        gmtime_r(&seconds, &parts)
        var text = [CChar](repeating: 0, count: 32)
        strftime(&text, text.count, "%Y%m%dT%H%M%SZ", &parts)
        return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    private func removeOldest(of kind: String) {
        guard let entries = opendir(folder) else { return }
        defer { closedir(entries) }
        var found: [String] = []
        while let entry = readdir(entries) {
            let file = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: Int(NAME_MAX) + 1) { String(cString: $0) }
            }
            if file.hasPrefix(kind), file.hasSuffix(".pcapng") { found.append(file) }
        }
        for file in found.sorted().dropLast(files) { unlink("\(folder)/\(file)") }
    }
}
