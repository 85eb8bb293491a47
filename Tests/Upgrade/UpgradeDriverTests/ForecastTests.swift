import Reporting
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// What `plan` makes of the simulated transitions.
@Suite struct ForecastTests {
    private func move(_ resource: String, _ from: String, _ to: String?) -> [ResourceOperation] {
        [ResourceOperation(.stop, resource, on: from)]
            + (to.map { [ResourceOperation(.start, resource, on: $0)] } ?? [])
    }

    private func forecast(_ results: [[ResourceOperation]]) -> Forecast {
        let admin = Administrator(.rolling, size: 2)
        var forecast = Forecast(of: admin.plan, in: admin.cluster.survey(admin.plan))
        forecast.evaluate(results.map { [$0] })
        return forecast
    }

    @Test func thePlacementIsCarriedForward() {
        let result = forecast([move("database", "node2", "node1"), [], move("database", "node1", nil), []])
        #expect(
            result.phases.map { $0.moves.map(\.text) } == [
                ["database moves from node2 to node1"], [], ["database stops on node1"], [],
            ]
        )
        #expect(result.findings.map(\.summary) == ["no other node would take over database from node1"])
    }

    @Test func aResourceThatStaysDownIsAnnounced() {
        let result = forecast([
            move("database", "node2", "node1"), [], move("database", "node1", "node2"), move("database", "node2", nil),
        ])
        #expect(result.findings.map(\.summary) == ["database would still be stopped at the end"])
    }

    @Test func aReplicaThatHasReturnedStillBelongsToItsBundle() {
        let admin = Administrator(.rolling, size: 2)
        admin.editReports { report in
            report.instances = [ResourceInstance("web-0", on: "node1"), ResourceInstance("web-1", on: "node2")]
            for index in report.instances.indices { report.instances[index].bundlePart = "web podman" }
        }
        var forecast = Forecast(of: admin.plan, in: admin.cluster.survey(admin.plan))
        let operations = move("web-1", "node2", "node2") + move("web-0", "node1", "node1")
        forecast.evaluate(operations.map { [[$0]] })
        #expect(forecast.findings.map(\.severity) == [.passed])
    }

    @Test func aRestartOnAnotherNodeIsListed() {
        let result = forecast([
            move("database", "node2", "node1"), move("database", "node1", "node1"), move("database", "node1", "node2"),
            [],
        ])
        #expect(result.phases[1].moves.map(\.kind) == [.restart] && result.findings.map(\.severity) == [.warning])
    }
}
