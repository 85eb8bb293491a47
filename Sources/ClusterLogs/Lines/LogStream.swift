/// The lines that one host wrote into one file.
struct LogStream {
    struct Entry {
        var time: Timestamp
        var line: Int
        var text: String
        var kind: LogEvent.Kind

        /// Roughly the bytes that it takes, here and later as an event.
        var cost: Int {
            let lists =
                switch kind {
                case .members(let nodes), .failedToLeave(let nodes): nodes.count
                case .membership(_, _, let joined, let left): joined.count + left.count
                default: 0
                }
            return 300 + text.utf8.count + 4 * lists
        }
    }

    let place: FilePlace
    /// When the file was last modified, in seconds since 1970.
    let modified: Int
    /// The name in the lines.
    let hostName: String?
    var first: Timestamp
    var last: Timestamp
    var entries: [Entry] = []
    /// Whether corosync, Pacemaker, sbd or qdevice wrote any of the lines.
    var isOfCluster = false
    /// Events before this line were dropped for lack of memory.
    private(set) var firstKeptLine: Int?
    private(set) var droppedEntries = 0

    init(place: FilePlace, modified: Int, hostName: String?, time: Timestamp) {
        (self.place, self.modified, self.hostName, first, last) = (place, modified, hostName, time, time)
    }

    /// Returns the bytes freed.
    mutating func dropOlderHalf() -> Int {
        let count = entries.count / 2
        let freed = entries[..<count].reduce(0) { $0 + $1.cost }
        droppedEntries += count
        entries = Array(entries[count...])
        (first, firstKeptLine) = (entries[0].time, entries[0].line)
        return freed
    }
}
