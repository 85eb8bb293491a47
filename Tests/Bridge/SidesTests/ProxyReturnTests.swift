import Bridging
import CmanNode
import CmanWire
import EngineKit
import Sides
import TestSupport
import Testing

/// Proxies return as soon as the kernels need them, and make way as soon as their nodes return.
@Suite struct ProxyReturnTests {
    /// Kernels 1 and 2, and ring nodes 3 and 4.
    private func halves() -> Lab {
        let lab = Lab(nodes: [1, 2, 3, 4])
        for id: UInt32 in 1...2 { lab.startLegacy(id) }
        lab.run(for: .seconds(70))
        for id: UInt32 in 3...4 { lab.startTotem(id) }
        lab.startBridge()
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
        lab.run(for: .seconds(12))
        return lab
    }

    private func expectBriefLossOfQuorum(_ lab: Lab) {
        #expect(lab.run(atMost: .seconds(60)) { $0.node(1)?.quorum.isQuorate == false })
        #expect(lab.run(atMost: .seconds(2)) { $0.node(1)?.quorum.isQuorate == true }, "\(lab.description)")
        #expect(lab.run(atMost: .seconds(20)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
    }

    @Test(.slow, arguments: 0..<5 as Range<Int64>) func theProxiesOfANewBridgeRestoreQuorumAtOnce(phase: Int64) {
        let lab = halves()
        lab.run(for: .seconds(phase))
        lab.killBridge()
        lab.startBridge(seed: 99)
        expectBriefLossOfQuorum(lab)
    }

    @Test func droppedProxiesRestoreQuorumAtOnce() {
        let lab = halves()
        lab.cutLegacy(true, [1, 2], toBridge: false)
        lab.sendFromLegacy(1, numbers: 1...1)
        lab.run(for: .milliseconds(3900))
        lab.cutLegacy(false)
        expectBriefLossOfQuorum(lab)
    }

    /// Whether kernel 1 has admitted a proxy that kernel 2 still counts, so that a repair could have crashed the latter.
    private func endangersKernel2(_ lab: Lab) -> Bool {
        lab.legacyMembers(1).contains { $0 > 2 && lab.legacyMembers(2).contains($0) }
    }

    /// Kernel 1 drops everybody else, and kernel 2 hears nothing of that.
    @Test(.slow, arguments: [100, 1000, 3000, 8000, 45_000] as [Int64])
    func noProxyRejoinsWhileAStrayKernelCountsIt(milliseconds: Int64) {
        let lab = halves()
        func cut(_ isCut: Bool) {
            lab.cutLegacy(isCut, [2])
            lab.cutLegacy(isCut, from: 1, to: 2)
            lab.cutLegacy(isCut, from: 2, to: 1)
        }
        cut(true)
        lab.cutLegacy(true, [1], toBridge: false)
        lab.sendFromLegacy(1, numbers: 1...1)
        #expect(lab.run(atMost: .seconds(20)) { $0.legacyMembers(1) == [1] })
        lab.cutLegacy(false, [1])
        #expect(!lab.run(atMost: .milliseconds(milliseconds), until: endangersKernel2), "\(lab.description)")
        cut(false)
        // Kernel 2 may claim quorum until it has given up its own transition.
        #expect(lab.run(atMost: .seconds(240)) { $0.legacyMembers(1) == [1, 3, 4] }, "\(lab.description)")
    }

    /// Kernel 2 is cut off as the bridge dies. Returns whether a proxy of the next process joins while it still counts
    /// that proxy.
    private func joinsBesideStrayKernel(_ lab: Lab, whileDown: () -> Void) -> Bool {
        lab.cutLegacy(true, [2])
        lab.cutLegacy(true, from: 1, to: 2)
        lab.cutLegacy(true, from: 2, to: 1)
        lab.killBridge()
        lab.sendFromLegacy(1, numbers: 1...1)
        #expect(lab.run(atMost: .seconds(20)) { $0.legacyMembers(1) == [1] })
        whileDown()
        lab.startBridge(seed: 99)
        #expect(lab.run(atMost: .seconds(60)) { $0.legacyMembers(1).count > 1 }, "\(lab.description)")
        return endangersKernel2(lab)
    }

    @Test(.slow, arguments: [false, true], [0, 5, 10] as [Int64])
    func aNewProcessKnowsOfAStrayKernel(resumes: Bool, downtime: Int64) {
        let lab = halves()
        if resumes { lab.keepResumeState() }
        #expect(!joinsBesideStrayKernel(lab) { lab.run(for: .seconds(downtime)) })
    }

    @Test(.slow, arguments: [false, true], [0, 5, 10] as [Int64])
    func withoutRecordsItPresumesThatKernel(resumes: Bool, downtime: Int64) {
        let lab = halves()
        if resumes { lab.keepResumeState() }
        let isEndangered = joinsBesideStrayKernel(lab) {
            lab.loseFencingRecords()
            lab.run(for: .seconds(downtime))
        }
        #expect(!isEndangered)
    }

    /// The process in between begins new records, which lack the kernel that it does not hear.
    @Test(.slow, arguments: [1, 4, 8] as [Int64]) func soDoesTheProcessAfterIt(seconds: Int64) {
        let lab = halves()
        let isEndangered = joinsBesideStrayKernel(lab) {
            lab.loseFencingRecords()
            lab.startBridge(seed: 98)
            lab.run(for: .seconds(seconds))
            lab.killBridge()
        }
        #expect(!isEndangered)
    }

    /// The control of the tests above.
    @Test(.slow) func recordsThatOmitThatKernelWouldEndangerIt() {
        let lab = halves()
        #expect(joinsBesideStrayKernel(lab, whileDown: lab.emptyFencingRecords))
    }

    @Test(.slow) func lostRecordsDoNotDelayAWholeCluster() {
        let lab = halves()
        lab.killBridge()
        lab.loseFencingRecords()
        lab.startBridge(seed: 99)
        expectBriefLossOfQuorum(lab)
    }

    /// A live kernel lost its first 13 answers while it waited for ARP.
    @Test func aJoiningKernelMayMissTheFirstPings() throws {
        let lab = halves()
        lab.leaveTotem(3)
        lab.run(for: .seconds(10))
        lab.recordsDatagrams = true
        lab.cutLegacy(true, [3], fromBridge: false)
        lab.startLegacy(3)
        func pings() -> Int { lab.proxyDatagrams.count { $0.body.kind == .listenResp } }
        for _ in 0..<10_000 where pings() < 16 { lab.run(for: .milliseconds(1)) }
        try #require(pings() == 16)
        lab.run(for: .milliseconds(1))
        lab.cutLegacy(false)
        #expect(lab.run(atMost: .seconds(10)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
        #expect(lab.legacy[1]?.lost == [3])
    }

    /// A rollback without a pause: the proxy is about to leave, or has left and still acknowledges.
    @Test(.slow, arguments: [10, 500] as [Int64]) func aLeavingProxyMakesWayForItsNode(milliseconds: Int64) throws {
        let lab = halves()
        lab.leaveTotem(3)
        for _ in 0..<5000 where lab.bridge?.status(at: lab.now).sides.totem.natives.count == 2 {
            lab.run(for: .milliseconds(1))
        }
        lab.run(for: .milliseconds(milliseconds))
        try #require(lab.held.legacy.contains(3))
        lab.loseAddress(of: 3, on: .legacy)
        #expect(!lab.held.legacy.contains(3))
        lab.startLegacy(3)
        #expect(lab.run(atMost: .seconds(10)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
        #expect(lab.addressClashes.isEmpty && lab.alarms.isEmpty, "\(lab.description)")
    }

    @Test(.slow, arguments: [(1, .totem), (3, .legacy)] as [(UInt32, SideID)])
    func aBusyProxyMakesWayForItsNode(node: UInt32, side: SideID) {
        let lab = halves()
        lab.sendFromLegacy(1, numbers: 1...500)
        lab.sendFromTotem(3, numbers: 1...500)
        lab.run(for: .milliseconds(10))
        lab.loseAddress(of: node, on: side)
        #expect(!lab.held[side].contains(node))
        lab.run(for: .seconds(10))
        #expect(lab.addressClashes.isEmpty)
        #expect(!(side == .legacy ? lab.legacyMembers(2) : lab.totemMembers(4)).contains(node))
    }
}
