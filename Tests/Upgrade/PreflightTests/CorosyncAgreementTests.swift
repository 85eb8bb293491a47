import Configuration
import Foundation
import PreflightKit
import Reporting
import TestSupport
import Testing

@testable import Preflight

/// `check` refuses a file exactly if `corosync -t` does so on one of its nodes. The reference is corosync 3.1.7.
@Suite(.slow, .enabled(if: access(CorosyncAcceptanceTests.corosync, X_OK) == 0 && geteuid() == 0))
struct CorosyncAgreementTests {
    /// Runs in namespaces of its own, so that it can take each node's host name, and reaches no name server.
    private static let script = """
        corosync=$1 file=$2; shift 2
        for name; do printf %s "$name" > /proc/sys/kernel/hostname || exit; "$corosync" -t -c "$file" || exit; done
        """
    /// `COROSYNC_DONE_MAINCONFIGREAD` and `COROSYNC_DONE_LOGCONFIGREAD`.
    private static let refusals: [Int32] = [8, 7]

    /// What corosync says if it refuses the file.
    private func objection(to path: String, on hosts: [String]) throws -> String? {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments =
            ["unshare", "--net", "--uts", "sh", "-c", Self.script, "sh", CorosyncAcceptanceTests.corosync, path] + hosts
        let output = Pipe()
        process.standardOutput = output
        process.standardError = output
        try process.run()
        let said = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        guard process.terminationStatus != 0 else { return nil }
        try #require(Self.refusals.contains(process.terminationStatus), "\(said)")
        return said
    }

    private func failures(of text: String) -> [String] {
        do {
            let ring = try OldRing((text, "corosync.conf"), cib: nil, stated: .three)
            // The votes are judged too, but `corosync -t` ends before it reads them.
            return try RollingCheck(ring, cib: nil).check().results
                .filter { $0.severity == .critical && $0.subject == "old ring" }.map(\.sentence)
        } catch {
            return ["\(error)"]
        }
    }

    @Test func bothRefuseTheSameFiles() throws {
        let workspace = try Workspace()
        let seeds = (0..<3300).sampled
        var refused = 0
        for seed in seeds {
            let ring = GeneratedRing(seed: seed, key: workspace.key)
            let said = try objection(to: workspace.directory.write("corosync.conf", ring.text), on: ring.hostNames)
            let failures = failures(of: ring.text)
            if said != nil { refused += 1 }
            #expect(
                !failures.isEmpty == (said != nil || ring.hasNodeWithoutAddress),
                "seed \(seed): \(failures), but corosync says: \(said ?? "nothing")\n\(ring.text)"
            )
        }
        #expect((seeds.count / 4...seeds.count * 3 / 4).contains(refused))
    }
}
