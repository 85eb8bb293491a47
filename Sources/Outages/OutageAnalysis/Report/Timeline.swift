import ClusterLogs
import Dissection
import OutageLedger
import OutageViews
import Reporting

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
        /// True for a line that is only quoted. Its text begins with the name of its program.
        public var isQuoted: Bool?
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
        /// If false, the lines are only known to be in order, and every `time` is empty.
        public var hasTimes: Bool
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

    func timeline(_ diagnosis: Diagnosis, with surroundings: [QuotedLine]) -> [AnalysisReport.Line] {
        let roster = diagnosis.roster
        let filter = timelineFilter
        let hosts = Set(filter.nodes.compactMap(roster.host(called:)))
        let writers = Set(log.hosts.filter { hosts.contains(roster[$0]) }.map(\.name))
        func passes(_ time: Int64, _ writer: String, resource: String?) -> Bool {
            filter.period.contains(time) && (filter.nodes.isEmpty || writers.contains(writer))
                && (filter.resources.isEmpty || resource.map(filter.resources.contains) == true)
        }
        var previous: [String: Citation] = [:]
        let events = log.events.filter { event in
            event.kind.isWorthListing && passes(event.time, event.host, resource: event.resource)
                // One line can be several events.
                && previous.updateValue(Citation(event), forKey: event.host) != Citation(event)
        }
        let known = events.map { event in
            AnalysisReport.Line(
                at: Double(event.time - diagnosis.ledger.start.time) / 1e9,
                time: utc(event.time),
                localTime: local(event.time),
                node: roster.shortName(of: roster[event]).visible,
                text: Wording.line(event.text) + (event.count > 1 ? " (\(event.count) times)" : ""),
                resource: event.resource?.visible,
                source: Citation(event).text
            )
        }
        let others = QuotedLine.distinct(surroundings.filter { passes($0.time, $0.host, resource: nil) }, from: events)
        guard !others.isEmpty else { return known }
        let places = events.map { ($0.time, $0.file, $0.line) } + others.map { ($0.time, $0.file, $0.line) }
        let lines = known + others.map { line($0, diagnosis) }
        return places.indices.sorted { places[$0] < places[$1] }.map { lines[$0] }
    }

    func line(_ quoted: QuotedLine, _ diagnosis: Diagnosis) -> AnalysisReport.Line {
        let writer = log.hosts.first { $0.name == quoted.host }.map { diagnosis.roster[$0] }
        return AnalysisReport.Line(
            at: Double(quoted.time - diagnosis.ledger.start.time) / 1e9,
            time: quoted.lacksTime ? "" : utc(quoted.time),
            localTime: quoted.lacksTime ? nil : local(quoted.time),
            node: (writer.map(diagnosis.roster.shortName) ?? quoted.host).visible,
            text: Wording.line(quoted.text),
            source: Citation.line(file: quoted.file, number: quoted.line).text,
            isQuoted: true
        )
    }

    /// The lines of other programs can hold commands and secrets, so `hidesContent` leaves them out.
    func quotes(_ diagnosis: Diagnosis, verdict: AnalysisReport.Verdict) -> [QuotedLine] {
        guard !hidesContent, verdict != .good else { return [] }
        let choice = QuoteChoice(text: log.text)
        let fault = diagnosis.incidents.first { $0.severity != .notice && !$0.isOnlyAboutInput }
        return fault.map(choice.lines(around:)) ?? choice.remarkableLines
    }

    /// All lines in the period of the filter, or else around the findings and the quotes.
    func surroundings(_ diagnosis: Diagnosis, _ quotes: [QuotedLine]) -> [QuotedLine] {
        guard !hidesContent else { return [] }
        if timelineFilter.since != nil || timelineFilter.until != nil {
            return log.text.lines(in: [timelineFilter.period])
        }
        let incidents = diagnosis.incidents.filter { !$0.isOnlyAboutInput }
        let spans = incidents.map { ($0.time, $0.lastStep) } + quotes.map { ($0.time, $0.time) }
        return log.text.lines(in: spans.map { $0 - QuoteChoice.lead...$1 + QuoteChoice.lead })
    }

    func examined(_ diagnosis: Diagnosis) -> AnalysisReport.Examined? {
        guard !log.hosts.isEmpty else { return nil }
        let roster = diagnosis.roster
        let writers = log.hosts.map { roster[$0] }
        let missing = writers.contains(where: \.isName) ? [] : Coverage(self, diagnosis).unlogged
        return AnalysisReport.Examined(
            hosts: writers.map { roster.shortName(of: $0).visible }.sorted(),
            missingHosts: missing.map { roster.shortName(of: $0).visible },
            corosyncLines: log.lines[.corosync],
            pacemakerLines: log.lines[.pacemaker],
            watchdogLines: log.lines[.watchdog],
            systemLines: log.lines[.system],
            cmanLines: log.lines[.cman],
            ringbridgeLines: log.lines[.ringbridge],
            otherLines: log.lines[.other],
            unknownLines: log.lines.unknown,
            unknownWarnings: log.lines.unknownWarnings,
            unreadableLines: log.lines.unreadable,
            hasTimes: !log.isUndated
        )
    }
}

extension LogEvent.Kind {
    /// Settings, names and knet's routine are of use to the reasoning only.
    var isWorthListing: Bool {
        switch self {
        case .transport, .crypto, .localAddress, .peerAddress, .timeouts, .pathMTU, .peerNamed, .noActiveLinks: false
        case .pacemaker(.fenceDevice), .pacemaker(.monitoring), .waitingForAll, .linkEnabled, .lastLine: false
        default: true
        }
    }
}
