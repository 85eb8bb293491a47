/// What daemons and their clients themselves reported while a capture was made.
public struct DaemonReport: Sendable, Hashable {
    /// Views of the members at certain times.
    public var views: [MembershipView] = []
    /// The installed rings, in order for each node.
    public var formations: [RingFormation] = []
    /// The nodes whose logs are truncated.
    public var incompleteLogs: [UInt32] = []
    /// The departures of nodes, from the logged actions.
    public var departures: [Departure] = []
    /// The messages that programs received.
    public var receptions: [Reception] = []

    public init() {}

    /// Merges another report of the same capture.
    public mutating func add(_ other: DaemonReport) {
        views += other.views
        formations += other.formations
        incompleteLogs += other.incompleteLogs
        departures += other.departures
        receptions += other.receptions
    }
}
