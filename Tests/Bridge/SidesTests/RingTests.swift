import Bridging
import ClusterServices
import CmanNode
import EngineKit
import Sides
import TestSupport
import Testing
import TotemWire

/// The bridge between a legacy cluster and each ring that it can join to it.
@Suite(.slow) struct RingTests {
    static let rings: [TotemGeneration] = [.totem2005, .openais080, .corosync1, .corosync2]
    /// Those with cman above them.
    static let withCman: [TotemGeneration] = [.openais080, .corosync1]

    /// Nodes 1 and 2 are legacy members, 3 and 4 are on the ring.
    private func agreed(_ generation: TotemGeneration, isUDPU: Bool = false) -> Lab {
        let lab = Lab(nodes: [1, 2, 3, 4], isUDPU: isUDPU, generation: generation)
        lab.startBridge()
        for id in [1, 2] as [UInt32] { lab.startLegacy(id) }
        lab.run(for: .seconds(60))
        for id in [3, 4] as [UInt32] {
            lab.startTotem(id)
            // The first cman admits one node at a time.
            lab.run(for: .seconds(5))
        }
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: [1, 2, 3, 4]) }, "\(lab.description)")
        lab.run(for: .seconds(15))
        return lab
    }

    @Test(arguments: rings) func bothSidesAgreeAndMessagesCross(_ generation: TotemGeneration) {
        let lab = agreed(generation)
        lab.sendFromLegacy(1, numbers: 1...50)
        lab.sendFromTotem(3, numbers: 1...50)
        lab.sendFromLegacy(2, to: 4, numbers: 60...60)
        lab.sendFromTotem(4, to: 1, numbers: 70...70)
        lab.run(for: .seconds(20))
        for id in [3, 4] as [UInt32] {
            #expect(lab.received(by: id, from: 1).map(\.number) == Array(1...50), "\(lab.description)")
        }
        for id in [1, 2] as [UInt32] {
            #expect(lab.received(by: id, from: 3).map(\.number) == Array(1...50), "\(lab.description)")
        }
        #expect(lab.received(by: 4, from: 2).map(\.number) == [60])
        #expect(lab.received(by: 3, from: 2).isEmpty)
        #expect(lab.received(by: 1, from: 4).map(\.number) == [70])
        #expect(lab.received(by: 2, from: 4).isEmpty)
        #expect(lab.bridge?.status(at: lab.now).counters.refused == PerSide(both: [:]))
        #expect(lab.addressClashes.isEmpty)
    }

    @Test(arguments: rings) func aNodeMovesToTheRing(_ generation: TotemGeneration) {
        let lab = agreed(generation)
        lab.leaveLegacy(2)
        #expect(lab.run(atMost: .seconds(60)) { !$0.held.totem.contains(2) }, "\(lab.description)")
        // Real daemons of RHEL 5 never count a node that is back while their ring still has it.
        if generation == .openais080 {
            #expect(lab.processor(3)?.members == [1, 3, 4])
        } else {
            lab.run(for: .seconds(15))
        }
        lab.startTotem(2)
        #expect(lab.run(atMost: .seconds(120)) { $0.agree(on: [1, 2, 3, 4]) }, "\(lab.description)")
        lab.run(for: .seconds(15))
        lab.sendFromTotem(2, numbers: 1...5)
        lab.run(for: .seconds(5))
        #expect(lab.received(by: 1, from: 2).map(\.number) == Array(1...5))
    }

    @Test(arguments: rings) func aKillReachesTheNodeItself(_ generation: TotemGeneration) {
        let lab = agreed(generation)
        lab.kill(3, fromLegacy: 1)
        #expect(lab.run(atMost: .seconds(60)) { $0.totem[3] == nil && $0.agree(on: [1, 2, 4]) }, "\(lab.description)")
        lab.kill(2, fromTotem: 4)
        #expect(lab.run(atMost: .seconds(30)) { $0.legacy[2]?.ended == true }, "\(lab.description)")
    }

    @Test(arguments: withCman) func votesCross(_ generation: TotemGeneration) {
        let lab = agreed(generation)
        lab.setVotes(2, expected: 4, onLegacy: 1)
        lab.run(for: .seconds(5))
        #expect(lab.processor(3)?.cmanQuorum?.votes[1] == 2)
        #expect(lab.processor(3)?.cmanQuorum?.totalVotes == 5)
        lab.setVotes(3, expected: 3, onTotem: 4)
        lab.run(for: .seconds(5))
        #expect(lab.node(2)?.members.map(\.votes) == [2, 1, 1, 3], "\(lab.description)")
        #expect(lab.node(2)?.quorum.expectedVotes == 3)
    }

    /// Regardless of which node arrives last, and of which side sees that all are waiting.
    @Test(arguments: withCman + [.totem2005], [[1, 3, 4], [3, 4, 1], [3, 1, 2]] as [[UInt32]])
    func nodesOfBothSidesWaitForEachOther(_ generation: TotemGeneration, order: [UInt32]) {
        let lab = agreed(generation)
        for (place, id) in order.enumerated() {
            for waiting in order[..<place] {
                #expect(
                    (lab.legacy[waiting] ?? lab.totem[waiting])?.barriers == [],
                    "\(waiting) did not wait for \(id)"
                )
            }
            if id < 3 {
                lab.enterBarrier("start", count: 3, onLegacy: id)
            } else {
                lab.enterBarrier("start", count: 3, onTotem: id)
            }
            lab.run(for: .seconds(3))
        }
        for id in order {
            #expect((lab.legacy[id] ?? lab.totem[id])?.barriers == ["start"], "node \(id): \(lab.description)")
        }
        // The same name again.
        for id in order {
            if id < 3 {
                lab.enterBarrier("start", count: 3, onLegacy: id)
            } else {
                lab.enterBarrier("start", count: 3, onTotem: id)
            }
        }
        lab.run(for: .seconds(5))
        for id in order {
            #expect(
                (lab.legacy[id] ?? lab.totem[id])?.barriers == ["start", "start"],
                "node \(id): \(lab.description)"
            )
        }
        #expect(lab.bridge?.status(at: lab.now).counters.refused == PerSide(both: [:]))
    }

    @Test(arguments: withCman) func theReasonOfADepartureCrosses(_ generation: TotemGeneration) {
        let lab = agreed(generation)
        lab.crash(2)
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: [1, 3, 4]) }, "\(lab.description)")
        // 6 is dead.
        #expect(lab.totem[3]?.reasons == [6])
    }

    /// An administrator raises the version on one side, and the members of the other read their files too.
    @Test(arguments: withCman) func theConfigurationVersionCrosses(_ generation: TotemGeneration) {
        let lab = agreed(generation)
        lab.setConfigurationVersion(9, onLegacy: 1)
        lab.run(for: .seconds(5))
        #expect(
            lab.processor(3)?.cmanWantedVersion == 9 || lab.totem[3]?.newestConfiguration == 9,
            "\(lab.description)"
        )
    }

    @Test func proxiesOfTheFirstCmanTakeANewVersion() {
        let lab = agreed(.totem2005)
        lab.setConfigurationVersion(9, onLegacy: 1)
        lab.run(for: .seconds(5))
        #expect(lab.totem[3]?.newestConfiguration == 9)
        lab.leaveLegacy(2)
        lab.run(for: .seconds(30))
        lab.startLegacy(2, version: 9)
        #expect(lab.run(atMost: .seconds(120)) { $0.agree(on: [1, 2, 3, 4]) }, "\(lab.description)")
    }

    /// The bridge is cut off from the ring and reconnected. Members that had declared the proxies dead readmit them,
    /// and disallow no node.
    @Test(arguments: withCman) func aRingThatComesTogetherAgainDisallowsNobody(_ generation: TotemGeneration) {
        let lab = agreed(generation)
        lab.cutTotem(true)
        lab.run(for: .seconds(15))
        #expect(lab.totemMembers(3) == [3, 4])
        lab.cutTotem(false)
        #expect(lab.run(atMost: .seconds(120)) { $0.agree(on: [1, 2, 3, 4]) }, "\(lab.description)")
        #expect(lab.totem[3]?.lost.sorted() == [1, 2] && lab.totem[4]?.lost.sorted() == [1, 2], "\(lab.description)")
        for id in [3, 4] as [UInt32] {
            #expect(lab.processor(id)?.cmanDisallowed == [])
        }
        #expect(lab.bridge?.ringDoubts(at: lab.now).unconfirmedMerge == [])
    }

    @Test(arguments: rings + [.corosync3]) func onlyLostPacketsStallTheRing(_ generation: TotemGeneration) {
        let lab = agreed(generation)
        lab.run(for: .seconds(10))
        lab.sendFromTotem(3, numbers: 1...200)
        #expect(!lab.run(atMost: .seconds(60)) { $0.bridge?.ringDoubts(at: $0.now).timeSinceStall == .zero })
        lab.cutTotem(true)
        lab.run(for: .seconds(3))
        // With short timeouts, the proxies have already formed a ring of their own.
        let isAlone = lab.bridge?.status(at: lab.now).sides.totem.natives.isEmpty
        #expect(isAlone == (generation < .corosync2))
        #expect(lab.bridge?.ringDoubts(at: lab.now).timeSinceStall == (isAlone == true ? nil : .zero))
        lab.cutTotem(false)
        lab.run(for: .seconds(60))
        #expect(lab.bridge?.ringDoubts(at: lab.now).timeSinceStall != .zero)
    }

    /// The ring splits into the bridge and two inquorate members, which then disallow each other in silence.
    @Test func aMergeOfMembersWithOldStateIsUnconfirmed() {
        let lab = agreed(.openais080)
        #expect(lab.bridge?.ringDoubts(at: lab.now).unconfirmedMerge == [])
        lab.cutTotem(true)
        lab.isolateTotem(4, for: .seconds(40))
        #expect(lab.run(atMost: .seconds(60)) { $0.processor(3)?.cmanDisallowed.contains(4) == true })
        lab.run(for: .seconds(1))
        #expect(lab.bridge?.ringDoubts(at: lab.now).unconfirmedMerge == [3, 4], "\(lab.description)")
    }

    /// The bridge starts during the partition, and so has seen neither member before. If the rings merge in two steps,
    /// the members announce their disallowed nodes, which expels the proxies.
    @Test func aMergeOfUnseenMembersIsNeverTakenForSound() {
        var silentMerges = 0
        for step in Int64(0)..<4 {
            let lab = agreed(.openais080)
            lab.killBridge()
            lab.advanceBridgeCalendar()
            lab.cutTotem(true)
            lab.isolateTotem(4, for: .seconds(40 + 20 * step)) {
                lab.startBridge()
                lab.run(for: .seconds(20 + 40 * step))
            }
            #expect(lab.run(atMost: .seconds(60)) { $0.processor(3)?.cmanDisallowed.isEmpty != true })
            lab.run(for: .seconds(1))
            guard let ring = lab.bridge?.status(at: lab.now).sides.totem, ring.isOperational, ring.natives.count == 2
            else { continue }
            silentMerges += 1
            #expect(lab.bridge?.ringDoubts(at: lab.now).unconfirmedMerge == [3, 4], "\(lab.description)")
        }
        #expect(silentMerges > 0)
    }

    @Test(arguments: [false, true]) func proxiesThatWereKilledAsTheyLeftAreCountedAgain(keepsState: Bool) {
        let lab = agreed(.openais080)
        if keepsState { lab.keepResumeState() }
        lab.stopBridge()
        #expect(lab.run(atMost: .seconds(5)) { $0.processor(3)?.cmanMembers.contains(1) == false })
        lab.killBridge()
        lab.startBridge()
        lab.askForHellos(of: [1, 2])
        lab.run(for: .seconds(120))
        #expect(lab.processor(3)?.cmanMembers == [1, 2, 3, 4], "\(lab.description)")
    }

    /// After a partition between two RHEL 5 members, the quorate one kills the other. Proxies must not make the wrong
    /// one quorate.
    @Test(arguments: [4, 5] as [UInt32]) func whoComesBackWithItsStateKillsNobody(_ lost: UInt32) {
        let lab = Lab(nodes: [1, 2, 3, 4, 5], isUDPU: false, generation: .openais080)
        lab.startBridge()
        for id in [1, 2, 3] as [UInt32] { lab.startLegacy(id) }
        lab.run(for: .seconds(60))
        for id in [4, 5] as [UInt32] { lab.startTotem(id) }
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: [1, 2, 3, 4, 5]) })
        lab.isolateTotem(lost, for: .seconds(15))
        lab.run(for: .seconds(60))
        let healthy = 9 - lost
        #expect(Array(lab.totem.keys) == [healthy] && lab.agree(on: [1, 2, 3, healthy]), "\(lab.description)")
    }
}
