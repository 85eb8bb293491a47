import ClusterLogs
import Dissection
import OutageCauses
import OutageLedger
import OutageViews
import Reporting
import TotemWire
import WireFormat

/// The result of an analysis, for both text and JSON output. Times are seconds since the first frame.
public struct AnalysisReport: Encodable, Sendable {
    /// One finding.
    public struct Entry: Encodable, Sendable {
        /// `critical`, `warning` or `notice`.
        public var severity: String
        /// The machine-readable kind: `node-lost`, ...
        public var kind: String
        /// When it began.
        public var at: Double
        /// The same as date and time in UTC, for comparison with logs.
        public var time: String
        /// What happened.
        public var summary: String
        /// The supporting evidence.
        public var details: [String]
        /// Frames to look at.
        public var frames: [Int]
        /// What to do.
        public var advice: String
        /// `time` in the local time zone, if that was asked for.
        public var localTime: String?
        /// The cause, or `undecided`.
        public var cause: String
        /// The causes that fit the evidence, the most common first.
        public var candidates: [String]
        /// Whether the evidence only makes the cause, or the list of candidates, probable.
        public var isProbable: Bool
        /// The hosts at fault, as far as they are known.
        public var nodes: [UInt32]
        /// Those of `nodes` whose ids were only guessed; nil if there are none.
        public var guessedNodes: [UInt32]?
        public var addresses: [String]
        public var names: [String]
        public var links: [Int]
        /// The setting that differs, and the candidates if the evidence is inconclusive.
        public var setting: String?
        public var settings: [String]
        public var consequences: [Effect]
        /// How often it happened, and when it last began.
        public var count: Int
        public var lastAt: Double
        /// Advice on what to capture in order to learn more.
        public var next: String?
        /// When the first of a series began. `at` is the time of the worst.
        public var firstAt: Double
        /// The resource whose failure or move it is.
        public var resource: String?
        /// Which nodes were fenced, and which services were down.
        public var outcome: String?
        /// The reasons behind it, if they were asked for.
        public var rules: [Reason]?
    }

    /// A consequence of an incident.
    public struct Effect: Encodable, Sendable {
        public var kind: String
        public var at: Double
        public var time: String
        public var summary: String
        public var nodes: [UInt32]
        public var count: Int
        public var localTime: String?
        /// `trigger`, `detection`, `decision`, `fence`, `service` or `recovery`.
        public var stage: String
        /// `FILE:LINE` or `frame NUMBER`; nil if it is inferred.
        public var source: String?
        public var resource: String?
        /// For how long the resource was down before this start.
        public var downtime: Double?
    }

    /// Where a capture was recorded.
    public struct Vantage: Encodable, Sendable {
        public var file: String
        /// `node`, or `network` if it is not known to be the traffic of one host.
        public var kind: String
        public var node: UInt32?
        public var addresses: [String]
    }

    /// The membership from a given time on.
    public struct Membership: Encodable, Sendable {
        public var at: Double
        public var frame: Int
        /// The ring; of legacy cman the generation; `?` if it has no id.
        public var ring: String
        /// The ring as corosync logs it.
        public var ringInLogs: String?
        public var members: [UInt32]
        public var joined: [UInt32]
        public var left: [UInt32]
    }

    /// The activity of one node. Durations are in seconds.
    public struct Node: Encodable, Sendable {
        public var node: UInt32
        public var addresses: [String]
        public var packets: Int
        public var bytes: Int
        /// How often it passed the token on, its mean and longest hold time, and the frames around the longest hold.
        public var tokens: Int
        public var tokenHeldMean: Double?
        public var tokenHeldLongest: Double?
        public var tokenHeldFrames: [Int]?
        /// How often it sent its last token again.
        public var tokensRepeated: Int
        /// The messages that it sent on the ring, their bytes, how many were retransmitted, and how many
        /// retransmissions it requested.
        public var messages: Int
        public var messageBytes: Int
        public var retransmitted: Int
        public var requested: Int
        /// Whether it had quorum in the end.
        public var isQuorate: Bool?
    }

    /// A link of knet, one way. Durations are in seconds.
    public struct Link: Encodable, Sendable {
        public var link: UInt8
        public var from: UInt32
        public var to: String
        public var pings: Int
        public var pongs: Int
        public var roundTripMean: Double?
        public var roundTripLongest: Double?
        public var longestFrame: Int?
    }

    /// The traffic from one node to one process group.
    public struct Group: Encodable, Sendable {
        public var group: String
        public var node: UInt32
        public var messages: Int
        public var bytes: Int
        public var joins: Int
        public var leaves: Int
    }

    /// The packet loss between two capture points. Durations are in seconds.
    public struct Passage: Encodable, Sendable {
        public var from: String
        public var to: String
        public var source: String
        public var destination: String
        public var sent: Int
        public var lost: Int
        public var link: Int
        /// The nodes that recorded the two files.
        public var fromNode: UInt32?
        public var toNode: UInt32?
        /// The mean from a ping to its pong or, without pings, the shortest. It depends on no offset of the clocks.
        public var roundTrip: Double?
        /// The delays in this direction depend on how well the clocks were aligned.
        public var delayShortest: Double?
        public var delayLongest: Double?
        public var longestFrame: Int?
    }

    /// The format version. Keys may be added, but are never removed or changed.
    public let version = 1
    public var files: [String]
    public var vantage: [Vantage]
    /// The log files that were read.
    public var logs: [String]
    /// What was not read, and why.
    public var skipped: [String]
    /// The node ids that were only guessed, wherever they appear; nil if there are none.
    public var guessedNodes: [UInt32]?
    public var packets: Int
    /// When the first frame was recorded, as date and time in UTC.
    public var start: String
    public var localStart: String?
    public var duration: Double
    /// The generations that were recognised, the most frequent first.
    public var dialects: [String]
    /// The facts, in order of time: who reached whom, and what happened to each node.
    public var contacts: [Contact]
    public var events: [Event]
    var rows: Unencoded<[Row]>
    var rowsRemark: Unencoded<String?>
    public var end: Ending
    /// The worst first.
    public var findings: [Entry]
    public var members: [Membership]
    public var nodes: [Node]
    /// The mean and longest token rotation time.
    public var rotationMean: Double?
    public var rotationLongest: Double?
    public var links: [Link]
    public var groups: [Group]
    public var places: [Passage]
    /// Nil unless the capture has a bridge.
    public var bridge: Bridge?
    /// Nil if it has no connection of ccsd or rgmanager.
    public var connections: [Connections]?
    /// Nil without logs.
    public var examined: Examined?
    public var timeline: [Line]
    /// Lines of any program from around the first finding, or without a fault those that stand out.
    public var quotes: [Line]
}

extension CaptureAnalysis {
    /// The findings, the worst first.
    public func findings() -> [Incident] { Diagnosis(self).incidents }

    /// The complete report.
    public func report() -> AnalysisReport { report(Diagnosis(self)) }

    /// The report for programs, whose findings are followed by the symptoms that have a `kind` of their own.
    public func reportWithSymptoms() -> AnalysisReport {
        let diagnosis = Diagnosis(self)
        var report = report(diagnosis)
        // Symptoms are of rings and members, and would take proxies for nodes.
        guard diagnosis.bridge == nil else { return report }
        report.findings += SymptomFindings(analysis: self, diagnosis: diagnosis).findings().map { entry($0, diagnosis) }
        return report
    }

    /// Empty if the input has no times.
    func utc(_ time: Int64) -> String { log.isUndated ? "" : CalendarTime(nanoseconds: time).text }

    func local(_ time: Int64) -> String? {
        usesLocalTime && !log.isUndated ? Wording.localTime(time, offset: Wording.zoneOffset(at: time)) : nil
    }

    private func entry(_ incident: Incident, _ diagnosis: Diagnosis) -> AnalysisReport.Entry {
        func seconds(_ time: Int64) -> Double { Double(time - diagnosis.ledger.start.time) / 1e9 }
        let guessed = incident.hosts.compactMap(\.node).filter(diagnosis.roster.guessedNodes.contains)
        return AnalysisReport.Entry(
            severity: incident.finding.severity.rawValue,
            kind: incident.finding.subject,
            at: seconds(incident.time),
            time: utc(incident.time),
            summary: incident.finding.summary,
            details: incident.finding.details,
            frames: incident.frames,
            advice: incident.finding.remedy ?? "",
            localTime: local(incident.time),
            cause: incident.candidates.count == 1 ? incident.candidates[0].rawValue : "undecided",
            candidates: incident.candidates.map(\.rawValue),
            isProbable: incident.confidence != .shown,
            nodes: incident.hosts.compactMap(\.node),
            guessedNodes: guessed.isEmpty ? nil : guessed,
            addresses: incident.hosts.flatMap { diagnosis.roster.addresses[$0] ?? [] }.map(\.description),
            names: incident.hosts.compactMap {
                if case .name(let name) = $0 { name.visible } else { diagnosis.roster.names[$0]?.visible }
            },
            links: incident.links,
            setting: incident.settings.count == 1 ? incident.settings[0].rawValue : nil,
            settings: incident.settings.map(\.rawValue),
            consequences: incident.consequences.map {
                AnalysisReport.Effect(
                    kind: $0.kind.rawValue,
                    at: seconds($0.moment.time),
                    time: utc($0.moment.time),
                    summary: $0.text,
                    nodes: $0.hosts.compactMap(\.node),
                    count: $0.count,
                    localTime: local($0.moment.time),
                    stage: $0.kind.stage,
                    source: $0.citation?.text,
                    resource: $0.resource?.visible,
                    downtime: $0.downtime.map { Double($0) / 1e9 }
                )
            },
            count: incident.count,
            lastAt: seconds(incident.lastTime),
            next: incident.next,
            firstAt: seconds(incident.firstTime),
            resource: incident.resource?.visible,
            outcome: incident.outcome(diagnosis.wording),
            rules: explains
                ? (incident.reasons + incident.ties).map { AnalysisReport.Reason(rule: $0.name, reason: $0.text) } : nil
        )
    }

    /// With `listsSurroundings`, the timeline has all lines around the findings, whatever `timelineFilter` says.
    func report(_ diagnosis: Diagnosis, listsSurroundings: Bool = false) -> AnalysisReport {
        let ending = ending(diagnosis)
        let quotes = quotes(diagnosis, verdict: ending.verdict)
        let surroundings = listsSurroundings || timelineFilter.listsSurroundings ? surroundings(diagnosis, quotes) : []
        let start = diagnosis.ledger.start.time
        let roster = diagnosis.roster
        func seconds(_ time: Int64) -> Double { Double(time - start) / 1e9 }
        func duration(_ nanoseconds: Int64) -> Double { Double(nanoseconds) / 1e9 }
        let facts = LedgerReport(analysis: self, diagnosis: diagnosis)
        let table = facts.rows
        let pings = usableLinks(roster)
        var holds: [UInt32: TokenWatch.Holding] = [:]
        for view in holdViews(roster).sorted(by: { $0.input < $1.input }) {
            if let holding = tokens.holds[view] { holds[view.node, default: TokenWatch.Holding()].add(holding) }
        }
        return AnalysisReport(
            files: files.flatMap { $0 },
            vantage: zip(files, roster.vantages).flatMap { own, host in own.map { ($0, host) } }.map { file, host in
                let addresses = host.flatMap { roster.addresses[$0] } ?? []
                return AnalysisReport.Vantage(
                    file: file,
                    kind: host == nil ? "network" : "node",
                    node: host?.node,
                    addresses: addresses.map(\.description)
                )
            },
            logs: log.files,
            skipped: log.skipped.map(\.visible),
            guessedNodes: roster.guessedNodes.isEmpty ? nil : roster.guessedNodes.sorted(),
            packets: recording.packets,
            start: utc(start),
            localStart: local(start),
            duration: seconds((recording.last ?? diagnosis.ledger.end).time),
            dialects: recording.dialects.sorted { ($0.value, $1.key.rawValue) > ($1.value, $0.key.rawValue) }.map(
                \.key.name.description
            ),
            contacts: facts.contacts,
            events: facts.events,
            rows: Unencoded(value: table.rows),
            rowsRemark: Unencoded(value: table.remark),
            end: ending,
            findings: diagnosis.incidents.map { entry($0, diagnosis) },
            members: memberships(diagnosis).filter { $0.holders ?? $0.members == $0.members }.map { entry in
                AnalysisReport.Membership(
                    at: seconds(entry.moment.time),
                    frame: entry.moment.frame,
                    ring: entry.ring,
                    ringInLogs: entry.id.flatMap(diagnosis.wording.ringInLogs),
                    members: entry.members,
                    joined: entry.joined,
                    left: entry.left
                )
            },
            nodes: nodes.activities.sorted { $0.key < $1.key }.map { node($0.key, $0.value, holds[$0.key], diagnosis) },
            rotationMean: tokens.rotation.count > 0
                ? duration(tokens.rotation.total / Int64(tokens.rotation.count)) : nil,
            rotationLongest: tokens.rotation.count > 0 ? duration(tokens.rotation.longest) : nil,
            links: sortedLinks(roster).compactMap { route, counts in
                guard let from = roster[route.source].node else { return nil }
                let isTimed = counts.pongs > 0 && counts.isRoundTrip
                return AnalysisReport.Link(
                    link: UInt8(clamping: roster.link(of: route.source)),
                    from: from,
                    to: roster[route.destination].node?.description ?? route.destination.description,
                    pings: counts.pings,
                    pongs: counts.pongs,
                    roundTripMean: isTimed ? duration(counts.total / Int64(counts.pongs)) : nil,
                    roundTripLongest: isTimed ? duration(counts.longest) : nil,
                    longestFrame: isTimed ? counts.longestFrame : nil
                )
            },
            groups: messages.groups.sorted { ($0.value.bytes, $1.key.sender) > ($1.value.bytes, $0.key.sender) }.map {
                group,
                counts in
                AnalysisReport.Group(
                    group: Wording.text(group.name),
                    node: group.sender,
                    messages: counts.messages,
                    bytes: counts.bytes,
                    joins: counts.joins,
                    leaves: counts.leaves
                )
            },
            places: diagnosis.transits.map { transit in
                let pings = pings[transit.route].flatMap {
                    $0.isRoundTrip && $0.pongs > 0 && $0.number != nil ? $0 : nil
                }
                return AnalysisReport.Passage(
                    from: inputs[transit.from],
                    to: inputs[transit.to],
                    source: transit.route.source.description,
                    destination: transit.route.destination.description,
                    sent: transit.sent,
                    lost: transit.lost,
                    link: roster.link(of: transit.route.source),
                    fromNode: roster.vantages[transit.from]?.node,
                    toNode: roster.vantages[transit.to]?.node,
                    roundTrip: (pings.map { $0.total / Int64($0.pongs) } ?? transit.shortestRoundTrip).map(duration),
                    delayShortest: transit.delays.map { duration($0.shortest) },
                    delayLongest: transit.delays.map { duration($0.longest) },
                    longestFrame: transit.delays?.longestFrame
                )
            },
            bridge: bridge.map { AnalysisReport.Bridge($0, start: start) },
            connections: connections.all.isEmpty ? nil : connections.all,
            examined: examined(diagnosis),
            timeline: timeline(diagnosis, with: surroundings),
            quotes: quotes.map { line($0, diagnosis) }
        )
    }

    private func node(
        _ node: UInt32,
        _ activity: NodeDirectory.Activity,
        _ holding: TokenWatch.Holding?,
        _ diagnosis: Diagnosis
    ) -> AnalysisReport.Node {
        let passes = tokens.passes[node]
        let sender = messages.senders[node]
        let hasHeld = (holding?.count ?? 0) > 0
        return AnalysisReport.Node(
            node: node,
            addresses: (nodes.addresses[node] ?? []).map(\.description),
            packets: activity.packets,
            bytes: activity.bytes,
            tokens: passes?.count ?? 0,
            tokenHeldMean: hasHeld ? holding.map { Double($0.total) / Double($0.count) / 1e9 } : nil,
            tokenHeldLongest: hasHeld ? holding.map { Double($0.longest) / 1e9 } : nil,
            tokenHeldFrames: hasHeld ? holding.map { [$0.longestFrames.from, $0.longestFrames.to] } : nil,
            tokensRepeated: passes?.repetitions ?? 0,
            messages: sender?.messages ?? 0,
            messageBytes: sender?.bytes ?? 0,
            retransmitted: sender?.retransmissions ?? 0,
            requested: passes?.requests ?? 0,
            isQuorate: diagnosis.ledger.rings.isEmpty
                ? quorum.states[node]?.isQuorate : diagnosis.quorumVerdicts[.node(node)]
        )
    }

    /// The membership from a given time on, for any protocol.
    struct MembershipEntry {
        var moment: Moment
        var ring: String
        var id: RingID?
        var members: [UInt32]
        var joined: [UInt32]
        var left: [UInt32]
        /// The members that have this view, if not all do.
        var holders: [UInt32]?
        /// Since when and how each departed node was missing. Nodes that were present throughout have no entry.
        var absences: [UInt32: (since: Int64, how: MemberLanes.Absence)] = [:]
    }

    func memberships(_ diagnosis: Diagnosis) -> [MembershipEntry] {
        var result: [MembershipEntry] = []
        if let first = membership.first {
            // knet's pings reveal the members whose token hops are not in the capture.
            let pinged = Set(diagnosis.roster.members.compactMap(\.node))
            let isComplete = membership.changes.all.isEmpty && rotations.ringSize == pinged.count
            let members = (isComplete ? pinged : first.members).sorted()
            result.append(
                MembershipEntry(
                    moment: first.packets.first,
                    ring: "\(first.id)",
                    id: first.id,
                    members: members,
                    joined: [],
                    left: []
                )
            )
        }
        for change in membership.changes.all {
            result.append(
                MembershipEntry(
                    moment: change.moment,
                    ring: "\(change.ring)",
                    id: change.ring,
                    members: change.members,
                    joined: change.joined,
                    left: change.departures.map(\.node),
                    absences: Dictionary(change.departures.map { ($0.node, absence($0, change)) }) { first, _ in first }
                )
            )
        }
        for view in diagnosis.ledger.rings
        where view.isLogged && view.isAgreed && view.members.allSatisfy({ $0.node != nil }) {
            let left = view.left.compactMap(\.node)
            result.append(
                MembershipEntry(
                    moment: view.moment,
                    ring: view.id?.description ?? "?",
                    id: view.id,
                    members: view.members.compactMap(\.node),
                    joined: view.joined.compactMap(\.node),
                    left: left,
                    absences: Dictionary(left.map { ($0, (view.moment.time, .silent)) }) { first, _ in first }
                )
            )
        }
        // The recording can end before the remaining members confirm a departure.
        if let last = legacy.views.last {
            let late = legacy.departures.filter {
                $0.moment.frame > last.moment.frame && last.members.contains($0.node)
            }
            if let moment = late.last?.moment {
                let gone: Set<UInt32> = Set(late.map { $0.node })
                let members: [UInt32] = last.members.filter { !gone.contains($0) }
                result.append(
                    MembershipEntry(moment: moment, ring: "?", members: members, joined: [], left: gone.sorted())
                )
            }
        }
        for view in legacy.views {
            let members = Set(view.members)
            let before = Set(view.previous)
            result.append(
                MembershipEntry(
                    moment: view.moment,
                    ring: "\(view.generation)",
                    members: view.members,
                    joined: members.subtracting(before).sorted(),
                    left: before.subtracting(members).sorted(),
                    holders: view.holders.sorted(),
                    absences: absences(of: before.subtracting(members), before: view.moment)
                )
            )
        }
        return result.sorted { ($0.moment.time, $0.moment.frame, $0.ring) < ($1.moment.time, $1.moment.frame, $1.ring) }
    }

    private func absence(
        _ departure: MembershipWatch.Departure,
        _ change: MembershipWatch.Change
    ) -> (since: Int64, how: MemberLanes.Absence) {
        if let leave = departure.leave { return (leave.time, .left) }
        if departure.wasHeardMeanwhile { return ((change.gathering ?? change.moment).time, .cutOff) }
        return (departure.lastPacket?.time ?? change.moment.time, .silent)
    }

    /// The nodes among `nodes` that were really gone. A node that was only declared dead still sends HELLO every five
    /// seconds.
    private func absences(of nodes: Set<UInt32>, before moment: Moment) -> [UInt32: (
        since: Int64, how: MemberLanes.Absence
    )] {
        var result: [UInt32: (since: Int64, how: MemberLanes.Absence)] = [:]
        for departure in legacy.departures where nodes.contains(departure.node) && departure.moment.time <= moment.time
        {
            let isOwn = departure.by == departure.node
            if !isOwn, let sign = departure.comeback, sign.time - departure.moment.time < Threshold.falseDeparture {
                result[departure.node] = nil
                continue
            }
            result[departure.node] = (
                (isOwn ? nil : departure.lastPacket?.time) ?? departure.moment.time, isOwn ? .left : .silent
            )
        }
        return result
    }

    func sortedLinks(_ roster: Roster) -> [(key: TrafficWatch.Route, value: LinkWatch.Counts)] {
        func order(_ route: TrafficWatch.Route) -> (Int, Host, IPAddress) {
            (roster.link(of: route.source), roster[route.source], route.destination)
        }
        return usableLinks(roster).sorted { order($0.key) < order($1.key) }
    }
}

private enum Threshold {
    /// A cman member that sends within this time of being reported dead was never away: it sends HELLO every 5 s.
    static let falseDeparture = 6 * Span.second
}
