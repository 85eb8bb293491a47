import BridgeStandby

/// A pair of bridges, as one of them sees it (docs/upgrade/standby-bridge.md#the-status-of-the-standby-bridge).
package struct StandbyStatus: Codable, Sendable, Equatable {
    package enum Role: String, Codable, Sendable {
        case active, standby
    }

    /// The role of the bridge that answers, which runs on `host`.
    package let role: Role
    package let host: String
    package let peer: String
    /// The state of the standby, whichever host that is.
    package let state: StandbyState
    package let isReady: Bool
    /// Whether the standby can fence the other host.
    package var isAutomatic = false
    /// Whether the bridge on `peer` reports that it is active.
    package var isPeerActive = false
    /// Whether `--confirm-fenced` for `peer` would start a takeover.
    package var awaitsConfirmation = false
    /// True if the bridge on `peer` reports that its host receives nothing; otherwise nil.
    package var isPeerDeaf: Bool?
    /// True if the state is `noQuorum` only because a takeover would lose the votes of the active bridge's node.
    package var needsActiveHost: Bool?
    package var term: UInt64 = 0

    package var canSwapRoles: Bool { isReady || needsActiveHost == true }

    package init(role: Role, host: String, peer: String, state: StandbyState) {
        self.role = role
        self.host = host
        self.peer = peer
        self.state = state
        isReady = state == .ready
    }

    /// The state as a sentence, for the status and the log.
    package var summary: String {
        let standby = "the standby on \(role == .active ? peer : host)"
        let other = role == .active ? host : peer
        let silent = "the bridge on \(other) \(isPeerDeaf == true ? "receives nothing" : "is silent or cut off")"
        return switch state {
        case .ready: "\(standby) is ready\(isAutomatic ? "" : ", but cannot fence \(other)")"
        case .active, .starting: "\(standby) is about to become active"
        case .noContact where role == .active: "\(standby) does not answer"
        case .noContact: "\(standby) has no contact with the bridge on \(other)"
        case .stopped where role == .standby: "the bridge on \(host) is stopping"
        case .stopped: "\(standby) was stopped"
        case .differentFiles: "\(standby) has other nodes or ports in its files than \(other)"
        case .noQuorum where needsActiveHost == true:
            "\(standby) could not take over, because the members have no majority without \(other)"
        case .noQuorum: "\(standby) does not hear enough members to take over"
        case .waiting: "\(silent): \(other) is not fenced yet, but will be if that lasts"
        case .stillHeard:
            "\(standby) has lost contact with \(other), whose bridge still runs, or is counted by the legacy nodes"
        case .spared:
            "\(silent), and \(other) is not fenced: it may still run services in the ring, or no legacy node is left"
        case .manual: "\(silent), and \(other) is not fenced: the standby has no method that cuts its power"
        case .fencing: "\(silent), and \(other) is not fenced yet: the standby is fencing it"
        case .failed: "\(silent), and \(other) is not fenced: all methods failed, and the standby will try again"
        }
    }
}
