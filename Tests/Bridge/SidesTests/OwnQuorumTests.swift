import Bridging
import CmanNode
import EngineKit
import Sides
import TestSupport
import Testing
import TotemNode
import TotemWire

/// Kernels that have quorum without node 3, which is on the ring.
@Suite struct OwnQuorumTests {
    private func start(kernels: [UInt32] = [1, 2], _ generation: TotemGeneration = .corosync3) -> Lab {
        let lab = Lab(nodes: [1, 2, 3], isUDPU: false, generation: generation)
        lab.configuration.totem.timers.sequenceUnchanged = 2
        for id in kernels { lab.startLegacy(id) }
        lab.run(for: .seconds(70))
        lab.startTotem(3)
        lab.startBridge()
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: kernels + [3]) }, "\(lab.description)")
        lab.run(for: .seconds(12))
        return lab
    }

    /// For how long, in the next minute, node 3 has quorum beside kernels that have it without that node.
    private func overlap(in lab: Lab) -> Interval {
        var total = Interval.zero
        _ = lab.run(atMost: .seconds(60)) { lab in
            let isSplit = lab.legacy.keys.contains { lab.isQuorate($0) && !lab.legacyMembers($0).contains(3) }
            if isSplit, lab.isQuorate(3) { total = total + .milliseconds(100) }
            return false
        }
        return total
    }

    @Test(.slow, arguments: [TotemGeneration.corosync3, .corosync1], 0..<20 as Range<Int64>)
    func inAPartialPartitionTheRingLosesQuorumWithinAHello(generation: TotemGeneration, variant: Int64) {
        let lab = start(generation)
        let unreached = UInt32(1 + variant % 2)
        lab.run(for: .seconds(variant % 5))
        lab.cutLegacy(true, [unreached])
        if variant >= 10 { lab.sendFromLegacy(unreached, numbers: 1...1) }
        #expect(overlap(in: lab) <= .milliseconds(5200))
        #expect(lab.isQuorate(1) && !lab.isQuorate(3) && lab.totem[3]?.lost.contains(3 - unreached) == false)
        lab.sendFromTotem(3, numbers: 1...5)
        lab.cutLegacy(false)
        #expect(lab.run(atMost: .seconds(120)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
        lab.run(for: .seconds(2))
        #expect(lab.received(by: 1, from: 3).map(\.number) == [1, 2, 3, 4, 5])
    }

    @Test(.slow, arguments: [true, false], 0..<10 as Range<Int64>)
    func soItDoesBesideOneKernelWithTwoVotes(isDeaf: Bool, variant: Int64) {
        let lab = start(kernels: [1])
        lab.setVotes(2, expected: 3, onLegacy: 1)
        lab.run(for: .seconds(1 + variant % 5))
        if variant >= 5 { lab.sendFromLegacy(1, numbers: 1...500) }
        lab.run(for: .milliseconds(10))
        lab.cutLegacy(true, [1], toBridge: isDeaf)
        #expect(overlap(in: lab) <= .milliseconds(5200))
        #expect(lab.isQuorate(1) && !lab.isQuorate(3))
    }

    /// A member of RHEL 5 counts the votes of its own file unless it is told otherwise, and keeps what it was told.
    @Test(.slow) func membersOfRHEL5CountTheVotesThatAProxyHasNow() {
        let lab = start(.openais080)
        lab.cutLegacy(true, [1])
        #expect(lab.run(atMost: .seconds(60)) { !$0.isQuorate(3) })
        lab.crash(3)
        lab.run(for: .seconds(20))
        lab.startTotem(3)
        #expect(overlap(in: lab) == .zero)
        #expect(lab.totemMembers(3).contains(2))
        lab.leaveLegacy(2)
        lab.cutLegacy(false)
        lab.run(for: .seconds(60))
        lab.startTotem(2)
        #expect(lab.run(atMost: .seconds(120)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
    }

    @Test(arguments: [true, false]) func theFirstUpgradedNodeHasQuorumOnlyOnceTheKernelsCountIt(hasOwnHost: Bool) {
        let lab = Lab(nodes: [1, 2, 3])
        for id: UInt32 in 1...2 { lab.startLegacy(id) }
        lab.run(for: .seconds(70))
        lab.startBridge()
        if hasOwnHost { lab.run(for: .seconds(20)) }
        lab.startTotem(3)
        #expect(overlap(in: lab) == .zero && lab.agree(on: lab.nodes) && lab.totem[3]?.lost == [])
    }
}
