import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// The database is down from second 104 to 111. Its address follows it from node2 to node1 only at second 120.
@Suite struct SeparationTests {
    private let admin = Administrator(.rolling, size: 2)

    private func snapshot(at time: Double) -> ClusterSnapshot {
        var instances: [ResourceInstance] = []
        var history: [ResourceOperation] = []
        for (resource, stop, start) in [("database", 104.0, 110.0), ("address", 120, 121)] {
            instances.append(ResourceInstance(resource, on: time > start ? "node1" : "node2"))
            for (task, node, second) in [(ResourceOperation.Task.stop, "node2", stop), (.start, "node1", start)] {
                var operation = ResourceOperation(task, resource, on: node)
                operation.call = 1
                operation.start = second
                if time > second { history.append(operation) }
            }
        }
        var survey = admin.cluster.survey(admin.plan)
        survey.time = time
        for name in admin.plan.order {
            survey.reports[name]?.clock = time
            survey.reports[name]?.instances = instances
            survey.reports[name]?.operations = history
        }
        return admin.plan.snapshot(of: survey)
    }

    private func address(surveys: [Double] = [100, 130], colocated: [Set<String>]?) -> Interruption? {
        var availability = Availability()
        for time in surveys { availability.observe(snapshot(at: time), at: time) { colocated } }
        return availability.interruptions.first { $0.resource == "address" }
    }

    @Test(arguments: [[100, 130], [100, 115, 130]] as [[Double]])
    func theTimeOnTheWrongNodeCounts(surveys: [Double]) {
        let item = address(surveys: surveys, colocated: [["database", "address"]])
        #expect(item?.start == 111 && item?.seconds == 11 && item?.isObserved == true)
    }

    @Test func anIndependentResourceServesUntilItStops() {
        #expect(address(colocated: [["database", "web"]])?.start == 120)
    }

    @Test func withoutTheConstraintsItIsUnknown() { #expect(address(colocated: nil)?.isObserved == false) }
}
