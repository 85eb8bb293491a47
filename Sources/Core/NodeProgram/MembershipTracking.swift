import ClusterServices

/// Reports the membership to a member's client in the terms of saClm, between `track` and `track off`.
struct MembershipTracking {
    private let output: ReportOutput
    private var view = ClusterView()
    private var isWanted = false

    init(output: ReportOutput) { self.output = output }

    /// Starts tracking with a report of all members, or stops it.
    mutating func track(_ isWanted: Bool) {
        self.isWanted = isWanted
        report(view.current)
    }

    /// The members of view `number` are `nodes`.
    mutating func update(to nodes: [ClusterView.Node], number: UInt64) {
        report(view.update(to: nodes, number: number))
    }

    /// This node has left, so its view is empty.
    mutating func leave() { update(to: [], number: view.viewNumber) }

    private func report(_ notifications: [ClusterView.Notification]) {
        for notification in notifications where isWanted {
            let node = notification.clusterNode
            let report = NodeReport("clm").with("view", notification.viewNumber).with(
                "change",
                notification.clusterChange.rawValue
            )
            .with("id", node.nodeID).with("name", node.nodeName).with("address", node.nodeAddress)
            .with("initial_view", node.initialViewNumber).with("members", UInt64(view.members.count))
            output.report(node.bootTimestamp.map { report.with("boot", $0) } ?? report)
        }
    }
}
