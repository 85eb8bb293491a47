import Bridging
import CmanNode
import EngineKit
import Sides
import TestSupport
import Testing

@Suite struct MembershipTests {
    /// Natives 1, 2 legacy; then 3, 4 come up on the ring.
    static func upgrading(isUDPU: Bool = true, seed: UInt64 = 1, nodes: [UInt32] = [1, 2, 3, 4]) -> Lab {
        let lab = Lab(nodes: nodes, isUDPU: isUDPU, seed: seed)
        lab.startBridge()
        for id in nodes.prefix(2) { lab.startLegacy(id) }
        lab.run(for: .seconds(60))
        for id in nodes.dropFirst(2) { lab.startTotem(id) }
        return lab
    }

    /// fenced waits only a few seconds after its start for missing nodes: 6 by default, and 3 in the example of
    /// fenced.8. All upgraded nodes must be members by then, however many there are.
    @Test(.slow, arguments: KilledBridgeTests.profiles) func allProxiesJoinBeforeFencingBegins(
        profile: CmanConfiguration.Profile
    ) {
        let lab = Lab(nodes: [1, 2, 3, 4, 5, 6])
        lab.startBridge()
        for id in [2, 3, 4, 5, 6] as [UInt32] { lab.startTotem(id) }
        lab.run(for: .seconds(30))
        lab.startLegacy(1, profile: profile)
        #expect(lab.run(atMost: .seconds(60)) { $0.node(1)?.state == .member })
        #expect(
            lab.run(atMost: .milliseconds(2500)) { $0.legacyMembers(1) == [1, 2, 3, 4, 5, 6] },
            "\(lab.description)"
        )
    }

    @Test(arguments: [true, false]) func bothSidesAgree(isUDPU: Bool) {
        let lab = Self.upgrading(isUDPU: isUDPU)
        #expect(lab.bridge?.status(at: lab.now).sides.totem.proxies.map(\.phase) == [.member, .member])
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: [1, 2, 3, 4]) }, "\(lab.description)")
        #expect(lab.addressClashes.isEmpty)
        #expect(lab.bridge?.status(at: lab.now).isConverged == true)
    }
}
