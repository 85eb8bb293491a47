import ClusterLogs
import TestSupport
import Testing

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

@Suite struct ReasoningTests {

    @Test(.slow) func thousandsOfRepeatsAreOneFinding() throws {
        var analysis = CaptureAnalysis(inputs: [])
        analysis.log.events = (1...3000).map { round in
            let time = Int64(round) * 100 * Span.second
            return LogEvent(
                time: time,
                host: "b",
                node: 2,
                file: "log",
                line: round,
                text: "paused",
                kind: .notScheduled(milliseconds: 4000)
            )
        }
        let findings = analysis.report().findings
        #expect(findings.map(\.cause) == ["node-paused"] && findings.first?.count == 3000)
    }

    /// The defaults of corosync 2 for two nodes, and of corosync 3 for two and for five.
    @Test(arguments: [1000, 3000, 4950]) func thresholdsRiseOnlyAboveTheDefaultTimeouts(_ token: Int64) {
        let thresholds: [KeyPath<Timeouts, Int64>] = [
            \.idleRotation, \.pingGap, \.linksUp, \.tokenLoss, \.commitWait,

            \.idleBreak, \.nextRound, \.unrestAfterStart, \.pause, \.together,
        ]
        for threshold in thresholds {
            #expect(
                Timeouts(token: token * Span.millisecond)[keyPath: threshold] == Timeouts.standard[keyPath: threshold]
            )
            #expect(Timeouts(token: 30 * Span.second)[keyPath: threshold] > Timeouts.standard[keyPath: threshold])
        }
    }

    @Test func aFullListCountsWhatItLeavesOut() {
        var list = Bounded<Int>(limit: 2)
        for number in 1...5 { list.append(number) }
        list.changeLast { $0 = 0 }
        #expect(list.all == [1, 2] && list.omitted == 3)
    }

    @Test func addressesAreMaskedConsistently() {
        var mask = AddressMask()
        let masked = mask.apply(
            to: "10.1.2.3:5405 [fd00::7] on-10.1.2.4.pcap 10.1.2.3. fd00::7: ring 1.17 at 09:54:02.28 of 3.1.7"
        )
        #expect(
            masked
                == "192.0.2.1:5405 [2001:db8::0:2] on-192.0.2.3.pcap 192.0.2.1. 2001:db8::0:2: ring 1.17 at 09:54:02.28 of 3.1.7"
        )
    }

    @Test func localTimeCarriesItsOffset() {
        #expect(Wording.localTime(86_400 * Span.second, offset: -12_600) == "1970-01-01T20:30:00.000000000-03:30")
    }
}
