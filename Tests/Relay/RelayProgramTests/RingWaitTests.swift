import EngineKit
import RelayStatusAPI
import RelayTestSupport
import TestSupport
import Testing
import UpgradeModel

@testable import RelayProgram

/// When the programs above corosync may start, and when a node may be rolled back.
@Suite struct RingWaitTests {
    private func judge(_ corosync: Observed<CorosyncState>, hearsOthers: Bool, after seconds: Int64) -> RingWait
        .Outcome?
    {
        // The relay still remembers the token of a corosync that has been restarted.
        var status = RelayStatus.sample("uoo")
        (status.hasToken, status.hearsOthers) = (true, hearsOthers)
        return RingWait.judge(status, needsRelay: true, after: .seconds(seconds), of: .seconds(45)) { corosync }
    }

    private let joined = ClusterObservation.sample().corosync
    private let alone = ClusterObservation.sample(members: [1]).corosync

    @Test func aNodeThatHearsOthersStartsNothingBeforeItHasJoined() {
        #expect(judge(joined, hearsOthers: true, after: 0) == .go)
        #expect(judge(alone, hearsOthers: true, after: 44) == nil)
        #expect(judge(alone, hearsOthers: true, after: 45) == .alone(reason: "corosync has no other member"))
    }

    @Test func aNodeWhoseSynchronisationHasStalledStartsNothing() throws {
        var stalled = try #require(joined.value)
        stalled.quorum?.total = 1
        #expect(judge(.running(stalled), hearsOthers: true, after: 44) == nil)
        #expect(
            judge(.running(stalled), hearsOthers: true, after: 45)
                == .alone(reason: "corosync has not received the other members' votes")
        )
    }

    @Test func theFirstNodeOfAClusterStartsAfterListening() {
        #expect(judge(alone, hearsOthers: false, after: 9) == nil)
        #expect(judge(alone, hearsOthers: false, after: 10) == .first)
    }

    @Test func aCorosyncThatDoesNotAnswerPassesNothing() {
        #expect(judge(.unknown("it hangs"), hearsOthers: false, after: 44) == nil)
        #expect(judge(.unknown("it hangs"), hearsOthers: false, after: 45) == .alone(reason: "it hangs"))
    }

    @Test func withoutARelayInThePathNothingIsHeldBack() {
        for status in [nil, RelayStatus.sample("uuu", progress: .aside)] {
            #expect(RingWait.judge(status, needsRelay: false, after: .zero, of: .seconds(45)) { alone } == .go)
        }
    }

    @Test func aRelayThatIsRestartingIsWaitedFor() {
        #expect(RingWait.judge(nil, needsRelay: true, after: .seconds(20), of: .seconds(45)) { joined } == nil)
        #expect(
            RingWait.judge(nil, needsRelay: true, after: .seconds(45), of: .seconds(45)) { joined }
                == .alone(reason: "its relay does not answer")
        )
    }

    @Test func reopeningNeedsEveryRelay() {
        var status = RelayStatus.sample("uu-", progress: .aside)
        status.completion = .committed
        #expect(Reopening.unconfirmed(in: status) == ["node1", "node2", "node3"])
        (status.completion, status.unrecorded) = (.reopened, ["node2"])
        #expect(Reopening.unconfirmed(in: status) == ["node2", "node3"])
    }
}
