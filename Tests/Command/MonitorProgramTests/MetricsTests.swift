import BridgeStandby
import BridgeStatusAPI
import EngineKit
import Foundation
import RelayStatusAPI
import RelayTestSupport
import StatusAPI
import StatusQueries
import TestSupport
import Testing
import UpgradeModel

@testable import MonitorProgram

/// The Prometheus metrics.
@Suite struct MetricsTests {
    static func text(_ status: ProgramStatus) -> String {
        ProgramMetrics.text(of: StatusWatch.Snapshot(status: status, number: 1))
    }

    /// The names of all metrics that bridges and relays have.
    static var names: Set<String> {
        var observation = ClusterObservation.sample()
        if var corosync = observation.corosync.value {
            corosync.members[0].device = .voting
            observation.corosync = .running(corosync)
        }
        let text = text(.bridge(SampleStatus.bridge())) + text(.relay(SampleStatus.relay(observation)))
        return Set(
            text.split(separator: "\n").filter { $0.hasPrefix("# TYPE ") }.map { String($0.split(separator: " ")[2]) }
        )
    }

    @Test func countsOnlyUnfencedNodes() {
        var status = SampleStatus.bridge()
        status.fencing?.nodes = [
            .init(id: 1, name: "node1", side: "legacy", state: .failed, failures: 1),
            .init(id: 2, name: "node2", side: "legacy", state: .confirmed, failures: 0),
        ]
        #expect(Self.text(.bridge(status)).contains(#"ringbridge_bridge_nodes_unfenced{side="legacy"} 1"#))
    }

    @Test func aStandbyReportsItsReadinessAndNothingAboutTheSides() {
        var status = SampleStatus.bridge()
        #expect(Self.text(.bridge(status)).contains("\nringbridge_bridge_standby_ready 0\n"))
        status.standby = StandbyStatus(role: .standby, host: "node2", peer: "node3", state: .ready)
        let text = Self.text(.bridge(status))
        #expect(text.contains("\nringbridge_bridge_standby_ready 1\n") && !text.contains("ringbridge_quorate"))
    }

    @Test func values() {
        let bridge = Self.text(.bridge(SampleStatus.bridge()))
        for line in [
            "ringbridge_up 1", "ringbridge_start_time_seconds 1700000000.5", "ringbridge_problems 0",
            "ringbridge_nodes{node=\"node3\",id=\"3\",status=\"totem\"} 1",
            "ringbridge_nodes{node=\"node3\",id=\"3\",status=\"down\"} 0",
            "ringbridge_quorate{side=\"legacy\"} 1", "ringbridge_quorum_votes{side=\"totem\",type=\"quorum\"} 2",
            "ringbridge_token_rotation_seconds_bucket{le=\"0.0001\"} 0",
            "ringbridge_token_rotation_seconds_bucket{le=\"0.0005\"} 3",
            "ringbridge_token_rotation_seconds_bucket{le=\"+Inf\"} 4", "ringbridge_token_rotation_seconds_sum 0.0408",
            "ringbridge_token_rotation_seconds_count 4",
            "ringbridge_bridge_proxies{node=\"node1\",id=\"1\",side=\"totem\",status=\"member\"} 1",
            "ringbridge_bridge_messages_refused_total{side=\"legacy\",reason=\"tooLarge\"} 3",
            "ringbridge_bridge_messages_refused_total{side=\"legacy\",reason=\"barrier\"} 0",
            "ringbridge_bridge_gaps_total{side=\"legacy\"} 5",
            "ringbridge_bridge_message_wait_seconds{side=\"legacy\"} 1.5",
        ] { #expect(bridge.contains("\n\(line)\n"), "\(line)") }
        let relay = Self.text(.relay(SampleStatus.relay()))
        for line in [
            "ringbridge_nodes{node=\"node3\",id=\"3\",status=\"old\"} 1",
            "ringbridge_quorum_votes{side=\"ring\",type=\"total_votes\"} 3",
            "ringbridge_relay_progress{status=\"mixed\"} 1", "ringbridge_relay_packets_total{way=\"to_old\"} 2",
            "ringbridge_relay_packets_refused_total{reason=\"of an unknown address\"} 4",
            "ringbridge_relay_added_latency_seconds{type=\"longest\"} 0.00025",
        ] { #expect(relay.contains("\n\(line)\n"), "\(line)") }
    }

    @Test func whatTheDaemonsSayNeedsNoRelay() {
        let text = Self.text(.node(NodeStatus(.sample(members: [1]), at: StatusTime.fresh)))
        for line in [
            "ringbridge_up 1", "ringbridge_quorate{side=\"ring\"} 0", "ringbridge_token_timeout_seconds 3.0",
            "ringbridge_pacemaker_idle 1",
            "ringbridge_observed{source=\"sbd\",status=\"absent\"} 1", "ringbridge_dlm_lockspaces{status=\"ready\"} 1",
        ] { #expect(text.contains("\n\(line)\n"), "\(line)") }
    }

    @Test func whatIsUnknownHasNoValue() {
        let text = Self.text(.relay(SampleStatus.relay(ClusterObservation(corosync: .unknown("it hangs")))))
        #expect(
            text.contains("\nringbridge_observed{source=\"corosync\",status=\"unknown\"} 1\n")
                && text.contains("\nringbridge_problems 1\n")
        )
        #expect(!text.contains("\nringbridge_quorum_votes") && !text.contains("\nringbridge_relay_ring_members"))
    }

    /// Names come from files and from the network, and a newline in one could inject a metric.
    @Test func namesStayText() {
        let text = Self.text(.bridge(SampleStatus.bridge(["a\"} 1\nfalse_metric 7\n", "b\\", "c"])))
        #expect(text.contains("node=\"a\\\"} 1\\nfalse_metric 7\\n\"") && text.contains("node=\"b\\\\\""))
        #expect(!text.contains("\nfalse_metric"))
    }

    /// A value is counted in the first bucket whose limit it does not exceed.
    @Test func stepsOfAHistogram() {
        for (index, limit) in DurationHistogram.limits.enumerated() {
            var histogram = DurationHistogram()
            histogram.add(limit)
            histogram.add(limit + Interval(nanoseconds: 1))
            #expect(histogram.counts[index] == 1 && histogram.counts[index + 1] == 1)
            #expect(histogram.counts.count == DurationHistogram.limits.count + 1)
        }
    }
}
