import TestSupport
import Testing

@testable import Compat

@Suite struct UpgradeRuleTests {
    private func builds(_ versions: String...) throws -> [Build] {
        let folder = try TemporaryFolder()
        try Files.createDirectory(folder.path + "/sbin")
        for tool in ["", "-quorumtool", "-cfgtool", "-cmapctl"] {
            try Files.write("", to: "\(folder.path)/sbin/corosync\(tool)")
        }
        return try zip(["a", "b"], versions).map { name, version in
            var build = try Build(name: name, location: folder.path)
            build.version = version
            return build
        }
    }

    private func cells(_ scenario: CompatCase, of builds: [Build]) throws -> [Cell] {
        try CellSelection().cells(of: builds).filter { $0.scenario == scenario }
    }

    private func status(_ results: [CellResult], known: String) throws -> Int32 {
        try Samples.report(results, known: KnownResults(yaml: known, file: "known.yaml")).exitStatus
    }

    @Test func theBuildWithTheFeatureSends() throws {
        let trial = try cells(.cancelWait, of: builds("2.3.3", "2.3.4"))[0].trial
        #expect(trial.limitation == nil && trial.steps.contains(.request(.cancelWaitForAll, on: 2)))
        #expect(try cells(.partialMessages, of: builds("2.3.4", "2.3.5"))[0].trial.limitation == nil)
        #expect(try cells(.partialMessages, of: builds("2.3.3", "2.3.4"))[0].trial.limitation != nil)
    }

    @Test func aFeatureThatBreaksTheRingIsIncompatibleAndHasARule() throws {
        let log = DaemonLog(lines: ["[MAIN  ] discarded unknown message 4 for service 1 (max id 4)"], startupLines: nil)
        var schedule = Schedule(repetitions: 1)
        let results = schedule.results(of: try cells(.keyChange, of: builds("3.0.4", "3.1.7"))) { tasks in
            tasks.map { task in
                guard task.has("a") else { return RunRecord() }
                let rules = UpgradeRule.rules(of: task.trial, discarded: ["a": log.discardedMessages], hasFailed: true)
                return RunRecord(failure: RunFailure(.failed, "split"), rules: rules)
            }
        }
        let report = try Samples.report(results)
        #expect(results.map(\.verdict) == [.incompatible, .incompatible] && report.exitStatus == 1)
        #expect(
            report.text.contains("do not change the key while the cluster is mixed: a discards cfg.crypto-reconfig")
        )
        #expect(try status(results, known: "format: 2\ncells:\n  '*': unsupported\n") == 0)
        #expect(try status(results, known: "format: 3\ncells:\n  '*': unsupported\n") == 1)
    }

    @Test func aRuleWithoutHarmRestrictsTheCell() throws {
        var results = try Samples.run { _ in nil }.results
        results[0].runs[0].rules = [UpgradeRule(rule: "do not <x>", evidence: "seen")]
        let report = try Samples.report(results)
        #expect(report.conclusion.hasPrefix("OK: 1 restricted in 1 s; the upgrade has 1 rule; not tested: Pacemaker, "))
        #expect(report.html.contains("do not &lt;x&gt;") && !report.html.contains("<x>"))
        #expect(try status(results, known: "format: 2\ncells: {}\n") == 0)
        #expect(try status(results, known: "format: 3\ncells: {}\n") == 1)
        #expect(try status(results, known: KnownResults(results).yaml) == 0)
    }

    @Test func onlyAnOlderPacemakerMayBeLockedOut() throws {
        let old = try #require(PacemakerRelease(features: ["Pacemaker 2.0.5 (Build: b)", " Supporting v3.7.1: acls"]))
        let new = try #require(PacemakerRelease(features: ["Pacemaker 3.0.0 (Build: d)", " Supporting v3.20.0: lsb"]))
        let log = ["error: Local feature set (3.7.1) is incompatible with DC's (3.20.0)"]
        #expect(old.isLockedOut(by: new, log: log) && !old.isLockedOut(by: new, log: ["error: out of memory"]))
        #expect(!new.isLockedOut(by: old, log: log) && !new.isLockedOut(by: new, log: log))
        var pair = try builds("3.1.7", "3.1.9")
        pair[0].pacemaker = new
        #expect(try cells(.pacemakerJoin, of: pair).isEmpty)
        pair[1].pacemaker = old
        #expect(try cells(.pacemakerJoin, of: pair)[0].trial.steps.first == .pacemaker(.start([2])))
    }

    @Test(arguments: [
        ("dc-uuid='1'", "dc-uuid='2'"), ("dc-uuid='1'", ""), ("epoch='9'", "epoch='8'"), ("online", "offline"),
        ("1700", "0"), ("member", "pending"), ("value='set'", "value='other'"),
    ])
    func aWrongCopyOfTheCIBIsFound(right: String, wrong: String) throws {
        let xml = """
            <cib dc-uuid='1' epoch='9'><nvpair name='x' value='set'/><node_state id='1' crmd='online' join='member'/>
            <node_state id='2' crmd='1700' join='member'/></cib>
            """
        let good = try #require(CIBView(xml: xml))
        let bad = try #require(CIBView(xml: xml.replacing(right, with: wrong)))
        #expect(good.problem(members: [1, 2], values: ["x": "set"], peer: good) == nil)
        #expect(bad.problem(members: [1, 2], values: ["x": "set"], peer: good) != nil)
        #expect(CIBView(xml: String(xml.dropLast())) == nil)
    }
}
