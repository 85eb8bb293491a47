import Configuration

/// A status for people to read.
package enum StatusText {
    /// The lines of `status`. Where the table of nodes does not fit into `width` columns, it is drawn together, and last goes without addresses.
    package static func render(_ status: StatusDocument, width: Int = .max) -> String {
        var lines: [String] = []
        let health = status.isStopping ? "stopping" : status.problems.isEmpty ? "healthy" : "needs attention"
        lines.append("cluster \(status.cluster): \(health)")
        lines.append("")
        let titles = ["node", "id", "votes", "native on", "proxy on", "legacy address", "totem address"]
        lines += table([titles] + status.nodes.map { columns($0, status) }, width)
        lines.append("")
        for side in [status.legacy, status.totem] { lines += describe(side) }
        let sockets = status.sockets
        if sockets.sendFailures + sockets.truncated > 0 {
            lines.append("datagrams: \(sockets.sendFailures) that the system would not send, \(sockets.truncated) too long to be read")
        }
        if let recording = status.recording { lines.append("recording: \(recording)") }
        for problem in status.problems { lines.append("problem: \(problem)") }
        lines.append("next step: \(status.nextStep)")
        // Names come from files, and who holds an address from the network.
        return lines.map(\.visible).joined(separator: "\n") + "\n"
    }

    private static func columns(_ node: StatusDocument.Node, _ status: StatusDocument) -> [String] {
        let natives = [status.legacy, status.totem].filter { $0.natives.contains { $0.id == node.id } }.map(\.name)
        let proxies = [status.legacy, status.totem].compactMap { side -> String? in
            guard let proxy = side.proxies.first(where: { $0.id == node.id }) else { return nil }
            return proxy.phase == "member" ? side.name : "\(side.name) (\(proxy.phase))"
        }
        return [
            node.name, "\(node.id)", "\(node.votes)", natives.isEmpty ? absence(node) : natives.joined(separator: "+"),
            proxies.isEmpty ? "-" : proxies.joined(separator: ", "), node.legacyAddress, node.totemAddress,
        ]
    }

    private static func absence(_ node: StatusDocument.Node) -> String {
        switch node.standing {
        case "unheard": "not heard"
        case "unseen": "not seen"
        default: "down"
        }
    }

    private static func describe(_ side: StatusDocument.Side) -> [String] {
        var lines: [String] = []
        let isSeen = !side.natives.isEmpty || side.proxies.contains { $0.phase == "member" }
        let quorum =
            !isSeen
            ? "nobody is seen there"
            : side.quorum.map { "\($0.isQuorate ? "quorate" : "NOT quorate"), \($0.votes) of \($0.expected) votes, \($0.needed) needed" }
                ?? "quorum unknown"
        lines.append("\(side.name): \(quorum)\(side.isOperational || !isSeen ? "" : ", not operational")")
        let counters = side.counters
        lines.append(
            "  messages of its nodes: \(counters.carried) carried across, \(counters.withoutRecipient) for nobody there, \(counters.withoutListener) to ports nobody there listens on, \(counters.acknowledgedEarly) acknowledged early"
        )
        if !counters.refused.isEmpty {
            let reasons = counters.refused.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }
            lines.append("  refused: \(reasons.joined(separator: ", "))")
        }
        if counters.refusedPackets > 0 { lines.append("  packets refused: \(counters.refusedPackets)") }
        for queue in side.queues {
            lines.append("  \(queue.messages) messages of node \(queue.sender) wait for it, the oldest for \(queue.oldestMilliseconds) ms")
        }
        if !side.listeners.isEmpty {
            let ports = side.listeners.map { "node \($0.node): \($0.ports.map(String.init).joined(separator: " "))" }
            lines.append("  ports listened on: \(ports.joined(separator: ", "))")
        }
        return lines
    }

    private static let widths = [20, 6, 6, 16, 22, 18]

    private static func table(_ rows: [[String]], _ width: Int) -> [String] {
        let lines = rows.map { row($0, widths) }
        guard lines.contains(where: { $0.count > width }) else { return lines }
        // Two spaces between columns, and as many columns as have room; who is where is always told.
        var needed = rows[0].indices.map { column in (rows.map { $0[column].count }.max() ?? 0) + 2 }
        while needed.count > 5, needed.reduce(0, +) - 2 > width { needed.removeLast() }
        return rows.map { row(Array($0.prefix(needed.count)), needed) }
    }

    private static func row(_ columns: [String], _ widths: [Int]) -> String {
        var line = ""
        for (index, column) in columns.enumerated() {
            let width = index < widths.count && index + 1 < columns.count ? widths[index] : 0
            line += column + String(repeating: " ", count: max(index + 1 < columns.count ? 1 : 0, width - column.count))
        }
        return line
    }
}
