import RelayStatusAPI
import StatusAPI
import StatusQueries
import UpgradeModel

/// The metrics of a bridge or relay. They follow the conventions of ha_cluster_exporter: a name consists of program,
/// subsystem and quantity, and a state has one series per possible value, of which exactly one is 1.
enum ProgramMetrics {
    /// All metrics for `snapshot`.
    static func text(of snapshot: StatusWatch.Snapshot) -> String {
        var metrics = MetricsText()
        metrics.add(
            "ringbridge_up",
            "Whether the bridge or relay responds and is not hung.",
            snapshot.status?.age.isFresh ?? false
        )
        guard let status = snapshot.status else { return metrics.text }
        addCommon(status, to: &metrics)
        switch status {
        case .bridge(let status): add(status, to: &metrics)
        case .relay(let status): add(status, to: &metrics)
        case .gateway(let status): add(status, to: &metrics)
        case .node(let status): add(status.observed, to: &metrics)
        }
        return metrics.text
    }

    private static func addCommon(_ status: ProgramStatus, to metrics: inout MetricsText) {
        let summary = status.summary
        let info: [(MetricsText.Labels, Int)] = [(["program": summary.program, "cluster": summary.cluster], 1)]
        metrics.add("ringbridge_info", .gauge, "The monitored program and its cluster.", info)
        if let started = summary.process?.started {
            metrics.add(
                "ringbridge_start_time_seconds",
                .gauge,
                "Start time of the program, in seconds since the Unix epoch.",
                value: started
            )
        }
        metrics.add(
            "ringbridge_status_age_seconds",
            .gauge,
            "Age of the status that the other metrics are taken from.",
            value: max(0, status.age.seconds)
        )
        metrics.add(
            "ringbridge_problems",
            .gauge,
            "Problems that need attention; ringbridge status lists them.",
            value: status.problems.count
        )
    }

    /// Adds the token rotation histogram, which bridge and relay both have.
    static func add(_ rotation: StatusHistogram?, to metrics: inout MetricsText) {
        guard let rotation else { return }
        metrics.add(
            "ringbridge_token_rotation_seconds",
            "Token rotation time, including the time for which an idle ring holds the token.",
            limits: rotation.limits,
            counts: rotation.counts,
            sum: rotation.sum
        )
    }

    /// Adds each node's `status`, which is one of `statuses`.
    static func add(
        _ nodes: [(name: String, id: UInt32, status: String)],
        of statuses: [String],
        to metrics: inout MetricsText
    ) {
        let samples = nodes.flatMap { node in
            statuses.map { status -> (MetricsText.Labels, Int) in
                (["node": node.name, "id": "\(node.id)", "status": status], status == node.status ? 1 : 0)
            }
        }
        metrics.add(
            "ringbridge_nodes",
            .gauge,
            "Where each node is in the upgrade: 1 for its status, 0 for the others.",
            samples
        )
    }

    static func add(tokenTimeout milliseconds: Int64?, to metrics: inout MetricsText) {
        guard let milliseconds else { return }
        metrics.add(
            "ringbridge_token_timeout_seconds",
            .gauge,
            "The token timeout of the ring.",
            value: Double(milliseconds) / 1000
        )
    }

    /// Adds the quorum of each side on which it is known.
    static func add(_ sides: [(side: String, quorum: QuorumMargin)], to metrics: inout MetricsText) {
        let quorate = sides.map { side, quorum -> (MetricsText.Labels, Int) in
            (["side": side], quorum.isQuorate ? 1 : 0)
        }
        metrics.add("ringbridge_quorate", .gauge, "Whether the members of a side have quorum.", quorate)
        let samples = sides.flatMap { side, quorum in
            [("total_votes", quorum.total), ("expected_votes", quorum.expected), ("quorum", quorum.needed)].map {
                type,
                count -> (MetricsText.Labels, UInt64) in
                (["side": side, "type": type], count)
            }
        }
        metrics.add(
            "ringbridge_quorum_votes",
            .gauge,
            "Votes that are present, that are expected, and that quorum needs.",
            samples
        )
    }
}
