import CmanTools
import EngineKit
import Reporting
import TestSupport
import Testing
import UpgradeDriver

@testable import UpgradeWorkstation

/// The probes in this host's shell, where functions stand in for the tools.
@Suite struct ProbeAnswerTests {
    /// What one tool prints for each of the two answers.
    struct Question: Sendable {
        var call: String
        var tool: String
        var yes: String
        var no: String
    }

    /// Python 2.4 prints the first, Python 3.13 the second, and a stream's error has the last form.
    @Test(arguments: [
        "Traceback:\n  File \"<string>\", line 9, in ?\n  File \"devices\", line 366, in log_cycle\n%\n",
        "  File \"<string>\", line 366, in log_cycle\n    block.startswith(MAGIC)\n    ~~~~~~~~~~~~~~~~^^^^^^^\n%",
        "  File \"<string>\", line 366, in log_cycle %",
        "  File \"<string>\", line 366, in log_cycle\n%\nwwid /dev/sdb 600a",
    ])
    func aTracebackBecomesACauseAndARemedy(form: String) {
        func reason(_ error: String) -> String {
            ShellAnswer(status: 1, output: form.replacing("%", with: error)).reason
        }
        let crash =
            "Ringbridge's own script has crashed with KeyError: 7, in line 366 of log_cycle; report that as a bug"
        #expect(reason("KeyError: 7").hasPrefix(crash))
        #expect(reason("IOError: [Errno 28] No space left on device").hasPrefix("the node has stopped"))
        #expect(!reason("ValueError: passwd=canary").contains("canary"))
    }

    private static let questions = [
        Question(
            call: "has_address 192.0.2.8",
            tool: "ip",
            yes: "2: e inet 192.0.2.8/24",
            no: "2: e inet 192.0.2.80/24"
        ),
        Question(
            call: "is_mounted '/no/a b/'",
            tool: "cat",
            yes: #"d /no/a\040b xfs rw 0 0"#,
            no: "d /no/a xfs rw 0 0"
        ),
        Question(call: "is_volume_active vg", tool: "lvs", yes: "  -wi---\n  -wi-ao", no: "  -wi-------"),
        Question(
            call: "is_in_sync r0",
            tool: "drbdadm",
            yes: "UpToDate/UpToDate",
            no: "UpToDate/UpToDate\nOutdated/DUnknown"
        ),
        Question(call: "has_latest_copy r0", tool: "drbdadm", yes: "UpToDate/Diskless", no: "Diskless/UpToDate"),
        Question(
            call: "process_runs 'tnslsnr A *'",
            tool: "ps",
            yes: "COMMAND\n/o/tnslsnr A",
            no: "COMMAND\ntnslsnr AB"
        ),
    ]
    private static let status = "Membership state: Cluster-Member\nQuorum: 1\n   1   M   a"

    private let shell = NodeShell.local

    private func printing(_ text: String) -> String { "printf '%s\\n' \(Shell.quoted(text))" }

    private func report(cmanTool: String, clustat: String = ":") throws -> CmanReport {
        let tools = "cman_tool() { \(cmanTool); }; clustat() { \(clustat); }"
        let answers = try shell.ask(CmanReport.queries(for: .corosync).map { $0.with(tools) })
        return try CmanReport(of: .corosync, answers: answers) { _ in nil }
    }

    @Test(arguments: questions) func onlyKnownOutputIsAnAnswer(_ question: Question) throws {
        let command = ShellProbe(rawValue: question.call).command(text: "")
        func answers(_ bodies: [String]) throws -> [ProbeAnswer] {
            try shell.ask(bodies.map { command.with("\(question.tool)() { \($0); }") }).map(\.verdict)
        }
        let sound = [question.yes, question.no].map(printing)
        #expect(try answers(sound + sound.map { "echo A notice; \($0)" }) == [.yes, .no, .yes, .no])
        let broken = try answers([":", "return 1", "echo A notice", "\(sound[1]); return 1"])
        #expect(broken.allSatisfy { $0.cause?.hasPrefix("`\(question.tool) ") == true })
        let missing = try shell.ask([command.with("PATH=/nowhere")])[0].verdict
        #expect(missing.cause?.hasPrefix("\(question.tool) is not installed, and comes with the package ") == true)
    }

    @Test(arguments: [
        ("echo is stopped; exit 1", true), ("cat /no/pid; exit 1", true), ("exit 3", true), ("exit 2", false),
        ("sh -c '. /no/functions'; exit 1", false), ("no_such_program; exit 1", false),
    ])
    func aLearntStatusMeansStoppedUnlessTheScriptHasFailed(body: String, isStopped: Bool) throws {
        let folder = try TemporaryFolder()
        _ = try folder.writeScript("app", body)
        let probe = try #require(ShellProbe(ofResource: ["rgmanager_type": "script", "file": "\(folder.path)/app"]))
        let answers = try shell.ask([probe, probe.taking(1)].map { $0.command(text: "") }).map(\.verdict)
        #expect((answers[0] == .no) == (body == "exit 3") && (answers[1] == .no) == isStopped && answers[1] != .yes)
    }

    @Test func anAddressIsComparedByItsValue() {
        let probe = ShellProbe(ofResource: ["rgmanager_type": "ip", "address": "2001:DB8:0:0::0080/64"])
        #expect(probe?.rawValue == "has_address 2001:db8::80")
    }

    @Test func aFailingPidofHidesNoProcess() throws {
        let probe = ShellProbe(rawValue: "runs sh").command(text: "").with("pidof() { return 1; }")
        #expect(try shell.ask([probe])[0].verdict == .yes)
    }

    @Test func onlyCmanToolCanSayThatCmanHasStopped() throws {
        let stopped = "echo 'cman_tool: Cannot open connection to cman, is it running ?' >&2; return 1"
        #expect(try report(cmanTool: stopped).membership == nil)
        #expect(try report(cmanTool: printing(Self.status)).membership?.members == ["a": 1])
        for broken in [":", "return 1", "[ $1 = nodes ] || \(printing(Self.status))"] {
            #expect(throws: UnknownAnswer.self) { try report(cmanTool: broken) }
        }
    }

    @Test(arguments: ["", #"<groups><group name="db" state_str="started"/></groups>"#], [true, false])
    func aBusyRgmanagerGivesNoList(groups: String, isBusy: Bool) throws {
        let first = isBusy ? "echo Timed out waiting for a response from Resource Group Manager >&2" : "echo A notice"
        let found = try report(
            cmanTool: printing(Self.status),
            clustat: "\(first); " + printing("<clustat>\(groups)</clustat>")
        )
        #expect((found.clustatFailure != nil) == isBusy)
        #expect((found.services == nil) == (isBusy || groups.isEmpty))
    }

    @Test(arguments: [":", "return 1"]) func aFailedSearchIsAGap(find: String) throws {
        var storage = ServiceStorage()
        storage.mounts = ["/proc"]
        let facts = ServiceFacts(
            of: storage,
            answers: try shell.ask(storage.queries.map { $0.with("find() { \(find); }") })
        )
        #expect(facts.gaps == ["owners", "databases"].map { "the \($0) in /proc (`find /proc` fails)" })
    }

    @Test func aLateQueryIsKilledWithItsChildren() throws {
        let folder = try TemporaryFolder()
        let lock = try folder.write("lock", "")
        var impatient = shell
        impatient.queryTimeout = 1
        let failure = #expect(throws: DriverFinding.self) {
            try impatient.ask([
                ShellCommand("flock \(lock) sh -c 'sleep 600; :'", text: "clustat -x"), ShellCommand(":"),
            ])
        }
        #expect(failure?.text.hasPrefix("`clustat -x` has not ended within 1 s, and was killed") == true)
        #expect(try shell.ask([ShellCommand("flock \(lock) true")])[0].status == 0)
    }

    @Test(arguments: 0..<20 as Range<UInt64>) func onlyAWholeLastLineIsAnAnswer(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let parts = ["\n", "yes", "no", "é", " ", "ringbridge-"]
        let text = (0..<10).compactMap { _ in parts.randomElement(using: &random) }.joined()
        let whole = ShellAnswer(listing: text)
        #expect(try whole.listing() == text)
        let part = whole.bytes.prefix(.random(in: 0..<whole.bytes.count, using: &random))
        #expect(ShellAnswer(status: 0, output: part).verdict == .absent)
        #expect(ShellAnswer(status: 1, output: whole.bytes).verdict == .absent)
    }

    @Test func noShellSeesTheDELOfClusterConf() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write("cluster.conf", "<a\u{7F}/>")
        var queries = CmanReport.queries(for: nil)
        for index in queries.indices { queries[index].script.replace(ClusterConfRevision.path, with: path) }
        let answers = try shell.ask(queries)
        var content: [UInt8] = []
        _ = try CmanReport(of: nil, answers: answers) { bytes in
            content = bytes
            return nil
        }
        #expect(content == Array("<a\u{7F}/>".utf8) && !answers.contains { $0.output.contains("\u{7F}") })
    }

    @Test func theLauncherSuitsCsh() {
        let command = Launcher.asRoot(Launcher.packaged(version: "1"))
        #expect(!command.contains("\n") && !command.contains("!"))
    }
}

extension ShellCommand {
    /// `tools` defines functions in the place of programs.
    func with(_ tools: String) -> ShellCommand {
        var command = self
        command.script = "\(tools)\n\(script)"
        return command
    }
}
