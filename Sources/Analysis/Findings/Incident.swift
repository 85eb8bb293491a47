import Reporting

/// A finding about a capture, with its time and the packets that show it.
public struct Incident: Sendable {
    /// What happened. Its subject is the kind, for programs: `node-lost`, `token-lost`, ...
    public var finding: Finding
    /// When it began, in nanoseconds since 1970-01-01 00:00 UTC.
    public var time: Int64
    /// Numbers of frames to look at, in order.
    public var frames: [Int]
    /// Among incidents of one severity the greater comes first: seconds that it took, or how often it happened.
    var weight: Double

    init(
        _ severity: Finding.Severity,
        _ kind: String,
        at time: Int64,
        _ summary: String,
        details: [String] = [],
        frames: [Int?],
        advice: String,
        weight: Double = 0
    ) {
        finding = Finding(severity, about: kind, summary, remedy: advice, details: details)
        (self.time, self.frames, self.weight) = (time, Set(frames.compactMap { $0 }).sorted(), weight)
    }
}
