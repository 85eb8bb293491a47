import CmanTools
import EngineKit
import Foundation
import LinuxRuntime
import Reporting
import TestSupport
import Testing
import UpgradeDriver

@testable import UpgradeAgent
@testable import UpgradeWorkstation

/// The launcher and a node's output, with a local shell in place of ssh.
@Suite struct ConnectionTests {
    private static let done = #"ringbridge-reply {"log":[],"reply":{"done":{}}}"#
    private let deadline = MonotonicClock.now() + .seconds(300)

    private func notice(from connection: AgentConnection) throws -> AgentOutput.Notice? {
        if case .notice(let notice, _) = try connection.receive(until: deadline) { notice } else { nil }
    }

    @Test(arguments: [
        ("exec yes 'a long line from a login script that never ends'", "keeps printing"),
        ("exec cat /dev/zero", "keeps printing"),
        ("exec 3>&1 >&2; exec yes broken", "broken"),
        ("echo 'ringbridge-reply '", "malformed"), ("echo 'ringbridge-reply {}'", "malformed"),
    ])
    func badOutputIsAClearError(script: String, message: String) throws {
        let connection = try AgentConnection("/bin/sh", ["-c", script])
        #expect(
            #expect(throws: DriverFinding.self) { try connection.receive(until: deadline) }?.text.contains(message)
                == true
        )
    }

    @Test func aCommandThatHangsIsNamedAndItsNodeIsNotLost() throws {
        let script = NodeShell.script([ShellCommand("true"), ShellCommand("read line <&7", text: "clustat -x")])
        let connection = try AgentConnection("/bin/sh", ["-c", "exec 7<&0; \(script)"])
        var named: String?
        var failure: DriverFinding?
        while named != "clustat -x", MonotonicClock.now() < deadline {
            let soon = MonotonicClock.now() + .milliseconds(100)
            failure = #expect(throws: DriverFinding.self) { try connection.receive(until: soon) { named = $1 } }
        }
        #expect(failure?.text.hasPrefix("`clustat -x` has not ended") == true && failure?.isOf(.unreachable) == false)
    }

    @Test(arguments: ["dash", "bash"]) func aShellSendsKeepalivesWhileItReadsAndRunsNoPart(shell: String) throws {
        let script = NodeShell.script([ShellCommand(String(repeating: ": a line of a long command\n", count: 800))])
        var keepalives = 0
        for length in stride(from: script.count - "}\n".count, to: 2000, by: -3000).reversed() {
            let arguments = ["-c", #"printf %s "$1" | $0"#, shell, String(script.prefix(length))]
            let output = try ClusterTool.run("sh", arguments, until: deadline).output
            #expect(output.count > keepalives && output.allSatisfy { $0 == "\n" })
            keepalives = output.count
        }
    }

    @Test(arguments: ["dash", "bash"], 1...3 as ClosedRange<UInt64>)
    func aLongCommandArrivesWhole(shell: String, seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let parts = ["\n", "\r\n", "'", "\"", "\\", "$x", "`", "  ", "*", "~", "é", "}"]
        let text = (0..<3000).compactMap { _ in parts.randomElement(using: &random) }.joined() + "."
        let script = NodeShell.script([ShellCommand("printf %s \(Shell.quoted(text))", text: "printf")])
        let connection = try AgentConnection("/bin/\(shell)", [])
        // The second request finds the variables of the first.
        for _ in 0..<2 {
            try Array(script.utf8).withUnsafeBytes { try connection.send($0, until: deadline) }
            var reply = ""
            if case .response(let response) = try connection.receive(until: deadline) {
                reply = response.reply.asText ?? ""
            }
            #expect(NodeShell.answers(in: reply)?.map(\.output) == [text])
        }
    }

    @Test func anExpiredTimeoutIsNotCountedDown() {
        let texts = [nil, 15, 30].map { DriverDisplay.times(since: 0, until: $0, at: 20) }
        #expect(texts == ["20 s", "20 s", "20 s, 10 s left"])
    }

    @Test func aLongCommandIsShownOnceAndItsEndToo() {
        var log = ActivityLog(node: "a")
        for (text, time) in [("`quick`", 0.0), ("`slow`", 2), ("`slow`", 11)] { log.note(text, at: time) }
        #expect(log.takeEvents().isEmpty)
        for time in [12.0, 13] { log.note("`slow`", at: time) }
        log.note(nil, at: 32)
        #expect(log.takeEvents().map(\.line) == ["a: `slow` is still running", "a: `slow` took 30 s"])
        #expect(log.slowest(since: 0)?.text == "`slow`" && log.slowest(since: 33) == nil)
    }

    @Test func aCommandWithoutAnAnswerIsNotSaidToHaveEnded() {
        var log = ActivityLog(node: "a")
        for time in [0.0, 10] { log.note("`slow`", at: time) }
        log.note(nil, at: 62, previous: .unanswered)
        #expect(log.takeEvents().last?.line == "a: `slow` has given no answer in 62 s, and may still be running")
    }

    @Test func onlyACommandLineIsQuoted() {
        #expect(["clustat -x", "the probe"].map(ActivityLog.name) == ["`clustat -x`", "the probe"])
    }

    /// sudo 1.6.7 answers -n with its usage, and a later one must never be asked for a password.
    @Test(arguments: [true, false], [true, false]) func sudoOfAnyAgeIsUsed(knowsOption: Bool, needsPassword: Bool)
        throws
    {
        let folder = try TemporaryFolder()
        let refusal = "echo 'sudo: Illegal option -n' >&2; echo 'usage: sudo -V | -h' >&2; exit 1"
        let option = knowsOption ? #"[ "$1" = -n ] || exit 9"# : #"[ "$1" != -n ] || { \#(refusal); }"#
        let password = needsPassword ? "echo 'sudo: a password is required' >&2; exit 1" : ":"
        try folder.writeScript("sudo", #"\#(option); \#(password); case $1 in -?) shift ;; esac; ROOT=yes exec "$@""#)
        try folder.writeScript("id", "echo 500")
        let command = "PATH=\(folder.path):$PATH; echo request | \(Launcher.asRoot("read line; echo $ROOT $line"))"
        let answer = try ClusterTool.run("sh", ["-c", command], withErrors: true, until: deadline)
        #expect(answer.output == (needsPassword ? "sudo: a password is required\n" : "yes request\n"))
    }

    @Test func aSilentNodeIsNotWaitedFor() throws {
        let connection = try AgentConnection("/bin/sleep", ["600"])
        #expect(throws: AgentConnection.Silence.self) {
            try connection.receive(until: MonotonicClock.now() + .seconds(600), silenceLimit: .zero)
        }
        #expect(connection.isOpen)
    }

    @Test func aChangeEndsWhenTheNodeHangsBehindAnOpenConnection() throws {
        let folder = try TemporaryFolder()
        try folder.writeScript("ssh", "exec sleep 600")
        let settings = SSHSession.Settings(version: "", longestSilence: .zero, ssh: "\(folder.path)/ssh")
        let shell = NodeShell(over: SSHSession(to: "a", named: "a", settings), queryTimeout: 1)
        let finding = #expect(throws: DriverFinding.self) {
            try shell.run([ShellCommand("clusvcadm -d db")], isRepeatable: false, timeout: .seconds(30))
        }
        #expect(finding?.isOf(.unreachable) == true)
        #expect(finding?.sentence.contains("no sign of life") == true)
    }

    @Test func aNodeThatTurnsOutToBeLostIsNoLongerWaitedFor() throws {
        let connection = try AgentConnection("/bin/sleep", ["600"])
        var silenceLimit: [Interval] = [.seconds(600), .zero]
        #expect(throws: AgentConnection.Silence.self) {
            try connection.receive(
                until: MonotonicClock.now() + .seconds(600),
                silenceLimit: silenceLimit.removeFirst()
            )
        }
        #expect(silenceLimit.isEmpty)
    }

    @Test func aNodeThatDoesNotReadTimesOut() throws {
        let connection = try AgentConnection("/bin/sleep", ["600"])
        let request = [UInt8](repeating: 0, count: 1 << 21)
        #expect(throws: DriverFinding.self) {
            try request.withUnsafeBytes { try connection.send($0, until: MonotonicClock.now()) }
        }
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>) func aReplyIsFoundInAnyNoiseAndAnyPieces(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let noise = (0..<Int.random(in: 0..<2000, using: &random)).map { _ in UInt8.random(in: 0...255, using: &random)
        }
        var rest = (noise + "\n\(Self.done)\n".utf8 + noise)[...]
        var output = AgentOutput()
        while !rest.isEmpty {
            let piece = rest.prefix(Int.random(in: 1...100, using: &random))
            try piece.withUnsafeBytes { try output.append($0) }
            rest = rest.dropFirst(piece.count)
        }
        let messages = [output.next(), output.next()]
        #expect(messages.map { if case .response = $0 { true } else { false } } == [true, false])
        output.lineLimit = 10
        #expect(throws: DriverFinding.self) {
            try Array("\n\(Self.done)".utf8).withUnsafeBytes { try output.append($0) }
        }
    }

    @Test(.enabled(if: geteuid() == 0)) func onlyAnIntactProgramOfRootIsRun() throws {
        let folder = try TemporaryFolder()
        let source = try folder.writeScript("program", #"[ "$1" = --version ] && echo 1.0 || echo '\#(Self.done)'"#)
        let (digest, size) = try ProgramFile.identify(source)
        let path = "\(folder.path)/bin/ringbridge"
        func launch(_ digest: String) throws -> AgentConnection {
            let script = Launcher.uploading(to: path, in: folder.path, digest: digest, size: size, version: "1.0")
            return try AgentConnection("/bin/sh", ["-c", "printf 'no final newline'; \(Launcher.asRoot(script))"])
        }
        for (announced, expected) in [(digest, AgentOutput.Notice.ready), ("0", .refused)] {
            let connection = try launch(announced)
            try #require(try notice(from: connection) == .send)
            try ProgramFile.read(source) { try connection.send($0, until: deadline) }
            #expect(try notice(from: connection) == expected)
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path) == ["program"])
        }
        try folder.writeScript("bin/ringbridge", "touch \(folder.path)/ran")
        #expect(try notice(from: launch(digest)) == .send)
        try #require(chown(path, 65534, 0) == 0)
        #expect(try notice(from: launch(digest)) == .untrusted)
        try #require(chown(path, 0, 0) == 0 && chmod("\(folder.path)/bin", 0o777) == 0)
        let packaged = "PATH=\(folder.path)/bin:$PATH; \(Launcher.packaged(version: "1.0"))"
        #expect(try notice(from: AgentConnection("/bin/sh", ["-c", packaged])) == .untrusted)
        #expect(access("\(folder.path)/ran", F_OK) != 0)
        try #require(chmod("\(folder.path)/bin", 0o755) == 0 && rename(source, path) == 0)
        #expect(try notice(from: launch(digest)) == .ready)
    }
}
