import Foundation
import TestSupport
import Testing

/// `ringbridge analyze` on recorded clusters with fencing (Tests/Captures/outages).
@Suite(.slow) struct AnalyzeCommandTests {
    private struct Report: Decodable {
        struct Step: Decodable {
            let kind: String
            let stage: String
            let nodes: [Int]
            let source: String?
            let downtime: Double?
            let count: Int
        }

        struct Finding: Decodable {
            let severity: String
            let summary: String
            let candidates: [String]
            let nodes: [Int]
            let count: Int
            let consequences: [Step]

            func steps(_ kind: String) -> [Step] { consequences.filter { $0.kind == kind } }
        }

        struct Line: Decodable {
            let time: String
            let node: String
            let resource: String?
        }

        let findings: [Finding]
        let timeline: [Line]

        var alarms: [Finding] { findings.filter { $0.severity != "notice" } }
    }

    /// Runs a line of bash, in which `analyze` is the command under test.
    private static func run(_ script: String) throws -> (status: Int32, output: String) {
        let process = Process()
        let output = Pipe()
        process.executableURL = URL(fileURLWithPath: "/bin/bash")
        process.arguments = [
            "-c", "analyze() { \"$0\" analyze --log-year 2026 \"$@\"; }; \(script)", BuiltProgram.path,
        ]
        process.currentDirectoryURL = URL(fileURLWithPath: "\(DecodeArgumentTests.folder)/outages")
        process.standardInput = FileHandle.nullDevice
        process.standardOutput = output
        process.standardError = output
        try process.run()
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        return (process.terminationStatus, text)
    }

    private static func report(_ script: String) throws -> Report {
        let result = try run(script + " --json")
        try #require(result.status == 0, "\(result.output)")
        return try JSONDecoder().decode(Report.self, from: Data(result.output.utf8))
    }

    private static func onlyAlarm(_ arguments: String) throws -> Report.Finding {
        let alarms = try report("analyze \(arguments)").alarms
        try #require(alarms.count == 1, "\(alarms.map(\.summary))")
        return alarms[0]
    }

    @Test func aFailedStopIsToldAsAChain() throws {
        let finding = try Self.onlyAlarm("failed-stop.tar.gz")
        #expect(finding.severity == "critical" && finding.candidates == ["stop-failed"] && finding.nodes == [2])
        #expect(finding.summary.contains("Couldn't unmount /srv/data"))
        #expect(Set(finding.consequences.map(\.stage)).count == 6)
        #expect(finding.consequences.allSatisfy { $0.source?.contains("messages:") == true })
        #expect(finding.steps("node-fenced").map(\.count) == [1])
        let start = try #require(finding.steps("resource-started").first)
        // From the decision to move it at 13:28:11.118, which began the stop, to its start at 13:28:28.016.
        #expect(start.nodes == [3] && abs((start.downtime ?? 0) - 16.898) < 0.001)
    }

    @Test(arguments: [
        ("cable-then-fenced.tar.gz", 2), ("two-zones.tar.gz", 2), ("unplugged/logs", 3),
        ("unplugged/node1.pcap.gz --key unplugged/authkey", 3),
        ("unplugged/node1.pcap.gz unplugged/logs --key unplugged/authkey", 3),
    ])
    func aRebootAfterAFenceIsItsConsequence(_ arguments: String, _ node: Int) throws {
        // In `unplugged`, corosync really paused while it started.
        let alarms = try Self.report("analyze \(arguments)").alarms.filter { $0.candidates != ["node-paused"] }
        let finding = try #require(alarms.first)
        #expect(alarms.count == 1 && finding.severity == "critical", "\(alarms.map(\.summary))")
        #expect(finding.candidates.contains("node-isolated") && finding.nodes == [node])
        #expect(finding.steps("node-fenced").map(\.count) == [1])
        // The capture of another node cannot tell a dead host from one that is cut off.
        #expect(finding.candidates.contains("host-down") == arguments.hasPrefix("unplugged/node1.pcap.gz --key"))
    }

    @Test func aFenceRaceIsNamed() throws {
        let finding = try Self.onlyAlarm("fence-race.tar.gz")
        #expect(finding.steps("fence-race").map(\.nodes) == [[1, 2]] && !finding.candidates.contains("host-down"))
    }

    @Test func aServiceThatStartsNowhereIsCritical() throws {
        let finding = try Self.onlyAlarm("starts-nowhere.tar.gz")
        #expect(finding.severity == "critical" && finding.candidates == ["resource-failed"])
        #expect(
            finding.steps("operation-failed").map(\.nodes) == [[2], [3], [1]]
                && finding.steps("resource-down").count == 1
        )
    }

    @Test func anEarlierPauseHidesNoLoss() throws {
        let alarms = try Self.report("analyze old-pause-hides-loss.tar.gz").alarms
        let loss = try #require(alarms.first)
        #expect(loss.candidates.contains("host-down") && loss.steps("fencing-failed").count == 1)
        #expect(alarms.dropFirst().contains { $0.candidates == ["node-paused"] })
    }

    @Test func theWorstOfASeriesLeads() throws {
        let first = try #require(try Self.report("analyze two-pauses/logs").alarms.first)
        #expect(first.summary.contains("paused for 28 s") && first.count == 2)
    }

    @Test func aRotatedLogGivesNoWeakerFinding() throws {
        let first = try #require(try Self.report("analyze rotated/logs").alarms.first)
        #expect(first.severity == "critical" && first.candidates == ["partition"])
    }

    @Test func aCrashDuringAnIsolationMakesItNoFaultOfOneDirection() throws {
        let alarms = try Self.report("analyze isolation-then-crash").alarms
        #expect(alarms.map(\.candidates) == [["node-isolated"], ["daemon-died"]] && alarms.map(\.nodes) == [[4], [2]])
    }

    @Test func twoLossesBlameNoBystander() throws {
        let alarms = try Self.report("analyze two-losses/logs --config two-losses/corosync.conf").alarms
        #expect(
            Set(alarms.filter { $0.severity == "critical" }.flatMap(\.nodes)) == [4, 5],
            "\(alarms.map(\.summary))"
        )
    }

    @Test(arguments: ["wireguard", "reloaded-token"]) func healthyRingsRaiseNoAlarm(_ name: String) throws {
        let arguments = "\(name)/node1.pcap.gz --key \(name)/authkey --config \(name)/corosync.conf"
        #expect(try Self.report("analyze \(arguments)").alarms.map(\.summary) == [])
    }

    @Test func aCaptureOfTheDLMIsDescribed() throws {
        let findings = try Self.report("analyze ../dlm-v32.pcap").findings
        #expect(findings.map(\.severity) == ["notice"] && findings.first?.summary.contains("DLM") == true)
    }

    @Test(arguments: [
        "tar xzOf failed-stop.tar.gz | analyze -", "analyze <(tar xzOf failed-stop.tar.gz)",
        "analyze - < failed-stop.tar.gz",
    ])
    func logsComeThroughPipes(_ script: String) throws {
        #expect(try Self.report(script).alarms.map(\.candidates) == [["stop-failed"]])
    }

    @Test func aPipeWithACaptureLosesNoPacket() throws {
        let direct = try Self.run("analyze wireguard/node1.pcap.gz | head -1").output
        #expect(
            try Self.run("zcat wireguard/node1.pcap.gz | analyze - | head -1").output == direct
                && direct.contains("packets")
        )
    }

    @Test func theListOfLinesIsInOrderAndCanBeNarrowed() throws {
        func lines(_ options: String) throws -> [Report.Line] {
            try Self.report("analyze failed-stop.tar.gz \(options)").timeline
        }
        let all = try lines("")
        #expect(all.map(\.time) == all.map(\.time).sorted() && Set(all.map(\.node)) == ["alder", "birch", "cedar"])
        #expect(try lines("--node 2").count == all.count { $0.node == "birch" })
        #expect(Set(try lines("--resource db").map(\.resource)) == ["db"])
        let second = try lines("--since '2026-12-27 13:28:11' --until '2026-12-27 13:28:12'")
        #expect(!second.isEmpty && second.count == all.count { $0.time.contains("T13:28:11.") })
        let refusal = try Self.run("analyze failed-stop.tar.gz --node oak")
        #expect(refusal.status == 2 && refusal.output.contains("the logs are of alder, birch, cedar"))
    }

    @Test func rulesArePrintedOnRequest() throws {
        #expect(try Self.run("analyze cable-then-fenced.tar.gz --explain").output.contains("- fenceEndsTheEvidence: "))
        #expect(try !Self.run("analyze cable-then-fenced.tar.gz").output.contains("fenceEndsTheEvidence"))
    }
}
