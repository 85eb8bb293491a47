import ClusterServices
import CmanNode
import CmanWire
import EngineKit
import Sides
import TestSupport
import Testing
import TotemNode
import WireFormat

/// Kernels 1 and 2, and upgraded nodes 3 and 4. The bridge runs on node 4, which loses node 3.
@Suite struct RollCallTests {
    private func joined(
        ring: [UInt32] = [3, 4],
        token: Interval? = nil,
        adjust: (inout BridgeEngineConfiguration) -> Void = { _ in }
    ) -> Lab {
        let lab = Lab(nodes: [1, 2, 3, 4])
        if let token { lab.configuration.totem.timers = TotemTimers(token: token) }
        adjust(&lab.configuration)
        for id in lab.nodes where !ring.contains(id) {
            lab.startLegacy(id, profile: .kernel)
            lab.run(for: .seconds(40))
        }
        for id in ring { lab.startTotem(id) }
        lab.startBridge()
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
        lab.run(for: .seconds(12))
        return lab
    }

    @Test(.slow, arguments: [(unreached: [1, 2], isDeaf: true), ([1, 2], false), ([2], true)])
    func aMinorityGetsNoQuorum(cut: (unreached: [Int], isDeaf: Bool)) {
        let lab = joined()
        lab.cutLegacy(true, cut.unreached.map { UInt32($0) }, toBridge: cut.isDeaf)
        lab.crash(3)
        let hasQuorum = lab.run(atMost: .seconds(20)) { $0.totemMembers(4) == [1, 2, 4] }
        #expect(!hasQuorum, "\(lab.description)")
    }

    /// Idle kernels need 16 s to drop a member.
    @Test func anIntactRingLosesTheVotesOfKernelsThatFallSilent() {
        let lab = joined()
        lab.cutLegacy(true)
        #expect(lab.run(atMost: .seconds(15)) { $0.totemMembers(4) == [3, 4] }, "\(lab.description)")
        lab.cutLegacy(false)
        #expect(lab.run(atMost: .seconds(120)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
    }

    @Test func theProxiesReturnAfterTheCut() {
        let lab = joined()
        lab.cutLegacy(true)
        lab.crash(3)
        lab.run(for: .seconds(15))
        lab.cutLegacy(false)
        #expect(lab.run(atMost: .seconds(120)) { $0.agree(on: [1, 2, 4]) }, "\(lab.description)")
    }

    @Test(.slow, arguments: [15, 20, 30, 45, 70] as [Int64]) func theOnlyUpgradedNodeWaitsForNoMerge(cut: Int64) {
        let lab = joined(ring: [4], token: .seconds(10))
        lab.cutLegacy(true)
        lab.run(for: .seconds(cut))
        #expect(!lab.isQuorate(4))
        lab.cutLegacy(false)
        let repair = lab.now
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: $0.nodes) && $0.isQuorate(4) }, "\(lab.description)")
        #expect(lab.now - repair < .seconds(10), "\(lab.now - repair)")
    }

    /// The second node of the ring may be one that only corosync.conf has.
    @Test(.slow, arguments: [false, true]) func twoNodesOfTheRingGetTheTimeToMerge(isBridged: Bool) {
        let lab = joined(ring: isBridged ? [3, 4] : [4], token: .seconds(10)) {
            if !isBridged { $0.totem.furtherNodes[9] = IPAddress(ipv4: 0x0A09_0009) }
        }
        lab.cutLegacy(true)
        lab.run(for: .seconds(30))
        lab.cutLegacy(false)
        #expect(!lab.run(atMost: .seconds(12)) { $0.totemMembers(4).contains(1) }, "\(lab.description)")
    }

    /// The kernel is dropped, goes on sending HELLOs alone, and is fenced.
    @Test(.slow, arguments: [15, 45, 90] as [Int64]) func aKernelThatHasRejoinedHasMissedNoHello(reboot: Int64) {
        let lab = joined(token: .seconds(10)) { $0.legacy.timers.deadNode = .seconds(100) }
        lab.isolateLegacy(1, for: .seconds(150))
        lab.run(for: .seconds(10))
        lab.crash(1)
        lab.run(for: .seconds(reboot))
        lab.startLegacy(1)
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
        lab.crash(3)
        #expect(!lab.run(atMost: .seconds(40)) { !$0.totemMembers(4).contains(1) }, "\(lab.description)")
    }

    /// HELLOs arrive at 0 s and 10 s, and a transition ends at 8 s.
    @Test(arguments: [(begin: 4900, isMissed: false), (6500, true)] as [(begin: Int64, isMissed: Bool)])
    func onlyAHelloThatWasDueInATransitionIsExcused(transition: (begin: Int64, isMissed: Bool)) {
        func time(_ milliseconds: Int64) -> Instant { Instant.zero + .milliseconds(milliseconds) }
        var observer = LegacyObserver(addresses: [1: [Lab.legacyAddress(1)]], timers: CmanTimers())
        _ = observer.receive(.hello(CmanHello()), from: 1, at: time(0))
        observer.noteTransition(time(transition.begin)...time(8000))
        #expect(observer.hasMissedHello(1, in: time(0)...time(9000)) == transition.isMissed)
        _ = observer.receive(.hello(CmanHello()), from: 1, at: time(10_000))
        #expect(observer.hasMissedHello(1, in: time(5000)...time(15_000)) == transition.isMissed)
        #expect(observer.hasMissedHello(1, in: time(7000)...time(17_000)))
    }

    @Test func theDeathOfANodeCostsNoProxy() {
        let lab = joined()
        lab.crash(3)
        let hasLostProxy = lab.run(atMost: .seconds(30)) { !$0.totemMembers(4).starts(with: [1, 2]) }
        #expect(!hasLostProxy && lab.agree(on: [1, 2, 4]), "\(lab.description)")
    }
}
