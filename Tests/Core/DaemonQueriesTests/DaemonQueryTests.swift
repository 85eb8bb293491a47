import EngineKit
import Foundation
import LinuxRuntime
import TestSupport
import Testing
import UpgradeModel

@testable import DaemonQueries

/// Parses the recorded output of the real tools (captures/tools).
@Suite struct DaemonQueryTests {
    static func recorded(_ name: String) -> String {
        let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent(
            "../../../captures/tools/\(name).txt"
        )
        return (try? String(contentsOf: file, encoding: .utf8)) ?? "missing"
    }

    private static let healthy = [
        "corosync-cmapctl": recorded("cmapctl-3.1.7-whole"), "stats": recorded("cmapctl-stats-3.1.7-whole"),
        "corosync-quorumtool": recorded("quorumtool-3.1.7-whole"),
        "corosync-cpgtool": recorded("cpgtool-pacemaker-3.0.0-healthy"),
        "crm_mon": recorded("crm_mon-3.0.0-healthy"), "crmadmin": "S_IDLE\n", "crm_attribute": "false\n",
    ]

    /// A healthy node, except for the given `outputs` and exit `statuses`, and the tools that hang.
    private func observe(
        _ outputs: [String: String] = [:],
        statuses: [String: Int32] = [:],
        hanging: Set<String> = [],
        lockspaces: String = "/nonexistent"
    ) -> ClusterObservation {
        var query = DaemonQuery { (name, arguments, _) throws(ClusterTool.Failure) in
            let key = arguments.contains("stats") ? "stats" : arguments.contains("--as-xml") ? "old crm_mon" : name
            guard !hanging.contains(key) else { throw ClusterTool.Failure("\(name) did not answer in time") }
            return ClusterTool.Answer(status: statuses[key] ?? 0, output: outputs[key] ?? Self.healthy[key] ?? "")
        }
        (query.kernelLockspaces, query.findSBD) = (lockspaces, { nil })
        return query.observe()
    }

    private func kinds(_ observation: ClusterObservation) -> [Problem.Kind] {
        Assessment(observation).problems.map(\.kind)
    }

    @Test func aHealthyNodeOfEitherGeneration() throws {
        let old = [
            "corosync-cmapctl": Self.recorded("cmapctl-2.4.6-whole"),
            "corosync-quorumtool": Self.recorded("quorumtool-2.4.6-whole"),
            "crm_mon": Self.recorded("crm_mon-2.1.5-healthy"),
        ]
        for observation in [observe(), observe(old, statuses: ["stats": 1])] {
            let corosync = try #require(observation.corosync.value)
            #expect(corosync.cluster == "lab" && corosync.node == 1 && corosync.token == 2000)
            #expect(
                corosync.nodes.map(\.name) == ["node1", "node2", "node3"] && corosync.members.map(\.id) == [1, 2, 3]
            )
            #expect(corosync.quorum == QuorumMargin(total: 3, expected: 3, needed: 2))
            #expect(
                observation.pacemaker.value?.nodes.map(\.state) == [.online, .online, .online]
                    && kinds(observation) == []
            )
        }
    }

    @Test(arguments: [
        ("voting", [.voting, .voting]), ("qnetd-gone", [.notVoting, .notVoting]),
        ("qdevice-stopped-on-peer", [.voting, .notRunning]),
        ("never-registered", [CorosyncState.Device.notRunning]),
    ])
    func theQuorumDevice(_ name: String, _ expected: [CorosyncState.Device]) throws {
        let state = try CorosyncState(
            cmap: Self.recorded("cmapctl-3.1.7-device-voting"),
            quorumtool: Self.recorded("quorumtool-3.1.7-device-\(name)")
        )
        #expect(state.members.map(\.device) == expected)
    }

    @Test func aNodeWithoutQuorum() {
        let alone = observe(
            ["corosync-quorumtool": Self.recorded("quorumtool-2.4.6-inquorate")],
            statuses: ["corosync-quorumtool": 2]
        )
        #expect(kinds(alone) == [.nodeMissing, .noQuorum])
    }

    @Test func aRingWithoutAQuorumProvider() throws {
        let state = try CorosyncState(cmap: Self.recorded("cmapctl-2.4.6-no-provider"), quorumtool: "")
        #expect(state.quorum == nil && !state.members.isEmpty)
    }

    @Test func nodesWithoutIDsAreFoundByAddressOrCounted() throws {
        let cmap = Self.recorded("cmapctl-2.4.6-whole").split(separator: "\n").filter { !$0.contains(".nodeid") }
            .joined(separator: "\n")
        let (whole, alone) = (Self.recorded("quorumtool-2.4.6-whole"), Self.recorded("quorumtool-2.4.6-inquorate"))
        #expect(try CorosyncState(cmap: cmap, quorumtool: whole).nodes.map(\.name) == ["node1", "node2", "node3"])
        let named = cmap.replacing("ring0_addr (str) = 10.83.0.", with: "ring0_addr (str) = host")
        #expect(try CorosyncState(cmap: named, quorumtool: whole).unidentified.isEmpty)
        #expect(try CorosyncState(cmap: named, quorumtool: alone).unidentified.count == 3)
        let resolved = try CorosyncState(cmap: named, quorumtool: whole) { ["::1", "10.83.0.\($0.suffix(1))"] }
        #expect(resolved.nodes.map(\.name) == ["node1", "node2", "node3"] && resolved.nodes[0].address == "10.83.0.1")
    }

    /// After 49 days of uptime corosync 3.1.7 adds 2^32 ms.
    @Test(arguments: [("1500", true), ("4294967300", false)]) func aRingWithoutTheToken(
        _ wait: String,
        _ isProblem: Bool
    ) {
        let observation = observe(["stats": "stats.srp.time_since_token_last_received (u64) = \(wait)\n"])
        #expect(kinds(observation) == (isProblem ? [.noProgress] : []))
    }

    @Test(arguments: [(600, 500, true), (600, 50, false), (3, 3, false)]) func retransmissions(
        _ tokens: Int,
        _ again: Int,
        _ isStalled: Bool
    ) {
        func reading(_ tokens: Int, _ again: Int) -> CmapKeys {
            CmapKeys("stats.srp.orf_token_rx (u64) = \(tokens)\nstats.srp.mcast_retx (u64) = \(again)")
        }
        #expect(
            CorosyncState.keepsRetransmitting(from: reading(100, 900), to: reading(100 + tokens, 900 + again))
                == isStalled
        )
    }

    @Test(arguments: [
        ("2.1.5-failed-action", [.pacemakerFailure]), ("2.1.5-no-dc", [.pacemakerBusy]),
        ("3.0.0-unclean", [.pacemakerNode, .pacemakerFailure]),
        ("3.0.0-maintenance-mode", [.maintenance]), ("3.0.0-not-running", [Problem.Kind.unknown]),
        ("3.0.0-standby", []),
    ])
    func whatPacemakerReports(_ name: String, _ expected: [Problem.Kind]) {
        #expect(kinds(observe(["crm_mon": Self.recorded("crm_mon-\(name)")])) == expected)
    }

    /// node3 would leave next. `extra` is appended to the healthy cluster's resources.
    private func kinds(withResources extra: String, after: String = "") -> [Problem.Kind] {
        kinds(
            observe([
                "crm_mon": Self.recorded("crm_mon-3.0.0-healthy").replacing(
                    "</resources>",
                    with: "\(extra)</resources>\(after)"
                )
            ])
        )
    }

    @Test func resourcesThatWouldNotMoveHoldTheirNode() {
        func instance(_ node: Int, _ attributes: String) -> String {
            "<resource id='db' \(attributes)><node name='node\(node)'/></resource>"
        }
        #expect(kinds(withResources: instance(3, "managed='false'")) == [.maintenance])
        #expect(kinds(withResources: instance(2, "managed='false'")) == [])
        #expect(kinds(withResources: instance(2, "blocked='true'")) == [.pacemakerFailure])
        for role in ["Promoted", "Master"] {
            let promoted = "<clone id='db-clone'>" + instance(3, "role='\(role)'")
            #expect(
                kinds(withResources: promoted + "<resource id='db' role='Stopped'/></clone>") == [.pacemakerFailure]
            )
            #expect(kinds(withResources: promoted + instance(1, "role='Unpromoted'") + "</clone>") == [])
        }
    }

    @Test(arguments: [("10:00", true), ("12:00", false)]) func failedFencingCountsUntilOneSucceeds(
        _ success: String,
        _ isProblem: Bool
    ) {
        let events = [("success", success), ("failed", "11:00")].map {
            "<fence_event target='node2' status='\($0)' completed='2026-12-26 \($1)'/>"
        }
        #expect(
            kinds(withResources: "", after: "<fence_history>\(events.joined())</fence_history>")
                == (isProblem ? [.pacemakerFailure] : [])
        )
    }

    /// The earlier event is moved to a day whose name sorts before or after that of the later one, a Saturday.
    @Test(arguments: ["Fri Dec 25", "Thu Dec 24"]) func theLatestFencingCountsInPacemaker1(_ day: String) throws {
        let succeeded = Self.recorded("crm_mon-1.1.24-fenced-at-second-attempt").replacing(
            "Sat Dec 26 18:14:11",
            with: "\(day) 18:14:11"
        )
        #expect(try PacemakerState(crmMon: succeeded).failedFencing == [])
        let failed = succeeded.replacing(/state="(success|failed)"/) {
            $0.1 == "failed" ? "state='success'" : "state='failed'"
        }
        #expect(try PacemakerState(crmMon: failed).failedFencing == ["node3"])
    }

    @Test func nodesWhoseHealthIsRedTakeNoResources() {
        #expect(
            kinds(observe(["crm_mon": Self.recorded("crm_mon-3.0.0-healthy").replacing("\"green\"", with: "\"red\"")]))
                == [.pacemakerNode]
        )
    }

    @Test func withoutANodelistTheVotesShowAMissingNode() {
        let cmap = Self.recorded("cmapctl-2.4.6-whole").split(separator: "\n").filter { !$0.hasPrefix("nodelist") }
            .joined(separator: "\n")
        let short = Self.recorded("quorumtool-2.4.6-whole").replacing(
            "Highest expected: 3",
            with: "Highest expected: 4"
        )
        #expect(kinds(observe(["corosync-cmapctl": cmap])) == [])
        #expect(kinds(observe(["corosync-cmapctl": cmap, "corosync-quorumtool": short])) == [.nodeMissing])
    }

    @Test func pacemakerBefore2_0_3() {
        var outputs = ["crm_mon": "", "old crm_mon": Self.recorded("crm_mon-1.1.24-healthy")]
        #expect(kinds(observe(outputs, statuses: ["crm_mon": 1])) == [])
        outputs["crmadmin"] = "Status of crmd@node1: S_TRANSITION_ENGINE (ok)\nS_TRANSITION_ENGINE\n"
        #expect(kinds(observe(outputs, statuses: ["crm_mon": 1])) == [.pacemakerBusy])
    }

    @Test func stoppedDaemonsAreAbsentAndRefusalsUnknown() {
        func corosync(_ code: String) -> Observed<CorosyncState>.State {
            observe(
                ["corosync-cmapctl": "Failed to initialize the cmap API. Error \(code)\n"],
                statuses: ["corosync-cmapctl": 1]
            ).corosync
                .state
        }
        #expect(corosync("CS_ERR_LIBRARY") == .absent && corosync("CS_ERR_ACCESS") == .unknown)
        let without = observe(["corosync-cpgtool": Self.recorded("cpgtool-pacemaker-3.0.0-not-running")])
        #expect(without.pacemaker == .absent && kinds(without) == [])
        #expect(observe(statuses: ["stats": 1]).corosync.state == .unknown)
        #expect(observe(statuses: ["crm_mon": 102]).pacemaker.state == .unknown)
    }

    @Test(arguments: ["corosync-cmapctl", "stats", "corosync-quorumtool", "crm_mon", "crmadmin", "crm_attribute"])
    func aToolThatHangsGivesUnknown(_ tool: String) {
        #expect(kinds(observe(hanging: [tool])) == [.unknown])
    }

    @Test func silenceOrANoticeHidesNeitherPacemakerNorItsWatchdog() {
        #expect(observe(["corosync-cpgtool": ""]).pacemaker != .absent)
        #expect(observe(["crm_attribute": ""]).pacemaker.state == .unknown)
        #expect(observe(["crm_attribute": "a notice\ntrue\n"]).pacemaker.value?.hasWatchdog == true)
    }

    @Test func aToolThatHangsIsKilled() {
        let failure = #expect(throws: ClusterTool.Failure.self) {
            try ClusterTool.run("sleep", ["600"], until: MonotonicClock.now() + .milliseconds(50))
        }
        #expect(failure?.description == "sleep did not answer in time")
    }

    @Test func lockspaces() throws {
        let folder = try TemporaryFolder()
        try folder.write("shared", "")
        let listing =
            "dlm lockspaces\nname          shared\nid            0xa98de676\nflags         0x00000000 \nmembers       1 3 \n"
        #expect(
            observe(["dlm_tool": listing], lockspaces: folder.path).dlm
                == .running([Lockspace(name: "shared", isRecovering: false)])
        )
        #expect(
            kinds(observe(["dlm_tool": listing + "new change    member 1 joined 0\n"], lockspaces: folder.path)) == [
                .dlm
            ]
        )
        #expect(kinds(observe(lockspaces: folder.path)) == [.unknown])
    }

    /// Truncated output of corosync-quorumtool is never mistaken for a smaller ring, and no corruption traps.
    @Test(arguments: 0..<4 as Range<UInt64>) func damagedOutput(_ seed: UInt64) {
        var random = RandomSource(seed: seed)
        let numbers = ["0", "4294967295", "18446744073709551615", "-1", "", "\u{1B}[2J"]
        for _ in 0..<60 {
            let tool = Self.healthy.keys.sorted().shuffled(using: &random)[0]
            var words = Self.healthy[tool, default: ""].split(separator: " ", omittingEmptySubsequences: false)
            for index in words.indices.shuffled(using: &random).prefix(3) {
                words[index] = numbers.shuffled(using: &random)[0][...]
            }
            let assessment = Assessment(observe([tool: words.joined(separator: " ")]))
            #expect(assessment.problems.isEmpty == (assessment.next.action != .fix))
            let whole = Self.healthy["corosync-quorumtool", default: ""]
            let cut = observe([
                "corosync-quorumtool": String(whole.prefix(Int.random(in: 0..<whole.count, using: &random)))
            ]).corosync
            #expect(cut.state == .unknown || cut.value?.members.count == 3)
        }
    }
}
