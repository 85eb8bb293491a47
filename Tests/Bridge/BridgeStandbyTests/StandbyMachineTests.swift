import BridgeStandby
import Bridging
import EngineKit
import Testing
import UpgradeModel

/// Nodes 1 and 2 are legacy. The first bridge runs on node 4, and the second on node 3.
private struct Pair {
    var now = Instant.zero
    var first = StandbyMachine(rules(.first), session: 1, at: .zero)
    var second = StandbyMachine(rules(.second), session: 2, at: .zero)
    /// The bridges whose heartbeats arrive.
    var audible: Set<Seat> = [.first, .second]
    var heard = PerSide<[UInt32]>(legacy: [1, 2, 3, 4], totem: [1, 2, 3, 4])
    var fences: [Seat] = []
    /// The count in the legacy members' HELLOs.
    var members: Int?

    static func rules(_ seat: Seat) -> StandbyRules {
        let votes = PresentVotes(configured: [1: 1, 2: 1, 3: 1, 4: 1])
        var rules = StandbyRules(seat: seat, votes: votes, delay: .seconds(15), helloPeriod: .seconds(5))
        rules.peerNode = seat == .first ? 3 : 4
        rules.methods = 1
        return rules
    }

    init(legacy: UInt32 = 2, audible: Set<Seat> = [.first, .second]) {
        self.audible = audible
        first.briefing = Briefing(nodes: [:], configVersion: 7, ringSequences: [:], isHealthy: true)
        for id in UInt32(1)...4 {
            first.briefing?.nodes[id] = NodeRecord(side: id <= legacy ? .legacy : .totem, standing: .member)
        }
        run(10)
    }

    mutating func run(_ seconds: Int) {
        for _ in 0..<seconds * 4 {
            now = now + StandbyMachine.period
            for side in SideID.allCases {
                for node in heard[side] {
                    first.overhear(node, on: side, at: now)
                    second.overhear(node, on: side, members: members, at: now)
                }
            }
            if first.advance(to: now) != nil { fences.append(.second) }
            if second.advance(to: now) != nil { fences.append(.first) }
            if audible.contains(.first) { second.receive(first.heartbeat(at: now), at: now) }
            if audible.contains(.second) { first.receive(second.heartbeat(at: now), at: now) }
        }
    }

    mutating func cut(legacy: [UInt32] = [1, 2], totem: [UInt32] = [3], for seconds: Int) {
        audible = []
        heard = PerSide(legacy: legacy, totem: totem)
        run(seconds)
    }

    mutating func restartFirst(reboots: Bool) {
        first = StandbyMachine(first.rules, stored: first.tenure, hasRebooted: reboots, session: 3, at: now)
    }
}

@Suite struct StandbyMachineTests {
    @Test func onlyTheFirstHostStartsAlone() {
        var pair = Pair(audible: [])
        pair.second.confirm(at: pair.now)
        pair.cut(for: 60)
        pair.restartFirst(reboots: true)
        #expect(pair.first.isActive && pair.second.state == .noContact && pair.fences.isEmpty)
    }

    @Test func aHandoverCarriesTheProxiesAndTheBriefing() {
        var pair = Pair()
        pair.first.handOver([9], at: pair.now)
        #expect(!pair.first.isActive)
        pair.run(1)
        #expect(pair.second.isActive && pair.first.state == .ready)
        #expect(pair.second.handedOver(at: pair.now)?.state == [9] && pair.second.briefing?.configVersion == 7)
    }

    @Test func aStandbyWithOtherFilesGetsNoHandover() {
        var pair = Pair()
        pair.second.rules.files = 1
        pair.run(1)
        pair.first.handOver([], at: pair.now)
        #expect(pair.first.isActive && pair.second.state == .differentFiles)
    }

    @Test func aStandbyThatHearsNoBroadcastsIsNotReady() {
        var pair = Pair(legacy: 1)
        pair.heard.legacy = []
        pair.run(12)
        #expect(pair.second.state == .noQuorum)
    }

    @Test func aStandbyThatNeedsTheActiveHostCanOnlySwapRoles() {
        var pair = Pair()
        #expect(!pair.first.needsActiveHost(at: pair.now))
        pair.first.briefing?.votes = [3: 0]
        pair.run(1)
        #expect(pair.first.needsActiveHost(at: pair.now))
        #expect(pair.second.needsActiveHost(at: pair.now))
        #expect(pair.first.canHandOver(at: pair.now))
    }

    enum Source: CaseIterable {
        case briefing, corosync
    }

    @Test(arguments: Source.allCases, [([2, 1, 0, 1], true), ([1, 1, 0, 2], false)])
    func aStandbyCountsThePresentVotes(source: Source, shift: (votes: [UInt32], fences: Bool)) {
        var pair = Pair()
        let votes = Dictionary(uniqueKeysWithValues: zip(UInt32(1)..., shift.votes))
        pair.first.briefing?.votes = source == .briefing ? votes : [:]
        pair.run(1)
        pair.cut(for: 3)
        if source == .corosync { pair.second.noteRingVotes(votes, at: pair.now) }
        pair.cut(for: 60)
        #expect(pair.fences == (shift.fences ? [.first] : []))
    }

    @Test func aStandbyThatNoMemberAnswersIsNotReady() {
        var pair = Pair()
        func run(_ seconds: Int, answers: Int) {
            for _ in 0..<seconds {
                pair.second.overhear(1, on: .legacy, members: 4, at: pair.now)
                for node in pair.second.takeTestedMembers(at: pair.now) {
                    for _ in 0..<answers { pair.second.overhear(node, on: .legacy, members: 4, at: pair.now) }
                }
                pair.run(1)
            }
        }
        run(60, answers: 1)
        #expect(pair.second.state == .noQuorum)
        run(6, answers: ReachTest.requests)
        #expect(pair.second.state == .ready)
    }

    @Test func takesOverOnlyAfterAFenceHasSucceeded() {
        var pair = Pair()
        pair.cut(for: 14)
        #expect(pair.fences.isEmpty)
        pair.run(30)
        pair.second.finishFencing(succeeded: false, at: pair.now)
        pair.run(9)
        #expect(pair.second.state == .failed && pair.fences == [.first])
        pair.run(2)
        pair.restartFirst(reboots: true)
        pair.second.finishFencing(succeeded: true, at: pair.now)
        pair.run(1)
        #expect(pair.second.isActive && pair.second.briefing?.nodes[4]?.standing == .fenced)
        // The fenced host is still cut off, and neither starts nor fences back.
        pair.cut(totem: [4], for: 60)
        #expect(pair.first.state == .noContact && pair.fences == [.first, .first])
    }

    @Test func aHostThatOutlivesItsFenceIsNotReplaced() {
        var pair = Pair()
        pair.cut(for: 16)
        pair.second.finishFencing(succeeded: true, at: pair.now)
        pair.cut(legacy: [1, 2, 4], for: 10)
        #expect(pair.second.state == .stillHeard)
    }

    @Test(
        arguments: [
            (2, [1], [3], .noQuorum), (2, [1], [1, 2, 3, 4], .noQuorum), (2, [1, 2, 3], [3], .stillHeard),
            (1, [1], [2, 3, 4], .spared),
        ] as [(UInt32, [UInt32], [UInt32], StandbyState)]
    )
    func doesNotFence(legacyNodes: UInt32, legacy: [UInt32], totem: [UInt32], because state: StandbyState) {
        var pair = Pair(legacy: legacyNodes)
        pair.cut(legacy: legacy, totem: totem, for: 60)
        #expect(pair.second.state == state && pair.fences.isEmpty)
    }

    @Test func aHostThatHangsIsFencedAlthoughItAnswersPings() {
        var pair = Pair(legacy: 1)
        pair.second.ring = [2, 3]
        pair.cut(legacy: [1], totem: [2, 3, 4], for: 16)
        #expect(pair.fences == [.first])
    }

    @Test func aHostThatIsStillInTheRingThroughAnotherLinkIsSpared() {
        var pair = Pair()
        pair.second.ring = [3, 4]
        pair.cut(for: 60)
        #expect(pair.second.state == .spared && pair.fences.isEmpty)
    }

    @Test(arguments: [false, true]) func aHostInHalfOfTheClusterIsSparedIfThatHasQuorum(isQuorate: Bool) {
        var pair = Pair()
        pair.second.ring = [3, 4]
        pair.second.isRingQuorate = isQuorate
        pair.cut(legacy: [1, 2], totem: [3, 4], for: 60)
        #expect(pair.fences.isEmpty == isQuorate)
    }

    @Test func aBridgeThatTheKernelsStillCountIsNotFenced() {
        var pair = Pair()
        pair.second.ring = [3]
        pair.members = 3
        pair.cut(for: 60)
        #expect(pair.second.state == .stillHeard && pair.fences.isEmpty)
        pair.members = 2
        pair.run(1)
        #expect(pair.fences == [.first])
    }

    @Test(arguments: [true, false]) func aDeafBridgeIsFencedOnceItsNodeHasLeftTheRing(hasLeft: Bool) {
        var pair = Pair()
        pair.second.ring = [1, 2, 3, 4]
        pair.run(1)
        pair.audible = [.first]
        pair.first.isCutOff = true
        pair.second.ring = hasLeft ? [3] : [3, 4]
        pair.run(20)
        #expect(pair.fences == (hasLeft ? [.first] : []))
    }

    @Test func oneKernelIsAskedOnceToCheckItsMembers() {
        var pair = Pair()
        pair.second.ring = [1, 2, 3, 4]
        pair.members = 4
        var checkers: [Int: UInt32] = [:]
        for second in 1...20 {
            pair.cut(for: 1)
            checkers[second] = pair.second.takeChecker(at: pair.now)
        }
        #expect(checkers == [14: 1])
    }

    @Test func aReplayedSurrenderFencesNothing() {
        var pair = Pair()
        pair.first.isCutOff = true
        let recorded = pair.first.heartbeat(at: pair.now)
        pair.restartFirst(reboots: false)
        pair.second.ring = [1, 2, 3, 4]
        pair.run(2)
        pair.audible = []
        pair.second.ring = [3]
        for _ in 0..<20 {
            pair.second.receive(recorded, at: pair.now)
            pair.run(1)
        }
        #expect(pair.fences.isEmpty)
    }

    @Test func aPausedStandbyListensBeforeItFences() {
        var pair = Pair()
        pair.now = pair.now + .seconds(60)
        pair.cut(for: 6)
        #expect(pair.fences.isEmpty)
    }

    @Test func aConfirmationNeedsSilenceAndAMajority() {
        var pair = Pair()
        pair.second.confirm(at: pair.now)
        pair.cut(legacy: [1], for: 20)
        #expect(pair.second.tenure.term == 0)
        pair.second.confirm(at: pair.now)
        pair.run(10)
        #expect(pair.second.state == .noQuorum)
        pair.cut(for: 1)
        #expect(pair.second.isActive)
        // The confirmation was wrong.
        pair.audible = [.first, .second]
        pair.run(1)
        #expect(!pair.first.isActive)
    }

    @Test(arguments: [false, true]) func aRebootEndsTheTermAndARestartDoesNot(reboots: Bool) {
        var pair = Pair()
        pair.restartFirst(reboots: reboots)
        #expect(pair.first.isActive == !reboots)
        pair.run(7)
        #expect(pair.second.isActive == reboots)
    }

    @Test func aBridgeThatStopsLastStartsAgainAlone() {
        var pair = Pair()
        pair.second.stop(at: pair.now)
        pair.run(1)
        pair.first.stop(at: pair.now)
        pair.restartFirst(reboots: false)
        #expect(pair.first.isActive)
    }

    @Test func aReplayedHandoverStartsNothing() {
        var pair = Pair()
        pair.first.handOver([], at: pair.now)
        let recorded = pair.first.heartbeat(at: pair.now)
        var restarted = StandbyMachine(Pair.rules(.second), session: 5, at: pair.now)
        restarted.receive(recorded, at: pair.now)
        pair.second.receive(recorded, at: pair.now + .seconds(3))
        #expect(restarted.tenure.term == 0 && pair.second.tenure.term == 0)
    }
}
