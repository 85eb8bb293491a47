import EngineKit
import Simulation
import TestSupport
import Testing

/// A kernel proves nobody's membership during a transition, so whatever needs that proof has to make way.
@Suite(.slow) struct TransitionTests {
    @Test(arguments: [-400, -200, 0, 200, 400, 800, 5000, 500_000] as [Int64])
    func aPortThatClosesDoesNotHoldUpATransition(microsecondsLater delay: Int64) {
        let halves = Halves()
        let lab = halves.lab
        let events = [{ lab.leaveLegacy(2) }, { lab.leaveGroup(3, "cman.\(Lab.port)", pid: RingProgram.pid) }]
        // A busy ring passes the close on at once.
        lab.sendFromTotem(4, numbers: 1...1)
        lab.run(for: .microseconds(300))
        events[delay < 0 ? 1 : 0]()
        lab.run(for: .microseconds(abs(delay)))
        events[delay < 0 ? 0 : 1]()
        lab.run(for: .seconds(8))
        #expect(lab.legacy[1]?.closings.contains(3) == true)
        #expect(lab.agree(on: [1, 3, 4]), "\(lab.description)")
        lab.run(for: .seconds(40))
        #expect(lab.legacy[1]?.lost == [2])
    }
}
