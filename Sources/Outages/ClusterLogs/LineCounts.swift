/// Counts of the lines that were read and of those that the rules recognised.
public struct LineCounts: Sendable, Hashable {
    /// The component that wrote a line.
    public enum Source: Int, Sendable, CaseIterable {
        /// Includes knet and qdevice.
        case corosync
        /// Includes the resource agents.
        case pacemaker
        /// sbd and other watchdog daemons.
        case watchdog
        /// The kernel and systemd.
        case system
        /// fenced, qdiskd, rgmanager and the other daemons around cman.
        case cman
        case ringbridge
        case other
    }

    private var lines = [Int](repeating: 0, count: Source.allCases.count)
    /// Lines of corosync, Pacemaker and sbd that match no rule. Most are routine.
    public internal(set) var unknown = 0
    /// The unknown lines that are marked as warnings or errors.
    public internal(set) var unknownWarnings = 0
    /// The lines without a time and a program, in files that have log lines too.
    public internal(set) var unreadable = 0

    public init() {}

    public internal(set) subscript(source: Source) -> Int {
        get { lines[source.rawValue] }
        set { lines[source.rawValue] = newValue }
    }

    public var total: Int { lines.reduce(0, +) }

    mutating func add(_ other: LineCounts) {
        for source in Source.allCases { self[source] += other[source] }
        unknown += other.unknown
        unknownWarnings += other.unknownWarnings
        unreadable += other.unreadable
    }
}
