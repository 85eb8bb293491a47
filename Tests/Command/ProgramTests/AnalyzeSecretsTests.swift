import EngineKit
import Foundation
import LinuxRuntime
import TestSupport
import Testing

/// Plants secrets in logs, and searches every report of `ringbridge analyze` for them.
@Suite(.slow) struct AnalyzeSecretsTests {
    private static let forms = [
        "password=canary", "-o username=shop,password=canary", "postgresql://shop:canary@db/shop",
        "mysqldump -u backup -pcanary shop", #"<nvpair name="passwd" value="canary"/>"#, "fence_apc -l a -p canary",
    ]

    /// Returns all reports about `input`, and fails unless the page is private.
    private func reports(about input: String, in folder: TemporaryFolder) throws -> String {
        let script = """
            umask 022
            for options in '' --json --mask-addresses --outcome-only '--explain --timeline' '--timeline --json'; do
                "$0" analyze --log-year 2026 --html "$2" $options "$1" 2>&1 || exit
                [ "$(stat -c %a "$2")" = 600 ] && cat "$2" || exit
            done
            """
        let arguments = ["-c", script, BuiltProgram.path, input, "\(folder.path)/page.html"]
        return try ClusterTool.output(of: "sh", arguments, timeout: .seconds(600))
    }

    private func leaks(in text: String) -> [Substring] {
        text.split(separator: "\n").filter { $0.contains("canary") }.prefix(3).map { $0.prefix(400) }
    }

    @Test func theLinesOfOtherProgramsAndOfAgentsAreMasked() throws {
        let folder = try TemporaryFolder()
        let lines = [
            "corosync[40]:   [MAIN  ] Corosync Cluster Engine 3.1.7 starting up",
            "pacemaker-controld[63]:  notice: Result of start operation for db on birch: ok",
            "sudo:    admin : TTY=pts/0 ; USER=root ; COMMAND=/usr/sbin/pcs stonith update power password=canary",
            "CRON[812]: (root) CMD (mysqldump -u backup -pcanary shop > /srv/data/shop.sql)",
            "Filesystem(db)[991]: ERROR: Couldn't mount [//files/shop] with -o username=shop,password=canary",
            "pacemaker-controld[63]:  notice: Result of stop operation for db on birch: error (pg://shop:canary@db/a)",
        ]
        let log = lines.enumerated().map { "2026-12-27T13:28:1\($0).000000+00:00 birch \($1)\n" }.joined()
        let text = try reports(about: folder.write("messages", log), in: folder)
        #expect(leaks(in: text) == [])
        for shown in ["power password=***", "-p*** shop", "shop,password=***", "pg://***@db/a"] {
            #expect(text.contains(shown))
        }
    }

    /// A secret at the end of a line, or in its last parentheses, where the daemons put the reasons of others.
    @Test(arguments: ["written", "excerpts", "two-losses", "unplugged"], 1...2 as ClosedRange<UInt64>)
    func noLineOfARecordedOutageLeaks(_ name: String, seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let directory = "\(DecodeArgumentTests.folder)/outages/\(name)"
        let files = try ClusterTool.output(of: "find", [directory, "-type", "f"], timeout: .seconds(60))
        var masks = 0
        for file in files.split(separator: "\n").sorted() where !file.contains(".pcap") && !file.hasSuffix(".md") {
            let folder = try TemporaryFolder()
            let original = try ClusterTool.output(of: "zcat", ["-f", String(file)], timeout: .seconds(60))
            var log = ""
            for line in original.split(separator: "\n") {
                let secret = " " + (Self.forms.randomElement(using: &random) ?? "")
                let place = (Bool.random(using: &random) ? line.lastIndex(of: ")") : nil) ?? line.endIndex
                log += Bool.random(using: &random) ? "\(line)\n" : "\(line[..<place])\(secret)\(line[place...])\n"
            }
            // Not every file is a log of the cluster by itself.
            guard let text = try? reports(about: folder.write("messages", log), in: folder) else { continue }
            #expect(leaks(in: text) == [], "\(file)")
            masks += text.contains("***") ? 1 : 0
        }
        #expect(masks > 0)
    }
}
