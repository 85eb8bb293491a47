import CLinuxNet
import Glibc
import Logging

/// The native protocol of the systemd journal: one datagram per record, sent to a Unix socket.
struct Journal: Sendable {
    /// Nil unless this process's standard error is connected to the journal.
    static let ofStandardError =
        isStream(getenv("JOURNAL_STREAM").map { String(cString: $0) }, STDERR_FILENO)
        ? Journal(path: "/run/systemd/journal/socket") : nil

    let path: String

    /// Sends a record without blocking. Returns false if the journal does not accept it now.
    func send(_ record: JournalRecord) -> Bool { linuxnet_unix_notify(path, record.bytes, record.bytes.count, 0) == 0 }

    /// Whether `descriptor` is the stream that `name` identifies by device and inode, in the format of JOURNAL_STREAM
    /// (systemd.exec(5)).
    static func isStream(_ name: String?, _ descriptor: Int32) -> Bool {
        var found = stat()
        return fstat(descriptor, &found) == 0 && name == "\(found.st_dev):\(found.st_ino)"
    }
}

/// One journal entry.
struct JournalRecord {
    private(set) var bytes: [UInt8] = []

    /// `program` is the Ringbridge program that logs the message.
    init(_ message: String, level: Logger.Level, program: String) {
        append("MESSAGE", message)
        append("PRIORITY", "\(Self.priority(level))")
        append("SYSLOG_IDENTIFIER", "ringbridge")
        add("program", program)
    }

    /// Adds the field `RINGBRIDGE_KEY`.
    mutating func add(_ key: String, _ value: String) { append("RINGBRIDGE_\(key.uppercased())", value) }

    /// The value is length-prefixed, so that it cannot inject a field.
    private mutating func append(_ field: String, _ value: String) {
        bytes += field.utf8
        bytes.append(UInt8(ascii: "\n"))
        withUnsafeBytes(of: UInt64(value.utf8.count).littleEndian) { bytes += $0 }
        bytes += value.utf8
        bytes.append(UInt8(ascii: "\n"))
    }

    /// As in syslog(3).
    static func priority(_ level: Logger.Level) -> Int {
        switch level {
        case .trace, .debug: 7
        case .info: 6
        case .notice: 5
        case .warning: 4
        case .error: 3
        case .critical: 2
        }
    }
}
