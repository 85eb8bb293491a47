import OutageLedger
import OutageViews
import Reporting
import WireFormat

extension AnalysisReport {
    /// A host, by all that is known of it.
    public struct Party: Encodable, Sendable {
        public var node: UInt32?
        public var address: String?
        public var name: String?
    }

    /// What one capture or log shows about two hosts for some time.
    public struct Contact: Encodable, Sendable {
        public var from: Party
        public var to: Party
        /// Nil if it holds for the pair as a whole.
        public var link: Int?
        /// `worked` in both directions, `arrived` or `lost` in one, or `failed`.
        public var state: String
        public var at: Double
        public var until: Double
        public var summary: String
        /// `FILE:LINE` or `frame NUMBER`.
        public var source: String?
    }

    /// Something that happened to one node.
    public struct Event: Encodable, Sendable {
        public var host: Party
        /// `started`, `stopped`, `crashed`, `paused`, `fenced`, ...
        public var kind: String
        public var at: Double
        /// The last sign of the daemon, for what was noticed only afterwards.
        public var earliest: Double?
        public var until: Double?
        public var summary: String
        public var source: String?
    }

    /// A row of the table that a report begins with.
    struct Row: Sendable {
        var from: String
        var until: String
        var hosts: String
        var fact: String
        var source: String
    }

    var contactsTable: TitledTable? {
        guard !rows.value.isEmpty else { return nil }
        var table = TextTable(["from", "until", "who", "what the input shows", "source"], numbers: [])
        for row in rows.value { table.add([row.from, row.until, row.hosts, row.fact, row.source]) }
        let zone = hasTimes ? ", in \(localStart == nil ? "UTC" : "local time")" : ""
        return TitledTable(title: "Who reached whom\(zone)", table: table, remark: rowsRemark.value)
    }
}

/// A part of a report that only the text and the page have.
struct Unencoded<Value: Sendable>: Sendable {
    var value: Value
}

extension Unencoded: Encodable {
    func encode(to encoder: any Encoder) {}
}

extension KeyedEncodingContainer {
    mutating func encode<Value>(_ value: Unencoded<Value>, forKey key: Key) {}
}

/// Words the ledger for a report.
struct LedgerReport {
    let analysis: CaptureAnalysis
    let diagnosis: Diagnosis

    private var ledger: Ledger { diagnosis.ledger }

    /// The text has no more rows than this: those nearest to the worst finding.
    private static let rowLimit = 14

    private func seconds(_ time: Int64) -> Double { Double(time - ledger.start.time) / 1e9 }

    private func party(_ host: Host) -> AnalysisReport.Party {
        var party = AnalysisReport.Party(node: host.node, name: diagnosis.roster.names[host]?.visible)
        party.address = diagnosis.roster.addresses[host]?.first?.description
        if case .name(let name) = host { party.name = name.visible }
        return party
    }

    var contacts: [AnalysisReport.Contact] {
        // Where a contact worked, that packets arrived is no news.
        ledger.contacts.filter { contact in
            contact.state != .arrived || ledger.transport != .knet
                || ledger.contacts(of: contact.pair, contact.since.time, contact.until).contains(
                    where: \.state.isFailure
                )
        }.map {
            AnalysisReport.Contact(
                from: party($0.from),
                to: party($0.to),
                link: $0.link,
                state: $0.state.isFailure && $0.state != .lost ? "failed" : "\($0.state)",
                at: seconds($0.since.time),
                until: seconds($0.until),
                summary: diagnosis.wording.phrase($0),
                source: $0.since.source?.text
            )
        }
    }

    var events: [AnalysisReport.Event] {
        ledger.events.map { event in
            AnalysisReport.Event(
                host: party(event.host),
                kind: event.kind.rawValue,
                at: seconds(event.time),
                earliest: event.earliest.flatMap { $0 < event.time ? seconds($0) : nil },
                until: event.until.map(seconds),
                summary: event.text,
                source: event.sighting.source?.text
            )
        }
    }

    // MARK: The table

    private struct Entry {
        var from: Int64
        /// Nil for an event.
        var until: Int64?
        var isOpen = false
        var pairs: Set<Pair> = []
        var hosts: [Host] = []
        var fact: String
        var source: Citation?
    }

    /// Pairs that share their state and their times are one row.
    var rows: (rows: [AnalysisReport.Row], remark: String?) {
        guard diagnosis.bridge == nil else { return ([], nil) }
        var wording = diagnosis.wording
        wording.showsNames = false
        let entries = (merged(working + failing) + happenings).sorted { ($0.from, $0.fact) < ($1.from, $1.fact) }
        let focus = diagnosis.incidents.first { $0.severity != .notice }?.time ?? ledger.end.time
        func distance(_ entry: Entry) -> Int64 { max(0, entry.from - focus, 4 * (focus - (entry.until ?? entry.from))) }
        let shown = entries.indices.sorted { (distance(entries[$0]), $0) < (distance(entries[$1]), $1) }.prefix(
            Self.rowLimit
        ).sorted().map { entries[$0] }
        let spansDays = (shown.last?.from ?? 0) - (shown.first?.from ?? 0) > 12 * 3600 * Span.second
        func clock(_ time: Int64) -> String {
            String(AnalysisReport.clock(analysis.local(time) ?? analysis.utc(time), withDate: spansDays).dropLast(2))
        }
        let all = ledger.members.count * (ledger.members.count - 1) / 2
        let rows = shown.map { entry in
            AnalysisReport.Row(
                from: clock(entry.from),
                until: entry.isOpen ? "the end" : entry.until.map(clock) ?? "",
                hosts: entry.pairs.isEmpty
                    ? wording.hosts(entry.hosts)
                    : entry.pairs.count == all && all > 1 ? "all pairs" : Self.label(entry.pairs, wording),
                fact: entry.fact,
                source: entry.source.map { AnalysisReport.short($0.text) } ?? ""
            )
        }
        let seen = Set(ledger.pairs)
        let hosts = ledger.members.filter { !$0.isName }.sorted().prefix(64)
        let unseen = Set(hosts.flatMap { one in hosts.filter { one < $0 }.map { Pair(one, $0) } }).subtracting(seen)
        let remarks = [
            unseen.isEmpty || seen.isEmpty ? nil : "not seen: \(Self.label(unseen, wording))",
            entries.count > shown.count
                ? "and \(entries.count - shown.count) more rows (`--json` has all contacts and events)" : nil,
        ].compactMap { $0 }
        return (rows, remarks.isEmpty ? nil : remarks.joined(separator: "; "))
    }

    /// `1-2`, `3-1,2` or `1,2-3 4-5`.
    private static func label(_ pairs: Set<Pair>, _ wording: Wording) -> String {
        func short(_ host: Host) -> String { host.node.map(wording.number) ?? wording.host(host) }
        var rest = pairs
        var parts: [String] = []
        while let first = rest.min(), parts.count < 4 {
            let hub =
                first.hosts.max { one, other in
                    (rest.count { $0.has(one) }, other) < (rest.count { $0.has(other) }, one)
                } ?? first.low
            let peers = rest.filter { $0.has(hub) }.flatMap(\.hosts).filter { $0 != hub }.sorted()
            parts.append(
                "\(short(hub)) with \(peers.count > 6 ? "\(peers.count) nodes" : peers.map(short).joined(separator: ","))"
            )
            rest = rest.filter { !$0.has(hub) }
        }
        return parts.joined(separator: "; ") + (rest.isEmpty ? "" : "; and \(rest.count) more pairs")
    }

    private var working: [Entry] {
        let state: Contact.State = ledger.contacts.contains { $0.state == .worked } ? .worked : .arrived
        let breaks = Dictionary(grouping: ledger.breaks.filter { $0.link == nil }, by: \.pair)
        return Dictionary(grouping: ledger.contacts.filter { $0.state == state }, by: \.pair).flatMap {
            pair,
            contacts -> [Entry] in
            let cuts = (breaks[pair] ?? []).map { (from: $0.onset, until: $0.until) }
            var entries: [Entry] = []
            for contact in contacts.flatMap({ $0.outside(cuts) }).sorted(by: { $0.since.time < $1.since.time })
            where contact.until > contact.since.time {
                if let last = entries.last?.until, contact.since.time - last <= ledger.timeouts.idleRotation,
                    cuts.from(last, by: \.from).first?.from ?? .max > contact.since.time
                {
                    entries[entries.count - 1].until = max(last, contact.until)
                } else {
                    entries.append(
                        Entry(
                            from: contact.since.time,
                            until: contact.until,
                            pairs: [pair],
                            fact: state == .worked ? "contact" : "packets arrive",
                            source: contact.since.source
                        )
                    )
                }
            }
            return entries.filter { ($0.until ?? 0) - $0.from >= Span.second }
        }
    }

    private var failing: [Entry] {
        let total = Dictionary(grouping: ledger.breaks.filter { $0.link == nil }, by: \.pair)
        return ledger.breaks.filter { own in
            own.link == nil
                || total[own.pair]?.from(own.since - ledger.timeouts.together, by: \.since).first?.since ?? .max > own
                    .since + ledger.timeouts.together
        }.map { own in
            let after = own.since + DaemonTime.reaction
            let arriving = Set(
                ledger.contacts(of: own.pair, after, max(after, own.until - ledger.timeouts.linksUp)).filter {
                    $0.state == .arrived && $0.link == own.link && $0.since.time <= after
                        && ledger.ran($0.to, after, max(after, own.until - ledger.timeouts.linksUp))
                }.map(\.from)
            )
            let direction =
                arriving.isEmpty
                ? "" : arriving.count == 2 ? ", although packets arrive" : ", although packets arrive in one direction"
            return Entry(
                from: own.since,
                until: own.until,
                isOpen: own.isOpen,
                pairs: [own.pair],
                fact: "no contact\(own.link.map { " on link \($0)" } ?? "")\(direction)",
                source: own.contacts[0].since.source
            )
        }
    }

    private func merged(_ entries: [Entry]) -> [Entry] {
        var result: [Entry] = []
        for entry in entries.sorted(by: {
            ($0.from, $0.pairs.min()?.low, $0.pairs.min()?.high).0
                < ($1.from, $1.pairs.min()?.low, $1.pairs.min()?.high).0
                || $0.from == $1.from && $0.pairs.sorted().lexicographicallyPrecedes($1.pairs.sorted())
        }) {
            let same = result.indices.suffix(64).last {
                let other = result[$0]
                let tolerance = ledger.timeouts.together / 2
                return other.fact == entry.fact && other.isOpen == entry.isOpen && entry.from - other.from <= tolerance
                    && (entry.isOpen || abs((other.until ?? 0) - (entry.until ?? 0)) <= tolerance)
            }
            if let same { result[same].pairs.formUnion(entry.pairs) } else { result.append(entry) }
        }
        return result
    }

    private var happenings: [Entry] {
        var entries: [Entry] = []
        var latest: [[AnyHashable]: Int64] = [:]
        func add(_ fact: String, of hosts: [Host], _ sighting: Sighting, until: Int64? = nil) {
            // Several sources report one event.
            let fresh = hosts.filter {
                latest.updateValue(sighting.time, forKey: [fact, $0]).map { sighting.time - $0 > DaemonTime.stop }
                    ?? true
            }
            guard !fresh.isEmpty else { return }
            if until == nil,
                let index = entries.indices.suffix(8).last(where: {
                    entries[$0].fact == fact && sighting.time - entries[$0].from <= DaemonTime.stop
                })
            {
                entries[index].hosts = (entries[index].hosts + fresh).sorted()
            } else {
                entries.append(
                    Entry(from: sighting.time, until: until, hosts: fresh, fact: fact, source: sighting.source)
                )
            }
        }
        for event in ledger.events where event.kind != .joined {
            add(event.kind.phrase, of: [event.host], event.sighting, until: event.kind == .fenced ? nil : event.until)
        }
        var wording = diagnosis.wording
        wording.showsNames = false
        for ring in ledger.rings where ring.members.count > 1 || !ring.left.isEmpty {
            // Rings that follow each other closely have different members, so only the reports of one are merged.
            let fact = ring.left.isEmpty ? "formed a ring" : "went on without \(wording.hosts(ring.left))"
            let (members, time) = (ring.members.sorted(), ring.sighting.time)
            guard latest.updateValue(time, forKey: [fact, members]).map({ time - $0 > DaemonTime.stop }) ?? true else {
                continue
            }
            entries.append(Entry(from: time, until: nil, hosts: members, fact: fact, source: ring.sighting.source))
        }
        return entries
    }
}

extension NodeEvent.Kind {
    fileprivate var phrase: String {
        switch self {
        case .portClosed, .portFoundClosed, .portClosedLate: "port closed"
        case .recordingEnded: "its capture ends"
        case .fellSilent: "sends nothing"
        default: rawValue.replacing("-", with: " ")
        }
    }
}
