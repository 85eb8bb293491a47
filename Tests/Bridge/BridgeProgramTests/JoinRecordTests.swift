import EngineKit
import LinuxRuntime
import Sides
import TestSupport
import Testing

@testable import BridgeProgram

@Suite struct JoinRecordTests {
    private let join = UnfinishedJoin(
        joiner: 5,
        members: [1, 2, 4, 5],
        unanswered: [4, 5],
        confirmed: Instant(nanoseconds: 7_000_000_001)
    )

    private func withState(_ body: (StateFile) throws -> Void) throws {
        let folder = try TemporaryFolder()
        try body(try StateFile(path: "\(folder.path)/state"))
    }

    @Test func theNextProcessFindsTheLastJoin() throws {
        try withState { state in
            let now = join.confirmed + .seconds(1)
            #expect(state.unfinishedJoin(at: now) == nil)
            state.store(
                UnfinishedJoin(joiner: 4, members: [1, 2, 3, 4], unanswered: [4], confirmed: Instant(nanoseconds: 1))
            )
            state.store(join)
            #expect(state.unfinishedJoin(at: now) == join)
            var answered = join
            answered.unanswered = [5]
            state.store(answered)
            #expect(state.unfinishedJoin(at: now) == answered)
        }
    }

    /// The host's clock restarts at boot, but the file survives the reboot.
    @Test func aJoinOfAnEarlierStartOfTheHostIsNone() throws {
        try withState { state in
            state.store(join)
            #expect(state.unfinishedJoin(at: Instant(nanoseconds: 1_000_000_000)) == nil)
            let later = UnfinishedJoin(
                joiner: 4,
                members: [2, 4],
                unanswered: [4],
                confirmed: Instant(nanoseconds: 900_000_000)
            )
            state.store(later)
            #expect(state.unfinishedJoin(at: Instant(nanoseconds: 1_000_000_000)) == later)
        }
    }
}
