import RelayStatusAPI
import UpgradeModel

/// The metrics specific to a relay.
extension ProgramMetrics {
    static func add(_ status: RelayStatus, to metrics: inout MetricsText) {
        add(
            status.nodes.map { ($0.name, $0.id, $0.standing.rawValue) },
            of: ["old", "upgraded", "silent"],
            to: &metrics
        )
        if let observed = status.observed { add(observed, to: &metrics) }
        add(status.tokenRotation, to: &metrics)

        metrics.add(
            "ringbridge_relay_progress",
            .gauge,
            "Progress of the upgrade: 1 for its status, 0 for the others.",
            RelayState.Progress.allCases.map { progress -> (MetricsText.Labels, Int) in
                (["status": progress.rawValue], progress == status.progress ? 1 : 0)
            }
        )
        metrics.add("ringbridge_relay_daemon_up", "Whether corosync is running on the relay's node.", status.hasDaemon)
        metrics.add("ringbridge_relay_guard_up", "Whether the guard watches the relay.", status.hasGuard)
        metrics.add(
            "ringbridge_relay_ring_members",
            .gauge,
            "Whether a node is in the ring.",
            status.nodes.compactMap { node -> (MetricsText.Labels, Int)? in
                node.isMember.map { (["node": node.name, "id": "\(node.id)"], $0 ? 1 : 0) }
            }
        )
        let packets = status.packets
        let ways: [(MetricsText.Labels, UInt64)] = [
            (["way": "from_old"], packets.upgraded), (["way": "to_old"], packets.downgraded),
            (["way": "between_upgraded"], packets.passedOn),
        ]
        metrics.add(
            "ringbridge_relay_packets_total",
            .counter,
            "Packets that went through the relay, by direction.",
            ways
        )
        metrics.add(
            "ringbridge_relay_packets_refused_total",
            .counter,
            "Packets that the relay refused, by reason.",
            packets.refused.sorted { $0.key < $1.key }.map { reason, count -> (MetricsText.Labels, UInt64) in
                (["reason": reason], count)
            }
        )
        metrics.add(
            "ringbridge_relay_packets_unsent_total",
            .counter,
            "Packets that the kernel refused to send.",
            value: packets.unsent
        )
        guard let latency = status.addedLatency else { return }
        let lengths: [(MetricsText.Labels, Double)] = [
            (["type": "mean"], Double(latency.meanMicroseconds) / 1e6),
            (["type": "longest"], Double(latency.longestMicroseconds) / 1e6),
        ]
        metrics.add(
            "ringbridge_relay_added_latency_seconds",
            .gauge,
            "How long packets stayed in the relay in the last second.",
            lengths
        )
    }
}
