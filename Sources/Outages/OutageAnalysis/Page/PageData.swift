import ClusterLogs
import Dissection
import OutageLedger
import OutageViews
import Reporting
import TotemWire
import WireFormat

/// The numbers that a page's script draws, as JSON. Times are seconds since the first frame.
struct PageData {
    let analysis: CaptureAnalysis
    let diagnosis: Diagnosis
    let report: AnalysisReport
    /// How many packets and columns a sequence diagram has at most.
    let packets: Int
    let columns: Int

    private var start: Int64 { diagnosis.ledger.start.time }
    private var end: Int64 { diagnosis.ledger.end.time }
    /// Columns and lists of members have no room for names.
    private var wording: Wording {
        var wording = diagnosis.wording
        wording.showsNames = false
        return wording
    }

    var json: String {
        let parts = [
            ("start", "\(Double(start / 1000) / 1e6)"), ("duration", seconds(end)), ("findings", findings),
            ("stalls", stalls),
            ("members", members), ("history", history), ("links", links), ("diagram", diagram),
            ("fences", fences), ("resources", resources),
            ("zone", analysis.usesLocalTime ? "\(Wording.zoneOffset(at: start))" : "null"),
        ]
        return Self.object(parts)
    }

    private static func object(_ parts: [(String, String)]) -> String {
        "{" + parts.map { "\"\($0)\":\($1)" }.joined(separator: ",") + "}"
    }

    private static func list(_ parts: [String]) -> String { "[" + parts.joined(separator: ",") + "]" }

    /// A time as seconds since the first frame.
    private func seconds(_ time: Int64) -> String { Self.seconds(time - start) }

    private static func seconds(_ duration: Int64) -> String {
        let microseconds = max(0, duration / 1000)
        guard microseconds > 0 else { return "0" }
        let rest = String(microseconds % 1_000_000)
        return "\(microseconds / 1_000_000)." + String(repeating: "0", count: 6 - rest.count) + rest
    }

    private func name(_ node: UInt32) -> String {
        PageText.json(diagnosis.roster.names[.node(node)]?.visible ?? wording.node(node))
    }

    private var findings: String {
        Self.list(
            report.findings.filter { $0.severity != "notice" }.prefix(20).map {
                Self.list([
                    PageText.json($0.severity), "\(max(0, $0.at))", Self.list($0.frames.map(\.description)),
                    "\(max(0, $0.end))",
                ])
            }
        )
    }

    /// The intervals in which the token stalled.
    private var stalls: String {
        Self.list(
            analysis.rotations.stalls.prefix(2000).map { Self.list([seconds($0.from.time), seconds($0.to.time)]) }
        )
    }

    // MARK: Fences and resources

    private func name(of host: Host) -> String {
        host.node.map(name) ?? PageText.json(diagnosis.roster.shortName(of: host).visible)
    }

    /// The target, time and success of each fence.
    private var fences: String {
        let known = diagnosis.ledger.fences.filter { $0.reset != nil || $0.failure != nil }
        return Self.list(
            known.prefix(2000).map {
                Self.list([name(of: $0.target), seconds($0.reset ?? $0.begin), "\($0.reset != nil)"])
            }
        )
    }

    /// A lane for each resource that was down: where it ran, and when it did not.
    private var resources: String {
        let history = diagnosis.resources
        let outages = Dictionary(grouping: history.outages.filter { !$0.isOfInstance }, by: \.resource)
        let runs = Dictionary(grouping: history.runs, by: \.resource)
        let lanes = outages.sorted { $0.key < $1.key }.prefix(columns).map { resource, outages in
            // The runs of a clone overlap. Those of its promoted role lie between its outages.
            var spans: [String] = []
            var from =
                runs[resource]?.first { $0.host == outages[0].host }?.from.flatMap {
                    $0 < outages[0].from.time ? $0 : nil
                } ?? start
            for outage in outages.prefix(1000) {
                spans.append(Self.list([seconds(from), seconds(outage.from.time), name(of: outage.host)]))
                from = outage.end?.time ?? end
                spans.append(Self.list([seconds(outage.from.time), seconds(from), "null"]))
            }
            if outages.count <= 1000, let last = outages.last?.end {
                spans.append(Self.list([seconds(from), seconds(end), name(of: diagnosis.roster[last])]))
            }
            return Self.list([PageText.json(resource.visible), Self.list(spans)])
        }
        return Self.object([("lanes", Self.list(lanes)), ("omitted", "\(outages.count - lanes.count)")])
    }

    // MARK: Members

    private var members: String {
        let entries = analysis.memberships(diagnosis)
        let lanes = MemberLanes(entries, end: end)
        let rings = lanes.rings.map { ring in
            Self.list([PageText.json(ring.name), PageText.json(wording.set(ring.members)), ring.isPart ? "1" : "0"])
        }
        let rows = lanes.lanes.map { node, spans in
            let list = spans.map { span in
                Self.list([
                    seconds(span.from), seconds(span.to), "\(span.ring ?? -1 - span.absence.rawValue)", "\(span.count)",
                ])
            }
            return Self.list([name(node), Self.list(list)])
        }
        return Self.object([
            ("rings", Self.list(rings)), ("lanes", Self.list(rows)), ("merged", "\(lanes.merged)"),
            ("omitted", "\(entries.count - lanes.rings.count)"),
        ])
    }

    // MARK: Token and messages

    private var history: String {
        guard let history = analysis.history else { return "null" }
        func sent(_ cells: [ActivityHistory.Cell]) -> String {
            Self.list(
                cells.enumerated().filter { $0.element.messages + $0.element.repetitions > 0 }.map { index, cell in
                    Self.list(["\(index)", "\(cell.messages)", "\(cell.bytes)", "\(cell.repetitions)"])
                }
            )
        }
        let holds = Dictionary(grouping: analysis.holdViews(diagnosis.roster), by: \.node).mapValues {
            ActivityHistory.merged($0.compactMap { history.holds[$0] })
        }
        let nodes = Set(history.nodes.keys).union(holds.keys).sorted()
        return Self.object([
            ("step", Self.seconds(history.width)), ("rotation", Self.longest(history.ring)),
            ("held", Self.list(nodes.map { Self.list([name($0), Self.longest(holds[$0] ?? [])]) })),
            ("sent", Self.list(nodes.map { Self.list([name($0), sent(history.nodes[$0] ?? [])]) })),
            ("omitted", "\(history.omittedNodes.count)"),
        ])
    }

    // MARK: Links

    /// For each link its round trips and the times without an answer. Where there are too many, those with trouble come
    /// first.
    private var links: String {
        let roster = diagnosis.roster
        func label(_ address: IPAddress) -> String {
            roster[address].node.map(wording.number) ?? ".\(address.networkBytes.last ?? 0)"
        }
        let all = analysis.sortedLinks(roster).map { route, counts in
            (
                route: route, counts: counts,
                silences: counts.silences.filter { $0.pings.count >= PacketContacts.silentPings }
            )
        }
        let views = analysis.linkViews(roster)
        let worst = all.indices.sorted {
            (all[$0].silences.count, all[$0].counts.longest) > (all[$1].silences.count, all[$1].counts.longest)
        }
        let rows = worst.prefix(columns).sorted().map { index in
            let (route, _, silences) = all[index]
            let timed = [views[route]].compactMap { $0 }.filter(roster.showsRoundTrip)
            let cells = ActivityHistory.merged(timed.compactMap { analysis.history?.links[$0] })
            return Self.list([
                PageText.json("\(label(route.source))→\(label(route.destination)) #\(roster.link(of: route.source))"),
                Self.longest(cells),
                Self.list(
                    silences.prefix(200).map {
                        Self.list([seconds($0.pings.first.time), seconds($0.end?.time ?? end)])
                    }
                ),
            ])
        }
        return Self.object([("rows", Self.list(rows)), ("omitted", "\(all.count - rows.count)")])
    }

    private static func longest(_ cells: [ActivityHistory.Cell]) -> String {
        list(
            cells.enumerated().filter { $0.element.longestHolding > 0 }.map { index, cell in
                list(["\(index)", seconds(cell.longestHolding), "\(cell.frame)"])
            }
        )
    }

    // MARK: Packets

    private var diagram: String {
        guard let excerpt = analysis.excerpt else { return "null" }
        let entries = excerpt.selection(around: report.findings.flatMap(\.frames), limit: packets)
        var columns = SequenceColumns(limit: columns)
        columns.add(entries.map { ($0.source, $0.destination) }, analysis.nodes)
        var messages: [String: Int] = [:]
        var names: [String] = []
        var last = entries.first.map { $0.number - 1 } ?? 0
        let rows = entries.map { entry in
            let marks = (entry.isRemarkable ? 1 : 0) + (entry.isRepeated ? 2 : 0) + (entry.number == last + 1 ? 0 : 4)
            last = entry.number
            let message = entry.message.description
            if messages[message] == nil {
                messages[message] = names.count
                names.append(PageText.json(message))
            }
            return Self.list([
                "\(entry.moment.frame)", seconds(entry.moment.time), "\(columns.place(of: entry.source) ?? -1)",
                "\(columns.place(of: entry.destination) ?? -1)", "\(messages[message] ?? 0)",
                "\(marks)", PageText.json(excerpt.detail(of: entry)),
            ])
        }
        return Self.object([
            ("columns", Self.list(columns.titles(wording).map(PageText.json))), ("messages", Self.list(names)),
            ("packets", Self.list(rows)), ("total", "\(excerpt.count)"),
            // The shortest pause, in seconds, that gets a line of its own. Legacy cman sends a packet every five
            // seconds.
            ("pause", analysis.tokens.count > 0 ? "0.5" : "6"),
        ])
    }
}
