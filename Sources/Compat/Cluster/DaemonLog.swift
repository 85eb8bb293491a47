/// What a node's log says about a run.
struct DaemonLog {
    let lines: [String]
    /// How many lines it had when the daemon's latest start was complete; nil while the daemon is starting.
    let startupLines: Int?

    /// Whether the running daemon got no CPU for most of the token timeout, so that its build is not to blame for what
    /// followed. A delay at start-up does not count, because no step has relied on the daemon yet.
    var showsStarvation: Bool {
        lines.dropFirst(startupLines ?? lines.count).contains { $0.contains("main process was not scheduled") }
    }

    /// Totem's first complaint about a packet that it has dropped as malformed (`exec/totemsrp.c:3678` and the
    /// following functions in 3.1.9). A ring survives without some messages, so no other check may notice.
    var rejectedPacket: String? {
        let line = lines.first { $0.contains("is too short...") || $0.contains("has wrong type...") }
        return line.map { String($0.drop { $0 != "[" }) }
    }
}
