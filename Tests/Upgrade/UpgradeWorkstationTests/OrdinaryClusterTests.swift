import Applications
import DaemonQueries
import Reporting
import Testing
import UpgradeModel

@testable import UpgradeAgent
@testable import UpgradeDriver
@testable import UpgradeWorkstation

/// Sound clusters that must not be refused.
@Suite struct OrdinaryClusterTests {
    @Test(arguments: [1, 3]) func theReplicasOfABundleStandInForEachOther(count: Int) throws {
        let replicas = (1...count).map {
            "<replica><resource id='web-podman-\($0)' resource_agent='ocf:heartbeat:podman' role='Started'>"
                + "<node name='node\($0)'/></resource></replica>"
        }
        let status = "<crm_mon><resources><bundle id='web'>\(replicas.joined())</bundle></resources></crm_mon>"
        let instances = try ToolOutput.instances(crmMon: status)
        let node = UpgradePlan.Node(name: "node1", destination: "")
        #expect(node.stranded(instances, now: instances) == (count == 1 ? ["web-podman-1"] : []))
    }

    @Test(arguments: ["async", "sync"]) func pgsqlElectsAnAsynchronousStandby(mode: String) {
        var service = ReplicatedService(.pgsql, resource: "db", topLevel: "ms")
        service.parameters["rep_mode"] = mode
        service.copies = ["a", "b", "c"].map { Copy(on: $0, isPrimary: $0 == "a") }
        service.scores["a"] = 1000
        service.attributes["c"] = ["db-status": "HS:async", "db-data-status": "STREAMING|ASYNC"]
        let candidates = service.application.lateCandidates(of: service)
        let demotion = [ResourceOperation(.demote, "db", on: "a")]
        let scores = SchedulerSimulation.election(for: service, among: candidates, after: demotion)
        #expect(scores.map(\.node) == (mode == "async" ? ["c"] : []))
    }

    @Test(arguments: [UpgradePlan.Method.rolling, .relay], [false, true])
    func onlyTheMethodRollingCanDoWithoutFencing(method: UpgradePlan.Method, isAccepted: Bool) {
        var plan = UpgradePlan(id: "", method: method)
        plan.accepted = isAccepted ? [.fencing] : []
        let finding = Planner.fencingFinding(Finding(.critical, about: "fencing", "it is off"), for: plan)
        #expect(finding.severity == (method == .rolling && isAccepted ? .warning : .critical))
        #expect(finding.sentence.contains("--accept fencing") == (method == .rolling))
    }
}
