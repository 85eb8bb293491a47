import Bridging
import CmanNode
import CmanWire
import EngineKit
import Simulation
import TestSupport
import Testing
import WireFormat

/// Nothing that a proxy sends hangs or crashes a kernel that starts
/// (docs/internals/bridge-design.md#a-kernel-that-starts).
@Suite(.slow) struct StartingKernelTests {
    /// Each `phase` has the proxies' HELLOs due at another time after the LEAVE.
    @Test(arguments: 0..<10 as Range<Int64>) func theLastNodeLeavesAndJoinsAgain(phase: Int64) {
        let lab = Lab(nodes: [1, 2, 3])
        lab.startLegacy(1)
        lab.run(for: .seconds(40))
        for id in [2, 3] as [UInt32] { lab.startTotem(id) }
        lab.startBridge()
        #expect(lab.run(atMost: .seconds(90)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
        lab.run(for: .milliseconds(500 * phase))
        lab.leaveLegacy(1)
        lab.run(for: .milliseconds(10))
        lab.recordsDatagrams = true
        // Its JOINREQ would be lost.
        lab.cutLegacy(true, [1], fromBridge: false)
        lab.startLegacy(1)
        #expect(lab.run(atMost: .seconds(3)) { $0.held.legacy.isEmpty }, "\(lab.description)")
        #expect(lab.run(atMost: .seconds(45)) { $0.node(1)?.state == .member }, "\(lab.description)")
        #expect(!lab.proxyDatagrams.contains { if case .hello = $0.body { true } else { false } })
        lab.cutLegacy(false)
        #expect(lab.run(atMost: .seconds(90)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
    }

    /// Until it has a record of itself, a kernel accepts every message, whatever its target.
    @Test func requestsGoToTheAddressOfTheirTarget() {
        let lab = KilledBridgeTests.joined(.kernel)
        lab.recordsDatagrams = true
        lab.run(for: .seconds(12))
        lab.crash(3)
        lab.run(for: .seconds(2))
        lab.startLegacy(3)
        lab.run(for: .seconds(30))
        let requests = lab.proxyDatagrams.filter { if case .listenReq = $0.body { true } else { false } }
        let nominations = lab.proxyDatagrams.filter { if case .nominate = $0.body { true } else { false } }
        #expect(!requests.isEmpty && !nominations.isEmpty)
        #expect(!(requests + nominations).contains { $0.destination == BridgedCluster.legacyGroup })
    }
}
