import CmanNode
import CmanWire
import EngineKit
import Testing

/// Kernels block their applications during a transition, so proxies must not prolong one when answers are slow.
@Suite struct SlowKernelTests {
    private static let kernels: [UInt32] = [1, 2, 3]

    private func requests(_ lab: Lab) -> [Instant] {
        lab.proxyMessages.filter { if case .joinReq = $0.packet.body { true } else { false } }.map(\.time)
    }

    /// The kernels answer NEWCLUSTER with HELLO, so two of them invite a proxy at the same moment.
    @Test func oneJoinRequestIsInFlight() throws {
        let lab = KilledBridgeTests.divided(.kernel)
        for id in Self.kernels { lab.delayLegacy(id, by: .milliseconds(600)) }
        lab.startBridge()
        try #require(
            lab.run(atMost: .seconds(40)) { lab in
                for id in Self.kernels { try? lab.tell(id, .newCluster(CmanNewCluster()), from: id % 3 + 1) }
                return !requests(lab).isEmpty
            }
        )
        lab.run(for: .milliseconds(450))
        #expect(requests(lab).count == 1)
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
    }

    @Test func slowAnswersDoNotFailTheLinkTestOfAJoin() throws {
        let lab = KilledBridgeTests.divided(.kernel)
        lab.startBridge()
        try #require(lab.run(atMost: .seconds(30)) { lab in Self.kernels.contains { lab.node($0)?.state == .master } })
        let slow = try #require(Self.kernels.first { lab.node($0)?.state != .master })
        lab.delayLegacy(slow, by: .milliseconds(1500))
        #expect(lab.run(atMost: .seconds(10)) { $0.legacyMembers(slow).count > 3 }, "\(lab.description)")
    }
}
