import Configuration
import Foundation
import PreflightKit
import Reporting
import TestSupport
import Testing

@testable import Preflight

/// `check` refuses a file exactly if `corosync -t` does so on one of its nodes. The reference is corosync 3.1.7, or
/// 2.4.6 if RINGBRIDGE_DAEMON has its prefix.
@Suite(.slow, .enabled(if: access(CorosyncAcceptanceTests.corosync, X_OK) == 0 && geteuid() == 0))
struct CorosyncAgreementTests {
    private static let corosync2 = ProcessInfo.processInfo.environment["RINGBRIDGE_DAEMON"].map {
        "\($0)/sbin/corosync"
    }
    /// Runs in namespaces of its own, so that it can take each node's host name or address, and reaches no name server.
    private static let script =
        corosync2 == nil
        ? """
        corosync=$1 file=$2; shift 2
        for name; do printf %s "$name" > /proc/sys/kernel/hostname || exit; "$corosync" -t -c "$file" || exit; done
        """
        : """
        corosync=$1; export COROSYNC_MAIN_CONFIG_FILE=$2; shift 2
        ip link add own type veth peer name other && ip link set own up && ip link set other up || exit
        for address; do
            ip address flush dev own
            ip address add "$(getent -A ahosts "$address" | sed 's/ .*//;q')" dev own nodad 2> /dev/null
            "$corosync" -t -f || exit
        done
        """
    /// `COROSYNC_DONE_MAINCONFIGREAD` and `COROSYNC_DONE_LOGCONFIGREAD`.
    private static let refusals: [Int32] = [8, 7]

    /// What corosync says if it refuses the file.
    private func objection(to path: String, on hosts: [String]) throws -> String? {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments =
            [
                "unshare", "--net", "--uts", "sh", "-c", Self.script, "sh",
                Self.corosync2 ?? CorosyncAcceptanceTests.corosync, path,
            ] + hosts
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
            let ring = try OldRing((text, "corosync.conf"), cib: nil, stated: Self.corosync2 == nil ? .three : .two)
            // The votes are judged too, but `corosync -t` ends before it reads them.
            return try RollingCheck(ring, cib: nil).check().results
                .filter { $0.severity == .critical && $0.subject == "old ring" }.map(\.sentence)
        } catch {
            return ["\(error)"]
        }
    }

    @Test func aCipherOfLaterVersionsIsNotChecked() throws {
        let text = OldConfiguration.text(totem: "transport: knet\ncrypto_cipher: aes256-ctr\ncrypto_hash: sha256")
        let results = try RollingCheck(OldRing((text, "corosync.conf"), cib: nil, stated: .three), cib: nil).check()
            .results
        #expect(results.contains { $0.summary.hasPrefix("not checked: whether corosync starts") }, "\(results)")
    }

    @Test func bothRefuseTheSameFiles() throws {
        let workspace = try Workspace()
        let seeds = (0..<3300).sampled
        var refused = 0
        for seed in seeds {
            let ring = GeneratedRing(seed: seed, key: workspace.key, isForCorosync2: Self.corosync2 != nil)
            let hosts = Self.corosync2 == nil ? ring.hostNames : ring.hostAddresses
            let said = try objection(to: workspace.directory.write("corosync.conf", ring.text), on: hosts)
            let failures = failures(of: ring.text)
            if said != nil { refused += 1 }
            guard !ring.isMisreadByCorosync2 else { continue }
            #expect(
                !failures.isEmpty == (said != nil || ring.hasNodeWithoutAddress),
                "seed \(seed): \(failures), but corosync says: \(said ?? "nothing")\n\(ring.text)"
            )
        }
        #expect((seeds.count / 4...seeds.count * 3 / 4).contains(refused))
    }
}
