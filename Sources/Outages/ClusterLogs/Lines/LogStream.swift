/// The lines that one host wrote into one file.
struct LogStream {
    struct Entry {
        var time: Timestamp
        var line: Int
        var text: String
        var kind: LogEvent.Kind

        /// The approximate size in bytes, both here and later as an event.
        var cost: Int {
            let lists =
                switch kind {
                case .members(let nodes), .failedToLeave(let nodes): nodes.count
                case .membership(_, _, let joined, let left): joined.count + left.count
                // Its names are copies of parts of the text.
                case .pacemaker: 50
                default: 0
                }
            return 300 + text.utf8.count + 4 * lists
        }
    }

    let place: FilePlace
    let section: Int
    /// When the file was last modified, in seconds since 1970.
    let modified: Int
    /// The host name that the lines carry.
    let hostName: String?
    private(set) var first: Timestamp
    private(set) var last: Timestamp
    private(set) var entries: [Entry] = []
    /// The number of forward steps in time between consecutive lines, minus the number of backward steps.
    private var ascents = 0
    /// For the line after each of the journal's boot markers, the time of the line before the marker.
    private var timeBeforeMarker: [Int: Timestamp] = [:]
    /// Whether corosync, Pacemaker, sbd or qdevice wrote any of the lines.
    var isOfCluster = false
    var hasSystemdLines = false
    /// Events before this line were dropped for lack of memory.
    private(set) var firstKeptLine: Int?
    private(set) var droppedEntries = 0

    init(place: FilePlace, section: Int, modified: Int, hostName: String?, time: Timestamp) {
        self.place = place
        self.section = section
        self.modified = modified
        self.hostName = hostName
        first = time
        last = time
    }

    /// Notes the time of each line.
    mutating func advance(to time: Timestamp) {
        let before = (last.month, last.day, last.nanoseconds)
        let now = (time.month, time.day, time.nanoseconds)
        if now != before { ascents += now > before ? 1 : -1 }
        last = time
    }

    /// Returns the size of the entry in bytes.
    mutating func add(_ entry: Entry) -> Int {
        entries.append(entry)
        return entry.cost
    }

    mutating func addBootMarker(at time: Timestamp, line: Int) -> Int {
        timeBeforeMarker[line] = last
        return add(Entry(time: time, line: line, text: Self.bootMarker, kind: .booted))
    }

    private static let bootMarker = "the journal has a new boot"

    /// Completes the stream after its last line.
    mutating func finish() {
        // A single step back may be New Year.
        let isNewYear = ascents == -1 && first.month == 12 && last.month == 1
        if ascents < 0, !isNewYear { reverse() }
        timeBeforeMarker = [:]
        nameLostNodes()
    }

    /// For `journalctl -r`, and log viewers that show the newest line first.
    private mutating func reverse() {
        entries.reverse()
        swap(&first, &last)
        if !first.hasYear { first.year = 0 }
        var previous = first
        for index in entries.indices {
            if entries[index].text == Self.bootMarker, let time = timeBeforeMarker[entries[index].line] {
                entries[index].time = time
            }
            entries[index].time = entries[index].time.countingYears(after: previous)
            previous = entries[index].time
        }
        last = last.countingYears(after: previous)
    }

    /// Pacemaker's lines in syslog lack the node id. But if corosync drops exactly one node, Pacemaker loses that same
    /// node.
    private mutating func nameLostNodes() {
        var dropped: (node: UInt32, time: Int64)?
        var named: Set<UInt32> = []
        for entry in entries {
            if case .peerNamed(let node, _) = entry.kind { named.insert(node) }
        }
        entries = entries.flatMap { entry -> [Entry] in
            let time = entry.time.wallClock(firstYear: Timestamp.leapYear)
            if case .membership(_, _, _, let left) = entry.kind { dropped = left.count == 1 ? (left[0], time) : nil }
            guard case .pacemaker(.peer(let name, isMember: false)) = entry.kind, let (node, since) = dropped,
                time - since <= Self.notificationDelay, named.insert(node).inserted
            else { return [entry] }
            return [
                Entry(time: entry.time, line: entry.line, text: entry.text, kind: .peerNamed(node: node, name: name)),
                entry,
            ]
        }
    }

    private static let notificationDelay = 2 * Timestamp.second

    /// Returns the bytes freed.
    mutating func dropOlderHalf() -> Int {
        let isNewestFirst = ascents < 0
        let count = entries.count / 2
        let freed = (isNewestFirst ? entries.suffix(count) : entries.prefix(count)).reduce(0) { $0 + $1.cost }
        droppedEntries += count
        entries = Array(isNewestFirst ? entries.dropLast(count) : entries.dropFirst(count))
        timeBeforeMarker = timeBeforeMarker.filter { isNewestFirst && $0.key <= entries[entries.count - 1].line }
        if !isNewestFirst {
            first = entries[0].time
            firstKeptLine = entries[0].line
        }
        return freed
    }
}
