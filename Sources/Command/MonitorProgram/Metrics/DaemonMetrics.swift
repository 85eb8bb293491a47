import UpgradeModel

/// The metrics from the daemons. An unknown value has no series.
extension ProgramMetrics {
    static func add(_ observed: ClusterObservation, to metrics: inout MetricsText) {
        func states<Value>(_ source: String, _ answer: Observed<Value>) -> [(MetricsText.Labels, Int)] {
            Observed<Value>.State.allCases.map {
                (["source": source, "status": $0.rawValue], $0 == answer.state ? 1 : 0)
            }
        }
        let sources =
            states("corosync", observed.corosync) + states("pacemaker", observed.pacemaker)
            + states("sbd", observed.sbd)
            + states("dlm", observed.dlm)
        metrics.add(
            "ringbridge_observed",
            .gauge,
            "Whether a daemon runs on this node: 1 for its status, 0 for the others.",
            sources
        )
        if let corosync = observed.corosync.value { add(corosync, to: &metrics) }
        if let pacemaker = observed.pacemaker.value { add(pacemaker, to: &metrics) }
        guard let lockspaces = observed.dlm.value else { return }
        let recovering = lockspaces.count(where: \.isRecovering)
        let counts: [(MetricsText.Labels, Int)] = [
            (["status": "ready"], lockspaces.count - recovering), (["status": "recovering"], recovering),
        ]
        metrics.add("ringbridge_dlm_lockspaces", .gauge, "Lockspaces of this node, by status.", counts)
    }

    private static func add(_ corosync: CorosyncState, to metrics: inout MetricsText) {
        if let quorum = corosync.quorum { add([("ring", quorum)], to: &metrics) }
        if let isVoting = corosync.isDeviceVoting {
            metrics.add("ringbridge_quorum_device_voting", "Whether the quorum device votes on every member.", isVoting)
        }
        add(tokenTimeout: corosync.token.map { Int64($0) }, to: &metrics)
        guard let wait = corosync.tokenWait else { return }
        metrics.add(
            "ringbridge_token_wait_seconds",
            .gauge,
            "Time since corosync last had the token.",
            value: Double(wait) / 1000
        )
    }

    private static func add(_ pacemaker: PacemakerState, to metrics: inout MetricsText) {
        if let isIdle = pacemaker.isIdle {
            metrics.add(
                "ringbridge_pacemaker_idle",
                "Whether Pacemaker has no action pending.",
                isIdle && pacemaker.pending.isEmpty
            )
        }
        let nodes = pacemaker.nodes.flatMap { node in
            PacemakerState.NodeState.allCases.map { state -> (MetricsText.Labels, Int) in
                (["node": node.name, "status": state.rawValue], state == node.state ? 1 : 0)
            }
        }
        metrics.add(
            "ringbridge_pacemaker_nodes",
            .gauge,
            "The state of each node in Pacemaker: 1 for its status, 0 for the others.",
            nodes
        )
        metrics.add(
            "ringbridge_pacemaker_failed_actions",
            .gauge,
            "Failed actions that have not been cleaned up.",
            value: pacemaker.failures.count
        )
    }
}
