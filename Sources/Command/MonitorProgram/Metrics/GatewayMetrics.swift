import RelayStatusAPI
import UpgradeModel

extension ProgramMetrics {
    /// Adds the metrics specific to a gateway (docs/upgrade/gateway.md#monitoring).
    static func add(_ status: GatewayStatus, to metrics: inout MetricsText) {
        func add<Number: CustomStringConvertible>(
            _ name: String,
            _ kind: MetricsText.Kind,
            _ help: String,
            _ value: (GatewayStatus.Side) -> Number?
        ) {
            let samples = status.sides.compactMap { side in
                value(side).map { number -> (MetricsText.Labels, Number) in (["side": side.ring.name], number) }
            }
            metrics.add("ringbridge_gateway_\(name)", kind, help, samples)
        }
        Self.add(status.rings.compactMap { ring in ring.quorum.map { (side: ring.name, quorum: $0) } }, to: &metrics)
        let members = status.rings.map { ring -> (MetricsText.Labels, Int) in (["side": ring.name], ring.members.count)
        }
        metrics.add("ringbridge_gateway_members", .gauge, "Members of a ring, including the gateway.", members)
        add("connected", .gauge, "Whether the far side is connected.") { $0.far == nil ? 0 : 1 }
        add("round_trip_seconds", .gauge, "The last round trip to the far side.") { $0.roundTrip }
        add("queue_bytes", .gauge, "Bytes that the far side has not acknowledged.") { $0.queuedBytes }
        add("queue_limit_bytes", .gauge, "The size of the queue.") { $0.queueLimit }
        add("forwarded_total", .counter, "Messages of a ring that the far side has acknowledged.") { $0.forwarded }
        add("delivered_total", .counter, "Messages of the far ring that were multicast in a ring.") { $0.delivered }
        add("dropped_total", .counter, "Messages of a ring that were discarded.") { $0.dropped }
        var gaps: [(MetricsText.Labels, UInt64)] = []
        for side in status.sides {
            for (direction, counts) in [("out", side.outgoingGaps), ("in", side.incomingGaps)] {
                for (reason, count) in counts.sorted(by: { $0.key < $1.key }) {
                    gaps.append((["side": side.ring.name, "direction": direction, "reason": reason], count))
                }
            }
        }
        metrics.add("ringbridge_gateway_gaps_total", .counter, "Gaps that were announced in a ring.", gaps)
    }
}
