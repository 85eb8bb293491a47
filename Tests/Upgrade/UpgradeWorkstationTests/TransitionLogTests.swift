import EngineKit
import Testing

@testable import UpgradeAgent
@testable import UpgradeDriver

/// The lines are those of Pacemaker 2.1.5, in a time zone that is 5:45 ahead of UTC.
@Suite struct TransitionLogTests {
    private let text = """
        Jan 01 05:46:10.125 a pacemaker-controld  [104] (execute_rsc_action) \tnotice: \
        Initiating promote operation db_promote_0 locally on a | action 6
        Jan 01 05:46:40.250 a pacemaker-controld  [104] (execute_rsc_action) \tnotice: \
        Initiating promote operation db_promote_0 locally on a | action 6
        Jan 01 05:46:42.875 a pacemaker-controld  [104] (process_graph_event) \tinfo: \
        Transition 1 action 6 (db_promote_0 on a) confirmed: ok | rc=0 call-id=29
        """

    private func times(in text: String, on node: String = "a") -> [Double?] {
        var operation = ResourceOperation(.promote, "db", on: node)
        operation.start = 100
        operation.seconds = 2.5
        let logged = TransitionLog(text).dating(operation).logged
        return [logged?.initiated, logged?.confirmed]
    }

    @Test func itDatesOnlyTheActionThatTheCIBHas() {
        #expect(times(in: text) == [100.25, 102.875])
        #expect(times(in: text.replacing("locally ", with: "")) == [100.25, 102.875])
        #expect(times(in: text, on: "b") == [nil, nil])
    }

    @Test func wholeSecondsAreIgnored() {
        #expect(times(in: text.replacing("42.875", with: "43")) == [100.25, nil])
    }

    @Test(arguments: 1...50 as ClosedRange<UInt64>) func damageMovesNoActionOutOfItsSecond(seed: UInt64) {
        var random = RandomSource(seed: seed)
        var damaged = Array(text)
        for _ in 1...8 {
            damaged[Int.random(in: damaged.indices, using: &random)] = "19e-.: \n\0".randomElement(using: &random)!
        }
        for (time, second) in zip(times(in: String(damaged)), [100.0..<101, 102.5..<103.5]) {
            #expect(time.map(second.contains) != false)
        }
    }
}
