import Dissection
import Reporting

import struct Dissection.TextTable

extension AnalysisReport {
    /// Without `listsAllLines`, the text has at most `lineLimit` log lines, from `margin` seconds around each incident.
    private static let lineLimit = 200
    private static let margin = 30.0

    /// Appends the text report: end states, findings, log lines, and then tables of members, nodes, links, groups and
    /// capture points.
    public func append(to text: inout TextBuffer, listsAllLines: Bool = false) {
        for line in origin { text.append("\(line)\n") }
        endTable?.append(to: &text)
        if isCalm { text.append("\n\(calm).\n") }
        for (index, finding) in findings.enumerated() {
            text.append("\n\(index + 1). \(finding.severity): \(finding.summary)\n")
            if let outcome = finding.outcome { text.append("   outcome: \(outcome)\n") }
            text.append("   \(finding.when)")
            text.append(
                finding.frames.isEmpty ? "\n" : "; frames \(finding.frames.map(\.description).joined(separator: " "))\n"
            )
            for detail in finding.details { text.append("   - \(detail)\n") }
            if !finding.consequences.isEmpty { text.append("   course:\n") }
            for effect in finding.consequences { text.append("   - \(effect.line)\n") }
            if finding.rules?.isEmpty == false { text.append("   reasoning:\n") }
            for rule in finding.rules ?? [] { text.append("   - \(rule.rule): \(rule.reason)\n") }
            if finding.advice != "nothing" { text.append("   what to do: \(finding.advice)\n") }
        }
        for (title, lines) in endLists { text.append("\n\(title)\n" + lines.map { "- \($0)\n" }.joined()) }
        appendLines(
            listsAllLines ? timeline : linesAroundIncidents(limit: Self.lineLimit),
            isAll: listsAllLines,
            to: &text
        )
        for table in tables { table?.append(to: &text) }
    }

    /// The lines of the worst incidents, in order of time.
    func linesAroundIncidents(limit: Int) -> [Line] {
        var chosen: Set<Int> = []
        for finding in findings.prefix(limit) where finding.severity != "notice" {
            let from = Int64((finding.at - Self.margin) * 1000)
            let near = timeline.from(from) { Int64($0.at * 1000) }.prefix(limit - chosen.count)
            chosen.formUnion(near.prefix { $0.at <= finding.end + Self.margin }.indices)
        }
        return chosen.sorted().map { timeline[$0] }
    }

    private func appendLines(_ lines: [Line], isAll: Bool, to text: inout TextBuffer) {
        guard !lines.isEmpty else { return isAll ? text.append("\nNo log line passes the filter.\n") : () }
        text.append("\nLog lines of all nodes, in \(localStart == nil ? "UTC" : "local time")\n")
        let width = lines.map(\.node.count).max() ?? 0
        for line in lines {
            let node = line.node + String(repeating: " ", count: width - line.node.count)
            text.append(
                "\(Self.clock(line.localTime ?? line.time, withDate: true))  \(node)  \(line.text)  (\(line.source))\n"
            )
        }
        if lines.count < timeline.count { text.append("`--timeline` lists all \(timeline.count) lines\n") }
    }

    /// `13:28:11.209` or `2026-12-27 13:28:11.209`, from a time in the form of ISO 8601.
    static func clock(_ time: String, withDate: Bool = false) -> String {
        (withDate ? "\(time.prefix(10)) " : "") + time.dropFirst(11).prefix(12)
    }

    /// Describes the input, and where it was captured.
    var origin: [String] {
        let span = "in \(Wording.decimal(duration, digits: 3)) s from \(localStart ?? start)"
        var lines = files.isEmpty ? [] : [(["\(packets) packets \(span)"] + dialects).joined(separator: ", ")]
        for place in vantage {
            let host = place.node.map { "node \($0)" } ?? place.addresses.joined(separator: ", ")
            if place.kind == "node" {
                lines.append(
                    "\(Wording.text(Array(place.file.utf8))) was recorded on \(host), "
                        + "and shows only that host's traffic"
                )
            }
        }
        if !logs.isEmpty || files.isEmpty {
            lines.append(Phrase.count(logs.count, "log file") + (files.isEmpty ? " \(span)" : ""))
        }
        lines += examined?.sentences ?? []
        return lines
    }

    var isCalm: Bool { findings.allSatisfy { $0.severity == "notice" } }

    /// Describes what was examined, and what could not be.
    var calm: String {
        guard !findings.contains(where: { $0.kind == "no-cluster" }) else {
            return end.errors.isEmpty
                ? "The input shows nothing about the cluster" : "Cannot tell: no rule knows the errors below"
        }
        guard end.verdict == .good else {
            let unknown = (end.nodes + end.services).filter { $0.state == "\(EndState.unknown)" }.map(\.name)
            let gap =
                unknown.isEmpty
                ? "the cluster after its last error" : Phrase.list(Array(unknown.prefix(Incident.listLimit)))
            return "Cannot tell: no fault was recognised, but the input does not show the state of \(gap)"
        }
        let subjects = end.services.isEmpty ? "node" : "node and service"
        return "Nothing is wrong as far as these \(files.isEmpty ? "logs" : "packets") tell: each \(subjects) runs, "
            + "or was stopped on purpose"
            + (end.services.isEmpty ? ". Not checked: services, of which the input shows none" : "")
    }

    /// A table with its title and the text below it.
    struct TitledTable {
        var title: String
        var table: TextTable
        var remark: String?

        func append(to text: inout TextBuffer) {
            text.append("\n\(title)\n")
            table.append(to: &text)
            if let remark { text.append("\(remark)\n") }
        }
    }

    /// The tables of the report.
    var tables: [TitledTable?] {
        [membersTable(withLoggedIDs: true), nodesTable, linksTable, groupsTable, placesTable]
    }

    func membersTable(withLoggedIDs: Bool) -> TitledTable? {
        guard !members.isEmpty else { return nil }
        let columns = withLoggedIDs && members.contains { $0.ringInLogs != nil } ? 7 : 6
        var table = TextTable(
            Array(["at", "frame", "ring", "members", "joined", "left", "logged as"].prefix(columns)),
            numbers: [0, 1]
        )
        for entry in members {
            let row = [
                Wording.decimal(entry.at, digits: 3), "\(entry.frame)", entry.ring, Self.list(entry.members),
                Self.list(entry.joined),
                Self.list(entry.left), entry.ringInLogs ?? "",
            ]
            table.add(Array(row.prefix(columns)))
        }
        return TitledTable(title: "Members, in seconds since the first frame", table: table)
    }

    var nodesTable: TitledTable? {
        guard !nodes.isEmpty else { return nil }
        var table = TextTable(
            [
                "node", "packets", "tokens", "held mean ms", "longest ms", "frames", "sent again", "messages", "bytes",
                "sent again",
                "asked for",
                "quorate",
            ],
            numbers: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
        )
        for node in nodes {
            table.add([
                "\(node.node)", "\(node.packets)", "\(node.tokens)", Self.milliseconds(node.tokenHeldMean),
                Self.milliseconds(node.tokenHeldLongest),
                (node.tokenHeldFrames ?? []).map(\.description).joined(separator: "-"),
                "\(node.tokensRepeated)", "\(node.messages)", "\(node.messageBytes)", "\(node.retransmitted)",
                "\(node.requested)",
                node.isQuorate.map { $0 ? "yes" : "no" } ?? "",
            ])
        }
        var remark: String?
        if let rotationMean, let rotationLongest {
            let mean = Self.milliseconds(rotationMean)
            let longest = Self.milliseconds(rotationLongest)
            remark = "the token came round every \(mean) ms, at most after \(longest) ms"
        }
        return TitledTable(title: "Nodes: the token, and messages of the ring", table: table, remark: remark)
    }

    var linksTable: TitledTable? {
        guard !links.isEmpty else { return nil }
        var table = TextTable(
            ["link", "from", "to", "pings", "pongs", "mean ms", "longest ms", "frame"],
            numbers: [0, 1, 2, 3, 4, 5, 6, 7]
        )
        for link in links {
            table.add([
                "\(link.link)", "\(link.from)", link.to, "\(link.pings)", "\(link.pongs)",
                Self.milliseconds(link.roundTripMean),
                Self.milliseconds(link.roundTripLongest), link.longestFrame.map(\.description) ?? "",
            ])
        }
        return TitledTable(title: "Links of knet, from ping to pong", table: table)
    }

    var groupsTable: TitledTable? {
        guard !groups.isEmpty else { return nil }
        var table = TextTable(["node", "messages", "bytes", "joins", "leaves", "group"], numbers: [0, 1, 2, 3, 4])
        for group in groups.prefix(20) {
            table.add([
                "\(group.node)", "\(group.messages)", "\(group.bytes)", "\(group.joins)", "\(group.leaves)",
                group.group,
            ])
        }
        let remark = groups.count > 20 ? "and \(groups.count - 20) more (`--json` has all)" : nil
        return TitledTable(title: "Process groups", table: table, remark: remark)
    }

    var placesTable: TitledTable? {
        guard !places.isEmpty else { return nil }
        var table = TextTable(
            ["sent", "lost", "shortest ms", "longest ms", "frame", "from", "to", "missing in"],
            numbers: [0, 1, 2, 3, 4]
        )
        for place in places {
            table.add([
                "\(place.sent)", "\(place.lost)", Self.milliseconds(place.delayShortest),
                Self.milliseconds(place.delayLongest),
                place.longestFrame.map(\.description) ?? "", place.source, place.destination,
                Wording.text(Array(place.to.utf8)),
            ])
        }
        return TitledTable(title: "Between the recorded places", table: table)
    }

    private static func list(_ nodes: [UInt32]) -> String { nodes.map(\.description).joined(separator: ",") }

    private static func milliseconds(_ seconds: Double?) -> String {
        seconds.map { Wording.decimal($0 * 1000, digits: 3) } ?? ""
    }
}

extension AnalysisReport.Examined {
    fileprivate var sentences: [String] {
        let counts = [
            (corosyncLines, "corosync"), (pacemakerLines, "Pacemaker"), (watchdogLines, "sbd or a watchdog"),
            (cmanLines, "cman's daemons"), (ringbridgeLines, "Ringbridge"),
            (systemLines, "the kernel and systemd"), (otherLines, "other programs"),
        ]
        let read = Phrase.list(counts.filter { $0.0 > 0 }.map { "\($0.0) of \($0.1)" })
        var sentences = read.isEmpty ? [] : ["lines from \(Phrase.list(hosts)): \(read)"]
        if unknownLines > 0 {
            sentences.append(
                "no rule knows \(unknownLines) of the cluster's lines, "
                    + "of which \(unknownWarnings) are warnings or errors"
            )
        }
        if unreadableLines > 0 {
            sentences.append("lines without a time and a program were skipped (\(unreadableLines))")
        }
        if !missingHosts.isEmpty {
            sentences.append("there is no log of \(Phrase.list(missingHosts, conjunction: "or"))")
        }
        return sentences
    }
}

extension AnalysisReport.Entry {
    var when: String {
        let first = firstAt < at ? "first at \(Wording.decimal(firstAt, digits: 3)) s, " : ""
        return "at \(Wording.decimal(at, digits: 3)) s, \(localTime ?? time)"
            + (count > 1 ? "; \(count) times, \(first)last at \(Wording.decimal(lastAt, digits: 3)) s" : "")
    }

    /// When its chain ends.
    var end: Double { consequences.reduce(at) { max($0, $1.at) } }
}

extension AnalysisReport.Effect {
    var clock: String { AnalysisReport.clock(localTime ?? time) }

    var sentence: String { summary + (count > 1 ? " (\(count) times)" : "") }

    var line: String { "\(clock) \(stage): \(sentence)" + (source.map { " (\($0))" } ?? "") }
}
