import EngineKit
import Glibc
import Logging
import Reporting

/// Writes log records as lines to standard error or, if that is connected to the journal, to the journal with fields.
/// It never blocks on the reader.
///
/// Metadata (`node`, `side`, `cluster`) goes only to the journal, where it can be searched; a line carries the same
/// facts in its text.
public struct LineLogHandler: LogHandler {
    public var logLevel: Logger.Level = .info
    public var metadata: Logger.Metadata = [:]

    private let program: String
    private let journal: Journal?

    /// Logs from level `info` up. `program` is the logger's label.
    public init(program: String) {
        self.init(program: program, journal: Journal.ofStandardError)
    }

    init(program: String, journal: Journal?) {
        self.program = program
        self.journal = journal
    }

    public subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    public func log(event: LogEvent) {
        let text = Self.shown("\(event.message)")
        if let journal {
            var record = JournalRecord(text, level: event.level, program: program)
            for (key, value) in metadata.merging(event.metadata ?? [:], uniquingKeysWith: { $1 }) {
                record.add(key, "\(value)")
            }
            if journal.send(record) { return }
        }
        // systemd parses the priority prefix and adds its own timestamp (sd-daemon(3)).
        let beginning =
            journal == nil
            ? "\(Self.timestamp(WallClock.now())) \(event.level) " : "<\(JournalRecord.priority(event.level))>"
        BackgroundOutput.log.write(Array("\(beginning)\(text)\n".utf8))
    }

    /// Escapes the control characters in `message`, which may quote network input. Continuation lines are indented, so
    /// that none can pass for a separate record.
    static func shown(_ message: String) -> String {
        message.split(separator: "\n").map { String($0).visible }.joined(separator: "\n    ")
    }

    /// Formats `nanoseconds` since 1970 as local time with milliseconds and the UTC offset, which disambiguates the
    /// repeated hour at the end of daylight saving time.
    package static func timestamp(_ nanoseconds: Int64) -> String {
        var seconds = time_t(nanoseconds / 1_000_000_000)
        var parts = tm()
        localtime_r(&seconds, &parts)
        var text = [CChar](repeating: 0, count: 32)
        strftime(&text, text.count, "%Y-%m-%d %H:%M:%S", &parts)
        var offset = [CChar](repeating: 0, count: 8)
        strftime(&offset, offset.count, "%z", &parts)
        let milliseconds = String(nanoseconds / 1_000_000 % 1000 + 1000).dropFirst()
        func string(_ text: [CChar]) -> String {
            String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        }
        return "\(string(text)).\(milliseconds)\(string(offset))"
    }
}
