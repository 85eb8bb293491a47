import Bridging
import Captures
import CmanNode
import CmanWire
import EngineKit
import Sides
import TestSupport
import Testing
import WireFormat

/// Regression tests for the harm that the bridge did to real kernels in captures/kernel.
@Suite struct KernelTests {
    private static let natives: [UInt32] = [1, 2, 3]

    private func expectRecovery(_ lab: Lab, of nodes: [UInt32] = [1, 2, 3, 4, 5], _ what: String = "") {
        #expect(lab.run(atMost: .seconds(180)) { $0.agree(on: nodes) }, "\(what): \(lab.description)")
        #expect(lab.legacy.values.allSatisfy { !$0.ended }, "\(what): \(lab.description)")
    }

    private func members(_ lab: Lab) -> [UInt32] {
        lab.bridge?.status(at: lab.now).sides.legacy.proxies.filter { $0.phase == .member }.map(\.node) ?? []
    }

    // MARK: A proxy expels no healthy node

    /// Capture 18b: one kernel reaches the bridge 0.7 s longer than the others, and 0.9 s earlier.
    @Test(.slow, arguments: [3500, 5000, 6500, 8000] as [Int64], [(true, true), (true, false), (false, true)])
    func aStaggeredCut(milliseconds: Int64, directions: (toBridge: Bool, fromBridge: Bool)) {
        let lab = KilledBridgeTests.joined(.kernel)
        lab.cutLegacy(true, [1, 2], toBridge: directions.toBridge, fromBridge: directions.fromBridge)
        for id in [4, 5] as [UInt32] { lab.sendFromTotem(id, numbers: 1...20) }
        lab.run(for: .milliseconds(700))
        lab.cutLegacy(true, [3], toBridge: directions.toBridge, fromBridge: directions.fromBridge)
        lab.run(for: .milliseconds(milliseconds))
        lab.cutLegacy(false, [3])
        lab.run(for: .milliseconds(900))
        lab.cutLegacy(false, [1, 2])
        lab.run(for: .seconds(30))
        expectRecovery(lab)
        #expect(!lab.hasAccused(Self.natives))
    }

    @Test(.slow, arguments: KilledBridgeTests.profiles, [true, false])
    func oneMemberIsOutOfReach(profile: CmanConfiguration.Profile, toBridge: Bool) {
        let lab = KilledBridgeTests.joined(profile)
        lab.cutLegacy(true, [2], toBridge: toBridge, fromBridge: !toBridge)
        lab.sendFromTotem(4, numbers: 1...20)
        lab.run(for: .seconds(15))
        lab.cutLegacy(false, [2])
        lab.run(for: .seconds(30))
        expectRecovery(lab)
        #expect(!lab.hasAccused(Self.natives))
    }

    /// A kernel sends LEAVE to the newest member, which is a proxy. The proxy reads it long after the node has
    /// rejoined.
    @Test(.slow) func aLeaveThatWaitedInASocketIsNotPassedOn() {
        let lab = KilledBridgeTests.joined(.kernel)
        lab.pauseBridge {
            lab.leaveLegacy(2)
            lab.run(for: .seconds(60))
            lab.startLegacy(2)
            #expect(
                lab.run(atMost: .seconds(30)) { $0.legacyMembers(2) == Self.natives && $0.node(2)?.state == .member }
            )
        }
        lab.run(for: .seconds(5))
        expectRecovery(lab)
        #expect(!lab.hasAccused(Self.natives))
    }

    @Test func aNodeDownIsNotRetransmittedOnceTheNodeCanBeBack() throws {
        let lab = KilledBridgeTests.joined(.kernel)
        let left = lab.now
        lab.leaveLegacy(2)
        // The proxy's ping is under way by then, and its NODEDOWN is not.
        lab.run(for: .microseconds(150))
        lab.cutLegacy(true, Self.natives, toBridge: false)
        lab.run(for: .seconds(20))
        let last = try #require(lab.proxyMessages.last { if case .nodeDown = $0.packet.body { true } else { false } })
        #expect(last.time - left <= .seconds(4))
    }

    /// A NODEDOWN that reached only one of the two would cost the other its membership.
    @Test(.slow, arguments: [true, false]) func aDepartureIsNotPassedOnWhileAMemberIsOutOfReach(isKilled: Bool) {
        let lab = KilledBridgeTests.joined(.kernel)
        lab.cutLegacy(true, [2], toBridge: false)
        if isKilled { lab.kill(3, fromTotem: 4) } else { lab.leaveLegacy(3) }
        lab.run(for: .seconds(60))
        #expect(!lab.proxyMessages.contains { if case .nodeDown = $0.packet.body { true } else { false } })
        #expect(
            [1, 2].allSatisfy { lab.legacyMembers($0) == [1, 2] && lab.node($0)?.state == .member },
            "\(lab.description)"
        )
        #expect(!isKilled || lab.legacy[3]?.ended == true)
    }

    /// Silence would take more than 21 s to show, and a failure of the bridge in that time can cost a healthy kernel
    /// (`KernelBugTests`).
    @Test(.slow) func aRestartedMemberIsDroppedByAKernelWhenItAsksToJoin() {
        let lab = KilledBridgeTests.joined(.kernel)
        lab.crash(3)
        lab.run(for: .seconds(2))
        lab.startLegacy(3)
        #expect(lab.run(atMost: .seconds(10)) { $0.legacy[1]?.lost == [3] }, "\(lab.description)")
        expectRecovery(lab)
        #expect(!lab.hasAccused(Self.natives))
    }

    /// Members do not check heartbeats during a transition, so another node must become its master.
    @Test(.slow, arguments: KilledBridgeTests.profiles) func aProxyHandsOverATransitionThatADeadNodeHoldsUp(
        profile: CmanConfiguration.Profile
    ) {
        let lab = KilledBridgeTests.joined(profile)
        lab.leaveLegacy(2)
        // Node 3 answers the proxy's ping, and nothing after it.
        lab.run(for: .microseconds(250))
        lab.crash(3)
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: [1, 4, 5]) }, "\(lab.description)")
        #expect(!lab.hasAccused([1, 3]))
        #expect(lab.legacy[1]?.lost.sorted() == [2, 3], "\(lab.description)")
    }

    /// The proxy learns of the death while one message is outstanding and the next ones, some for the dead node, wait.
    @Test func messagesForADeadNodeDoNotBlockTheQueue() {
        let lab = KilledBridgeTests.joined(.kernel)
        lab.crash(1)
        for number in 1...9 as ClosedRange<UInt32> {
            lab.sendFromTotem(4, to: number % 3 == 0 ? 1 : 0, numbers: number...number)
        }
        lab.run(for: .seconds(60))
        #expect(lab.received(by: 2, from: 4).map(\.number) == [1, 2, 4, 5, 7, 8], "\(lab.description)")
    }

    /// A proxy that does not hear one member would get no further than the barrier of its join.
    @Test(.slow) func proxiesDoNotJoinWhileAMemberIsOutOfEarshot() {
        let lab = KilledBridgeTests.joined(.kernel)
        lab.cutLegacy(true)
        lab.run(for: .seconds(40))
        lab.cutLegacy(false, [1, 3])
        lab.run(for: .seconds(15))
        #expect(members(lab).isEmpty && [1, 2, 3].allSatisfy { lab.node($0)?.state == .member }, "\(lab.description)")
        lab.cutLegacy(false)
        expectRecovery(lab)
    }

    /// HELLOs do not show this direction.
    @Test(.slow, arguments: KilledBridgeTests.profiles) func proxiesDoNotJoinWhileAMemberDoesNotHearThem(
        profile: CmanConfiguration.Profile
    ) {
        let lab = KilledBridgeTests.divided(profile)
        let generation = lab.node(1)?.generation
        lab.cutLegacy(true, [2], toBridge: false)
        lab.startBridge()
        lab.run(for: .seconds(80))
        #expect(lab.node(1)?.generation == generation, "\(lab.description)")
        #expect(lab.alarms.contains { "\($0)".contains("only 2 of 3 members answer reliably") }, "\(lab.description)")
        lab.cutLegacy(false)
        expectRecovery(lab)
    }

    /// Silence proves nothing, even before any node has answered.
    @Test(.slow) func proxiesDoNotAskToJoinUntilAPingIsAnswered() {
        let lab = KilledBridgeTests.divided(.kernel)
        lab.cutLegacy(true, Self.natives, toBridge: false)
        lab.startBridge()
        lab.run(for: .seconds(80))
        #expect(lab.proxyMessages.isEmpty)
        #expect(lab.alarms.contains { "\($0)".contains("only 0 of 3 members answer reliably") }, "\(lab.description)")
        lab.cutLegacy(false)
        expectRecovery(lab)
    }

    /// Starts the bridge, and returns the master of the first proxy's join during the second that a kernel's vote
    /// takes.
    private func beginJoin(_ lab: Lab) throws -> UInt32 {
        lab.startBridge()
        try #require(lab.run(atMost: .seconds(30)) { lab in Self.natives.contains { lab.node($0)?.state == .master } })
        return try #require(Self.natives.first { lab.node($0)?.state == .master })
    }

    @Test(.slow, arguments: [true, false]) func aLinkFailsWhileAProxyJoins(toBridge: Bool) throws {
        let lab = KilledBridgeTests.divided(.kernel)
        let master = try beginJoin(lab)
        lab.cutLegacy(
            true,
            Array(Self.natives.filter { $0 != master }.prefix(1)),
            toBridge: toBridge,
            fromBridge: !toBridge
        )
        lab.run(for: .seconds(60))
        #expect(
            Self.natives.allSatisfy { lab.legacyMembers($0) == Self.natives && lab.node($0)?.state == .member },
            "\(lab.description)"
        )
        lab.cutLegacy(false)
        expectRecovery(lab)
    }

    @Test func theMasterDiesWhileAProxyJoins() throws {
        let lab = KilledBridgeTests.divided(.kernel)
        let master = try beginJoin(lab)
        lab.crash(master)
        expectRecovery(lab, of: lab.nodes.filter { $0 != master })
    }

    /// The next process learns of the join from the master's copies of JOINCONF.
    @Test func theMasterDiesWhileItWaitsForTheProxyOfAKilledBridge() throws {
        let lab = KilledBridgeTests.divided(.kernel)
        let master = try beginJoin(lab)
        lab.killBridge()
        lab.run(for: .milliseconds(1200))
        lab.startBridge(seed: 99)
        lab.run(for: .seconds(11))
        lab.crash(master)
        expectRecovery(lab, of: lab.nodes.filter { $0 != master })
    }

    /// The master would otherwise wait 15 s for a confirmation.
    @Test func aProxyThatIsWithdrawnFinishesItsJoinFirst() throws {
        let lab = KilledBridgeTests.divided(.kernel)
        _ = try beginJoin(lab)
        lab.stopBridge()
        lab.run(for: .seconds(5))
        #expect(
            Self.natives.allSatisfy { lab.legacyMembers($0) == Self.natives && lab.node($0)?.state == .member },
            "\(lab.description)"
        )
        #expect(lab.bridge?.isStopped == true)
    }

    /// The new node and the proxies could not finish the barrier of its join.
    @Test(.slow, arguments: [true, false]) func aKernelJoinsThatIsOutOfReach(toBridge: Bool) {
        let lab = KilledBridgeTests.joined(.kernel)
        lab.crash(3)
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: [1, 2, 4, 5]) })
        lab.cutLegacy(true, [3], toBridge: toBridge, fromBridge: !toBridge)
        lab.startLegacy(3)
        lab.run(for: .seconds(90))
        #expect(
            Self.natives.allSatisfy { lab.legacyMembers($0) == Self.natives && lab.node($0)?.state == .member },
            "\(lab.description)"
        )
        lab.cutLegacy(false)
        expectRecovery(lab)
    }

    /// That member may have dropped the proxies, and voted against a view that includes them.
    @Test(.slow) func proxiesDoNotVoteUnlessTheyHaveHeardEveryMemberAgree() throws {
        let lab = KilledBridgeTests.joined(.kernel)
        let start = lab.now
        lab.cutLegacy(true, [2], fromBridge: false)
        var check = CmanTransitionStart()
        check.reason = CmanTransitionReason.check.rawValue
        try lab.tell(1, .nominate(check), from: 3)
        lab.run(for: .seconds(60))
        #expect(!lab.proxyMessages.contains { if case .viewAck = $0.packet.body { $0.time >= start } else { false } })
        #expect(
            Self.natives.allSatisfy { lab.legacyMembers($0) == Self.natives && lab.node($0)?.state == .member },
            "\(lab.description)"
        )
        lab.cutLegacy(false)
        expectRecovery(lab)
    }

    /// Each copy of a LISTENREQ from a dropped proxy holds up a kernel's membership thread for seconds (capture 18,
    /// frames 190 to 203).
    @Test func probesDoNotHoldUpKernelsThatHaveDroppedTheProxies() {
        let lab = KilledBridgeTests.joined(.kernel)
        lab.crash(1)
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: [2, 3, 4, 5]) })
        lab.cutLegacy(true, [2, 3], fromBridge: false)
        for id in [2, 3] as [UInt32] { lab.sendFromLegacy(id, numbers: 1...1) }
        lab.run(for: .seconds(60))
        #expect(
            [2, 3].allSatisfy { lab.legacyMembers($0) == [2, 3] && lab.node($0)?.state == .member },
            "\(lab.description)"
        )
        #expect(lab.listenerRequests.count { $0 > lab.now - .seconds(60) } <= 2)
    }

    /// The bridge is killed in the second that a kernel's vote on a join takes.
    @Test(.slow, arguments: [100, 500, 900] as [Int64]) func aKillWhileAKernelJoins(milliseconds: Int64) {
        let lab = KilledBridgeTests.joined(.kernel)
        lab.crash(3)
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: [1, 2, 4, 5]) })
        lab.startLegacy(3)
        #expect(lab.run(atMost: .seconds(10)) { $0.node(3)?.state == .joinAck })
        #expect([1, 2].contains { lab.node($0)?.state == .master })
        lab.run(for: .milliseconds(milliseconds - 100))
        lab.killBridge()
        lab.run(for: .seconds(60))
        lab.startBridge(seed: 99)
        expectRecovery(lab)
    }

    /// Capture 18: an inquorate kernel sends no KILL, and a proxy considered itself a member for 94 s.
    @Test func aDroppedProxyFindsOutWithinADeadNodeTimeout() {
        let lab = Lab(nodes: [1, 2, 3, 4, 5])
        lab.startLegacy(4)
        lab.run(for: .seconds(40))
        for id in [1, 2, 3, 5] as [UInt32] { lab.startTotem(id) }
        lab.startBridge()
        #expect(lab.run(atMost: .seconds(90)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
        lab.cutLegacy(true)
        lab.sendFromLegacy(4, numbers: 1...1)
        #expect(
            lab.run(atMost: .seconds(30)) { $0.legacyMembers(4) == [4] && $0.node(4)?.state == .member },
            "\(lab.description)"
        )
        lab.cutLegacy(false)
        #expect(members(lab) == [1, 2, 3, 5])
        let hasNoticed = lab.run(atMost: lab.configuration.legacy.timers.deadNode) {
            $0.bridge?.status(at: $0.now).counters.proxiesLost.legacy == 4
        }
        #expect(hasNoticed, "\(lab.description)")
        expectRecovery(lab)
    }

    // MARK: Nothing that the bridge sends crashes a kernel

    private func send(_ size: Int, to target: UInt8 = 0, in lab: Lab) {
        lab.sendGroup(
            4,
            "cman.20",
            [20, 20, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, target, 0, 0, 0] + [UInt8](repeating: 0, count: size)
        )
    }

    /// Captures 12 and 12b.
    @Test func unsafeSizesAreRefusedAndCounted() {
        let lab = KilledBridgeTests.joined(.kernel)
        for size in [730, 731, 1000, 1460, 1461, 1480] { send(size, in: lab) }
        // Between two nodes of the ring, nothing is refused.
        send(1000, to: 5, in: lab)
        lab.run(for: .seconds(2))
        #expect(lab.bridge?.status(at: lab.now).counters.refused == PerSide(legacy: [:], totem: [.unsafeSize: 3]))
        for id in Self.natives { #expect(lab.received(by: id, from: 4).count == 3 && lab.legacy[id]?.ended == false) }
    }

    @Test(.slow, arguments: [CmanConfiguration.Profile.daemon, .kernel]) func aSettingLetsThemThrough(
        profile: CmanConfiguration.Profile
    ) {
        let lab = KilledBridgeTests.divided(profile)
        lab.configuration.legacy.allowsUnsafeSizes = true
        lab.startBridge()
        expectRecovery(lab)
        lab.run(for: .seconds(12))
        send(1000, in: lab)
        lab.run(for: .seconds(2))
        #expect(lab.received(by: 1, from: 4).count == (profile == .daemon ? 1 : 0))
        #expect(lab.legacy[1]?.ended == (profile == .kernel))
    }

    // MARK: No node is left hanging

    /// Capture 14. With `isHeard` false, its requests do not even reach the bridge.
    @Test(.slow, arguments: [true, false]) func theLastNodeRestartsAtOnce(isHeard: Bool) {
        let lab = Lab(nodes: [1, 2, 3])
        lab.startLegacy(1)
        lab.run(for: .seconds(40))
        for id in [2, 3] as [UInt32] { lab.startTotem(id) }
        lab.startBridge()
        expectRecovery(lab, of: lab.nodes)
        lab.crash(1)
        lab.cutLegacy(!isHeard, [1], fromBridge: false)
        lab.run(for: .seconds(8))
        lab.startLegacy(1)
        #expect(lab.run(atMost: .seconds(6)) { $0.node(1)?.state != .starting })
        #expect(lab.run(atMost: .seconds(45)) { $0.node(1)?.state == .left }, "\(lab.description)")
        lab.cutLegacy(false)
        lab.startLegacy(1)
        expectRecovery(lab, of: lab.nodes)
    }

    /// As in capture 13: node 1 checks, node 2 removes a node, and their second STARTTRANS messages cross.
    @Test(.slow, arguments: [true, false]) func twoMastersThatGaveWayToEachOtherAreFreed(hasRing: Bool) throws {
        let lab = KilledBridgeTests.divided(.kernel)
        if !hasRing { for id in [4, 5] as [UInt32] { lab.crash(id) } }
        var start = CmanTransitionStart()
        for (id, reason) in [(1, .check), (2, .removeNode)] as [(UInt32, CmanTransitionReason)] {
            start.reason = reason.rawValue
            try lab.tell(id, .nominate(start), from: 3)
        }
        start.reason = CmanTransitionReason.anotherRemoveNode.rawValue
        start.generation = try #require(lab.node(1)?.generation) + 1
        for (id, sender) in [(1, 2), (2, 1), (3, 2)] as [(UInt32, UInt32)] {
            try lab.tell(id, .startTrans(start), from: sender)
        }
        lab.run(for: .seconds(200))
        try #require(Self.natives.allSatisfy { lab.node($0)?.state == .transition }, "\(lab.description)")
        lab.startBridge()
        #expect(lab.run(atMost: .seconds(45)) { $0.agree(on: hasRing ? $0.nodes : Self.natives) }, "\(lab.description)")
        #expect(lab.alarms.contains(.rivalMasters([1, 2], side: .legacy)))
        #expect(lab.bridge?.status(at: lab.now).sides.legacy.rivalMasters == [])
        #expect(lab.legacy.values.allSatisfy { !$0.ended && $0.lost.isEmpty })
    }

    /// The kernels' own packets, up to the NOMINATE that was sent by hand.
    @Test(.slow) func theRecordedDeadlockGetsANominate() throws {
        let lab = Lab(nodes: [1, 2, 3, 4, 5])
        for id in [4, 5] as [UInt32] { lab.startTotem(id) }
        lab.startBridge()
        let datagrams = try TestSupport.datagrams(of: "kernel/13-bridge-killed-deadlock.pcap").filter {
            (160..<849).contains($0.frame)
        }
        let (origin, first) = (lab.now, try #require(datagrams.first).time)
        for datagram in datagrams where datagram.destination.address.ipv4Number == 0x0A4F_01FF {
            guard let node = datagram.source.address.ipv4Number.map({ $0 & 0xFF }), Self.natives.contains(node) else {
                continue
            }
            lab.run(for: origin + Interval(nanoseconds: datagram.time - first) - lab.now)
            lab.tellBridge(datagram.payload, from: Lab.legacyAddress(node))
        }
        let nominate = try #require(
            lab.proxyMessages.first { if case .nominate = $0.packet.body { true } else { false } }
        )
        // The deadlock begins 5 s after the first of these packets, and a client asks after 15 s.
        #expect((Interval.seconds(15)...(.seconds(30))).contains(nominate.time - origin))
        #expect(lab.bridge?.status(at: lab.now).sides.legacy.rivalMasters == [1, 2])
    }

    /// Capture 16. Each transition of two kernels takes a second, and the later proxies wait longer than the bridge
    /// allows for one.
    @Test(.slow, arguments: [3, 8]) func aCleanStopCostsOneTransitionForEachProxy(count: Int) {
        let lab = Lab(nodes: (1...UInt32(count + 2)).map { $0 })
        lab.startLegacy(1)
        lab.run(for: .seconds(40))
        lab.startLegacy(2)
        for id in lab.nodes.dropFirst(2) { lab.startTotem(id) }
        lab.startBridge()
        expectRecovery(lab, of: lab.nodes)
        lab.run(for: .seconds(12))
        let generation = lab.node(1)?.generation ?? 0
        lab.stopBridge()
        let isDone = lab.run(atMost: .milliseconds(Int64(count) * 1200)) { lab in
            [1, 2].allSatisfy { lab.legacyMembers($0) == [1, 2] && lab.node($0)?.state == .member }
        }
        #expect(isDone, "\(lab.description)")
        // STARTTRANS and ENDTRANS each raise the generation, and so would a restart.
        #expect(lab.node(1)?.generation == generation + 2 * UInt32(count))
        #expect(lab.run(atMost: .seconds(5)) { $0.bridge?.isStopped == true })
    }

    // MARK: Service groups

    /// Capture 11: fenced and the DLM join their groups beside two proxies.
    @Test func serviceGroupsRaiseNoAlarm() throws {
        let lab = KilledBridgeTests.joined(.kernel)
        var count = 0
        for datagram in try TestSupport.datagrams(of: "kernel/11-bridge-groups-upgrade.pcap") {
            guard var packet = datagram.payload.withUnsafeBytes({ try? CmanPacket(reading: $0) }),
                datagram.destination.port == 6809,
                Self.natives.contains(UInt32(clamping: packet.header.sourceID))
            else { continue }
            switch packet.body {
            case .serviceManager: break
            case .barrier(let message) where message.name.starts(with: "sm.".utf8): break
            default: continue
            }
            packet.header.flags.insert(.noAck)
            packet.header.acknowledgement = 0
            lab.tellBridge(try packet.bytes(), from: Lab.legacyAddress(UInt32(packet.header.sourceID)))
            count += 1
        }
        #expect(count > 20)
        #expect(lab.alarms.isEmpty && lab.refusedPackets.isEmpty, "\(lab.description)")
    }
}
