import Bridging
import EngineKit
import Sides
import Simulation
import TestSupport
import Testing
import TotemWire
import VirtualNetworking

/// The queued messages of a killed bridge (docs/internals/bridge-design.md#continuing-the-messages).
@Suite struct JournalTests {
    /// Kernel 1 has the first message of a backlog, and kernel 2 has none. The ring lacks those of kernel 1.
    private func halvesWithBacklogs(_ generation: TotemGeneration = .corosync3) -> Halves {
        let halves = Halves(generation)
        halves.lab.run(for: .seconds(2))
        halves.lab.cutLegacy(true, [2], toBridge: false)
        halves.stream(for: .milliseconds(500), fromKernel: false)
        halves.lab.cutTotem(true)
        halves.stream(for: .milliseconds(750))
        return halves
    }

    private func repair(_ lab: Lab) {
        lab.cutLegacy(false)
        lab.cutTotem(false)
    }

    @Test(arguments: [TotemGeneration.corosync3, .corosync2])
    func bothBacklogsArriveOnceAndWithoutAGap(generation: TotemGeneration) {
        let halves = halvesWithBacklogs(generation)
        let lab = halves.lab
        let notices = [lab.legacy[2]?.notices, lab.totem[4]?.notices]
        halves.restart { repair(lab) }
        halves.stream(for: .seconds(5))
        #expect(halves.areStreamsWhole, "\(lab.description)")
        #expect([lab.legacy[2]?.notices, lab.totem[4]?.notices] == notices)
        #expect(lab.bridge?.status(at: lab.now).counters.gaps == PerSide(both: 0))
    }

    @Test func aPortClosesAfterItsBacklog() throws {
        let halves = Halves()
        let lab = halves.lab
        lab.cutLegacy(true, [2], toBridge: false)
        halves.stream(for: .seconds(1), fromKernel: false)
        lab.leaveGroup(3, "cman.\(Lab.port)", pid: RingProgram.pid)
        lab.run(for: .milliseconds(500))
        halves.restart { repair(lab) }
        lab.run(for: .seconds(5))
        let program = try #require(lab.legacy[2])
        #expect(lab.received(by: 2, from: 3).map(\.number) == Array(1...12))
        #expect(program.notices[program.inbox.count]?.contains(3) == true)
    }

    @Test(.slow) func nothingIsReplayedIntoALaterMembership() throws {
        let halves = halvesWithBacklogs()
        let lab = halves.lab
        var before: [Int] = []
        halves.restart {
            repair(lab)
            lab.run(for: .seconds(60))
            before = [lab.received(by: 2, from: 3).count, lab.received(by: 4, from: 1).count]
        }
        halves.expectAgreement(on: lab.nodes)
        lab.run(for: .seconds(10))
        #expect([lab.received(by: 2, from: 3).count, lab.received(by: 4, from: 1).count] == before)
    }

    /// The kernels are idle, so they still count the proxies when the ring has given them up.
    @Test(.slow) func aRingThatHasGoneOnGetsNothingOld() throws {
        let halves = Halves()
        let lab = halves.lab
        lab.cutTotem(true)
        lab.sendFromLegacy(1, numbers: 100...110)
        lab.run(for: .milliseconds(500))
        halves.restart {
            repair(lab)
            #expect(lab.run(atMost: .seconds(15)) { $0.totemMembers(3) == [3, 4] })
        }
        halves.expectAgreement(on: lab.nodes)
        lab.run(for: .seconds(5))
        #expect(lab.bridge?.resumeOutcome == .resumed)
        #expect(lab.received(by: 4, from: 1).last?.number == 8)
        #expect(lab.bridge?.status(at: lab.now).counters.refused.legacy[.proxyLost] == 11)
    }

    @Test(.slow, arguments: [1, 50, 95, 100, 110, 150, 300, 1000] as [Int64])
    func aSecondKillLosesNothingInSilence(afterMilliseconds life: Int64) throws {
        let halves = halvesWithBacklogs()
        halves.restart { repair(halves.lab) }
        halves.lab.run(for: .milliseconds(life))
        halves.restart {}
        halves.expectAgreement(on: halves.lab.nodes)
        halves.stream(for: .seconds(30))
        try halves.expectStreams()
    }

    @Test func onlyTheJournalOfTheStoredStateCounts() throws {
        let lab = halvesWithBacklogs().lab
        var state = try #require(lab.bridge?.resumeState)
        let untouched = state
        #expect(!lab.journal.withUnsafeBytes { state.adopt(journal: $0, stamp: 1) })
        #expect(state == untouched)
    }

    @Test(.slow) func aDamagedJournalIsRefusedOrSurvived() {
        var random = RandomSource(seed: 135)
        for _ in 0..<6 {
            let halves = halvesWithBacklogs()
            let lab = halves.lab
            halves.restart {
                // The last frames have the backlogs.
                for _ in 0..<3 {
                    lab.journal[lab.journal.count - 1 - random.below(min(600, lab.journal.count))] ^=
                        1 << random.below(8)
                }
                lab.journal.removeLast(random.below(20))
                repair(lab)
            }
            halves.expectAgreement(on: lab.nodes)
        }
    }
}
