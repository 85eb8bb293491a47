import Glibc

/// A log file, directory or archive that the user named.
public struct LogInput: Sendable, Hashable {
    /// `-` is the standard input.
    public var path: String
    /// The name or id of the node that wrote all of it.
    public var node: String?

    public init(path: String, node: String? = nil) { (self.path, self.node) = (path, node) }

    /// From `[NODE=]PATH`. An existing file with `=` in its name is a path.
    public init(argument: String) {
        let parts = argument.split(separator: "=", maxSplits: 1)
        guard parts.count == 2, !parts[0].contains("/"), access(argument, F_OK) != 0 else {
            self.init(path: argument)
            return
        }
        self.init(path: String(parts[1]), node: String(parts[0]))
    }

    /// Whether `path` is a directory, an archive or a log, rather than a capture. Pipes are not examined, since that would consume them.
    public static func holdsLogs(_ path: String) -> Bool {
        var status = stat()
        guard path != "-", stat(path, &status) == 0 else { return false }
        guard status.st_mode & S_IFMT == S_IFREG else { return status.st_mode & S_IFMT == S_IFDIR }
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return (try? holdsLogs(ByteStream(descriptor: descriptor), mayBeCompressed: true)) ?? false
    }

    private static func holdsLogs(_ stream: ByteStream, mayBeCompressed: Bool) throws(LogError) -> Bool {
        let head = try stream.peek(Unpacker.Layer.headSize)
        switch Unpacker.Layer(head: head) {
        case .tar: return true
        case .compression:
            guard mayBeCompressed, let contents = try Unpacker(.compression, of: stream).next(onRead: { _ in })?.contents else {
                return false
            }
            return try holdsLogs(contents, mayBeCompressed: false)
        case nil:
            // A capture may carry syslog messages, but its header has null bytes.
            guard !head.prefix(24).contains(0) else { return head.starts(with: "LPKSHHRH".utf8) }
            var (reader, streams) = (LogFileReader(place: FilePlace("", label: nil), modified: 0), [LogStream]())
            while reader.readLines == 0, reader.lineNumber < LogLimits().probedLines, let line = try stream.nextLine() {
                _ = reader.take(line, into: &streams)
            }
            return reader.readLines > 0 || !reader.remarks.isEmpty
        }
    }
}

/// How much is read (docs/logs.md#limits). Reaching a limit is always a remark.
public struct LogLimits: Sendable {
    public var files = 500_000
    public var directoryDepth = 32
    /// A rotated log in a sosreport in a `sos collect` archive has five.
    public var layers = 8
    /// Summed over all layers.
    public var unpackedBytes = 32 << 30
    /// Diagnosing events takes several times their own memory, and the program is to stay under 64 MB.
    public var keptBytes = 6 << 20
    /// A file with an unusual name is a log if one of its first lines is a log line.
    public var probedLines = 200

    public init() {}
}
