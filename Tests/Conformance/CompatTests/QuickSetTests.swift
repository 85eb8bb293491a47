import Testing

@testable import Compat

@Suite struct QuickSetTests {
    private func run(adding cases: [CompatCase] = [], _ outcome: (Schedule.Task) -> RunFailure?) throws -> CompatReport
    {
        var selection = CellSelection()
        (selection.isQuick, selection.cases, selection.representative) = (true, cases, .old)
        var schedule = Schedule(repetitions: 1)
        let results = schedule.results(of: try selection.cells(of: ["a", "b"].map(Samples.build))) { tasks in
            tasks.map { RunRecord(failure: outcome($0), directory: $0.directory) }
        }
        return try Samples.report(results)
    }

    @Test(arguments: CompatProfile.allCases) func aBreakInAnyProfileFailsIt(profile: CompatProfile) throws {
        let report = try run { $0.isMixed && $0.trial.profile == profile ? RunFailure(.failed, "no ring") : nil }
        #expect(report.exitStatus == 1)
    }

    @Test func itChangesTheKey() throws {
        #expect(try run { _ in nil }.results.contains { $0.cell.scenario == .keyChange })
    }

    @Test(arguments: CompatProfile.allCases) func aBuildMayRefuseOnlyToRunUnencrypted(profile: CompatProfile) throws {
        func refusal(_ task: Schedule.Task) -> RunFailure? {
            task.has("b") && task.trial.profile == profile ? RunFailure(.unsupported, "no", refuser: "b") : nil
        }
        #expect(try run(refusal).exitStatus == ([.encrypted, .twoLinks].contains(profile) ? 1 : 0))
        #expect(try run(adding: [.form], refusal).exitStatus == 1)
    }
}
