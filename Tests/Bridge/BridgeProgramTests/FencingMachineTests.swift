import BridgeStandby
import BridgeStatusAPI
import Bridging
import EngineKit
import Testing
import UpgradeModel

@testable import BridgeDecisions

/// Nodes of one vote and two fence methods each, with a delay of 15 s. At first the bridge hears them all.
private final class Bench {
    var machine: FencingMachine
    var evidence = FencingMachine.Evidence()
    var now = Instant.zero + .seconds(1000)

    init(legacy: Set<UInt32> = [1], totem: Set<UInt32> = [2, 3]) {
        let votes = Dictionary(uniqueKeysWithValues: legacy.union(totem).map { ($0, UInt32(1)) })
        let methods = votes.mapValues { _ in 2 }
        machine = FencingMachine(
            .init(votes: PresentVotes(configured: votes), methods: methods, delay: .seconds(15))
        )
        for node in legacy { machine.memberUp(node, on: .legacy) }
        for node in totem { machine.memberUp(node, on: .totem) }
        evidence.answering = PerSide(legacy: legacy, totem: totem)
        evidence.isListening = PerSide(both: true)
    }

    /// The seconds until an attempt starts; nil if none does within `limit`.
    func wait(_ limit: Int = 1000, hearing node: UInt32? = nil) -> Int? {
        for second in 0..<limit {
            if let node, second % 5 == 0 { evidence.lastHeard[node] = now }
            if machine.advance(to: now, evidence) != nil { return second }
            now = now + .seconds(1)
        }
        return nil
    }

    func finish(_ succeeded: Bool) { machine.finish(succeeded: succeeded, at: now) }
    func kill1() { machine.memberDown(1, .died, on: .legacy) }

    func setMethods(_ methods: [UInt32: Int]) {
        var rules = machine.rules
        rules.methods = methods
        machine.reconfigure(rules)
    }

    func restart() {
        machine = FencingMachine(machine.rules, memory: machine.memory)
        for node in evidence.answering.totem { machine.memberUp(node, on: .totem) }
    }
}

@Suite struct FencingMachineTests {
    private let bench = Bench()
    private var state: FencingStatus.State? { bench.machine.state(of: 1) }

    @Test(arguments: SideID.allCases, [Departure.died, .killed])
    func theLastNodeOfASideIsFencedOnce(_ side: SideID, _ departure: Departure) {
        let bench = side == .legacy ? bench : Bench(legacy: [2, 3], totem: [1])
        bench.machine.memberDown(1, departure, on: side)
        #expect(bench.machine.witness(on: side.other) == 1 && bench.machine.witness(on: side) == nil)
        #expect(bench.wait() == 15)
        #expect(bench.machine.running == .init(node: 1, side: side, method: 0))
        #expect(bench.wait() == nil && bench.machine.state(of: 1) == .running)
        bench.finish(true)
        #expect(bench.wait() == nil && bench.machine.state(of: 1) == .fenced)
        #expect(bench.machine.witness(on: side.other) == nil)
    }

    @Test(arguments: [Departure.left, .removed, .unobserved])
    func onlyAnUncleanDepartureIsFenced(_ departure: Departure) {
        bench.machine.memberDown(1, departure, on: .legacy)
        #expect(bench.wait() == nil && bench.machine.witness(on: .totem) == nil)
    }

    @Test func aNodeWhoseLeaveWasLostIsSafeOnItsNewSide() {
        bench.machine.memberUp(1, on: .totem)
        bench.kill1()
        #expect(bench.wait() == nil && state == nil)
    }

    @Test func peersAreResponsibleUntilTheyFailToo() {
        let bench = Bench(legacy: [1, 2], totem: [3, 4, 5])
        bench.kill1()
        #expect(bench.wait() == nil && bench.machine.state(of: 1) == .leftToPeers)
        bench.machine.memberDown(2, .died, on: .legacy)
        var order: [UInt32?] = []
        for _ in 1...3 where bench.wait() != nil {
            order.append(bench.machine.running?.node)
            bench.finish(false)
        }
        #expect(order == [1, 1, 2])
    }

    @Test(arguments: [[1, 2], [1, 2, 5]] as [Set<UInt32>])
    func aHalfOrAMinorityFencesNoNode(_ lost: Set<UInt32>) {
        let bench = Bench(legacy: lost, totem: [3, 4])
        for node in lost { bench.machine.memberDown(node, .died, on: .legacy) }
        #expect(bench.wait() == nil && bench.machine.state(of: 1) == .noQuorum)
        #expect(bench.machine.witness(on: .totem) == nil)
    }

    @Test(arguments: [([2, 1, 0], false), ([2, 1, 1], false), ([0, 2, 0], true), ([1, 1, 1], true)])
    func onlyAMajorityOfThePresentVotesFences(votes: [UInt32], fences: Bool) {
        bench.evidence.votes = Dictionary(uniqueKeysWithValues: zip(1..., votes))
        #expect(bench.wait(1) == nil)
        bench.evidence.votes[1] = nil
        bench.kill1()
        #expect(bench.wait(1) == nil)
        #expect(state == (fences ? .waiting : .noQuorum))
        #expect((bench.wait() != nil) == fences)
    }

    @Test func theDelayStartsAgainWhenACutHeals() {
        bench.kill1()
        #expect(bench.wait(14) == nil && state == .waiting)
        bench.evidence.answering.totem = [2]
        #expect(bench.wait() == nil && state == .noQuorum)
        bench.evidence.answering.totem = [2, 3]
        #expect(bench.wait(14) == nil)
        bench.machine.memberUp(1, on: .legacy)
        #expect(bench.wait() == nil && state == nil)
    }

    @Test func theWitnessHasTimeToJoinBeforeTheNetworkIsBlamed() {
        bench.kill1()
        bench.evidence.answering.totem = []
        #expect(bench.wait(10) == nil && state == .waiting)
        bench.evidence.answering.totem = [2, 3]
        #expect(bench.wait() == 15)
    }

    @Test func aPauseOfTheBridgeIsNoEvidence() {
        bench.kill1()
        #expect(bench.wait(5) == nil)
        bench.now = bench.now + .seconds(60)
        #expect(bench.wait() == 15)
    }

    @Test func eachObstacleIsNamed() {
        bench.kill1()
        #expect(bench.wait(hearing: 1) == nil && state == .stillHeard)
        bench.evidence.isListening.legacy = false
        #expect(bench.wait() == nil && state == .notListening)
        bench.evidence.quorum.totem = 3
        #expect(bench.wait() == nil && state == .noQuorum)
        bench.setMethods([:])
        #expect(bench.wait() == nil && state == .manual && bench.machine.witness(on: .totem) == nil)
    }

    @Test func failedMethodsAreRepeatedWithLongerPauses() {
        bench.kill1()
        for pause in [15, 10, 20, 40, 80, 160, 300, 300] {
            #expect(bench.wait() == pause && bench.machine.running?.method == 0)
            bench.finish(false)
            #expect(bench.wait() == 0 && bench.machine.running?.method == 1)
            bench.finish(false)
            #expect(state == .failed)
        }
    }

    @Test func reloadedMethodsAreTriedAtOnceFromTheFirst() {
        bench.kill1()
        #expect(bench.wait() == 15)
        for _ in 1...2 {
            bench.finish(false)
            bench.setMethods([1: 1])
            #expect(bench.wait() == 0 && bench.machine.running?.method == 0)
        }
    }

    @Test func aLateSuccessDoesNotCoverALaterFailure() {
        bench.kill1()
        #expect(bench.wait() == 15)
        bench.machine.memberUp(1, on: .legacy)
        bench.kill1()
        bench.finish(true)
        #expect(bench.wait() == 15)
    }

    @Test func aConfirmationCountsOnlyForAFailedNode() {
        bench.machine.confirm(1)
        #expect(state == nil)
        bench.kill1()
        #expect(bench.wait() == 15)
        bench.machine.confirm(1)
        bench.finish(false)
        #expect(bench.wait() == nil && state == .confirmed)
    }

    @Test func aRestartedBridgeResumesButDoesNotRepeat() {
        bench.kill1()
        bench.restart()
        #expect(bench.wait() == 15)
        bench.finish(true)
        bench.restart()
        #expect(bench.wait() == nil && state == .fenced)
    }

    @Test func aNodeThatVanishedUnseenIsReportedButNotFenced() {
        bench.restart()
        #expect(bench.wait(10) == nil && state == nil)
        #expect(bench.wait() == nil && state == .unobserved)
        bench.machine.confirm(1)
        #expect(state == .confirmed)
    }

    /// Compares the machine with a count, kept outside it, of the seconds for which each node has deserved fencing.
    @Test(arguments: 1...20 as ClosedRange<UInt64>) func fencesExactlyWhatARandomHistoryJustifies(_ seed: UInt64) {
        var random = RandomSource(seed: seed)
        let bench = Bench()
        var members: [UInt32: SideID] = [1: .legacy, 2: .totem, 3: .totem]
        var failed: [UInt32: (side: SideID, seconds: Int)] = [:]
        var isCut = false
        var fenced = 0
        for _ in 0..<5000 {
            let node = UInt32.random(in: 1...3, using: &random)
            switch (Int.random(in: 0..<100, using: &random), members[node]) {
            case (0..<4, let side?):
                let isClean = Int.random(in: 0..<4, using: &random) == 0
                bench.machine.memberDown(node, isClean ? .left : .died, on: side)
                members[node] = nil
                failed[node] = isClean ? nil : (side, 0)
            case (0..<10, nil):
                let side: SideID = Bool.random(using: &random) ? .legacy : .totem
                bench.machine.memberUp(node, on: side)
                members[node] = side
                failed[node] = nil
            case (10..<20, _): isCut = Int.random(in: 0..<10, using: &random) == 0
            default: break
            }
            bench.evidence.answering = PerSide(both: isCut ? [] : [1, 2, 3])
            failed = failed.mapValues { side, seconds in
                (side, !isCut && members.values.count { $0 != side } == 2 ? seconds + 1 : 0)
            }
            bench.now = bench.now + .seconds(1)
            let victim = bench.machine.advance(to: bench.now, bench.evidence)?.node
            let expected = failed.first { $0.value.seconds > 15 }?.key
            guard victim != nil || expected != nil else { continue }
            #expect(victim == expected)
            bench.finish(true)
            failed = failed.filter { $0.key != victim }
            fenced += 1
        }
        #expect(fenced > 0)
    }
}
