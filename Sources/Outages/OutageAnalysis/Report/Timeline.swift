import ClusterLogs
import Dissection
import Reporting

/// Which log lines a report lists. It never changes the findings.
public struct TimelineFilter: Sendable {
    /// Names or ids of the nodes that wrote the lines.
    public var nodes: [String] = []
    public var resources: [String] = []
    /// Nanoseconds since 1970.
    public var since: Int64?
    public var until: Int64?

    public init() {}
}

extension AnalysisReport {
    /// A line of a log, on the common clock.
    public struct Line: Encodable, Sendable {
        public var at: Double
        public var time: String
        public var localTime: String?
        /// The name of the node that wrote it.
        public var node: String
        public var text: String
        public var resource: String?
        /// `FILE:LINE`
        public var source: String
    }

    /// A summary of the input, and of how much of it was recognised.
    public struct Examined: Encodable, Sendable {
        public var hosts: [String]
        /// The members whose logs are missing.
        public var missingHosts: [String]
        public var corosyncLines: Int
        public var pacemakerLines: Int
        public var watchdogLines: Int
        public var systemLines: Int
        public var cmanLines: Int
        public var ringbridgeLines: Int
        public var otherLines: Int
        public var unknownLines: Int
        public var unknownWarnings: Int
        public var unreadableLines: Int
    }
}

extension CaptureAnalysis {
    /// The entries of `timelineFilter.nodes` that wrote no log, and the nodes that did.
    public var unknownTimelineNodes: (unknown: [String], known: [String]) {
        let roster = Roster(self)
        let writers = Set(log.hosts.map { roster[$0] })
        let unknown = timelineFilter.nodes.filter { roster.host(called: $0).map(writers.contains) != true }
        return (unknown, writers.sorted().map(roster.shortName))
    }

    func timeline(_ diagnosis: Diagnosis) -> [AnalysisReport.Line] {
        let roster = diagnosis.roster
        let filter = timelineFilter
        let hosts = Set(filter.nodes.compactMap(roster.host(called:)))
        var previous: [String: Citation] = [:]
        return log.events.compactMap { event in
            guard event.kind.isWorthListing, event.time >= filter.since ?? .min, event.time <= filter.until ?? .max,
                filter.nodes.isEmpty || hosts.contains(roster[event]),
                filter.resources.isEmpty || event.resource.map(filter.resources.contains) == true,
                // One line can be several events.
                previous.updateValue(Citation(event), forKey: event.host) != Citation(event)
            else { return nil }
            return AnalysisReport.Line(
                at: Double(event.time - diagnosis.evidence.start.time) / 1e9,
                time: CalendarTime(nanoseconds: event.time).text,
                localTime: local(event.time),
                node: roster.shortName(of: roster[event]).visible,
                text: Wording.line(event.text) + (event.count > 1 ? " (\(event.count) times)" : ""),
                resource: event.resource?.visible,
                source: Citation(event).text
            )
        }
    }

    func examined(_ roster: Roster) -> AnalysisReport.Examined? {
        guard !log.hosts.isEmpty else { return nil }
        let writers = log.hosts.map { roster[$0] }
        let missing =
            writers.allSatisfy { $0.node != nil } ? roster.members.subtracting(writers).filter { $0.node != nil } : []
        return AnalysisReport.Examined(
            hosts: writers.map { roster.shortName(of: $0).visible }.sorted(),
            missingHosts: missing.sorted().map { roster.shortName(of: $0).visible },
            corosyncLines: log.lines[.corosync],
            pacemakerLines: log.lines[.pacemaker],
            watchdogLines: log.lines[.watchdog],
            systemLines: log.lines[.system],
            cmanLines: log.lines[.cman],
            ringbridgeLines: log.lines[.ringbridge],
            otherLines: log.lines[.other],
            unknownLines: log.lines.unknown,
            unknownWarnings: log.lines.unknownWarnings,
            unreadableLines: log.lines.unreadable
        )
    }
}

extension LogEvent.Kind {
    /// Settings, names and knet's routine are of use to the reasoning only.
    var isWorthListing: Bool {
        switch self {
        case .transport, .crypto, .localAddress, .peerAddress, .timeouts, .pathMTU, .peerNamed, .noActiveLinks: false
        case .pacemaker(.fenceDevice), .waitingForAll, .linkEnabled, .lastLine: false
        default: true
        }
    }
}
