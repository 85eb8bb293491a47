import BridgeStatusAPI
import Bridging

/// The metrics specific to a bridge.
extension ProgramMetrics {
    static func add(_ status: StatusDocument, to metrics: inout MetricsText) {
        metrics.add("ringbridge_bridge_active", "Whether this bridge runs the proxies.", !status.isOfStandby)
        metrics.add(
            "ringbridge_bridge_standby_ready",
            "Whether a standby can take over.",
            status.standby?.isReady ?? false
        )
        guard !status.isOfStandby else { return }
        let sides = [status.legacy, status.totem]
        add(
            status.nodes.map { ($0.name, $0.id, $0.standing.rawValue) },
            of: StatusDocument.NodeState.allCases.map(\.rawValue),
            to: &metrics
        )
        /// One sample per side.
        func perSide<Number>(_ value: (StatusDocument.Side) -> Number) -> [(MetricsText.Labels, Number)] {
            sides.map { (["side": $0.name], value($0)) }
        }
        add(sides.compactMap { side in side.quorum.map { (side.name, $0.margin) } }, to: &metrics)
        add(tokenTimeout: status.tokenTimeout, to: &metrics)
        add(status.tokenRotation, to: &metrics)

        metrics.add("ringbridge_bridge_converged", "Whether both sides list the same members.", status.isConverged)
        metrics.add(
            "ringbridge_bridge_side_operational",
            .gauge,
            "Whether a side can order messages now.",
            perSide { $0.isOperational ? 1 : 0 }
        )
        metrics.add(
            "ringbridge_bridge_proxies",
            .gauge,
            "The phase of a node's proxy on a side: 1 for its status, 0 for the others.",
            sides.flatMap { side in
                side.proxies.flatMap { proxy in
                    ProxyPhase.allCases.filter { $0 != .absent }.map { phase -> (MetricsText.Labels, Int) in
                        (
                            ["node": proxy.name, "id": "\(proxy.id)", "side": side.name, "status": phase.rawValue],
                            phase == proxy.phase ? 1 : 0
                        )
                    }
                }
            }
        )
        metrics.add(
            "ringbridge_bridge_proxies_lost_total",
            .counter,
            "Proxies of a side that were lost without being withdrawn.",
            perSide { $0.counters.proxiesLost }
        )
        if let fencing = status.fencing {
            metrics.add(
                "ringbridge_bridge_nodes_unfenced",
                .gauge,
                "Failed nodes of a side that are not known to be fenced.",
                perSide { side in fencing.nodes.count { $0.side == side.name && !$0.isFenced } }
            )
        }
        addMessages(of: sides, to: &metrics)
        metrics.add(
            "ringbridge_bridge_gaps_total",
            .counter,
            "Interruptions in the messages of a side's nodes, one for each sender.",
            perSide { $0.counters.gaps }
        )
        metrics.add(
            "ringbridge_bridge_packets_refused_total",
            .counter,
            "Packets of a side that proxies refused.",
            perSide { $0.counters.refusedPackets }
        )
        let sockets = status.sockets
        metrics.add(
            "ringbridge_bridge_datagrams_received_total",
            .counter,
            "Datagrams received.",
            value: sockets.received
        )
        metrics.add("ringbridge_bridge_datagrams_sent_total", .counter, "Datagrams sent.", value: sockets.sent)
        metrics.add(
            "ringbridge_bridge_datagrams_unsent_total",
            .counter,
            "Datagrams that the kernel refused to send.",
            value: sockets.sendFailures
        )
    }

    private static func addMessages(of sides: [StatusDocument.Side], to metrics: inout MetricsText) {
        let counters: [(String, String, (StatusDocument.Counters) -> UInt64)] = [
            ("carried", "Messages of a side's nodes that were ordered on the other side.", { $0.carried }),
            (
                "acknowledged_early", "Messages of a side's nodes that were acknowledged before they were ordered.",
                { $0.acknowledgedEarly }
            ),
            (
                "without_recipient", "Messages of a side's nodes without a recipient on the other side.",
                { $0.withoutRecipient }
            ),
            (
                "without_listener", "Messages of a side's nodes to ports without a listener on the other side.",
                { $0.withoutListener }
            ),
        ]
        for (name, help, count) in counters {
            let samples = sides.map { side -> (MetricsText.Labels, UInt64) in
                (["side": side.name], count(side.counters))
            }
            metrics.add("ringbridge_bridge_messages_\(name)_total", .counter, help, samples)
        }
        metrics.add(
            "ringbridge_bridge_messages_refused_total",
            .counter,
            "Messages and requests of a side's nodes that the bridge refused, by reason.",
            sides.flatMap { side in
                // Include the reasons that only a later version knows. Reasons that have not occurred are 0, so that
                // the first refusal shows as an increase.
                Set(Refusal.allCases.map(\.rawValue)).union(side.counters.refused.keys).sorted().map {
                    reason -> (MetricsText.Labels, UInt64) in
                    (["side": side.name, "reason": reason], side.counters.refused[reason] ?? 0)
                }
            }
        )
        metrics.add(
            "ringbridge_bridge_messages_waiting",
            .gauge,
            "Messages queued for a side.",
            sides.map { side -> (MetricsText.Labels, Int) in
                (["side": side.name], side.queues.reduce(0) { $0 + $1.messages })
            }
        )
        metrics.add(
            "ringbridge_bridge_message_wait_seconds",
            .gauge,
            "Age of the oldest message queued for a side.",
            sides.map { side -> (MetricsText.Labels, Double) in
                (["side": side.name], Double(side.queues.map(\.oldestMilliseconds).max() ?? 0) / 1000)
            }
        )
    }
}
