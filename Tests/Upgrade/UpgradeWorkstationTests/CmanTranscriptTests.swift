import CmanTools
import Foundation
import Testing

/// The parsers on what the real tools of RHEL 4, 5 and 6 have printed.
@Suite struct CmanTranscriptTests {
    private static let directory = URL(fileURLWithPath: #filePath)
        .appending(path: "../../../../lab/legacy/transcripts").standardized

    /// The results of the commands that match `pattern` as a whole.
    private func answers(to pattern: String, of generation: String) throws -> [ShellAnswer] {
        let names = try FileManager.default.contentsOfDirectory(atPath: Self.directory.path)
        let command = try Regex(pattern)
        var answers: [ShellAnswer] = []
        for name in names where name.hasPrefix(generation) {
            let text = try String(contentsOf: Self.directory.appending(path: name), encoding: .utf8)
            for run in text.components(separatedBy: "\n$ ") {
                let lines = run.split(separator: "\n")
                guard try command.wholeMatch(in: lines[0]) != nil,
                    let end = lines.firstIndex(where: { $0.hasPrefix("[exit ") })
                else { continue }
                let status = try #require(Int32(lines[end].drop { !$0.isNumber }.prefix(while: \.isNumber)))
                let output = lines[1..<end].filter { !$0.hasPrefix("[stderr]") }.joined(separator: "\n")
                answers.append(ShellAnswer(status: status, output: output))
            }
        }
        try #require(!answers.isEmpty)
        return answers
    }

    @Test func theCauseOfAFailedStartIsNotLostInItsCleanup() {
        let steps = ["Stopping cman", "Unloading kernel modules", "Unmounting configfs"].map { "   \($0)... [  OK  ]" }
        let start = ["   Starting cman... Timed-out waiting for cluster", "[FAILED]", "Stopping cluster: "]
        let answer = ShellAnswer(status: 1, output: (start + steps).joined(separator: "\r\n"))
        #expect(answer.lastLines.hasSuffix("Timed-out waiting for cluster [FAILED]"))
    }

    @Test(arguments: ["rhel4", "rhel5", "rhel6"]) func cmanTool(of generation: String) throws {
        var quorate: Set<Bool> = []
        for answer in try answers(to: "cman_tool status", of: generation) where answer.output.contains("Cluster-Member")
        {
            let status = CmanStatus(answer.output)
            let membership = try #require(status.membership(nodes: ""))
            let text = answer.output.lowercased().replacing("_", with: " ") + "\n"
            #expect(text.contains("expected votes: \(membership.expectedVotes)\n"))
            #expect(
                text.contains("total votes: \(membership.votes)\n") && text.contains("quorum: \(membership.quorum)")
            )
            #expect(text.contains("config version: \(membership.version ?? 0)\n"))
            #expect(membership.isQuorate == !text.contains("activity blocked"))
            #expect(status.isKernel == (generation == "rhel4"))
            quorate.insert(membership.isQuorate)
        }
        #expect(quorate.contains(true) && (quorate.contains(false) || generation == "rhel4"))
    }

    @Test(arguments: ["rhel4", "rhel5", "rhel6"]) func clustat(of generation: String) throws {
        for answer in try answers(to: "clustat -x", of: generation) {
            let services = CmanOutput.services(clustat: answer.output) ?? [:]
            #expect(services.count == answer.output.ranges(of: "<group ").count, "\(answer.output)")
            let started = answer.output.ranges(of: #"state_str="started""#).count
            #expect(services.values.count { [.started, .frozen].contains($0.state) } >= started)
        }
    }

    @Test(arguments: ["rhel4", "rhel5"]) func ccsTest(of generation: String) throws {
        for answer in try answers(to: "ccs_test get [0-9]+ /cluster/@config_version", of: generation) {
            let version = try CCSD.answer(ShellAnswer(listing: answer.output)).version
            #expect(version.map { answer.output.hasSuffix("<\($0)>") } ?? (answer.status != 0), "\(answer)")
        }
    }
}
