import Foundation
import LaboratorySupport
import TestSupport
import Testing

/// `ringbridge compat` as a maintainer runs it, with this machine's corosync and our own member.
@Suite(.slow, .enabled(if: Requirements.missing == nil, Comment(rawValue: Requirements.missing ?? "")))
struct CompatInteropTests {
    @Test func theAdministrativeCasesSendTheirMessages() throws {
        let folder = try TemporaryFolder()
        let known = folder.path + "/known.yaml"
        try "format: 2\ncells:\n  '*': flaky\n".write(toFile: known, atomically: true, encoding: .utf8)
        let cases = ["cfg-kill", "cfg-shutdown", "key-change", "votes", "quorum-device", "partial-messages"]
        let options = ["--build", "/", "--timeout", "90", "--jobs", "3", "--expect", known]
        let text = try Ringbridge.run(["compat"] + cases + options + ["--output", folder.path + "/out"])
        let missing = try #require(text.split(separator: "\n").first { $0.contains("Not exercised:") })
        for message in ["killnode", "shutdown", "reconfig", "qdevice-reg", "partial-mcast"] {
            #expect(!missing.contains(message))
        }
    }

    @Test(.enabled(if: DebianRoot.missing == nil))
    func theLockOutOfAnOlderPacemakerIsARule() throws {
        let folder = try TemporaryFolder()
        let known = try folder.write("known.yaml", "format: 3\ncells:\n  '*': flaky\n")
        let builds = ["--old", DebianRoot.bookworm.path, "--new", DebianRoot.trixie.path, "--representative", "old"]
        let options = ["--timeout", "90", "--expect", known, "--output", folder.path + "/out"]
        let text = try Ringbridge.run(["compat", "pacemaker-join"] + builds + options)
        #expect(text.contains("once the DC runs new, do not start a node with old"))
    }

    @Test func aMatrixPassesAndItsRunsBecomeFixtures() throws {
        let folder = try TemporaryFolder()
        let output = folder.path + "/out"
        // A starved run may fail once. Only a cell that fails every time fails this test.
        try "cells:\n  '*': flaky\n".write(toFile: folder.path + "/known.yaml", atomically: true, encoding: .utf8)
        let text = try Ringbridge.run(
            [
                "compat", "kill", "wait-for-all", "--old", "/", "--new", "ours", "--representative", "old", "--timeout",
                "90",
            ]
                + ["--expect", folder.path + "/known.yaml", "--output", output]
        )
        #expect(text.contains("libknet.so") && text.contains("crypto_"))
        for file in ["index.html", "results.json", "junit.xml"] {
            #expect(FileManager.default.fileExists(atPath: "\(output)/\(file)"))
        }

        func passedRun(_ scenario: String) throws -> String {
            // A run that the laboratory has spoiled is repeated under another name.
            let cell = "\(output)/cells/old+new/\(scenario)/encrypted/old"
            let runs = try FileManager.default.contentsOfDirectory(atPath: cell).sorted().map { "\(cell)/\($0)" }
            return try #require(
                runs.first {
                    (try? String(contentsOfFile: $0 + "/steps.log", encoding: .utf8))?.contains("result: passed")
                        == true
                }
            )
        }
        let library = ["--library", folder.path + "/library"]
        try Ringbridge.run(["fixtures", "import", try passedRun("kill"), "--name", "kill"] + library)
        #expect(try Ringbridge.run(["fixtures", "verify"] + library).contains("PASS corosync-3/kill"))
        let other = try passedRun("wait-for-all")
        let command = [
            Ringbridge.program, "fixtures", "verify", "kill", "--capture", other + "/capture.pcap", "--key",
            other + "/authkey",
        ]
        #expect(try run(command + library, mayFail: true).contains("FAIL corosync-3/kill  behaviour"))
    }
}
