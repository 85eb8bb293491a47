import CmanTools
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// One of two old nodes has died, and the other's fenced waits for quorum.
@Suite struct ConfirmedFencingTests {
    private func cluster(_ generation: CmanGeneration) throws -> TwoSidedCluster {
        let cluster = TwoSidedCluster(.cutover, size: 4, generation: generation)
        for _ in 0..<2 { _ = try cluster.driver { $0.limit = 1 }.apply() }
        cluster["n3"].isOn = false
        cluster.trace = []
        return cluster
    }

    @Test(arguments: [CmanGeneration.openais, .corosync], [true, false])
    func fencedIsToldBeforeItGetsQuorum(_ generation: CmanGeneration, fences: Bool) throws {
        let cluster = try cluster(generation)
        let outcome = try cluster.driver(fenced: "n3") { $0.fences = fences }.apply()
        let commands = cluster.trace.filter { $0.contains("n4#") && ($0.contains("fenced") || $0.contains("expected")) }
        #expect(commands.prefix(2) == ["    n4# tell fenced that n3 is off", "    n4# cman_tool expected -e 1"])
        #expect(outcome.reason == .pointOfNoReturn, "\(outcome.text)")
    }

    @Test(arguments: [CmanGeneration.kernel, .corosync])
    func nothingIsHandedOverWhileTheNodeMayBoot(_ generation: CmanGeneration) throws {
        let cluster = try cluster(generation)
        cluster.interceptor = { _, request in
            guard case .change(.shell(.acknowledgeFencing)) = request else { return nil }
            return .failure(DriverFinding(.stepFailed, "no answer"))
        }
        let outcome = try cluster.driver(fenced: "n3").apply()
        #expect(outcome.text.contains("may switch n3 on"), "\(outcome.text)")
        #expect(outcome.outcome == .held && cluster.oldSide.isQuorate && cluster.started.isEmpty)
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn)
    }
}
