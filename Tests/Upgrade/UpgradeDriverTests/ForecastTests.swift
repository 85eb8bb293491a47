import Reporting
import Testing
import UpgradeModel

@testable import UpgradeDriver

/// What `plan` makes of the simulated transitions, and the report of the real ones.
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

    /// The DC's view at `time`, with the service on `node`.
    private func observe(
        _ availability: inout Availability,
        at time: Double,
        on node: String?,
        isIdle: Bool = true,
        _ history: [ResourceOperation]
    ) {
        let admin = Administrator(.rolling, size: 2)
        var survey = admin.cluster.survey(admin.plan)
        survey.time = time
        survey.reports = survey.reports.mapValues { report in
            var report = report
            report.clock = time
            report.operations = history
            report.instances = node.map { [ResourceInstance("database", on: $0)] } ?? []
            report.editPacemaker { $0.isIdle = isIdle }
            return report
        }
        availability.observe(admin.plan.snapshot(of: survey), at: time)
    }

    private func operation(
        _ task: ResourceOperation.Task,
        on node: String,
        call: Int,
        at start: Double,
        taking seconds: Double = 0
    ) -> ResourceOperation {
        var operation = ResourceOperation(task, "database", on: node)
        operation.call = call
        operation.start = start
        operation.seconds = seconds
        return operation
    }

    @Test func anInterruptionLastsFromTheStopToTheEndOfTheStart() {
        var availability = Availability()
        observe(&availability, at: 100, on: "node2", [operation(.start, on: "node2", call: 1, at: 5)])
        let history = [
            operation(.stop, on: "node2", call: 2, at: 104),
            operation(.start, on: "node1", call: 1, at: 110, taking: 3),
        ]
        observe(&availability, at: 130, on: "node1", history)
        // Pacemaker has rounded 110 down.
        #expect(availability.interruptions.map(\.seconds) == [10] && availability.interruptions.map(\.to) == ["node1"])
    }

    @Test func aRestartBetweenTwoSurveysIsSeenAndAProbeIsNot() {
        var availability = Availability()
        observe(&availability, at: 100, on: "node2", [operation(.start, on: "node2", call: 1, at: 5)])
        observe(&availability, at: 110, on: "node2", [operation(.start, on: "node2", call: 3, at: 104)])
        observe(&availability, at: 120, on: "node2", [])
        #expect(availability.interruptions.map(\.seconds) == [5])
    }

    @Test func aServiceThatStaysDownIsStillCounted() {
        var availability = Availability()
        observe(&availability, at: 100, on: "node2", [])
        observe(&availability, at: 138, on: nil, [operation(.stop, on: "node2", call: 2, at: 100)])
        #expect(availability.interruptions.map(\.cells.last) == ["38 s, and still down"])
    }
}
