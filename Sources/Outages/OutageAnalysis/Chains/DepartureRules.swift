import CmanWire
import Reporting

extension ChainRules {
    /// For a member that left kernel cman, whose messages state the reason.
    static let departures: [ChainRule<LegacyWatch.Departure>] = [
        .init(
            "declaredDeadWhileSending",
            .critical,
            [.nodeIsolated, .oneWay, .packetLoss],
            "{peer} declared {node} dead ({line}), though it was sending",
            kind: "node-lost",
            advice: "check the network between them"
        ) { $0.isLoss && $0.silence ?? .max < helloInterval },
        .init(
            "declaredDead",
            .critical,
            [.hostDown, .nodeIsolated, .nodePaused, .oneWay],
            "{peer} declared {node} dead ({line})",
            kind: "node-lost",
            advice: "check whether the host runs and is reachable"
        ) { $0.isLoss },
        .init("killedByPeer", .critical, [.nodeKilled], "{node} was killed by {peer} ({line})") { $0.killer != nil },
        .init("killed", .critical, [.nodeKilled], "{node} was killed ({line})") { $0.reasonName == "killed" },
        .init("leftCleanly", .notice, [.plannedLeave], "{node} was stopped cleanly", kind: "node-left") {
            $0.reasonName.hasPrefix("down") || $0.reasonName.hasPrefix("removed")
        },
        .init(
            "gaveUpMembership",
            .critical,
            [.daemonDied],
            "cman on {node} gave up its membership ({line})",
            kind: "node-killed",
            advice: "read the reason in its kernel log, and restart cman there"
        ) { _ in true },
    ]

    /// A member sends HELLO at this interval.
    private static let helloInterval = 5 * Span.second
}

extension LegacyWatch.Departure {
    var isLoss: Bool { !LegacyWatch.isOnPurpose(reason) }
    var reasonName: String { CmanLeave.name(ofReason: reason) }
    var silence: Int64? { lastPacket.map { moment.time - $0.time } }
}
