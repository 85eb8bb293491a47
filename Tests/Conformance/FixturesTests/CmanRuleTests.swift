import Captures
import CmanNode
import DaemonReplay
import Fixtures
import Foundation
import TestSupport
import Testing

/// The rules that explain the differences between a captured cman daemon and our engine.
@Suite struct CmanRuleTests {
    @Test func thePageExplainsEveryRule() throws {
        let explained = try ReplayPage.rows.filter { $0.count == 2 }.map { $0[0].filter { $0 != "`" } }
        #expect(
            explained.filter { CmanDeviation(rawValue: $0) != nil }.sorted()
                == CmanDeviation.allCases.map(\.rawValue).sorted()
        )
    }

    /// Every differing rule has a name: with all of them withheld, the rules equal the daemon's.
    @Test(arguments: [CmanProfileRules(.daemon), .recordedKernelLike]) func everyRuleHasAName(
        _ daemon: CmanProfileRules
    ) {
        for profile in CmanConfiguration.Profile.allCases {
            var rules = CmanProfileRules(profile)
            for deviation in CmanDeviation.allCases { deviation.withhold(from: &rules, as: daemon) }
            #expect(rules == daemon)
        }
    }

    /// 02-join3-k with total votes of 4 instead of 3 in the ENDTRANS of node1.
    private static func changedReplay() throws -> (replay: CmanReplay, life: CmanReplay.Life) {
        var datagrams = try TestSupport.datagrams(of: "cman/02-join3-k.pcap")
        let index = try #require(datagrams.firstIndex { $0.frame == 40 })
        datagrams[index].payload[20 + 8] += 1
        let page = try String(contentsOfFile: "\(TestSupport.folder)/cman/README.md", encoding: .utf8)
        let replay = CmanReplay(
            recording: CmanRecording(name: "02-join3-k.pcap", datagrams: datagrams),
            actions: CmanActions(page: page, capture: "02-join3-k.pcap")
        )
        return (replay, try #require(replay.lives.first { "\($0)" == "node1, started" }))
    }

    /// The attribution must be able to fail: a changed field in the daemon's packet has no cause.
    @Test func aDifferenceWithoutReasonIsFound() throws {
        let (replay, life) = try Self.changedReplay()
        for profile in [CmanReplay.Profile.kernel, .ringbridge] {
            #expect(
                replay.run(life, as: profile).unexplained == ["frame 40, endtrans: cman.total_votes is 4, replayed 3"]
            )
        }
    }

    /// The replay must be able to fail: a changed field is found, with its position and both values.
    @Test func theFieldThatDiffersIsFound() throws {
        let (replay, life) = try Self.changedReplay()
        let outcome = replay.run(life)
        #expect(outcome.equal < outcome.sent)
        #expect(outcome.differences.count == 1)
        let difference = try #require(outcome.differences.first)
        #expect(difference.frame == 40)
        #expect(difference.message == "endtrans")
        #expect(difference.difference == CmanPacketDifference(field: "cman.total_votes", recorded: "4", replayed: "3"))
    }
}
