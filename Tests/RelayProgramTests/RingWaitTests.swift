import EngineKit
import StatusAPI
import Testing

@testable import RelayProgram

/// When the programs above corosync may start, and when a node may be rolled back.
@Suite struct RingWaitTests {
    private func judge(hasToken: Bool, hearsOthers: Bool, after seconds: Int64) -> RingWait.Outcome? {
        var status = RelayAdviceTests.status("uoo")
        (status.hasToken, status.hearsOthers, status.problems) = (hasToken, hearsOthers, ["no token"])
        return RingWait.judge(status, needsRelay: true, after: .seconds(seconds), of: .seconds(45))
    }

    @Test func aNodeThatHearsOthersStartsNothingBeforeItHasJoined() {
        #expect(judge(hasToken: true, hearsOthers: true, after: 0) == .go)
        #expect(judge(hasToken: false, hearsOthers: true, after: 44) == nil)
        #expect(judge(hasToken: false, hearsOthers: true, after: 45) == .alone(reason: "no token"))
    }

    @Test func onlyRotationsDuringTheWaitCount() {
        var (rotations, status, histogram) = (RingWait.Rotations(), RelayAdviceTests.status("uoo"), DurationHistogram())
        // The second status still has the last rotation of the daemon that was restarted.
        let answers = [true, true, false, false, true].map { hasRotated in
            if hasRotated { histogram.add(.milliseconds(1)) }
            (status.time, status.tokenRotation) = (status.time + 1, StatusHistogram(histogram))
            return rotations.haveGrown(in: status)
        }
        #expect(answers == [false, false, false, false, true])
    }

    @Test func theFirstNodeOfAClusterStartsAfterListening() {
        #expect(judge(hasToken: false, hearsOthers: false, after: 9) == nil)
        #expect(judge(hasToken: false, hearsOthers: false, after: 10) == .first)
    }

    @Test func withoutARelayInThePathNothingIsHeldBack() {
        for status in [nil, RelayAdviceTests.status("uuu", progress: "aside")] {
            #expect(RingWait.judge(status, needsRelay: false, after: .zero, of: .seconds(45)) == .go)
        }
    }

    @Test func aRelayThatIsRestartingIsWaitedFor() {
        #expect(RingWait.judge(nil, needsRelay: true, after: .seconds(20), of: .seconds(45)) == nil)
        #expect(RingWait.judge(nil, needsRelay: true, after: .seconds(45), of: .seconds(45)) == .alone(reason: "its relay does not answer"))
    }

    @Test func reopeningNeedsEveryRelay() {
        var status = RelayAdviceTests.status("uu-", progress: "aside")
        status.completion = "committed"
        #expect(Reopening.unconfirmed(in: status) == ["node1", "node2", "node3"])
        (status.completion, status.unrecorded) = ("reopened", ["node2"])
        #expect(Reopening.unconfirmed(in: status) == ["node2", "node3"])
    }
}
