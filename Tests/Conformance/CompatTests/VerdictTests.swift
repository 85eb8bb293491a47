import Testing

@testable import Compat

@Suite struct VerdictTests {
    private let failure = RunFailure(.failed, "no ring")

    private func verdict(_ outcome: (Schedule.Task) -> RunFailure?) throws -> Verdict? {
        try Samples.run([.kill], outcome).results.first?.verdict
    }

    @Test func aCellThatPassesRunsOnce() throws {
        let (results, tasks) = try Samples.run { _ in nil }
        #expect(results.map(\.verdict) == [.pass])
        #expect(tasks.count == 1)
    }

    @Test func theControlsDecideWhoIsToBlame() throws {
        #expect(try verdict { $0.isMixed ? failure : nil } == .incompatible)
        #expect(try verdict { $0.has("b") ? failure : nil } == .defect(of: ["b"]))
        #expect(try verdict { _ in failure } == .defect(of: ["a", "b"]))
        #expect(try Samples.run(builds: ["a"]) { _ in failure }.results.map(\.verdict) == [.defect(of: ["a"])])
    }

    @Test func aFailureThatDoesNotRepeatIsFlaky() throws {
        #expect(
            try verdict { $0.isMixed && $0.directory.hasSuffix("run-1") ? failure : nil } == .flaky(failed: 1, of: 3)
        )
    }

    @Test func aRefusedFileIsUnsupported() throws {
        let refusal = RunFailure(.unsupported, "refused")
        #expect(try verdict { _ in refusal } == .unsupported)
        #expect(try verdict { $0.isMixed ? failure : $0.has("b") ? refusal : nil } == .unsupported)
    }

    @Test func theNewBuildMustAcceptWhatTheOldOneDoes() throws {
        func refusal(by build: String) -> RunFailure { RunFailure(.unsupported, "no aes256", refuser: build) }
        let results = try Samples.run([.form, .kill]) { $0.has("b") ? refusal(by: "b") : nil }.results
        #expect(results.map(\.verdict) == [.refused, .refused])
        #expect(try Samples.report(results).exitStatus == 1)
        #expect(
            try Samples.report(results, known: KnownResults(yaml: KnownResults(results).yaml, file: "")).exitStatus == 0
        )
        let earlier = try KnownResults(yaml: "format: 3\ncells: {'*': unsupported}", file: "")
        #expect(try Samples.report(results, known: earlier).exitStatus == 0)
        #expect(try verdict { $0.has("a") ? refusal(by: "a") : nil } == .unsupported)
        // The new build has only refused first.
        #expect(try verdict { refusal(by: $0.has("b") ? "b" : "a") } == .unsupported)
        #expect(try verdict { $0.isMixed ? failure : $0.has("b") ? refusal(by: "b") : nil } == .refused)
    }

    @Test func aBrokenLaboratoryNeverPassesAndBlamesNobody() throws {
        let broken = RunFailure(.laboratory, "no namespace")
        #expect(try verdict { $0.isMixed ? failure : broken } == .laboratoryFailure)
        let results = try Samples.run { _ in broken }.results
        #expect(try Samples.report(results).exitStatus == 2)
        #expect(try Samples.report(results, known: KnownResults(results)).exitStatus == 2)
    }

    @Test func oneLaboratoryFailureDoesNotVoidAVerdict() throws {
        let broken = RunFailure(.laboratory, "not scheduled")
        #expect(try verdict { $0.directory.hasSuffix("run-2") ? broken : $0.isMixed ? failure : nil } == .incompatible)
        #expect(try verdict { $0.isRepeat ? broken : $0.isMixed ? failure : nil } == .laboratoryFailure)
        var result = try #require(try Samples.run { _ in nil }.results.first)
        result.runs += [RunRecord(), RunRecord(failure: broken)]
        #expect(result.verdict == .laboratoryFailure)
    }

    @Test func aDelayAtStartUpCountsOnlyIfItHasPreventedTheStart() {
        func isStarved(for milliseconds: Int, startupLines: Int?) -> Bool {
            let delay = "[MAIN  ] Corosync main process was not scheduled (@17) for \(milliseconds).5000 ms"
            let log = DaemonLog(lines: ["[MAIN  ] starting up", delay, "[QUORUM] Members"], startupLines: startupLines)
            return log.showsStarvation(timeout: .seconds(40))
        }
        #expect(isStarved(for: 3000, startupLines: 1))
        #expect(!isStarved(for: 30_000, startupLines: 2))
        #expect(!isStarved(for: 3000, startupLines: nil))
        #expect(isStarved(for: 30_000, startupLines: nil))
    }

    @Test func aPairThatFormsNoRingRunsNothingElse() throws {
        let (results, tasks) = try Samples.run([.form, .kill]) { $0.isMixed ? failure : nil }
        #expect(results.map(\.verdict) == [.incompatible, .incompatible])
        #expect(results.map(\.isInherited) == [false, true])
        #expect(tasks.allSatisfy { $0.trial.scenario == .form })
    }

    @Test func pairsShareTheirControls() throws {
        let (results, tasks) = try Samples.run(builds: ["a", "b", "c"]) { $0.has("c") ? failure : nil }
        #expect(results.map(\.verdict) == [.pass, .defect(of: ["c"]), .defect(of: ["c"])])
        #expect(tasks.count { !$0.isMixed } == 3 * CellResult.runsAlone)
        #expect(Set(tasks.map(\.directory)).count == tasks.count)
    }

    @Test func aMatrixThatTestsNothingFails() throws {
        #expect(try Samples.report(Samples.run { _ in RunFailure(.unsupported, "refused") }.results).exitStatus == 1)
    }
}
