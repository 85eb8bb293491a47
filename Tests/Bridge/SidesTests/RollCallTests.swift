import ClusterServices
import CmanNode
import EngineKit
import Sides
import TestSupport
import Testing

/// Kernels 1 and 2, and upgraded nodes 3 and 4. The bridge runs on node 4, which loses node 3.
@Suite struct RollCallTests {
    private func joined() -> Lab {
        let lab = Lab(nodes: [1, 2, 3, 4])
        for id: UInt32 in [1, 2] {
            lab.startLegacy(id, profile: .kernel)
            lab.run(for: .seconds(40))
        }
        for id: UInt32 in [3, 4] { lab.startTotem(id) }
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

    @Test func theDeathOfANodeCostsNoProxy() {
        let lab = joined()
        lab.crash(3)
        let hasLostProxy = lab.run(atMost: .seconds(30)) { !$0.totemMembers(4).starts(with: [1, 2]) }
        #expect(!hasLostProxy && lab.agree(on: [1, 2, 4]), "\(lab.description)")
    }
}
