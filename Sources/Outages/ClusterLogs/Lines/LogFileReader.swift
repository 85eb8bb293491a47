import FoundationEssentials

/// Turns the lines of one log into streams, one for each host, and gives their text to the store. Its functions return
/// the bytes that they added to `streams`.
struct LogFileReader {
    /// The maximum number of message bytes that an event keeps.
    private static let textLimit = 300

    /// The state of one host within the file.
    private struct Writer {
        let stream: Int
        var boot: String?
        var repeats = Repeats()
        /// corosync's previous line, if it is from its main program and was not kept.
        var lastWords: LogStream.Entry?
    }

    private let place: FilePlace
    private let modified: Int
    private let section: Int
    private let store: LineStore?
    private var linesOfHost: [[UInt8]: HostLines] = [:]
    /// Where the previous line was kept.
    private var currentLines: (host: [UInt8], lines: HostLines)?
    /// Nil once a line has had a time, and in a file that is not expected to be a log.
    private var leadingLines: UndatedLines?
    private var isUndated = false
    private var droppedLines = 0
    private var writers: [Writer] = []
    private var writerOfHost: [[UInt8]: Int] = [:]
    /// The host and writer of the previous line.
    private var current: (host: [UInt8], writer: Int)?
    private var previousTime: Timestamp?
    private var followsBootMarker = false
    /// The lines so far of an entry of `journalctl -o json-pretty`.
    private var openRecord: Data?
    /// A log line short enough to have been wrapped by a mail program, its line number, and the length of its last
    /// part.
    private var held: [UInt8] = []
    private var heldLine = 0
    private var heldWidth = 0
    private var undatedLines = 0
    private var damagedRecords = 0
    private(set) var lineNumber: Int
    private(set) var counts = LineCounts()

    /// A section of a supportconfig begins after the line `section` of its file.
    init(place: FilePlace, modified: Int, store: LineStore?, section: Int = 0, mayLackTimes: Bool = false) {
        self.store = store
        leadingLines = mayLackTimes ? UndatedLines() : nil
        self.place = place
        self.modified = modified
        self.section = section
        lineNumber = section
    }

    /// Whether any line was in a known format.
    var hasLines: Bool { previousTime != nil || !held.isEmpty }

    var remarks: [String] {
        var remarks: [String] = []
        let remedy =
            "set logging.timestamp in corosync.conf, or export the journal with LC_ALL=C journalctl -o short-iso"
        if isUndated {
            remarks.append("\(place.name) has no readable times; pass the original log, \(remedy)")
        } else if undatedLines > 0 {
            remarks.append(
                "\(place.name): lines of corosync without a readable time give no events (\(undatedLines)); \(remedy)"
            )
        }
        if droppedLines > 0 {
            remarks.append("\(place.name): its first \(droppedLines) lines exceeded the limit for a log without times")
        }
        if damagedRecords > 0, hasLines {
            remarks.append("\(place.name): damaged or overlong JSON entries were skipped (\(damagedRecords))")
        }
        return remarks
    }

    /// Reads the next line.
    mutating func process(_ bytes: UnsafeRawBufferPointer, into streams: inout [LogStream]) -> Int {
        lineNumber += 1
        guard let plain = PastedText.plain(Cursor(bytes)) else { return process(text: Cursor(bytes), into: &streams) }
        return plain.withUnsafeBytes { process(text: Cursor($0), into: &streams) }
    }

    /// Must be called after the last line.
    mutating func finish(into streams: inout [LogStream]) -> Int {
        var cost = release(into: &streams)
        if let leadingLines, leadingLines.isLog { cost += process(leadingLines, into: &streams) }
        for writer in writers { streams[writer.stream].finish() }
        for lines in linesOfHost.values { lines.isFinished = true }
        return cost
    }

    /// Reads a file that has no times. Its lines are a microsecond apart, and follow those of the files before it.
    private mutating func process(_ undated: UndatedLines, into streams: inout [LogStream]) -> Int {
        leadingLines = nil
        isUndated = true
        droppedLines = undated.dropped
        counts.unreadable = 0
        followsBootMarker = false
        let start = Int64(streams.count + 1) * Timestamp.second
        var cost = 0
        for (number, bytes) in undated.lines {
            let time = Timestamp(nanosecondsSince1970: start + Int64(number - undated.lines[0].number) * 1000)
            bytes.withUnsafeBytes { bytes in
                let text = Cursor(bytes)
                guard let line = LogLine(undated: text, at: time) else {
                    return keep(undated: text, number: number, at: time)
                }
                cost += process(line, number: number, boot: nil, into: &streams)
            }
        }
        return cost
    }

    private mutating func process(text: Cursor, into streams: inout [LogStream]) -> Int {
        var text = text
        text.trimEnd()
        // The fields of a JSON entry may hold dates.
        let continuesRecord = openRecord != nil && (text[0] <= 0x20 || text.starts(with: "}"))
        let isJSON = text.starts(with: "{") || continuesRecord
        if !isJSON, let line = LogLine(text) {
            openRecord = nil
            let cost = release(into: &streams)
            guard text.count <= PastedText.wrapColumns.upperBound, line.isOfCluster else {
                return cost + process(line, number: lineNumber, boot: nil, into: &streams)
            }
            held.append(contentsOf: text.bytes)
            heldLine = lineNumber
            heldWidth = text.count
            return cost
        }
        if !held.isEmpty, held.count < ByteStream.capacity, let rest = PastedText.continuation(text, after: heldWidth) {
            held.append(0x20)
            held.append(contentsOf: rest.bytes)
            heldWidth = text.count
            return 0
        }
        let cost = release(into: &streams)
        if text.starts(with: "{") { openRecord = Data() }
        return cost + (openRecord == nil ? processUndated(text, into: &streams) : processJSON(text, into: &streams))
    }

    private mutating func release(into streams: inout [LogStream]) -> Int {
        guard !held.isEmpty else { return 0 }
        var bytes: [UInt8] = []
        swap(&bytes, &held)
        let cost = bytes.withUnsafeBytes {
            LogLine(Cursor($0)).map { process($0, number: heldLine, boot: nil, into: &streams) }
        }
        bytes.removeAll(keepingCapacity: true)
        swap(&bytes, &held)
        return cost ?? 0
    }

    private mutating func processJSON(_ text: Cursor, into streams: inout [LogStream]) -> Int {
        let count = openRecord?.count ?? 0
        openRecord?.append(contentsOf: text.bytes)
        let isComplete = count == 0 ? !text.equals("{") : text.starts(with: "}") || count > ByteStream.capacity
        guard isComplete, let json = openRecord else { return 0 }
        openRecord = nil
        guard let record = JournalRecord(json) else {
            damagedRecords += 1
            return 0
        }
        return record.withLine { process($0, number: lineNumber, boot: record.boot, into: &streams) }
    }

    private static let bootMarkers = ["-- Boot ", "-- Reboot "].map { Array($0.utf8) }

    private mutating func processUndated(_ text: Cursor, into streams: inout [LogStream]) -> Int {
        if Self.bootMarkers.contains(where: { text.offset(of: $0) != nil }) {
            followsBootMarker = true
        } else if text.starts(with: "corosync: "), let time = previousTime, current?.host.isEmpty == true {
            // A failed assertion goes to standard error, without a time.
            let line = LogLine(time: time, host: text.prefix(0), program: .corosync, message: text)
            return process(line, number: lineNumber, boot: nil, into: &streams)
        } else if !text.isEmpty {
            counts.unreadable += 1
            if LogLine.subsystem(in: text) != nil, MessageRule.read(text, of: .corosync).isKnown { undatedLines += 1 }
            leadingLines?.add(text, number: lineNumber)
            if let time = currentLines?.lines.last { keep(undated: text, number: lineNumber, at: time) }
        }
        return 0
    }

    /// A line without a time stays behind the line before it.
    private mutating func keep(undated text: Cursor, number: Int, at time: Timestamp) {
        guard let lines = currentLines?.lines ?? lines(of: text.prefix(0), at: time) else { return }
        store?.add(KeptLine(number: number, lacksTime: true), text: text, message: text, at: time, to: lines)
    }

    private mutating func keep(_ line: LogLine, _ reading: MessageRule.Reading, number: Int, at time: Timestamp) {
        let isSameHost = currentLines.map { line.omitsHost || line.host.equals($0.host) } ?? false
        guard let lines = isSameHost ? currentLines?.lines : lines(of: line.host, at: time) else { return }
        if let leading = leadingLines {
            leadingLines = nil
            for (number, bytes) in leading.lines {
                bytes.withUnsafeBytes { keep(undated: Cursor($0), number: number, at: time) }
            }
        }
        // A time in another form, as in the output of a fence agent, may be on another clock.
        let isForeignTime = line.omitsHost && time.hasYear != lines.last.hasYear
        let facts = KeptLine(
            number: number,
            level: reading.level,
            origin: reading.isOfCluster ? .cluster : line.origin,
            lacksTime: isForeignTime,
            isEvent: !reading.kinds.isEmpty
        )
        store?.add(facts, text: line.text, message: reading.text, at: isForeignTime ? lines.last : time, to: lines)
    }

    private mutating func lines(of host: Cursor, at time: Timestamp) -> HostLines? {
        let key = Array(host.bytes)
        if linesOfHost[key] == nil, linesOfHost.count < HostGrouping.limit {
            let lines = HostLines(
                place: place,
                section: section,
                modified: modified,
                hostName: host.isEmpty ? nil : host.text,
                isUndated: isUndated,
                time: time
            )
            linesOfHost[key] = lines
            store?.begin(lines)
        }
        currentLines = linesOfHost[key].map { (key, $0) }
        return currentLines?.lines
    }

    private mutating func process(_ line: LogLine, number: Int, boot: String?, into streams: inout [LogStream]) -> Int {
        counts[line.program.source] += 1
        let time = line.time.countingYears(after: previousTime)
        previousTime = time
        let reading = MessageRule.read(line.message, of: line.program, at: time)
        keep(line, reading, number: number, at: time)
        if case .other = line.program, line.omitsHost { return 0 }
        var cost = 0
        if current == nil || !(line.omitsHost || line.host.equals(current?.host ?? [])) {
            let host = Array(line.host.bytes)
            if writerOfHost[host] == nil {
                // Logs of other programs would only be mistaken for hosts.
                if case .other = line.program { return 0 }
                writerOfHost[host] = writers.count
                writers.append(Writer(stream: streams.count))
                let name = host.isEmpty ? nil : line.host.text
                streams.append(
                    LogStream(place: place, section: section, modified: modified, hostName: name, time: time)
                )
                streams[streams.count - 1].isUndated = isUndated
                cost += 1000 + 2 * place.name.utf8.count
            }
            current = writerOfHost[host].map { (host, $0) }
        }
        guard let writer = current?.writer else { return cost }
        let stream = writers[writer].stream
        let hasNewBootID = boot != nil && writers[writer].boot != nil && boot != writers[writer].boot
        if followsBootMarker || hasNewBootID {
            cost += streams[stream].addBootMarker(at: time, line: number)
        }
        followsBootMarker = false
        if let boot { writers[writer].boot = String(boot.prefix(64)) }
        streams[stream].advance(to: time, line: number)
        return cost + record(line, reading, number: number, at: time, by: writer, in: &streams[stream])
    }

    private mutating func record(
        _ line: LogLine,
        _ read: MessageRule.Reading,
        number: Int,
        at time: Timestamp,
        by writer: Int,
        in stream: inout LogStream
    ) -> Int {
        var reading = read
        if !stream.hasManagerLines, line.isOfResourceManager { stream.hasManagerLines = true }
        if case .pmxcfs = line.program { stream.hasProxmoxLines = true }
        if case .corosync = line.program { stream.hasRingLines = true }
        if case .kernel = line.program, reading.isOfCluster { stream.hasRingLines = true }
        if case .systemd = line.program { stream.hasSystemdLines = true }
        if case .packages = line.program { stream.isOfPackages = true }
        if reading.kinds.contains(where: \.isFailureOfStack) { stream.isOfCluster = true }
        if reading.isOfCluster {
            if reading.isKnown || !line.host.isEmpty || line.omitsHost { stream.isOfCluster = true }
            if !reading.isKnown { counts.unknown += 1 }
            if !reading.isKnown, reading.level > .info {
                counts.unknownWarnings += 1
                reading.kinds = [.unrecognised]
            }
        }
        func entry(_ kind: LogEvent.Kind, _ level: LogEvent.Level) -> LogStream.Entry {
            .init(time: time, line: number, text: reading.text.prefix(Self.textLimit).text, kind: kind, level: level)
        }
        var cost = 0
        if case .corosync = line.program {
            // The line before a failed exit has the reason, however it is worded.
            if case .exited(let status) = reading.kinds.first, status != 0, let reason = writers[writer].lastWords,
                time.ordinal - reason.time.ordinal <= Timestamp.second
            {
                cost += stream.add(reason)
            }
            let isUnknown = reading.kinds.isEmpty && reading.text.starts(with: "[MAIN")
            writers[writer].lastWords = isUnknown ? entry(.unrecognised, .error) : nil
        }
        for kind in reading.kinds {
            switch writers[writer].repeats.judge(kind, reading, line: number, at: time) {
            case .keep: cost += stream.add(entry(kind, reading.level))
            case .fold(let line): stream.countRepeat(ofLine: line)
            case .redundant: break
            }
        }
        return cost
    }
}

extension LogEvent.Kind {
    /// Whether the line makes its host a cluster node, even if the kernel, systemd or an agent wrote it.
    fileprivate var isFailureOfStack: Bool {
        switch self {
        case .crashed, .exited, .pacemaker(.daemonDied), .pacemaker(.gaveUp), .pacemaker(.agentError): true
        default: false
        }
    }
}
