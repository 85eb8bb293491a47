import CmanNode
import EngineKit
import Sides
import TestSupport
import Testing
import TotemNode

/// Ring members accept a proxy's failed list, so a fault of the bridge's link must not put one of them on it.
@Suite(.slow) struct RingExpulsionTests {
    private func expectNoLoss(_ lab: Lab, _ what: String) {
        #expect(lab.run(atMost: .seconds(120)) { $0.agree(on: $0.nodes) }, "\(what): \(lab.description)")
        #expect(lab.totem[4]?.lost.contains(5) == false && lab.totem[5]?.lost.contains(4) == false, "\(what)")
    }

    /// The link returns while the ring gathers, for one member a second later than for the other, as with ARP.
    @Test(arguments: [4, 5] as [UInt32]) func aCutEndsWhileTheRingGathers(late: UInt32) {
        let timers = Lab(nodes: [1, 2, 3, 4, 5]).configuration.totem.timers
        for lead in [100, 500, 900] as [Int64] {
            let lab = KilledBridgeTests.joined(.kernel)
            lab.cutTotem(true)
            lab.run(for: timers.token + timers.consensus - .milliseconds(lead))
            lab.cutTotem(false, 9 - late)
            lab.run(for: .seconds(1))
            lab.cutTotem(false)
            expectNoLoss(lab, "\(lead) ms before the consensus timeout")
        }
    }

    @Test(arguments: [4, 5] as [UInt32], [(true, true), (true, false), (false, true)])
    func oneMemberIsOutOfReach(id: UInt32, directions: (toBridge: Bool, fromBridge: Bool)) {
        let lab = KilledBridgeTests.joined(.kernel)
        lab.cutTotem(true, id, toBridge: directions.toBridge, fromBridge: directions.fromBridge)
        lab.run(for: .seconds(40))
        lab.cutTotem(false)
        expectNoLoss(lab, "node \(id)")
    }

    /// The surviving member accuses the dead one, and the proxies follow it without leaving the ring.
    @Test func aDeadMemberIsStillDroppedOnTime() {
        let lab = KilledBridgeTests.joined(.kernel)
        let timers = lab.configuration.totem.timers
        lab.crash(5)
        lab.run(for: timers.token + timers.consensus + .milliseconds(500))
        #expect(lab.totemMembers(4) == [1, 2, 3, 4] && lab.totem[4]?.lost == [5], "\(lab.description)")
    }
}
