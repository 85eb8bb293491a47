import CmanNode
import CmanWire
import EngineKit
import TestSupport
import Testing

/// A kernel delivers every copy of a message from a node that it has dropped.
@Suite(.slow) struct AtMostOnceTests {
    private static let kernels: [UInt32] = [1, 2, 3]

    private func numbers(_ lab: Lab, at id: UInt32) -> [UInt32] { lab.received(by: id, from: 4).map(\.number) }

    /// The kernels' own message goes unanswered `lead` milliseconds before the proxy's, so they drop it sooner.
    /// The last HELLO before the cut is good for one transmission within 3 s.
    @Test(arguments: [(0, true), (2000, true), (3800, false)] as [(Int64, Bool)])
    func aDeafProxyDoesNotRepeatData(lead: Int64, isSent: Bool) throws {
        let lab = KilledBridgeTests.joined(.kernel)
        try lab.tell(1, .newCluster(CmanNewCluster()), from: 2)
        lab.run(for: .milliseconds(10))
        lab.cutLegacy(true, Self.kernels, fromBridge: false)
        lab.sendFromLegacy(1, numbers: 1...1)
        lab.run(for: .milliseconds(lead))
        lab.sendFromTotem(4, numbers: 1...5)
        lab.run(for: .seconds(25))
        lab.cutLegacy(false)
        #expect(lab.run(atMost: .seconds(180)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
        lab.run(for: .seconds(5))
        for id in Self.kernels {
            let all = lab.legacy[id]?.inbox.filter { $0.source != 1 }.map(\.number) ?? []
            #expect(all == Set(all).sorted() && all.contains(1) == isSent, "node \(id): \(all)")
        }
    }

    @Test func aDroppedProxyKeepsItsBacklogWhenTheLinkReturns() {
        let lab = KilledBridgeTests.joined(.kernel)
        lab.cutLegacy(true)
        lab.sendFromLegacy(1, numbers: 1...1)
        // After a longer cut, the ring would have seen the kernels leave.
        lab.run(for: .seconds(6))
        lab.sendFromTotem(4, numbers: 1...70)
        lab.run(for: .seconds(2))
        lab.cutLegacy(false)
        #expect(lab.run(atMost: .seconds(180)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
        lab.run(for: .seconds(5))
        for id in Self.kernels {
            #expect(lab.legacy[id]?.inbox.contains { $0.source == 0 } == false, "node \(id) got data of a non-member")
            #expect(numbers(lab, at: id).suffix(68) == Array(3...70))
        }
    }

    @Test(arguments: [true, false]) func aShortCutLosesNothing(toBridge: Bool) {
        let lab = KilledBridgeTests.joined(.kernel)
        lab.cutLegacy(true, [2], toBridge: toBridge, fromBridge: !toBridge)
        lab.sendFromTotem(4, numbers: 1...20)
        lab.run(for: .milliseconds(1700))
        lab.cutLegacy(false)
        lab.run(for: .seconds(1))
        for id in Self.kernels { #expect(numbers(lab, at: id) == Array(1...20), "\(lab.description)") }
    }
}
