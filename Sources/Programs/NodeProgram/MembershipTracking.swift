import ClusterServices

/// Tells a member's client who is in the cluster, in the terms of saClm, from `track` to `track off`.
struct MembershipTracking {
    private let output: ReportOutput
    private var view = ClusterView()
    private var isWanted = false

    init(output: ReportOutput) { self.output = output }

    /// Begins with all members, or ends.
    mutating func track(_ isWanted: Bool) {
        self.isWanted = isWanted
        report(view.current)
    }

    /// The members of view `number` are `nodes`.
    mutating func update(to nodes: [ClusterView.Node], number: UInt64) { report(view.update(to: nodes, number: number)) }

    /// This node has left, and knows of nobody.
    mutating func leave() { update(to: [], number: view.viewNumber) }

    private func report(_ notifications: [ClusterView.Notification]) {
        for notification in notifications where isWanted {
            let node = notification.clusterNode
            let report = NodeReport("clm").with("view", notification.viewNumber).with("change", notification.clusterChange.rawValue)
                .with("id", node.nodeID).with("name", node.nodeName).with("address", node.nodeAddress)
                .with("initial_view", node.initialViewNumber).with("members", UInt64(view.members.count))
            output.report(node.bootTimestamp.map { report.with("boot", $0) } ?? report)
        }
    }
}
