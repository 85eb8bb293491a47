import UpgradeModel

/// The report of `ringbridge status --cluster` on a node without a relay. Its keys have the same meaning as in
/// `RelayStatus`.
public struct NodeStatus: Codable, Sendable, Equatable {
    /// Always `node`.
    public var program = "node"
    public var cluster: String
    /// Nil if corosync does not answer.
    public var node: UInt32?
    public var time: Double
    public var nodes: [RelayStatus.Node]
    public var observed: ClusterObservation
    public var problems: [String]
    public var problemKinds: [Problem.Kind]
    public var next: Assessment.Step
    public var nextStep: String
    public var guardAction: GuardAction?

    /// `hasDeadRelay` means that a relay has left its socket behind and does not answer.
    package init(
        _ observation: ClusterObservation,
        at time: Double,
        hasDeadRelay: Bool = false,
        guardAction: GuardAction? = nil
    ) {
        let corosync = observation.corosync.value
        let dead = Problem(
            .relay,
            "the relay of this node does not answer: read `journalctl -u ringbridge-relay`, then start ringbridge-relay"
        )
        var assessment = Assessment(observation, known: hasDeadRelay ? [dead] : [])
        if let guardAction, guardAction.needsFencing || corosync == nil {
            assessment = Assessment([Problem(.guard, guardAction.notice)], remedy: guardAction.remedy)
            self.guardAction = guardAction
        }
        cluster = corosync?.cluster ?? ""
        node = corosync?.node
        self.time = time
        observed = observation
        nodes = RelayStatus.nodes(of: corosync, besides: [], standing: .unknown)
        problems = assessment.problems.map(\.text)
        problemKinds = assessment.problems.map(\.kind)
        next = assessment.next
        nextStep = assessment.nextStep
    }
}
