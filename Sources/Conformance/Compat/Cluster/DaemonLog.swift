import TotemWire

/// What a node's log says about a run.
struct DaemonLog {
    private static let decisiveShareOfTimeout = 0.25

    let lines: [String]
    /// How many lines it had when the daemon's latest start was complete; nil while the daemon is starting.
    let startupLines: Int?

    /// Whether the daemon got so little CPU that its build is not to blame for a failure. Delays at start-up count only
    /// if they explain why the start did not complete within `timeout`, because no step has relied on the daemon yet.
    func showsStarvation(timeout: Duration) -> Bool {
        if let startupLines { return lines.dropFirst(startupLines).contains { Self.delay(in: $0) != nil } }
        return lines.compactMap(Self.delay).reduce(.zero, +) >= timeout * Self.decisiveShareOfTimeout
    }

    private static func delay(in line: String) -> Duration? {
        guard line.contains("main process was not scheduled") else { return nil }
        return .milliseconds(line.firstMatch(of: /for ([0-9]{1,9})/).flatMap { Int($0.1) } ?? 0)
    }

    /// How many rings the node has entered.
    var formations: Int { lines.count { $0.contains("was formed") } }

    /// The messages for which the daemon has no handler (`exec/main.c:610` in 3.1.7), by the decoder's names.
    var discardedMessages: Set<String> {
        let pattern = /discarded unknown message ([0-9]{1,5}) for service ([0-9]{1,5})/
        let matches = lines.filter { $0.contains("discarded unknown") }.compactMap { $0.firstMatch(of: pattern) }
        return Set(matches.map { Self.name(ofFunction: Int($0.1) ?? 0, service: Int($0.2) ?? 0) })
    }

    private static func name(ofFunction function: Int, service: Int) -> String {
        let index = ServiceMessageIndex.standard
        var header = ServiceHeader()
        header.id = UInt32(truncatingIfNeeded: service << 16 | function)
        let name = index.row(of: header, in: .services).map { index.rows[$0].name.description }
        return name ?? "message \(function) of service \(service)"
    }

    /// The line that best explains why the ring has lost its token.
    var lostToken: String? {
        let causes = ["is corrupted", "Token has not been received", "A processor failed"]
        let line = causes.lazy.compactMap { cause in lines.first { $0.contains(cause) } }.first
        return rejectedPacket ?? line.map { String($0.drop { $0 != "[" }) }
    }

    /// Totem's first complaint about a packet that it has dropped as malformed (`exec/totemsrp.c:3678` and the
    /// following functions in 3.1.9). A ring survives without some messages, so no other check may notice.
    var rejectedPacket: String? {
        let complaints = ["is too short...", "has wrong type...", "doesn't have expected length"]
        let line = lines.first { line in complaints.contains { line.contains($0) } }
        return line.map { String($0.drop { $0 != "[" }) }
    }
}
