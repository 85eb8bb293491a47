/// Which log lines a report lists. It never changes the findings.
public struct TimelineFilter: Sendable {
    /// Names or ids of the nodes that wrote the lines.
    public var nodes: [String] = []
    public var resources: [String] = []
    /// Nanoseconds since 1970.
    public var since: Int64?
    public var until: Int64?
    /// Whether it has the lines of all programs around each finding, or else between `since` and `until`.
    public var listsSurroundings = false

    public init() {}

    package var period: ClosedRange<Int64> {
        let start = since ?? .min
        return start...max(start, until ?? .max)
    }
}
