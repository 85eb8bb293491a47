import Reporting
import Testing
import UpgradeModel

/// The verdict of `check` and `rehearse` on quorum.
@Suite struct ScheduleTests {
    private static let device = ["device.model": "net", "device.net.host": "10.0.0.9"]

    private func schedule(_ votes: [UInt32], _ section: [String: String] = [:], first: String? = nil) -> UpgradeSchedule
    {
        let ids = (1...UInt32(votes.count))
        let rules = QuorumRules(votes: Dictionary(uniqueKeysWithValues: zip(ids, votes)), section: section)
        return UpgradeSchedule(
            kind: .relay,
            cluster: nil,
            nodes: ids.map { .init(id: $0, name: "node\($0)", oldAddress: "", newAddress: "") },
            sides: [UpgradeSchedule.Side("old nodes", rules) { ConfigurationPlace(file: $0 ?? "file") }],
            first: first
        )
    }

    private func complaints(_ schedule: UpgradeSchedule) -> [String] {
        schedule.findings.filter { $0.severity <= .warning }.map(\.sentence)
    }

    @Test func healthyClustersGetNoWarning() {
        #expect(complaints(schedule([1, 1, 1])) == [])
        #expect(complaints(schedule([1, 1], ["two_node": "1"])) == [])
        // As crmsh writes it: expected_votes includes the device.
        let pair = schedule([1, 1], Self.device.merging(["device.votes": "1", "expected_votes": "3"]) { $1 })
        #expect(complaints(pair) == [] && pair.steps.allSatisfy { $0.quorum[0].votes == 2 && $0.quorum[0].needed == 2 })
    }

    @Test func anLMSDeviceHasOneVoteLessThanThereAreNodes() {
        let three = schedule([1, 1, 1], Self.device.merging(["device.net.algorithm": "lms"]) { $1 })
        #expect(
            three.steps[0].quorum[0].votes == 4 && three.steps[0].quorum[0].needed == 3
                && three.steps[0].indispensable.isEmpty
        )
    }

    @Test func aNodeThatCannotBeSparedGoesLast() {
        let heavy = schedule([1, 1, 4])
        #expect(heavy.steps.map(\.node) == [1, 0, 2])
        #expect(
            complaints(heavy).count == 1 && heavy.margin.summary.contains("step 3")
                && heavy.margin.summary.contains("4 of all 6")
        )
    }

    @Test func twoNodesWithoutTwoNodeAreToldHowToFixIt() {
        #expect(
            schedule([1, 1]).margin.severity == .critical && schedule([1, 1]).margin.sentence.contains("two_node: 1")
        )
        var misspelt = schedule([1, 1], ["two_nodes": "1"])
        #expect(
            misspelt.margin.place?.file == "two_nodes" && misspelt.margin.summary.contains("ignores the key two_nodes")
        )
        misspelt.ignoresQuorum = true
        #expect(misspelt.margin.severity == .warning)
    }

    @Test func waitForAllIsNamedWhereTheVotesSuffice() {
        #expect(
            schedule([1, 1], ["two_node": "1", "expected_votes": "3"]).margin.summary.contains(
                "wait_for_all withholds quorum, because 3"
            )
        )
    }

    @Test func theTieBreakerCannotLeaveAPair() {
        let pair = schedule([1, 1], ["auto_tie_breaker": "1"])
        #expect(
            pair.steps.map { $0.quorum[0].isQuorate } == [true, false]
                && pair.margin.summary.contains("node1 is the tie-breaker")
        )
    }

    @Test(arguments: [
        (["two_node": "1"], "split brain"), (device, "corosync-qdevice does not start"),
        (device.merging(["expected_votes": "4"]) { $1 }, "corosync does not start"),
    ])
    func unsafeSettingsFail(_ section: [String: String], _ words: String) {
        #expect(
            schedule([1, 1, 1], section).findings.contains { $0.severity == .critical && $0.summary.contains(words) }
        )
    }

    @Test func lmsWithWaitForAllIsNotRelied() {
        let pair = schedule([1, 1], Self.device.merging(["device.net.algorithm": "lms", "wait_for_all": "1"]) { $1 })
        #expect(pair.margin.severity == .critical && pair.margin.place?.file == "wait_for_all")
    }

    @Test(arguments: [("lowest", nil, false), ("highest", nil, true), ("2", "node1", false), ("lowest", "node1", true)])
    func theDeviceShouldFavourTheOldNode(_ tieBreaker: String, _ first: String?, _ warns: Bool) {
        let section = Self.device.merging(["device.votes": "1", "device.net.tie_breaker": tieBreaker]) { $1 }
        #expect(complaints(schedule([1, 1], section, first: first)).count == (warns ? 1 : 0))
    }
}
