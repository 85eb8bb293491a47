import Foundation
import RelayStatusAPI
import RelayTestSupport
import TestSupport
import Testing
import UpgradeModel

/// How the guard's record changes the status of a relay.
@Suite struct GuardAdviceTests {
    private static let now = StatusTime.fresh
    private static let record =
        #"{"active":["SBD"],"killed":[{"id":812,"name":"corosync"}],"needsFencing":true,"time":1798258440.5}"#

    /// The client's status for a relay that saw a healthy ring at `time`, after the guard acted at `actedAt`.
    private func status(at time: Double, hasDaemon: Bool, actedAt: Double, active: [String]?) throws -> RelayStatus {
        var status = RelayStatus.sample("uoo")
        (status.time, status.hasDaemon) = (time, hasDaemon)
        let action = GuardAction(time: actedAt, killed: [], active: active, needsFencing: active != [])
        status.assess(
            hasDaemon && time > actedAt ? .sample() : .init(corosync: .absent),
            age: Self.now - time,
            guardAction: action
        )
        return status
    }

    @Test(arguments: [["SBD"], ["SBD", "DLM"], nil], [true, false])
    func fencingStaysTheOnlyAdviceEvenIfCorosyncRunsAgain(_ active: [String]?, _ hasDaemon: Bool) throws {
        let status = try status(at: Self.now, hasDaemon: hasDaemon, actedAt: Self.now - 10, active: active)
        #expect(status.nextStep == GuardAction.fencingRemedy)
        #expect(status.problems.count == 1 && status.problems[0].hasSuffix(GuardAction.fencingRemedy))
        #expect(status.guardAction != nil)
    }

    @Test func aStatusFromBeforeTheKillShowsNeitherCorosyncNorARing() throws {
        let status = try status(at: Self.now - 1, hasDaemon: true, actedAt: Self.now, active: [])
        #expect(!status.hasDaemon && status.nodes.allSatisfy { $0.isMember == nil })
        #expect(!ClusterText.render(status).contains("3 of 3"))
    }

    @Test func restartingAHungRelayIsAdvisedOnlyWithoutSharedStorage() throws {
        for active in [[], ["SBD"]] {
            let problems = try status(at: 1, hasDaemon: true, actedAt: 2, active: active).problems
            #expect(problems.contains { $0.contains("start it again") } == active.isEmpty)
        }
    }

    @Test func withoutSharedStorageARestartedCorosyncEndsTheNotice() throws {
        let status = try status(at: Self.now, hasDaemon: true, actedAt: Self.now - 10, active: [])
        #expect(status.problems.isEmpty && status.guardAction == nil)
    }

    @Test func theDocumentedRecordIsRead() throws {
        let folder = try TemporaryFolder()
        let socket = "\(folder.path)/relay.sock"
        #expect(GuardAction.recorded(beside: socket) == nil)
        try folder.write("guard-action.json", Self.record)
        var expected = GuardAction(time: 1_798_258_440.5, killed: [.init(id: 812, name: "corosync")], active: ["SBD"])
        #expect(GuardAction.recorded(beside: socket) == expected)
        // Without the latch the node has been reset since.
        #expect(expected.remedy.hasSuffix("then start corosync and Pacemaker"))
        try folder.write("fence-required", "")
        expected.needsFencing = true
        #expect(GuardAction.recorded(beside: socket) == expected)
    }

    @Test func theLatchCountsEvenWithADamagedRecord() throws {
        let folder = try TemporaryFolder()
        try folder.write("guard-action.json", "{")
        try folder.write("fence-required", "")
        #expect(GuardAction.recorded(beside: "\(folder.path)/relay.sock")?.needsFencing == true)
    }
}
