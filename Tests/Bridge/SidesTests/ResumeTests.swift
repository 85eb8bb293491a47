import Bridging
import CmanNode
import EngineKit
import Sides
import TestSupport
import Testing
import TotemNode
import TotemWire
import VirtualNetworking

/// A restarted bridge continues its proxies (docs/internals/bridge-design.md#resuming-after-a-restart).
@Suite struct ResumeTests {
    @Test(.slow, arguments: [TotemGeneration.corosync3, .corosync2, .corosync1, .openais080], SideID.allCases)
    func aKillAmidAMessageGoesUnnoticed(generation: TotemGeneration, side: SideID) throws {
        let halves = Halves(generation)
        for datagrams in 0..<6 {
            halves.lab.killBridge(afterSending: datagrams, on: side)
            halves.stream(for: .seconds(2))
            try #require(halves.lab.held.legacy.isEmpty, "the bridge is still running")
            halves.restart {}
            halves.stream(for: .seconds(3))
            #expect(halves.lab.bridge?.resumeOutcome == .resumed)
        }
        #expect(halves.isUndisturbed, "\(halves.lab.description)")
        #expect(halves.areStreamsWhole || generation < .corosync2)
        try halves.expectStreams()
    }

    /// Both sides go on sending while no bridge runs.
    @Test(arguments: [TotemGeneration.corosync3, .corosync2])
    func aKillBetweenMessagesLeavesNoGap(generation: TotemGeneration) throws {
        let halves = Halves(generation)
        let lab = halves.lab
        lab.run(for: .seconds(2))
        let notices = [lab.legacy[2]?.notices, lab.totem[4]?.notices]
        halves.restart { halves.stream(for: .seconds(1)) }
        halves.stream(for: .seconds(3))
        #expect([lab.legacy[2]?.notices, lab.totem[4]?.notices] == notices)
        #expect(lab.bridge?.status(at: lab.now).counters.gaps == PerSide(both: 0))
        try halves.expectStreams()
    }

    @Test func aUnicastForAProxyThatIsAboutToResumeLeavesNoGap() {
        let halves = Halves()
        let lab = halves.lab
        lab.run(for: .seconds(2))
        halves.restart {}
        lab.sendFromLegacy(2, to: 4, numbers: 1...1)
        lab.run(for: .seconds(3))
        #expect(lab.received(by: 4, from: 2).map(\.number) == [1])
        #expect(lab.bridge?.status(at: lab.now).counters.gaps == PerSide(both: 0))
    }

    @Test func anEarlierMessageWithoutAcknowledgementLeavesNoGap() {
        let halves = Halves()
        let lab = halves.lab
        lab.sendUnreliably(2, number: 1)
        lab.run(for: .seconds(2))
        let notices = lab.totem[4]?.notices
        halves.restart {}
        lab.run(for: .seconds(3))
        lab.sendUnreliably(2, number: 2)
        lab.run(for: .seconds(1))
        #expect(lab.received(by: 4, from: 2).map(\.number) == [1, 2] && lab.totem[4]?.notices == notices)
    }

    @Test(arguments: [11, 15] as [Int64]) func anOldStateIsResumedWhileTheKernelsCountItsProxies(seconds: Int64) throws
    {
        let halves = Halves()
        let lab = halves.lab
        let generation = lab.node(1)?.generation
        for _ in 1...2 {
            lab.run(for: .seconds(2))
            halves.restart { halves.stream(for: .seconds(seconds), fromKernel: false) }
            halves.stream(for: .seconds(10))
            #expect(lab.bridge?.resumeOutcome == .resumed && lab.node(1)?.generation == generation)
        }
        halves.expectAgreement(on: lab.nodes)
        try halves.expectStreams()
    }

    @Test(arguments: [true, false]) func anOldStateLendsNoVotesUntilAKernelConfirmsIt(isCut: Bool) {
        let halves = Halves()
        let lab = halves.lab
        halves.restart {
            lab.cutLegacy(isCut)
            lab.run(for: .seconds(isCut ? 12 : 60))
        }
        lab.run(for: .seconds(1))
        #expect(lab.bridge?.resumeOutcome == nil && lab.held.totem.isEmpty == isCut)
        lab.cutLegacy(false)
        halves.expectAgreement(on: lab.nodes)
    }

    @Test func withoutAJournalABacklogLeavesAGapOnlyOnItsPort() throws {
        let halves = Halves()
        let lab = halves.lab
        lab.listen(2, on: 50)
        lab.joinGroup(3, "cman.50")
        lab.run(for: .seconds(2))
        lab.cutLegacy(true, [2], toBridge: false)
        halves.stream(for: .milliseconds(500))
        lab.run(for: .seconds(1))
        halves.restart {
            lab.cutLegacy(false)
            lab.journal = []
        }
        halves.stream(for: .seconds(3))
        try halves.expectStreams()
        lab.run(for: .seconds(2))
        // The advice outlasts another restart.
        halves.restart {}
        let sides = try #require(lab.bridge?.status(at: lab.now).sides)
        #expect(sides.totem.interruptedPorts[3] == [Lab.port] && sides.legacy.interruptedPorts.isEmpty)
    }

    @Test(.slow) func aDamagedCheckpointIsRefusedOrSurvived() throws {
        let halves = Halves(resumes: false)
        halves.lab.run(for: .seconds(2))
        let state = try #require(halves.lab.bridge?.resumeState)
        try #require(state.progress != nil)
        var random = RandomSource(seed: 95)
        for index in state.checkpointBytes.indices {
            var damaged = state.checkpointBytes
            damaged[index] = UInt8(random.below(256))
            var read = state
            read.checkpointBytes = damaged
            #expect([damaged, []].contains(read.checkpointBytes))
            halves.restart {
                halves.lab.configuration.totem.storedRingSequences = [:]
                halves.lab.configuration.resume(from: read, age: .zero)
            }
            halves.lab.run(for: .milliseconds(1))
        }
    }

    @Test(.slow) func withoutTheStateTheKernelsNotice() {
        let halves = Halves(resumes: false)
        halves.restart {}
        halves.stream(for: .seconds(15))
        #expect(!halves.isUndisturbed)
    }

    @Test func anotherHostContinuesFromTheBytes() throws {
        let halves = Halves(resumes: false)
        let lab = halves.lab
        // The kernel repeats a message that has already crossed.
        lab.cutLegacy(true, [1], toBridge: false)
        halves.stream(for: .milliseconds(250))
        #expect(lab.bridge?.isResumable == true)
        let state = try #require(ResumeState(bytes: lab.bridge?.resumeState.bytes ?? []))
        halves.restart {
            lab.cutLegacy(false)
            lab.configuration.reliableSequences = [:]
            lab.configuration.totem.storedRingSequences = [:]
            lab.configuration.resume(from: state, age: .zero)
        }
        halves.stream(for: .seconds(6))
        #expect(halves.isUndisturbed)
        try halves.expectStreams()
    }

    /// The view vote compares dead nodes too, and a joiner needs the version that the cluster has now.
    @Test func resumedProxiesTakePartInTransitions() {
        let halves = Halves()
        let lab = halves.lab
        lab.setConfigurationVersion(2, onLegacy: 1)
        lab.leaveTotem(4)
        halves.expectAgreement(on: [1, 2, 3])
        lab.run(for: .seconds(3))
        halves.restart {}
        lab.run(for: .seconds(6))
        lab.leaveLegacy(2)
        lab.run(for: .seconds(6))
        lab.startTotem(4)
        halves.expectAgreement(on: [1, 3, 4])
        #expect(lab.legacy[1]?.lost == [4, 2])
    }

    @Test(.slow) func proxiesThatWereDroppedJoinAgain() throws {
        let halves = Halves()
        halves.restart { halves.stream(for: .seconds(6)) }
        halves.expectAgreement(on: halves.lab.nodes)
        halves.stream(for: .seconds(3))
        #expect(halves.lab.bridge?.resumeOutcome == .viewChanged)
        #expect(halves.lab.totem[3]?.quorumLosses == Halves().lab.totem[3]?.quorumLosses)
        try halves.expectStreams()
    }

    @Test(.slow, arguments: [2, 4] as [UInt32]) func aNodeThatDiedMeanwhileLosesItsProxy(node: UInt32) {
        let halves = Halves()
        halves.restart { halves.lab.crash(node) }
        halves.expectAgreement(on: halves.lab.nodes.filter { $0 != node })
        #expect(halves.lab.legacy[1]?.lost == [node])
    }

    /// The kernel would wait for the answer as long as the proxy stays a member.
    @Test func aProxyThatOwesAnAnswerDoesNotResume() {
        let halves = Halves()
        halves.lab.killBridge(afterSending: 0, on: .legacy)
        halves.lab.probe(3, fromLegacy: 1)
        halves.lab.run(for: .milliseconds(10))
        halves.restart {}
        #expect(halves.lab.bridge?.resumeOutcome == .unsettled)
    }

    @Test func aProxyWithAnotherNameDoesNotResume() {
        let halves = Halves()
        halves.restart { halves.lab.configuration.nodes[3].name = "renamed" }
        #expect(halves.lab.bridge?.resumeOutcome == .reconfigured)
    }

    @Test(.slow, arguments: SideID.allCases, [1, 20] as [Int64])
    func unheardMembersLoseTheirVotesHoweverOftenTheBridgeRestarts(side: SideID, restarts: Int64) {
        let halves = Halves()
        let lab = halves.lab
        if side == .totem { lab.cutTotem(true) } else { lab.cutLegacy(true) }
        for _ in 0..<restarts {
            halves.restart {}
            halves.stream(for: .seconds(30) / restarts)
        }
        #expect(side == .totem ? lab.legacyMembers(1) == [1, 2] : lab.totemMembers(3) == [3, 4], "\(lab.description)")
    }

    @Test(.slow) func theBridgeKnowsWhenItsGroupsOutgrowTheCheckpoint() {
        let lab = Lab(nodes: [1, 2, 3, 4, 5, 6])
        lab.startLegacy(1)
        lab.run(for: .seconds(40))
        for id in lab.nodes.dropFirst() { lab.startTotem(id) }
        lab.startBridge()
        #expect(lab.run(atMost: .seconds(120)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
        for id in lab.nodes.dropFirst() {
            for port in 21...255 { lab.joinGroup(id, "cman.\(port)") }
            lab.run(for: .seconds(5))
            #expect(lab.bridge?.exceedsCheckpoint == (id == 6))
            #expect(lab.bridge?.resumeState.checkpointBytes.isEmpty == (id == 6))
        }
    }

    @Test(.slow) func damagedBytesAreRefusedOrSurvived() throws {
        let halves = Halves(resumes: false)
        let state = try #require(halves.lab.bridge?.resumeState)
        let bytes = state.bytes
        var copy = ResumeState(bytes: bytes)
        copy?.checkpointBytes = state.checkpointBytes
        #expect(copy == state)
        #expect(ResumeState(bytes: bytes + [0]) == nil && ResumeState(bytes: [2] + bytes.dropFirst()) == nil)
        #expect(bytes.indices.allSatisfy { ResumeState(bytes: Array(bytes[..<$0])) == nil })
        var random = RandomSource(seed: 66)
        for _ in 0..<30 {
            var damaged = bytes
            damaged[random.below(bytes.count)] = UInt8(random.below(256))
            guard let read = ResumeState(bytes: damaged) else { continue }
            #expect(read.bytes == damaged)
            halves.restart { halves.lab.configuration.resume(from: read, age: .zero) }
            halves.lab.run(for: .milliseconds(1))
        }
    }
}
