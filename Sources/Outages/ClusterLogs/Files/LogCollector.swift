import CArchive
import FoundationEssentials
import Glibc

/// Walks files, directories and archives, and collects the cluster's logs and configuration.
final class LogCollector {
    /// Host information found in a report.
    struct Home {
        var hostName: String?
        var zoneName: String?
        /// The output of `date` and `date --utc`.
        var localDate: String?
        var utcDate: String?
        var configuration: String?
    }

    private let limits: LogLimits
    private(set) var streams: [LogStream] = []
    private(set) var homes: [String: Home] = [:]
    private(set) var remarks = Remarks()
    private(set) var counts = LineCounts()
    private var unpackedBytes = 0
    private var keptBytes = 0
    private var fileCount = 0
    private var otherFileCount = 0
    /// The first of those files.
    private var otherFiles: [String] = []
    private(set) var captures: [FoundCapture] = []
    private let collectsCaptures: Bool

    let store: LineStore
    private let period: LogPeriod?
    /// No event that seemed nearer to the period than this was skipped.
    private(set) var horizon = Int64.max

    /// Skipping less than one part in so many of the events is not worth a search of all.
    private static let leastShare = 8
    /// A sosreport has thousands of other files.
    private static let namedFiles = 10

    init(_ settings: LogReader) {
        limits = settings.limits
        collectsCaptures = settings.collectsCaptures
        period = LogPeriod(settings)
        store = LineStore(limit: limits.quotedBytes, period: period)
    }

    /// Reads an input that the user named, and throws if it cannot be opened. All other failures become remarks.
    func read(_ input: LogInput) throws(LogError) {
        let place = FilePlace(input.path == "-" ? "standard input" : input.path, label: input.node)
        let descriptor =
            input.path == "-" ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0) : open(input.path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw LogError("\(input.path): \(String(cString: strerror(errno)))") }
        read(descriptor: descriptor, at: place, depth: 0)
        remarkOnOtherFiles(in: place)
    }

    func read(_ bytes: [UInt8], at place: FilePlace, modified: Int) {
        read(ByteStream(bytes: bytes), at: place, modified: modified, isNamed: true)
        remarkOnOtherFiles(in: place)
    }

    private func remarkOnOtherFiles(in place: FilePlace) {
        if otherFileCount > 0 {
            let more = otherFileCount > otherFiles.count ? " and \(otherFileCount - otherFiles.count) more" : ""
            let names = otherFiles.map { $0.trimmingPrefix(place.name).drop { $0 == "/" || $0 == ":" } }
            remarks.skip(
                "\(place.name): links and files that are not logs were skipped: \(names.joined(separator: ", "))\(more)"
            )
        }
        otherFileCount = 0
        otherFiles = []
    }

    private func skipOtherFile(_ place: FilePlace) {
        otherFileCount += 1
        if otherFiles.count < Self.namedFiles { otherFiles.append(place.name) }
    }

    /// Reads a file or directory, and closes it.
    private func read(descriptor: Int32, at place: FilePlace, depth: Int) {
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFDIR else {
            return read(
                ByteStream(descriptor: descriptor),
                at: place,
                modified: status.st_mtim.tv_sec,
                isNamed: depth == 0
            )
        }
        guard depth < limits.directoryDepth else {
            return remarks.skip("\(place.name) was not read: it is more than \(limits.directoryDepth) directories deep")
        }
        guard let names = try? FileManager.default.contentsOfDirectory(atPath: place.name) else {
            return remarks.skip("\(place.name) was not read: the directory cannot be listed")
        }
        for name in names.sorted() {
            let member = FilePlace(place.name + (place.name.hasSuffix("/") ? "" : "/") + name, label: place.label)
            guard countFile(member) else { return }
            // Links may lead out of the report, and devices and FIFOs may never end.
            let type = fstatat(descriptor, name, &status, AT_SYMLINK_NOFOLLOW) == 0 ? status.st_mode & S_IFMT : S_IFREG
            guard type == S_IFREG || type == S_IFDIR else {
                processLink(at: member, to: try? FileManager.default.destinationOfSymbolicLink(atPath: member.name))
                continue
            }
            let child = openat(descriptor, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
            guard child >= 0 else {
                remarks.skip("\(member.name) was not read: \(String(cString: strerror(errno)))")
                continue
            }
            read(descriptor: child, at: member, depth: depth + 1)
        }
    }

    private func countFile(_ place: FilePlace) -> Bool {
        fileCount += 1
        if fileCount == limits.files + 1 {
            remarks.skip(
                "\(place.name) and all later files were not read: the limit is \(limits.files) files; "
                    + "name the logs themselves"
            )
        }
        return fileCount <= limits.files
    }

    private func read(_ stream: ByteStream, at place: FilePlace, modified: Int, isNamed: Bool, layers: Int = 0) {
        do {
            try unpack(stream, at: place, modified: modified, isNamed: isNamed, layers: layers, isInPlace: layers == 0)
        } catch {
            remarks.skip("\(place.name) was not read to its end: \(error)")
        }
    }

    /// `isInPlace` is whether `place` is a file that the reader of captures can open, compressed or not.
    private func unpack(
        _ stream: ByteStream,
        at place: FilePlace,
        modified: Int,
        isNamed: Bool,
        layers: Int,
        isInPlace: Bool
    )
        throws(LogError)
    {
        let head = try stream.peek(Unpacker.Layer.headSize)
        if !isNamed, collectsCaptures, FoundCapture.begins(head) {
            guard captures.count < limits.captures else {
                return remarks.skip("\(place.name) was not read: the limit is \(limits.captures) captures")
            }
            return captures.append(
                isInPlace ? FoundCapture(path: place.name) : try FoundCapture(name: place.name, copying: stream)
            )
        }
        guard let layer = Unpacker.Layer(head: head) else {
            guard !head.starts(with: "LPKSHHRH".utf8) else {
                return remarks.skip(
                    "\(place.name) is a binary journal and was not read; export it with journalctl --file FILE -o json"
                )
            }
            return try process(try stream.asUTF8(), at: place, modified: modified, isNamed: isNamed)
        }
        guard layers < limits.layers else {
            throw LogError("it has more than \(limits.layers) layers of archives and compression")
        }
        let unpacker = try Unpacker(layer, of: stream)
        while let member = try unpacker.next(onRead: countUnpacked) {
            if layer == .compression, let contents = member.contents {
                return try unpack(
                    contents,
                    at: place,
                    modified: modified,
                    isNamed: isNamed,
                    layers: layers + 1,
                    isInPlace: layers == 0
                )
            }
            let path = String(decoding: member.path.utf8.suffix(Int(PATH_MAX)), as: UTF8.self)
            let inner = FilePlace("\(place.name):\(path)", label: place.label)
            guard countFile(inner) else { return }
            if let contents = member.contents {
                read(contents, at: inner, modified: member.modified, isNamed: false, layers: layers + 1)
                // A failure has been reported already, and recurs when the next header is read.
                if layer == .zip { try? Unpacker.skip(contents) }
            } else if let target = member.linkTarget {
                processLink(at: inner, to: target)
            }
            try countUnpacked(0)
        }
    }

    private func countUnpacked(_ count: Int) throws(LogError) {
        unpackedBytes += count
        guard unpackedBytes <= limits.unpackedBytes else {
            throw LogError(
                "more than \(limits.unpackedBytes >> 20) MiB were unpacked; "
                    + "unpack the archive and name the logs themselves"
            )
        }
    }

    private func processLink(at place: FilePlace, to target: String?) {
        guard place.relativePath == "etc/localtime", let parts = target?.suffix(256).split(separator: "/"),
            let index = parts.lastIndex(of: "zoneinfo")
        else { return skipOtherFile(place) }
        describeHome(of: place, size: 256) { $0.zoneName = parts[(index + 1)...].joined(separator: "/") }
    }

    private func describeHome(of place: FilePlace, size: Int, _ change: (inout Home) -> Void) {
        guard reserve(size + place.name.utf8.count) else {
            return remarks.skip("\(place.name) was not read: \(memoryAdvice)")
        }
        change(&homes[place.home, default: Home()])
    }

    private func process(_ stream: ByteStream, at place: FilePlace, modified: Int, isNamed: Bool) throws(LogError) {
        func start() throws(LogError) -> String {
            String(decoding: try stream.peek(ByteStream.capacity), as: UTF8.self)
        }
        func firstWord(_ text: String) -> String? {
            text.prefix(255).split(whereSeparator: \.isWhitespace).first.map(String.init)
        }
        switch place.relativePath {
        case "etc/hostname", "sos_commands/host/hostname", "sos_commands/general/hostname":
            let name = firstWord(try start())
            describeHome(of: place, size: 256) { $0.hostName = name ?? $0.hostName }
        case "etc/timezone":
            let name = firstWord(try start())
            describeHome(of: place, size: 256) { $0.zoneName = $0.zoneName ?? name }
        case "sos_commands/systemd/timedatectl", "sos_commands/date/timedatectl":
            let name = try stream.peek(1024).withUnsafeBytes { Pattern("{}Time zone: {} (").match(Cursor($0))?[1].text }
            describeHome(of: place, size: 1024) { $0.zoneName = name ?? $0.zoneName }
        case "sos_commands/date/date", "sos_commands/date/date_--utc":
            let text = String(decoding: try stream.peek(256), as: UTF8.self)
            describeHome(of: place, size: 256) {
                $0[keyPath: place.fileName == "date" ? \Home.localDate : \Home.utcDate] = text
            }
        case "etc/corosync/corosync.conf", "corosync.conf":
            let text = try start()
            guard stream.count < ByteStream.capacity else {
                throw LogError("it is longer than \(ByteStream.capacity >> 10) KiB")
            }
            describeHome(of: place, size: stream.count) { $0.configuration = text }
        default:
            try processLines(of: stream, at: place, modified: modified, isNamed: isNamed)
        }
    }

    private func processLines(of input: ByteStream, at place: FilePlace, modified: Int, isNamed: Bool) throws(LogError)
    {
        let isExpected = isNamed || place.hasStandardName
        var reader = LogFileReader(place: place, modified: modified, store: store, mayLackTimes: isExpected)
        var sections = SupportconfigSections()
        var isLog = false
        func finish() {
            keptBytes += reader.finish(into: &streams)
            for remark in reader.remarks { remarks.add(remark) }
            if reader.hasLines { counts.add(reader.counts) }
            isLog = isLog || reader.hasLines || !reader.remarks.isEmpty
        }
        defer {
            finish()
            if let text = sections.configuration {
                describeHome(of: place, size: text.utf8.count) { $0.configuration = text }
            } else if !isLog, input.count > 0 {
                if isExpected {
                    remarks.skip(
                        "\(place.name) has no line in a known log format: a line needs its time or the name of "
                            + "its program, so pass the original log"
                    )
                } else {
                    skipOtherFile(place)
                }
            } else if !isLog, place.fileName.contains(".pcap") {
                remarks.skip("\(place.name) was skipped, because it is empty")
            }
        }
        // The zeros of a sparse file, such as lastlog, could go on for terabytes.
        if !isExpected, try input.peek(1) == [0] { return }
        try input.detectLineEnds()
        while var line = try input.nextLine() {
            if reader.lineNumber == 0 { line = ByteStream.withoutMark(line) }
            if sections.process(Cursor(line)) {
                finish()
                reader = LogFileReader(place: place, modified: modified, store: store, section: reader.lineNumber)
            }
            let cost = reader.process(line, into: &streams)
            if cost > 0, !reserve(cost) { throw LogError(memoryAdvice) }
            if !isExpected, !isLog, !reader.hasLines, reader.lineNumber >= limits.probedLines { return }
        }
    }

    private var memoryAdvice: String {
        "the limit of \(limits.keptBytes >> 20) MiB of events was reached; name fewer files"
    }

    /// Drops the farther half of the events outside the period. The nearer half allows for a wrong guess of the zone.
    private func skipOutsidePeriod() {
        guard let period else { return }
        let all = streams.flatMap { $0.entries.map { period.distance(to: $0.time) } }
        let distances = all.filter { $0 > 0 }.sorted()
        guard distances.count > all.count / Self.leastShare else { return }
        horizon = min(horizon, distances[distances.count / 2])
        for index in streams.indices {
            keptBytes -= streams[index].skip { [horizon] in period.distance(to: $0) >= horizon }
        }
    }

    /// Accounts for memory. At the limit, drops events outside the period, and else older ones of the largest log,
    /// since an outage is usually at the end.
    private func reserve(_ count: Int) -> Bool {
        keptBytes += count
        if keptBytes > limits.keptBytes { skipOutsidePeriod() }
        while keptBytes > limits.keptBytes {
            let largest = streams.indices.max { streams[$0].entries.count < streams[$1].entries.count }
            // Halving small logs would search all of them for every line.
            guard let largest, streams[largest].entries.count >= 64 else { return false }
            keptBytes -= streams[largest].dropOlderHalf()
        }
        return true
    }
}

/// Remarks for the user, at most `limit` of them.
struct Remarks {
    private static let limit = 50
    private var kept: [String] = []
    private var omitted = 0
    /// Those that name input which was not read.
    private(set) var skipped: [String] = []

    mutating func skip(_ remark: String) {
        if skipped.count < Self.limit { skipped.append(remark) }
        add(remark)
    }

    mutating func add(_ remark: String) {
        if kept.count < Self.limit { kept.append(remark) } else { omitted += 1 }
    }

    var all: [String] {
        kept + (omitted > 0 ? ["\(omitted) more remarks about files are not shown; name fewer files to see them"] : [])
    }
}
