import Reporting

/// How grave an episode is, and which settings it leaves in question.
extension Episode {
    func led(to kinds: Consequence.Kind...) -> Bool { consequences.contains { kinds.contains($0.kind) } }

    var severity: Finding.Severity {
        if led(to: .quorumLost, .splitBrain) { return .critical }
        if isPlanned || (has(.unmissed) && !has(.restarted) && candidates == [.plannedLeave, .daemonDied]) {
            return .notice
        }
        if isOnlyPingIntervals { return .notice }
        // A node that may have been stopped on purpose is no emergency.
        if lead.sign == .absent || candidates.contains(.plannedLeave) { return .warning }
        let isGrave = !candidates.isDisjoint(with: [
            .duplicateNodeID, .duplicateAddress, .mtu, .multicastBlocked, .firewallReject,
        ])
        let keepsOut = candidates == [.configMismatch] && topic == .presence
        let isSurelyGrave = isGrave && candidates.count == 1
        let isCritical = led(to: .membershipChanged) || isSurelyGrave || keepsOut
        return isCritical ? .critical : .warning
    }

    /// After a reload, knet keeps its ping interval until corosync restarts. So only trouble shows that the timeouts
    /// differ.
    var isOnlyPingIntervals: Bool {
        topic == .timers && observations.allSatisfy(\.isFromPings) && !led(to: .ringStalled)
    }

    /// The settings that every observation leaves possible.
    var settings: [Setting] {
        observations.map(\.settings).filter { !$0.isEmpty }.reduce([]) { known, next in
            known.isEmpty ? next : known.contains(where: next.contains) ? known.filter(next.contains) : known
        }
    }
}
