import ClusterLogs
import OutageCauses
import OutageLedger
import Reporting

/// Names the cause of a line, a failure, a fence or an outage. In each table, the first row that holds decides.
struct ChainRule<Subject>: Sendable {
    let name: String
    let severity: Finding.Severity
    let causes: [Cause]
    /// The headline of the finding, with `ChainWriter.Blank`s in braces.
    let reason: String
    /// The `kind` and the advice of the finding, if they are not those of the first cause.
    let kind: String?
    let advice: String?
    let confidence: Confidence
    let holds: @Sendable (Subject) -> Bool

    init(
        _ name: String,
        _ severity: Finding.Severity,
        _ causes: [Cause],
        _ reason: String,
        kind: String? = nil,
        advice: String? = nil,
        confidence: Confidence = .shown,
        when holds: @escaping @Sendable (Subject) -> Bool
    ) {
        self.name = name
        self.severity = severity
        self.causes = causes
        self.reason = reason
        self.kind = kind
        self.advice = advice
        self.confidence = confidence
        self.holds = holds
    }
}

extension Array {
    func row<Subject>(for subject: Subject) -> Element? where Element == ChainRule<Subject> {
        first { $0.holds(subject) }
    }
}

/// The tables for fences and resources. Those for single lines are in LineRules.swift.
enum ChainRules {
    private static let askTheDC =
        "add Pacemaker's log of the DC, whose scheduler gives the reason after \"will be fenced\""

    /// For a fence that follows from no other incident.
    static let fences: [ChainRule<Fence>] = [
        .init(
            "fencedForAResource",
            .warning,
            [.stopFailed, .resourceFailed],
            "{fate} because {resource} failed there",
            advice: "add Pacemaker's log of that node, which has the operation and the agent's reason"
        ) { if case .resourceFailed = $0.reason { true } else { false } },
        .init(
            "fencedByAttribute",
            .warning,
            [.fenceRequested],
            "{fate} because its `terminate` attribute was set, as `crm node fence` does"
        ) { $0.reason == .requested },
        .init("fencedUnseen", .warning, [.startupFencing], "{fate} because it had not joined when {fencer} started") {
            $0.reason == .unseen
        },
        .init(
            "fencedWithoutController",
            .warning,
            [.pacemakerDied],
            "{fate} because Pacemaker's controller had ended there"
        ) { $0.reason == .pacemakerLost },
        .init(
            "fencedAfterLeaving",
            .warning,
            Cause.allCases.filter(Cause.silence.contains),
            "{fate} because it had left the ring, and the input does not show why",
            advice: "add corosync's log and the whole journal of every node"
        ) { $0.reason == .nodeLost },
        .init("fencedForAClient", .warning, [.fenceRequested], "{fate} at the request of {client}") {
            $0.reason == nil && $0.client != nil
        },
        .init("watchdogMayHaveFired", .warning, [.selfFenced], "{node} fenced itself: {line}", confidence: .probable) {
            if case .watchdogStarved = $0.watchdog?.kind { $0.isUnrequested && $0.boot == nil } else { false }
        },
        .init("fencedItself", .warning, [.selfFenced], "{node} fenced itself: {line}") {
            $0.watchdog != nil && $0.isUnrequested
        },
        .init(
            "fencedAsAMember",
            .warning,
            [.resourceFailed, .stopFailed, .fenceRequested, .pacemakerDied],
            "{fate} by Pacemaker while it was in the ring, and packets do not show why",
            advice: askTheDC
        ) { $0.reason == nil && $0.isByController && $0.request?.line == nil },
        .init("fencedForAnotherReason", .warning, [.nodeKilled], "{fate}: {line}", advice: askTheDC) {
            $0.decision != nil
        },
        .init(
            "fencedWithoutReason",
            .warning,
            [.nodeKilled],
            "{fate}, and the input does not show why",
            advice: "add the whole log of the node that asked for the fencing"
        ) { _ in true },
    ]

    static let failures: [ChainRule<ResourceHistory.Failure>] = [
        oldFailure("oldStopFailed", .stopFailed) { $0.isOld && $0.operation.action == .stop },
        oldFailure("oldStartFoundNoAgent", .agentMissing) { $0.isOld && $0.lacksAgent },
        oldFailure("oldOperationFailed", .resourceFailed) { $0.isOld },
        .init("stopFailed", .warning, [.stopFailed], "{line}") { $0.operation.action == .stop },
        .init("startFoundNoAgent", .warning, [.agentMissing], "{line}") { $0.lacksAgent },
        .init("operationFailed", .warning, [.resourceFailed], "{line}") { _ in true },
    ]

    private static func oldFailure(
        _ name: String,
        _ cause: Cause,
        when holds: @escaping @Sendable (ResourceHistory.Failure) -> Bool
    ) -> ChainRule<ResourceHistory.Failure> {
        let reason = "the CIB still records an earlier failure: {line}"
        let advice = "add the logs of that time, and then run `crm_resource --cleanup`"
        return .init(name, .notice, [cause], reason, kind: "old-failure", advice: advice, when: holds)
    }

    /// For an outage that follows from no fault. One that lasts and matches no row is left to `OutcomeFindings`.
    static let outages: [ChainRule<(outage: ResourceHistory.Outage, state: EndState)>] = [
        .init(
            "noAgentElsewhere",
            .critical,
            [.agentMissing],
            "{resource} is down, because {node} lacks its agent or software: {line}"
        ) { $0.state == .down && $0.outage.missingAgent != nil },
        .init("attributeFell", .warning, [.attributeChanged], "{fate}, after a node attribute had changed: {line}") {
            $0.outage.attributeChange != nil
        },
        .init(
            "serviceMarkedFailed",
            .critical,
            [.resourceFailed, .stopFailed],
            "rgmanager left {resource} in the state failed",
            advice: Cause.stopFailed.adviceForCman
        ) { $0.outage.from.kind == .pacemaker(.abandoned(resource: $0.outage.resource)) },
        .init(
            "nodeWasLost",
            .warning,
            [.symptom],
            "{fate}, because the cluster had lost that node",
            kind: "node-lost",
            advice: "add corosync's log of all nodes"
        ) { $0.outage.beginning == .nodeLost },
        .init("nothingFailed", .notice, [.plannedMove], "{fate}, and the input shows no failure before that") {
            $0.state != .down
        },
    ]
}

extension Fence {
    /// The scheduler's reason. Where it gave none, a node that had left was fenced for that.
    var reason: PacemakerEvent.FenceReason? {
        let isUnstated = decision?.reason == .other || decision == nil && isByController
        return !wasMember && isUnstated ? .nodeLost : decision?.reason
    }

    fileprivate var isUnrequested: Bool { reason == nil && request == nil }

    /// Why it belongs to its incident, which is an earlier one if it `hasOwner`.
    func ties(hasOwner: Bool, isOfRing: Bool) -> [Fault.Reason] {
        let followsLoss = if case .resourceFailed = reason { false } else { hasOwner }
        let ties: [(name: String, holds: Bool, text: String)] = [
            (
                "fenceEndsTheEvidence", isOfRing && reset != nil,
                "the silence and the boot of a fenced node follow from the fencing, so only what came before it counts"
            ),
            ("fenceFollowsTheLoss", followsLoss, "the node was lost before Pacemaker fenced it"),
            ("schedulerGaveTheReason", decision != nil && !followsLoss, "Pacemaker logged why it fenced the node"),
            (
                "clientAskedForTheFence", !hasOwner && decision == nil && client != nil,
                "the node was a member, and the request did not come from Pacemaker's controller"
            ),
            ("requestsCrossed", rival != nil, "each node asked for the fencing of the other, and both were reset"),
        ]
        return ties.filter(\.holds).map { Fault.Reason($0.name, $0.text) }
    }
}
