/// The logs of several nodes on one timeline.
public struct ClusterLog: Sendable {
    /// Sorted by time. A message that occurs in several files is listed once.
    public var events: [LogEvent]
    public var hosts: [LogHost]
    /// The files that hold the events.
    public var files: [String]
    /// Notes on assumed time zones and years, clock offsets, and skipped input. Not escaped.
    public var remarks: [String]
    /// Those of the remarks that name input which was not read.
    public var skipped: [String] = []
    /// The captures in the directories and archives.
    public var captures: [FoundCapture] = []
    /// How many early events were dropped at the memory limit.
    public var droppedEvents = 0
    public var lines = LineCounts()
    /// The cluster's packages that were installed, in order of time. They show nothing of a node's state.
    public var packages: [LogEvent] = []
    /// The lines of all programs, for quoting.
    public var text = LogText()
    /// Whether the lines have no times. The times of the events then give only their order.
    public var isUndated = false
    /// Every corosync.conf in the archives and directories.
    public var configurations: [(host: String, text: String)]

    public init(
        events: [LogEvent] = [],
        hosts: [LogHost] = [],
        files: [String] = [],
        remarks: [String] = [],
        configurations: [(host: String, text: String)] = []
    ) {
        self.events = events
        self.hosts = hosts
        self.files = files
        self.remarks = remarks
        self.configurations = configurations
    }
}

/// A host that wrote logs.
public struct LogHost: Sendable, Hashable {
    /// Unique among the hosts of a `ClusterLog`.
    public var name: String
    public var node: UInt32?
    /// Whether `node` follows only from the order of the hosts' names or addresses.
    public var isNodeAssumed = false
    /// The time of its first line, whether or not that is an event.
    public var first: Int64
    /// The time of its last line, whether or not that is an event.
    public var last: Int64
    /// Hosts with the same number logged common rings, so their clocks could be compared. Other hosts may have any
    /// offset.
    public var clock: Int
    /// The nanoseconds subtracted from its times to align them with the other hosts.
    public var correction: Int64 = 0
    /// Whether its logs include systemd's lines, which report every daemon that dies.
    public var hasSystemdLines = false
    /// Whether its logs include lines of corosync, openais or the kernel's cman.
    public var hasRingLines = false
    /// Whether its logs include lines of Pacemaker's controller or of rgmanager.
    public var hasManagerLines = false
    /// Whether its logs include lines of pmxcfs, which shows Proxmox VE.
    package var hasProxmoxLines = false

    public init(name: String, node: UInt32?, first: Int64, last: Int64, clock: Int = 0) {
        self.name = name
        self.node = node
        self.first = first
        self.last = last
        self.clock = clock
    }
}
