import Dissection

extension AnalysisReport {
    /// The report for people: findings first, then tables of members, nodes, links, groups and places.
    public func append(to text: inout TextBuffer) {
        for line in origin { text.append("\(line)\n") }
        if isCalm { text.append("\n\(calm).\n") }
        for (index, finding) in findings.enumerated() {
            text.append("\n\(index + 1). \(finding.severity): \(finding.summary)\n   \(finding.when)")
            text.append(finding.frames.isEmpty ? "\n" : "; frames \(finding.frames.map(\.description).joined(separator: " "))\n")
            for detail in finding.details { text.append("   - \(detail)\n") }
            if !finding.consequences.isEmpty { text.append("   consequences:\n") }
            for effect in finding.consequences { text.append("   - \(effect.line)\n") }
            if finding.advice != "nothing" { text.append("   what to do: \(finding.advice)\n") }
        }
        for table in tables { table?.append(to: &text) }
    }

    /// What was read, and where it was recorded.
    var origin: [String] {
        let span = "in \(Wording.decimal(duration, digits: 3)) s from \(localStart ?? start)"
        var lines = files.isEmpty ? [] : [(["\(packets) packets \(span)"] + dialects).joined(separator: ", ")]
        for place in vantage {
            let host = place.node.map { "node \($0)" } ?? place.addresses.joined(separator: ", ")
            if place.kind == "node" {
                lines.append("\(Wording.text(Array(place.file.utf8))) was recorded on \(host), and shows only that host's traffic")
            }
        }
        if !logs.isEmpty || files.isEmpty {
            lines.append("\(logs.count) log file\(logs.count == 1 ? "" : "s")" + (files.isEmpty ? " \(span)" : ""))
        }
        return lines
    }

    var isCalm: Bool { findings.allSatisfy { $0.severity == "notice" } }

    var calm: String { "Nothing is wrong as far as these \(files.isEmpty ? "logs" : "packets") tell" }

    /// A table with what stands above and below it.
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

    /// What there is to tell in tables.
    var tables: [TitledTable?] { [membersTable(withLoggedIDs: true), nodesTable, linksTable, groupsTable, placesTable] }

    func membersTable(withLoggedIDs: Bool) -> TitledTable? {
        guard !members.isEmpty else { return nil }
        let columns = withLoggedIDs && members.contains { $0.ringInLogs != nil } ? 7 : 6
        var table = TextTable(Array(["at", "frame", "ring", "members", "joined", "left", "logged as"].prefix(columns)), numbers: [0, 1])
        for entry in members {
            let row = [
                Wording.decimal(entry.at, digits: 3), "\(entry.frame)", entry.ring, Self.list(entry.members), Self.list(entry.joined),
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
                "node", "packets", "tokens", "held mean ms", "longest ms", "frames", "sent again", "messages", "bytes", "sent again",
                "asked for",
                "quorate",
            ],
            numbers: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
        )
        for node in nodes {
            table.add([
                "\(node.node)", "\(node.packets)", "\(node.tokens)", Self.milliseconds(node.tokenHeldMean),
                Self.milliseconds(node.tokenHeldLongest), (node.tokenHeldFrames ?? []).map(\.description).joined(separator: "-"),
                "\(node.tokensRepeated)", "\(node.messages)", "\(node.messageBytes)", "\(node.retransmitted)", "\(node.requested)",
                node.isQuorate.map { $0 ? "yes" : "no" } ?? "",
            ])
        }
        var remark: String?
        if let rotationMean, let rotationLongest {
            let (mean, longest) = (Self.milliseconds(rotationMean), Self.milliseconds(rotationLongest))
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
                "\(link.link)", "\(link.from)", link.to, "\(link.pings)", "\(link.pongs)", Self.milliseconds(link.roundTripMean),
                Self.milliseconds(link.roundTripLongest), link.longestFrame.map(\.description) ?? "",
            ])
        }
        return TitledTable(title: "Links of knet, from ping to pong", table: table)
    }

    var groupsTable: TitledTable? {
        guard !groups.isEmpty else { return nil }
        var table = TextTable(["node", "messages", "bytes", "joins", "leaves", "group"], numbers: [0, 1, 2, 3, 4])
        for group in groups.prefix(20) {
            table.add(["\(group.node)", "\(group.messages)", "\(group.bytes)", "\(group.joins)", "\(group.leaves)", group.group])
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
                "\(place.sent)", "\(place.lost)", Self.milliseconds(place.delayShortest), Self.milliseconds(place.delayLongest),
                place.longestFrame.map(\.description) ?? "", place.source, place.destination, Wording.text(Array(place.to.utf8)),
            ])
        }
        return TitledTable(title: "Between the recorded places", table: table)
    }

    private static func list(_ nodes: [UInt32]) -> String { nodes.map(\.description).joined(separator: ",") }

    private static func milliseconds(_ seconds: Double?) -> String { seconds.map { Wording.decimal($0 * 1000, digits: 3) } ?? "" }
}

extension AnalysisReport.Entry {
    var when: String {
        "at \(Wording.decimal(at, digits: 3)) s, \(localTime ?? time)"
            + (count > 1 ? "; \(count) times, last at \(Wording.decimal(lastAt, digits: 3)) s" : "")
    }
}

extension AnalysisReport.Effect {
    var line: String { "at \(Wording.decimal(at, digits: 3)) s \(summary)" + (count > 1 ? " (\(count) times)" : "") }
}
