/// How many lines were read, and how many of them meant something to the rules.
public struct LineCounts: Sendable, Hashable {
    /// Who wrote a line.
    public enum Source: Int, Sendable, CaseIterable {
        /// With knet and qdevice.
        case corosync
        /// With the resource agents.
        case pacemaker
        /// sbd and other watchdog daemons.
        case watchdog
        /// The kernel and systemd.
        case system
        case other
    }

    private var lines = [Int](repeating: 0, count: Source.allCases.count)
    /// The lines of corosync, Pacemaker and sbd that no rule knows. Most are routine.
    public internal(set) var unknown = 0
    /// Those of them that are marked as warnings or errors.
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
