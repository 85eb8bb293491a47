/// The lines that one host wrote into one file.
struct LogStream {
    struct Entry {
        var time: Timestamp
        var line: Int
        var text: String
        var kind: LogEvent.Kind
        var level = LogEvent.Level.info
        var count = 1

        /// The same line as another event.
        func meaning(_ kind: LogEvent.Kind) -> Entry {
            var other = self
            other.kind = kind
            return other
        }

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
    /// Whether any of the lines is from or about the cluster stack.
    var isOfCluster = false
    var hasSystemdLines = false
    var hasRingLines = false
    var hasManagerLines = false
    var hasProxmoxLines = false
    /// Whether the times are made up, and give only the order.
    var isUndated = false
    private(set) var isNewestFirst = false
    var isOfPackages = false
    private var lastLine = 0
    /// The line before the latest pause. A boot's first lines can come before the one by which it is recognised.
    private var beforePause: (time: Timestamp, line: Int)?
    /// How many events were dropped because they seemed to lie outside the requested period.
    private(set) var skippedEntries = 0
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

    /// A stream without events, for lines of which no rule knows the program.
    init(_ lines: HostLines) {
        self.init(
            place: lines.place,
            section: lines.section,
            modified: lines.modified,
            hostName: lines.hostName,
            time: lines.first
        )
        last = lines.last
        isUndated = lines.isUndated
    }

    /// Notes the time of each line.
    mutating func advance(to time: Timestamp, line: Int) {
        if abs(time.nanoseconds - last.nanoseconds) >= Self.shortestBoot { beforePause = (last, lastLine) }
        lastLine = line
        let before = (last.month, last.day, last.nanoseconds)
        let now = (time.month, time.day, time.nanoseconds)
        if now != before { ascents += now > before ? 1 : -1 }
        last = time
    }

    /// Returns the size of the entry in bytes.
    mutating func add(_ entry: Entry) -> Int {
        var cost = entry.cost
        if entry.kind == .booted, ascents > 0, let (time, line) = beforePause {
            beforePause = nil
            cost += add(Entry(time: time, line: line, text: "the last line before a boot", kind: .lastLine))
        }
        entries.append(entry)
        return cost
    }

    mutating func countRepeat(ofLine line: Int) {
        var low = 0
        var high = entries.count
        while low < high {
            let middle = (low + high) / 2
            if entries[middle].line < line { low = middle + 1 } else { high = middle }
        }
        if low < entries.count, entries[low].line == line { entries[low].count += 1 }
    }

    mutating func addBootMarker(at time: Timestamp, line: Int) -> Int {
        timeBeforeMarker[line] = last
        beforePause = (last, lastLine)
        return add(Entry(time: time, line: line, text: Self.bootMarker, kind: .booted))
    }

    private static let shortestBoot = 3 * Timestamp.second
    private static let bootMarker = "the journal has a new boot"

    /// Completes the stream after its last line.
    mutating func finish() {
        // A single step back may be New Year.
        let isNewYear = ascents == -1 && first.month == 12 && last.month == 1
        if ascents < 0, !isNewYear { reverse() }
        timeBeforeMarker = [:]
        entries = CmanFragments.resolved(entries)
        nameLostNodes()
    }

    /// For `journalctl -r`, and log viewers that show the newest line first.
    private mutating func reverse() {
        isNewestFirst = true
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
            let time = entry.time.ordinal
            if case .membership(_, _, _, let left) = entry.kind { dropped = left.count == 1 ? (left[0], time) : nil }
            guard let name = entry.kind.lostPeer, let (node, since) = dropped,
                time - since <= Self.notificationDelay, named.insert(node).inserted
            else { return [entry] }
            return [
                entry.meaning(.peerNamed(node: node, name: name)),
                entry,
            ]
        }
    }

    private static let notificationDelay = 2 * Timestamp.second

    /// Drops the events whose time `isOutside`, and returns the bytes freed.
    mutating func skip(where isOutside: (Timestamp) -> Bool) -> Int {
        let outside = entries.indices.filter { isOutside(entries[$0].time) }
        skippedEntries += outside.count
        return remove(outside)
    }

    /// Drops the older half of the least valuable events, and returns the bytes freed: chatter first, and fences last.
    mutating func dropOlderHalf() -> Int {
        let all = ascents < 0 ? Array(entries.indices.reversed()) : Array(entries.indices)
        let classes = [all.filter { entries[$0].kind.isChatter }, all.filter { !entries[$0].kind.isFencing }]
        // Freeing only a few events would repeat this search for every line.
        let candidates = classes.first { $0.count >= all.count / 4 } ?? all
        let count = candidates.count / 2
        droppedEntries += count
        if ascents >= 0 { firstKeptLine = max(firstKeptLine ?? 0, entries[candidates[count]].line) }
        let freed = remove(Array(candidates.prefix(count)))
        if ascents >= 0 { first = entries[0].time }
        return freed
    }

    private mutating func remove(_ indices: [Int]) -> Int {
        var isKept = [Bool](repeating: true, count: entries.count)
        var freed = 0
        for index in indices {
            isKept[index] = false
            freed += entries[index].cost
            if entries[index].kind == .booted { timeBeforeMarker[entries[index].line] = nil }
        }
        // Swapping spares the copy of each event that stays.
        var kept = 0
        for index in entries.indices where isKept[index] {
            entries.swapAt(kept, index)
            kept += 1
        }
        entries.removeLast(entries.count - kept)
        if entries.capacity > 4 * kept { entries = entries.map { $0 } }
        return freed
    }
}

extension LogEvent.Kind {
    fileprivate var isChatter: Bool {
        switch self {
        case .retransmitList, .rejectedPacket, .unrecognised, .pacemaker(.attribute), .pacemaker(.agentError): true
        default: false
        }
    }

    var isFencing: Bool {
        switch self {
        case .fencing, .selfFenced, .pacemaker(.fenceDecided), .pacemaker(.fenceClient): true
        default: false
        }
    }
}
