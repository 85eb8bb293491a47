import Fixtures
import TestSupport
import Testing

/// Recordings whose layouts are right, and whose meaning may not be (Tests/Captures/README.md).
@Suite(.slow) struct MeaningTests {
    private func verify(_ name: String, with capture: String) throws -> FixtureResult {
        let path = "\(TestSupport.folder)/../Tests/Captures/\(capture).pcap.gz"
        return FixtureVerifier().verify(try LibraryUnderTest.catalogue.fixture(name).with(captures: [path], keys: []))
    }

    private func failure(_ check: String, of result: FixtureResult) -> String? {
        result.failures.first { $0.check == check }?.outcome.text
    }

    @Test func aRequestBelowAruBreaksAnInvariant() throws {
        let result = try verify("corosync-3/3.1.7-knet-loss", with: "relative-requests")
        #expect(failure("invariants", of: result)?.contains("asks for message 2, although its aru is 21") == true)
    }

    @Test func aNodeThatSaysLeavingMustLeave() throws {
        let result = try verify("corosync-3/3.1.7-knet-loss", with: "exchanged-flags")
        #expect(failure("invariants", of: result)?.contains("node 1 is still a member, but said LEAVING") == true)
    }

    @Test(arguments: [
        ("always-quorate", "says QUORATE, but knows of only 1 of 3"),
        ("never-quorate", "does not say QUORATE, but has kept 2 of 3"),
    ])
    func theQuorumFlagFollowsTheVotes(_ capture: String, _ complaint: String) throws {
        let result = try verify("corosync-3/3.1.7-udpu-form", with: capture)
        #expect(failure("invariants", of: result)?.contains(complaint) == true)
    }

    @Test func aRingNeedNotBreakUnderRandomLoss() throws {
        #expect(try verify("corosync-3/3.1.7-knet-loss", with: "loss-unchanged").failures == [])
    }

    @Test func aNewRecordingOfTheBridgeGetsTheCrossingCheck() throws {
        let altered = try verify("bridge/first-node", with: "bridge/alters")
        #expect(failure("crossing", of: altered)?.contains("altered") == true)
        let withoutDeath = try verify("bridge/node-dies", with: "bridge/upgrade")
        #expect(failure("crossing", of: withoutDeath) == "no departure of node 1 crosses from the legacy side")
    }
}
