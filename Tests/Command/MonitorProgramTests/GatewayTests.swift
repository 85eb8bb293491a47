import EngineKit
import LinuxRuntime
import RelayStatusAPI
import StatusQueries
import Testing
import UpgradeModel

@testable import MonitorProgram

@Suite struct GatewayMonitorTests {
    @Test func theFarRingTheQueueAndGapsAreShown() {
        var side = GatewayStatus.Side(ring: .init(name: "east", node: 3, members: [1, 2, 3], quorum: nil))
        side.far = .init(
            name: "<west>\u{1B}",
            node: 9,
            members: [7, 9],
            quorum: QuorumMargin(total: 1, expected: 3, needed: 2)
        )
        (side.roundTrip, side.queuedBytes, side.incomingGaps) = (0.1, 4096, ["overflow": 2])
        var status = GatewayStatus(processID: 1, started: 0, at: MonotonicClock.now())
        status.sides = [side]
        let picture = StatusWatch.Snapshot(status: .gateway(status), number: 1)
        let (metrics, text, page) = (
            ProgramMetrics.text(of: picture), ProgramStatus.gateway(status).text(), StatusPage(snapshot: picture).html
        )
        for line in [
            "ringbridge_quorate{side=\"<west>\u{1B}\"} 0", "ringbridge_gateway_members{side=\"<west>\u{1B}\"} 2",
            "ringbridge_gateway_round_trip_seconds{side=\"east\"} 0.1",
            "ringbridge_gateway_queue_bytes{side=\"east\"} 4096",
            "ringbridge_gateway_gaps_total{side=\"east\",direction=\"in\",reason=\"overflow\"} 2",
        ] {
            #expect(metrics.contains(line + "\n"), "\(line)")
        }
        for part in ["7 9", "not quorate: 1 of 3 votes", "round trip 100 ms", "4096", "0 out, 2 in"] {
            #expect(text.contains(part), "\(part)")
        }
        #expect(!text.contains("\u{1B}") && page.contains("&lt;west&gt;") && !page.contains("<west>"))
    }
}
