import Reporting

/// Something that makes the next step of an upgrade unsafe.
public struct Problem: Sendable, Equatable {
    /// The machine-readable topic. A later version may add kinds.
    public enum Kind: String, Codable, Sendable {
        case `guard`, relay, unknown, maintenance, sbd, dlm, replica
        case corosyncStopped = "corosync-stopped"
        case noProgress = "no-progress"
        case noQuorum = "no-quorum"
        case nodeMissing = "node-missing"
        case quorumDevice = "quorum-device"
        case pacemakerStopped = "pacemaker-stopped"
        case pacemakerBusy = "pacemaker-busy"
        case pacemakerNode = "pacemaker-node"
        case pacemakerFailure = "pacemaker-failure"
        case noMargin = "no-margin"
    }

    public var kind: Kind
    /// The problem and its remedy.
    public var text: String

    package init(_ kind: Kind, _ text: String) {
        self.kind = kind
        self.text = text
    }

    package static func missing(_ names: [String]) -> Problem {
        Problem(.nodeMissing, "not in the ring: \(Phrase.commaList(names))")
    }

    static func unknown(_ what: String, _ reason: String) -> Problem {
        Problem(
            .unknown,
            """
            \(what) is unknown (\(reason)): run `ringbridge status` again as root, \
            and read the daemon's log if that persists
            """
        )
    }
}
