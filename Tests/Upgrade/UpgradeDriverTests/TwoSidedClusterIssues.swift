import CmanTools
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

extension TwoSidedCluster {
    /// Any harm to this cluster fails the test.
    convenience init(_ method: UpgradePlan.Method, size: Int, generation: CmanGeneration? = nil) {
        self.init(method, size: size, generation: generation) { Issue.record("\($0)") }
    }

    var runsAll: Bool { nodes.filter(\.isOn).flatMap(\.active).sorted() == Self.services.sorted() }
}
