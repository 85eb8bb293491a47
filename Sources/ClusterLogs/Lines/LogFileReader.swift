import FoundationEssentials

/// Turns the lines of one file into streams, one for each host.
struct LogFileReader {
    /// Of each message that corosync logs per packet, so many are kept in a second.
    static let floodLimit = 20
    /// An event keeps so many bytes of its message.
    private static let textLimit = 300

    /// What is remembered of a host within the file.
    private struct Writer {
        let stream: Int
        var boot: String?
        var names: [UInt32: String] = [:]
        var floodSecond: Int64 = -1
        var floodCounts: [LogEvent.Kind: Int] = [:]
    }

    private let place: FilePlace
    private let modified: Int
    private var writers: [Writer] = []
    private var writerOfHost: [[UInt8]: Int] = [:]
    /// The host and writer of the previous line.
    private var current: (host: [UInt8], writer: Int)?
    private var previousTime: Timestamp?
    private var followsBootMarker = false
    /// The lines so far of an entry of `journalctl -o json-pretty`.
    private var openRecord: Data?
    private var undatedLines = 0
    private var damagedRecords = 0
    private var floodLines = 0
    private(set) var lineNumber = 0
    /// Lines in a known format.
    private(set) var readLines = 0

    init(place: FilePlace, modified: Int) { (self.place, self.modified) = (place, modified) }

    var remarks: [String] {
        var remarks: [String] = []
        if undatedLines > 0 {
            remarks.append(
                "\(place.name): corosync lines without a readable time were skipped (\(undatedLines)); "
                    + "set logging.timestamp in corosync.conf, or export the journal with journalctl -o json"
            )
        }
        if damagedRecords > 0, readLines > 0 {
            remarks.append("\(place.name): damaged or overlong JSON entries were skipped (\(damagedRecords))")
        }
        if floodLines > 0 {
            remarks.append("\(place.name): repeats beyond \(Self.floodLimit) a second of the same message were skipped (\(floodLines))")
        }
        return remarks
    }

    /// Reads the next line, and returns the bytes that it added to `streams`.
    mutating func take(_ bytes: UnsafeRawBufferPointer, into streams: inout [LogStream]) -> Int {
        lineNumber += 1
        var text = Cursor(bytes)
        text.trimEnd()
        if let line = LogLine(text) {
            openRecord = nil
            return take(line, boot: nil, into: &streams)
        }
        if text.starts(with: "{") { openRecord = Data() }
        if let count = openRecord?.count {
            openRecord?.append(contentsOf: text.bytes)
            let isComplete = count == 0 ? !text.equals("{") : text.starts(with: "}") || count > ByteStream.capacity
            guard isComplete, let json = openRecord else { return 0 }
            openRecord = nil
            guard let record = JournalRecord(json) else {
                damagedRecords += 1
                return 0
            }
            return record.withLine { take($0, boot: record.boot, into: &streams) }
        }
        if text.starts(with: "-- Boot ") || text.starts(with: "-- Reboot ") {
            followsBootMarker = true
        } else if text.starts(with: "corosync: "), let time = previousTime, current?.host.isEmpty == true {
            // A failed assertion goes to standard error, without a time.
            return take(LogLine(time: time, host: text.prefix(0), program: .corosync, message: text), boot: nil, into: &streams)
        } else if LogLine.subsystemOffset(in: text) != nil, MessageRule.read(text, of: .corosync) != nil {
            undatedLines += 1
        }
        return 0
    }

    private mutating func take(_ line: LogLine, boot: String?, into streams: inout [LogStream]) -> Int {
        readLines += 1
        let time = countingYears(line.time)
        var cost = 0
        if current == nil || !line.host.equals(current?.host ?? []) {
            let host = Array(line.host.bytes)
            if writerOfHost[host] == nil {
                // Logs of other programs would only be mistaken for hosts.
                guard line.program != .other else { return 0 }
                writerOfHost[host] = writers.count
                writers.append(Writer(stream: streams.count))
                streams.append(LogStream(place: place, modified: modified, hostName: host.isEmpty ? nil : line.host.text, time: time))
                cost += 1000 + 2 * place.name.utf8.count
            }
            current = writerOfHost[host].map { (host, $0) }
        }
        guard let writer = current?.writer else { return cost }
        let stream = writers[writer].stream
        streams[stream].last = time
        if line.program.isOfCluster, !line.host.isEmpty { streams[stream].isOfCluster = true }

        var entries: [LogStream.Entry] = []
        if followsBootMarker || boot != nil && writers[writer].boot != nil && boot != writers[writer].boot {
            entries.append(LogStream.Entry(time: time, line: lineNumber, text: "the journal has a new boot", kind: .booted))
        }
        followsBootMarker = false
        if let boot { writers[writer].boot = String(boot.prefix(64)) }
        if let (kinds, text) = MessageRule.read(line.message, of: line.program) {
            for kind in kinds where isNews(kind, at: time, writer: writer) {
                entries.append(LogStream.Entry(time: time, line: lineNumber, text: text.prefix(Self.textLimit).text, kind: kind))
            }
            if line.program.isOfCluster { streams[stream].isOfCluster = true }
        }
        guard !entries.isEmpty else { return cost }
        streams[stream].entries += entries
        return entries.reduce(cost) { $0 + $1.cost }
    }

    /// Numbers the years of a file that has none. Lines of several processes may be slightly out of order, also around New Year.
    private mutating func countingYears(_ time: Timestamp) -> Timestamp {
        var time = time
        if !time.hasYear, let previous = previousTime, !previous.hasYear {
            let stepsBack = previous.month == 1 && previous.day == 1 && time.month == 12 && time.day == 31
            time.year = previous.year + (time.month < previous.month - 1 ? 1 : stepsBack ? -1 : 0)
        }
        previousTime = time
        return time
    }

    private mutating func isNews(_ kind: LogEvent.Kind, at time: Timestamp, writer: Int) -> Bool {
        let flood: LogEvent.Kind
        switch kind {
        // Each of Pacemaker's daemons logs the name at each change.
        case .peerNamed(let node, let name):
            return writers[writer].names.count < 1024 && writers[writer].names.updateValue(name, forKey: node) != name
        case .retransmitList: flood = .retransmitList(count: 0)
        case .rejectedPacket: flood = kind
        default: return true
        }
        let second = time.wallClock(firstYear: 2000) / Timestamp.second
        if second != writers[writer].floodSecond { (writers[writer].floodSecond, writers[writer].floodCounts) = (second, [:]) }
        if writers[writer].floodCounts.count < 1024 { writers[writer].floodCounts[flood, default: 0] += 1 }
        guard writers[writer].floodCounts[flood, default: .max] > Self.floodLimit else { return true }
        floodLines += 1
        return false
    }
}
