import ClusterLogs
import TestSupport
import Testing

@testable import OutageAnalysis

@Suite struct ReasoningTests {
    private static func seen(_ sign: Sign, _ node: UInt32? = 3, from: Int64 = 10, until: Int64 = 20) -> Observation {
        let (start, end) = (Moment(time: from * Span.second), Moment(time: until * Span.second))
        return .init(sign, node.map { [.node($0)] } ?? [], from: start, until: end, "\(sign)")
    }

    @Test(
        arguments: [
            ([.silent, .portClosed], [.daemonDied]), ([.silent, .portClosedLater], [.hostDown]),
            ([.silent, .resumed], [.nodePaused]),
            ([.silent, .ranOn], [.nodeIsolated, .oneWay]), ([.silent, .portClosed, .saidGoodbye], [.plannedLeave]),
            ([.saidGoodbye, .settingDiffers], [.configMismatch]), ([.silent, .restarted], [.hostDown, .daemonDied]),
        ] as [([Sign], Set<Cause>)]
    )
    func observationsStrikeOutCauses(_ signs: [Sign], _ causes: Set<Cause>) {
        for order in [signs, signs.reversed()] {
            #expect(Episode.all(of: order.map { Self.seen($0) }).map(\.candidates) == [causes])
        }
    }

    @Test func aFaultExplainsOnlyTheSymptomsOfItsTime() {
        let symptoms = [Self.seen(.tokensLost, nil, from: 11), Self.seen(.tokensLost, nil, from: 300, until: 310)]
        #expect(Episode.all(of: symptoms + [Self.seen(.pingsSlow)]).map(\.candidates) == [[.slowLink], [.packetLoss]])
    }

    @Test func aPlannedStopDoesNotHideAnotherNodesFailure() {
        let episodes = Episode.all(of: [
            Self.seen(.saidGoodbye, 2), Self.seen(.silent, from: 12), Self.seen(.portClosed, from: 12),
        ])
        #expect(episodes.map(\.candidates) == [[.plannedLeave], [.daemonDied]])
    }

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
            \.idleRotation, \.pingGap, \.linksUp, \.tokenLoss, \.commitWait, \.crashNoticed, \.carrierNoticed,
            \.longRound,
            \.overlongRound, \.idleBreak, \.nextRound, \.unrestAfterStart, \.pause, \.together,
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
