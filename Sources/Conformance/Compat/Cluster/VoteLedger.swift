/// The votes that every node must report after the requests made so far.
struct VoteLedger {
    /// `quorum.device.votes`. It differs from a node's votes, so that confusing the two shows.
    static let deviceVotes = 2

    private var votes: [Int: Int] = [:]
    private var devices: [Int: QuorumReport.DeviceState] = [:]
    private var deviceName: String?

    mutating func record(_ request: NodeRequest, on node: Int) {
        switch request {
        case .setVotes(let count): votes[node] = count
        case .device(.register, let name):
            devices[node] = .registered
            deviceName = name
        case .device(.castVote, _): devices[node] = .voting
        case .device(.rename(let name), _): deviceName = name
        case .device(.unregister, _):
            devices[node] = nil
            if devices.isEmpty { deviceName = nil }
        case .kill, .shutDown, .cancelWaitForAll, .leaveGroup, .joinGroup, .callLeave, .callJoin: break
        }
    }

    /// The node has read its votes from corosync.conf again.
    mutating func resetVotes(of node: Int) { votes[node] = nil }

    /// What is wrong with the report of `node`, which can reach the nodes of `part`.
    func problem(in report: QuorumReport, of node: Int, part: [Int], listsDevices: Bool = true) -> String? {
        guard report.members == part.map({ UInt32($0) }) else {
            return "counts the votes of \(report.members); expected \(part)"
        }
        var total = devices[node] == .voting ? Self.deviceVotes : 0
        for member in part {
            let expected = votes[member] ?? 1
            total += expected
            if let found = report.votes[member], found != expected {
                return "has \(found) as the votes of node \(member); expected \(expected)"
            }
            let state = report.devices[member] ?? .absent
            let expectedState = devices[member] ?? .absent
            if listsDevices, state != expectedState {
                return "lists the quorum device of node \(member) as \(state.rawValue), not \(expectedState.rawValue)"
            }
        }
        if listsDevices, report.deviceName != deviceName {
            return "calls the quorum device '\(report.deviceName ?? "")'; expected '\(deviceName ?? "")'"
        }
        return report.totalVotes == total ? nil : "counts \(report.totalVotes) votes; expected \(total)"
    }
}
