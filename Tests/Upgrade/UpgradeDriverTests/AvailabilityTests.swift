import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// The interruptions that the report derives from Pacemaker's history.
@Suite struct AvailabilityTests {
    /// The DC's view at `time`, with the service on `node`.
    private func observe(
        _ availability: inout Availability,
        at time: Double,
        on node: String?,
        isIdle: Bool = true,
        skew: Double = 0,
        boot: String = "first",
        _ history: [ResourceOperation]
    ) {
        let admin = Administrator(.rolling, size: 2)
        var survey = admin.cluster.survey(admin.plan)
        survey.time = time
        survey.reports = survey.reports.mapValues { report in
            var report = report
            report.clock = time + skew
            report.system.bootID = boot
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

    @Test(arguments: [(0, [8.5, 7.25]), (5, [30, 30])] as [(Double, [Double])])
    func theLogAndTheLastCommitNarrowItIfTheClocksAgree(skew: Double, expected: [Double]) {
        var availability = Availability()
        observe(&availability, at: 100, on: "node2", [])
        var stop = operation(.stop, on: "node2", call: 2, at: 104)
        var start = operation(.start, on: "node1", call: 1, at: 110, taking: 3)
        stop.logged = .init(initiated: 104.75, confirmed: nil)
        start.logged = .init(initiated: nil, confirmed: 113.25)
        observe(&availability, at: 130, on: "node1", skew: skew, [stop, start])
        let logged = availability.interruptions
        for time in [50.0, 106, 200] { availability.note(CommitTimes(lastOfPredecessor: time), of: "database") }
        #expect((logged + availability.interruptions).map(\.seconds) == expected)
    }

    @Test func anAnswerCountsThatCameBeforePacemakerWasIdle() {
        var availability = Availability()
        observe(&availability, at: 100, on: "node2", [])
        let move = [operation(.stop, on: "node2", call: 2, at: 104), operation(.start, on: "node1", call: 1, at: 110)]
        observe(&availability, at: 112, on: "node1", isIdle: false, move)
        availability.note(CommitTimes(lastOfPredecessor: 106), of: "database")
        observe(&availability, at: 130, on: "node1", move)
        #expect(availability.interruptions.map(\.seconds) == [5])
    }

    @Test func aLaterStopDoesNotHideAFailure() {
        var availability = Availability()
        observe(&availability, at: 100, on: "node2", [operation(.start, on: "node2", call: 1, at: 5)])
        let restart = [operation(.start, on: "node2", call: 3, at: 104)]
        observe(&availability, at: 110, on: "node2", isIdle: false, boot: "second", restart)
        let move = [operation(.stop, on: "node2", call: 4, at: 120), operation(.start, on: "node1", call: 1, at: 121)]
        observe(&availability, at: 130, on: "node1", boot: "second", move)
        #expect(availability.interruptions.map(\.start) == [100])
        #expect(availability.interruptions.map(\.isObserved) == [false])
    }

    @Test func aRestartBetweenTwoSurveysIsSeenAndAProbeIsNot() {
        var availability = Availability()
        observe(&availability, at: 100, on: "node2", [operation(.start, on: "node2", call: 1, at: 5)])
        observe(&availability, at: 110, on: "node2", [operation(.start, on: "node2", call: 3, at: 104)])
        observe(&availability, at: 120, on: "node2", [])
        #expect(availability.interruptions.map(\.seconds) == [5])
    }

    @Test func afterALongAbsenceOnlyAnUnchangedHistoryIsEvidence() {
        let start = [operation(.start, on: "node2", call: 1, at: 5)]
        let move = [operation(.stop, on: "node2", call: 9, at: 800), operation(.start, on: "node1", call: 7, at: 801)]
        for (node, history) in [("node2", start), ("node2", []), ("node1", move)] {
            var availability = Availability()
            observe(&availability, at: 100, on: "node2", start)
            observe(&availability, at: 900, on: node, history)
            #expect(availability.interruptions.map(\.isObserved) == (history == start ? [] : [false]))
        }
    }

    @Test func aServiceThatStaysDownIsStillCounted() {
        var availability = Availability()
        observe(&availability, at: 100, on: "node2", [])
        observe(&availability, at: 138, on: nil, [operation(.stop, on: "node2", call: 2, at: 100)])
        #expect(availability.interruptions.map(\.cells.last) == ["38 s, and still down"])
    }
}
