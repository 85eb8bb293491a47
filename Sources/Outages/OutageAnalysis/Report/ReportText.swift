import Dissection
import OutageCauses
import OutageLedger
import OutageViews
import Reporting

extension AnalysisReport {
    /// Without `listsAllLines`, the text has at most `lineLimit` log lines, from `margin` seconds around each incident.
    private static let lineLimit = 200
    private static let margin = 30.0
    private static let hostLimit = 8

    /// Appends the text report. The facts come first, and then the worst finding with its lines, and the end
    /// states. The other findings, the log lines, the tables and the remarks on reading the logs follow.
    public func append(to text: inout TextBuffer, listsAllLines: Bool = false) {
        for line in origin { text.append("\(line)\n") }
        factsTable?.append(to: &text)
        if isCalm { text.append("\n\(calm).\n") }
        let findings = numberedFindings
        let quoted = quotedFinding
        let leading = isCalm ? 0 : 1
        if quoted == nil { appendQuotes(indented: "", to: &text) }
        for (index, finding) in findings.enumerated() {
            if index == leading { endTable?.append(to: &text) }
            append(finding, number: index + 1, hasQuotes: index == quoted && !quotes.isEmpty, to: &text)
        }
        if findings.count <= leading { endTable?.append(to: &text) }
        let shown = Set(quotes.map(\.source))
        for (title, lines) in endLists {
            let new = lines.filter { line in title != Self.errorsTitle || !shown.contains { line.hasSuffix("(\($0))") }
            }
            Self.append(list: new, titled: title, to: &text)
        }
        let all = Array(timeline.indices)
        let listed = (listsAllLines ? all : aroundIncidents(all, limit: Self.lineLimit)).map { timeline[$0] }
        // The quotes already hold most of a short excerpt.
        let others = listed.filter { !shown.contains($0.source) }
        let omitsQuoted = !listsAllLines && 2 * others.count <= listed.count
        let title = omitsQuoted ? "Other log lines" : "Log lines"
        appendLines(omitsQuoted ? others : listed, titled: title, isAll: listsAllLines, to: &text)
        for table in tables { table?.append(to: &text) }
        Self.append(list: remarks, titled: Self.remarksTitle, to: &text)
    }

    private func append(_ finding: Entry, number: Int, hasQuotes: Bool, to text: inout TextBuffer) {
        text.append("\n\(number). \(finding.severity): \(finding.summary)\n")
        if let outcome = finding.outcome { text.append("   outcome: \(outcome)\n") }
        let frames = finding.frames.map(\.description).joined(separator: " ")
        if let when = finding.when { text.append("   \(when)\(frames.isEmpty ? "" : "; frames \(frames)")\n") }
        if hasQuotes { appendQuotes(indented: "   ", to: &text) }
        if hasQuotes, !finding.details.isEmpty { text.append("   evidence:\n") }
        for detail in finding.details { text.append("   - \(detail)\n") }
        if !finding.consequences.isEmpty { text.append("   course:\n") }
        for effect in finding.consequences { text.append("   - \(effect.line)\n") }
        if finding.rules?.isEmpty == false { text.append("   reasoning:\n") }
        for rule in finding.rules ?? [] { text.append("   - \(rule.rule): \(rule.reason)\n") }
        if finding.advice != "nothing" { text.append("   what to do: \(finding.advice)\n") }
    }

    private func appendQuotes(indented indent: String, to text: inout TextBuffer) {
        guard !quotes.isEmpty else { return }
        text.append("\(indent)\(quotesTitle):\n")
        for line in quotes {
            let time = Self.clock(line.localTime ?? line.time, withDate: quotedFinding == nil)
            text.append("\(indent)| \(Self.words(time, line.node, line.text, "(\(Self.short(line.source)))"))\n")
        }
    }

    private static func append(list lines: [String], titled title: String, to text: inout TextBuffer) {
        if !lines.isEmpty { text.append("\n\(title)\n" + lines.map { "- \($0)\n" }.joined()) }
    }

    /// The findings without the remarks on reading the logs, which only JSON has among them.
    var numberedFindings: [Entry] { findings.filter { $0.kind != RecordingFindings.remarksKind } }

    /// The index of the numbered finding that `quotes` belong to; nil if they belong to the verdict.
    var quotedFinding: Int? {
        numberedFindings.firstIndex {
            $0.severity != "notice" && ($0.cause != Cause.recording.rawValue || !$0.consequences.isEmpty)
        }
    }

    var quotesTitle: String {
        quotedFinding == nil
            ? "Lines that stand out, quoted without interpretation"
            : "lines of that time, quoted without interpretation"
    }

    static let errorsTitle = "Distinct errors and warnings"
    static let remarksTitle = "Remarks on reading the logs"

    var remarks: [String] {
        (examined?.sentences ?? [])
            + findings.filter { $0.kind == RecordingFindings.remarksKind }.flatMap(\.details)
            .filter { !skipped.contains($0) }
    }

    /// Of these ascending indices into `timeline`, those of the lines around the worst incidents.
    func aroundIncidents(_ indices: [Int], limit: Int) -> [Int] {
        var chosen: Set<Int> = []
        for finding in findings.prefix(limit) where finding.severity != "notice" {
            let from = Int64((finding.at - Self.margin) * 1000)
            let near = indices.from(from) { Int64(timeline[$0].at * 1000) }.prefix(limit - chosen.count)
            chosen.formUnion(near.prefix { timeline[$0].at <= finding.end + Self.margin })
        }
        return chosen.sorted()
    }

    private func appendLines(_ lines: [Line], titled title: String, isAll: Bool, to text: inout TextBuffer) {
        guard !lines.isEmpty else { return isAll ? text.append("\nNo log line passes the filter.\n") : () }
        let zone = localStart == nil ? "UTC" : "local time"
        text.append("\n\(title) of all nodes, in \(hasTimes ? zone : "their order")\n")
        let width = lines.map(\.node.count).max() ?? 0
        for line in lines {
            let node = line.node + String(repeating: " ", count: width - line.node.count)
            let time = Self.clock(line.localTime ?? line.time, withDate: true)
            let mark = line.isQuoted == true ? "| " : ""
            text.append("\(time.isEmpty ? "" : time + "  ")\(node)  \(mark)\(line.text)  (\(line.source))\n")
        }
        if !isAll { text.append("`--timeline` lists all such lines, and every line around a finding\n") }
    }

    /// `13:28:11.209` or `2026-12-27 13:28:11.209`, from a time in the form of ISO 8601.
    static func clock(_ time: String, withDate: Bool = false) -> String {
        words(withDate ? String(time.prefix(10)) : "", String(time.dropFirst(11).prefix(12)))
    }

    /// Joins the parts that are not empty, as a time is in a log without times.
    static func words(_ parts: String...) -> String { parts.filter { !$0.isEmpty }.joined(separator: " ") }

    /// The end of a citation's path.
    static func short(_ source: String) -> String { source.split(separator: "/").suffix(2).joined(separator: "/") }

    var hasTimes: Bool { examined?.hasTimes ?? true }

    /// Describes the input, and where it was captured.
    var origin: [String] {
        let span = "in \(Wording.decimal(duration, digits: 3)) s from \(localStart ?? start)"
        var lines = files.isEmpty ? [] : [(["\(packets) packets \(span)"] + dialects).joined(separator: ", ")]
        let hosts = vantage.filter { $0.kind == "node" }.runs { run, next in
            (run[0].node, run[0].addresses) == (next.node, next.addresses)
        }
        for own in hosts.prefix(Self.hostLimit) {
            let host = own[0].node.map { "node \(label($0))" } ?? own[0].addresses.joined(separator: ", ")
            let file = Wording.text(Array(own[0].file.utf8))
            lines.append(
                own.count == 1
                    ? "\(file) was recorded on \(host), and shows only that host's traffic"
                    : "\(own.count) files from \(file) on were recorded on \(host), and show only that host's traffic"
            )
        }
        if hosts.count > Self.hostLimit {
            lines.append("and the files of \(hosts.count - Self.hostLimit) more hosts")
        }
        lines += skipped
        if let guessedNodes {
            let ids = Phrase.list(guessedNodes.map(\.description))
            lines.append("`?` marks the node ids that were guessed (\(ids)); give --config to be sure")
        }
        guard let examined else { return lines }
        let period = hasTimes ? " \(span)" : ", without times: only the order of the lines is known"
        lines.append("logs of \(Phrase.list(examined.hosts))" + (files.isEmpty ? period : ""))
        if !examined.missingHosts.isEmpty {
            lines.append("there is no log of \(Phrase.list(examined.missingHosts, conjunction: "or"))")
        }
        return lines
    }

    var isCalm: Bool { findings.allSatisfy { $0.severity == "notice" } }

    /// The verdict of a report without a fault, and what the input lacks for a good one.
    var calm: String {
        guard end.verdict != .good else {
            return "Nothing is wrong as far as these logs tell: each node and service runs, or was stopped on purpose"
        }
        let remedy = end.missing.isEmpty ? "" : ". Add: \(end.missing.joined(separator: "; "))"
        guard !findings.contains(where: { $0.kind == "no-cluster" }) else {
            return examined == nil
                ? "The input shows nothing about the cluster" : "Cannot tell: no rule knows these lines" + remedy
        }
        guard !end.isRingSound || examined != nil else {
            return "The ring was sound: the token visited all \(end.nodes.count) nodes throughout, and no packet was "
                + "lost between them. Services were not checked" + remedy
        }
        let unknown = (end.nodes + end.services).filter { $0.state == "\(EndState.unknown)" }.map(\.name)
        let gap =
            if !unknown.isEmpty {
                "the input does not show the state of \(Phrase.list(Array(unknown.prefix(Incident.listLimit))))"
            } else if !end.missing.isEmpty {
                "the input does not cover the whole cluster"
            } else if end.services.isEmpty {
                "the input shows no service"
            } else {
                "the cluster logged errors that no rule explains"
            }
        let result = end.isRingSound ? "the ring was sound" : "no fault was recognised"
        return "Cannot tell: \(result), but \(gap)\(remedy)"
    }

    /// A table with its title and the text below it.
    struct TitledTable {
        var title: String
        var table: TextTable
        var remark: String?

        func append(to text: inout TextBuffer) {
            text.append("\n\(title)\n")
            text.append(table.text)
            if let remark { text.append("\(remark)\n") }
        }
    }

    /// The table that a report begins with.
    var factsTable: TitledTable? { bridgeTable ?? contactsTable }

    /// The tables that follow the findings.
    var tables: [TitledTable?] {
        [
            bridge == nil ? membersTable(withLoggedIDs: true) : nil, nodesTable, linksTable, groupsTable,
            connectionsTable,
            placesTable,
        ]
    }

    func membersTable(withLoggedIDs: Bool) -> TitledTable? {
        guard !members.isEmpty, hasTimes else { return nil }
        let columns = withLoggedIDs && members.contains { $0.ringInLogs != nil } ? 7 : 6
        var table = TextTable(
            Array(["at", "frame", "ring", "members", "joined", "left", "logged as"].prefix(columns)),
            numbers: [0, 1]
        )
        for entry in members {
            // A ring that only the logs show has no frame.
            let frame = entry.frame == 0 ? "" : "\(entry.frame)"
            let row = [
                Wording.decimal(entry.at, digits: 3), frame, entry.ring, list(entry.members),
                list(entry.joined), list(entry.left), entry.ringInLogs ?? "",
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
                label(node.node), "\(node.packets)", "\(node.tokens)", Self.milliseconds(node.tokenHeldMean),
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
                "\(link.link)", label(link.from), UInt32(link.to).map(label) ?? link.to, "\(link.pings)",
                "\(link.pongs)",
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
                label(group.node), "\(group.messages)", "\(group.bytes)", "\(group.joins)", "\(group.leaves)",
                group.group,
            ])
        }
        let remark = groups.count > 20 ? "and \(groups.count - 20) more (`--json` has all)" : nil
        return TitledTable(title: "Process groups", table: table, remark: remark)
    }

    var placesTable: TitledTable? {
        guard !places.isEmpty else { return nil }
        var table = TextTable(
            [
                "link", "from", "to", "sent", "lost", "round trip ms", "shortest ms*", "longest ms*", "frame",
                "addresses",
            ],
            numbers: Set(0..<9)
        )
        for place in places {
            table.add([
                "\(place.link)", place.fromNode.map(label) ?? "", place.toNode.map(label) ?? "", "\(place.sent)",
                "\(place.lost)", Self.milliseconds(place.roundTrip), Self.milliseconds(place.delayShortest),
                Self.milliseconds(place.delayLongest), place.longestFrame.map(\.description) ?? "",
                "\(place.source) to \(place.destination)",
            ])
        }
        return TitledTable(
            title: "Links between the recorded hosts",
            table: table,
            remark: "* in one direction; these delays depend on the hosts' clocks, and support no finding"
        )
    }

    private func label(_ node: UInt32) -> String { node.text(guessed: guessedNodes ?? []) }

    private func list(_ nodes: [UInt32]) -> String { nodes.map(label).joined(separator: ",") }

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
        var sentences = read.isEmpty ? [] : ["lines that were read: \(read)"]
        if unknownLines > 0 {
            sentences.append(
                "no rule knows \(unknownLines) of the cluster's lines"
                    + (unknownWarnings > 0 ? " (warnings or errors: \(unknownWarnings))" : "")
            )
        }
        if unreadableLines > 0 {
            sentences.append("lines without a time and a program give no events (\(unreadableLines))")
        }
        return sentences
    }
}

extension AnalysisReport.Entry {
    /// Nil if the input has no times.
    var when: String? {
        guard !time.isEmpty else { return nil }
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

    var line: String { AnalysisReport.words(clock, "\(stage): \(sentence)", source.map { "(\($0))" } ?? "") }
}
