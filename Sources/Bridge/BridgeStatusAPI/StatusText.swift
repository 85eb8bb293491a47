import Bridging
import Reporting
import UpgradeModel

/// A bridge's status as text.
package enum StatusText {
    /// The addresses are omitted if the node table does not fit into `width` columns.
    package static func render(_ status: StatusDocument, width: Int = .max) -> String {
        var lines: [String] = []
        guard !status.isOfStandby else { return text(status, table: [], lines: hosts(status)) }
        let titles = ["node", "id", "votes", "native on", "proxy on", "legacy address", "totem address"]
        // The columns that show each node's side are always kept.
        let table = TextTable.lines([titles] + status.nodes.map { columns($0, status) }, width: width, keeping: 5)
        for side in [status.legacy, status.totem] { lines += describe(side) }
        let sockets = status.sockets
        if sockets.sendFailures + sockets.truncated > 0 {
            lines.append(
                """
                datagrams: \(sockets.sendFailures) that the kernel refused to send, \
                \(sockets.truncated) too long to be read
                """
            )
        }
        if let recording = status.recording { lines.append("recording: \(recording)") }
        if let shift = status.shiftedVotes { lines.append("shifted votes: \(shift.summary)") }
        lines += hosts(status)
        if let fencing = status.fencing { lines += describe(fencing) }
        if let services = status.services { lines.append("services: \(describe(services))") }
        return text(status, table: table + [""], lines: lines)
    }

    private static func text(_ status: StatusDocument, table: [String], lines details: [String]) -> String {
        var lines = details + status.problems.map { "problem: \($0)" }
        lines.append("next step: \(status.nextStep)")
        if let step = status.pacemakerStep {
            lines += ["  with Pacemaker: \(step.summary):"] + step.commands.map { "    \($0)" }
        }
        // Escape the lines: names come from files, and address holders from the network.
        let headline = "cluster \(status.cluster.visible): \(verdict(status))"
        return ([headline, ""] + table + lines.map(\.visible)).joined(separator: "\n") + "\n"
    }

    private static func verdict(_ status: StatusDocument) -> String {
        if status.isStopping { return "stopping" }
        if status.isFinished { return "finished on the legacy side" }
        guard status.problems.isEmpty else { return "needs attention" }
        if status.isOfStandby { return "standing by" }
        return status.services?.isChecked == false ? "healthy membership, services not checked" : "healthy"
    }

    /// Where the bridge runs. A standby that should be ready and is not is among the problems.
    private static func hosts(_ status: StatusDocument) -> [String] {
        let node = status.nodes.first { $0.id == status.hostNode }?.name
        guard let host = status.standby?.host ?? node else { return [] }
        guard let pair = status.standby, pair.isReady || pair.role == .standby else {
            let warning = status.legacy.natives.isEmpty ? "" : "; do not stop \(host)"
            return ["bridge: active on \(host), with no standby ready\(warning)"]
        }
        guard pair.role == .active || pair.isPeerActive else { return ["bridge: not active on \(host)"] }
        return [
            "bridge: active on \(pair.role == .active ? host : pair.peer)\(pair.isReady ? "; \(pair.summary)" : "")"
        ]
    }

    /// Nodes that are not fenced are among the problems.
    private static func describe(_ fencing: FencingStatus) -> [String] {
        let method =
            switch fencing.method {
            case .manual: "off"
            case .agents: "with the devices of cluster.conf"
            case .hook: "with a hook"
            }
        return ["fencing by the bridge: \(method)"] + fencing.nodes.filter(\.isFenced).map { "  \($0.summary)" }
    }

    private static func describe(_ services: ServiceStatus) -> String {
        guard let source = services.source else { return "not checked: \(services.reason ?? "")" }
        let count = services.problems.count
        return "configuration checked in \(source)\(count == 0 ? "" : ": \(Phrase.count(count, "problem"))")"
    }

    private static func columns(_ node: StatusDocument.Node, _ status: StatusDocument) -> [String] {
        let natives = [status.legacy, status.totem].filter { $0.natives.contains { $0.id == node.id } }.map(\.name)
        let proxies = [status.legacy, status.totem].compactMap { side -> String? in
            guard let proxy = side.proxies.first(where: { $0.id == node.id }) else { return nil }
            return proxy.phase == .member ? side.name : "\(side.name) (\(proxy.phase))"
        }
        return [
            node.name, "\(node.id)", "\(status.votes(of: node))",
            natives.isEmpty ? node.absence : natives.joined(separator: "+"),
            proxies.isEmpty ? "-" : proxies.joined(separator: ", "), node.legacyAddress, node.totemAddress,
        ]
    }

    private static func describe(_ side: StatusDocument.Side) -> [String] {
        var lines: [String] = []
        let isSeen = !side.natives.isEmpty || side.proxies.contains { $0.phase == .member }
        let quorum =
            !isSeen
            ? "no members visible"
            : side.quorum.map {
                "\($0.isQuorate ? "quorate" : "NOT quorate"), \($0.votes) of \($0.expected) votes, \($0.needed) needed"
            }
                ?? "quorum unknown"
        lines.append("\(side.name): \(quorum)\(side.isOperational || !isSeen ? "" : ", not operational")")
        let counters = side.counters
        lines.append(
            """
              messages of its nodes: \(counters.carried) carried across, \(counters.withoutRecipient) without a recipient, \
            \(counters.withoutListener) without a listener, \(counters.acknowledgedEarly) acknowledged early
            """
        )
        if !counters.refused.isEmpty {
            let reasons = counters.refused.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }
            lines.append("  refused: \(reasons.joined(separator: ", "))")
        }
        if counters.gaps > 0 { lines.append("  gaps in the messages of its nodes: \(counters.gaps)") }
        for program in side.interruptedPorts ?? [] {
            lines += program.ports.map {
                "  port \($0) of node \(program.node) has had a gap: restart its program if the other side ignores it"
            }
        }
        if counters.refusedPackets > 0 { lines.append("  packets refused: \(counters.refusedPackets)") }
        for queue in side.queues {
            lines.append(
                """
                  \(Phrase.count(queue.messages, "message")) of node \(queue.sender) \
                \(queue.messages == 1 ? "is" : "are") queued for this side, the oldest for \
                \(queue.oldestMilliseconds) ms
                """
            )
        }
        if !side.listeners.isEmpty {
            let ports = side.listeners.map { "node \($0.node): \($0.ports.map(String.init).joined(separator: " "))" }
            lines.append("  ports listened on: \(ports.joined(separator: ", "))")
        }
        return lines
    }
}
