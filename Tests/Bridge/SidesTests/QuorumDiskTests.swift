import Bridging
import CmanNode
import EngineKit
import Sides
import TestSupport
import Testing

/// Members of a legacy cluster that share a quorum disk. Proxies do not see it, and must not take its votes from the
/// others.
@Suite(.slow) struct QuorumDiskTests {
    private static let diskVotes: UInt8 = 4

    /// Runs for `seconds`, during which every native legacy member polls its disk.
    private func run(_ lab: Lab, for seconds: Int) {
        for _ in 0..<seconds {
            for id in lab.legacy.keys.sorted() { lab.pollQuorumDisk(votes: Self.diskVotes, onLegacy: id) }
            lab.run(for: .seconds(1))
        }
    }

    @Test(arguments: KilledBridgeTests.profiles)
    func aProxyThatNoticesADeathLeavesTheVotesOfTheDisk(profile: CmanConfiguration.Profile) {
        let lab = Lab(nodes: [1, 2, 3, 4, 5])
        lab.configuration.totem.expectedVotes = 5
        lab.configuration.expectedVotes = 9
        lab.startLegacy(3, profile: profile)
        run(lab, for: 40)
        for id in [4, 5] as [UInt32] { lab.startLegacy(id, profile: profile) }
        for id in [1, 2] as [UInt32] { lab.startTotem(id) }
        run(lab, for: 40)
        lab.startBridge()
        run(lab, for: 40)
        #expect(lab.legacyMembers(3) == [1, 2, 3, 4, 5] && lab.node(3)?.quorum.totalVotes == 9, "\(lab.description)")
        #expect(lab.bridge?.status(at: lab.now).sides.legacy.quorum?.totalVotes == 9)

        // The proxies are waiting for the dead nodes' acknowledgements, and detect the deaths first.
        for id in [4, 5] as [UInt32] { lab.crash(id) }
        lab.sendFromTotem(1, numbers: 1...20)
        run(lab, for: 60)
        #expect(lab.legacyMembers(3) == [1, 2, 3], "\(lab.description)")
        #expect(lab.node(3)?.quorum.totalVotes == 7 && lab.node(3)?.quorum.isQuorate == true, "\(lab.description)")
        #expect(lab.bridge?.status(at: lab.now).sides.legacy.quorum?.isQuorate == true)
        #expect(lab.received(by: 3, from: 1).map(\.number) == Array(1...20))
    }
}
