import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

@Suite(.slow) struct CleanEndTests {
    /// The driver dies before each entry and each change of the last node's upgrade in turn.
    @Test func statusRaisesNoAlarmWhenTheLastOldNodeLeaves() throws {
        for life in 0... {
            let cluster = TwoSidedCluster(.bridge, size: 3)
            _ = try cluster.driver().apply()
            try #require(try cluster.driver().apply().reason == .pointOfNoReturn)
            cluster.life = life
            _ = try? cluster.driver(passing: true).apply()
            let hasEnded = cluster.life >= 0
            cluster.life = .max
            let problems = try cluster.driver().status(isRunning: false).problems.map(\.text)
            #expect(problems == [], "after \(life)")
            if hasEnded { return }
        }
    }
}
