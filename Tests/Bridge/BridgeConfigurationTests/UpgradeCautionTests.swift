import Foundation
import LinuxRuntime
import Reporting
import TestSupport
import Testing

@testable import BridgeConfiguration
@testable import Configuration

/// Settings that would split the cluster are refused or, where they are still accepted, produce a warning.
@Suite struct UpgradeCautionTests {
    private static let quorum = "quorum {\nprovider: corosync_votequorum\nOPTION\n}\n"

    private static func refusal(_ option: String, votes: Int = 1) -> ConfigurationError? {
        let conf = BridgeSettingsTests.corosyncConf.replacing(
            "nodeid: 1\n",
            with: "nodeid: 1\nquorum_votes: \(votes)\n"
        )
        return #expect(throws: ConfigurationError.self) {
            try BridgeSettingsTests.read(corosyncConf: conf + "\n" + quorum.replacing("OPTION", with: option))
        }
    }

    @Test func aTieBreakerIsRefused() {
        // With an odd number of votes, corosync disables the option automatically.
        #expect(Self.refusal("auto_tie_breaker: 1")?.problem.hasPrefix("auto_tie_breaker without wait_for_all") == true)
        let safe =
            BridgeSettingsTests.corosyncConf + "\n"
            + Self.quorum.replacing("OPTION", with: "auto_tie_breaker: 1\nwait_for_all: 1")
        #expect(throws: Never.self) { try BridgeSettingsTests.read(corosyncConf: safe) }
    }

    /// corosync keeps quorum in 8 bits.
    @Test func votesThatCorosyncCannotCountAreRefused() throws {
        #expect(Self.refusal("expected_votes: 510")?.problem.hasPrefix("the cluster expects 510 votes") == true)
        #expect(Self.refusal("", votes: 509)?.problem.hasPrefix("the cluster expects 510 votes") == true)
        let most =
            BridgeSettingsTests.corosyncConf + "\n" + Self.quorum.replacing("OPTION", with: "expected_votes: 509")
        #expect(try BridgeSettingsTests.read(corosyncConf: most).corosyncConf.expectedVotes == 509)
    }

    private static func cautions(_ cman: String = "", corosync: String = "") throws -> [String] {
        let ids = BridgeSettingsTests.clusterConf.replacing("name=\"node1\"", with: "name=\"node1\" nodeid=\"1\"")
            .replacing(
                "votes=\"2\"",
                with: "votes=\"1\""
            )
        return try BridgeSettingsTests.read(
            clusterConf: ids.replacing("<clusternodes>", with: "\(cman)<clusternodes>"),
            corosyncConf: BridgeSettingsTests.corosyncConf + corosync
        ).warnings.map(\.message)
    }

    @Test func whatHurtsWithoutAFaultIsToldBeforeTheStart() throws {
        #expect(try Self.cautions() == [])
        let twoNode = try Self.cautions("<cman two_node=\"1\" expected_votes=\"1\"/>")
        #expect(twoNode.count == 1 && twoNode[0].hasPrefix("with two_node, stopping the bridge causes a split brain"))
        #expect(try Self.cautions(corosync: "\n" + Self.quorum.replacing("OPTION", with: "two_node: 1")).count == 1)
        let totem = try Self.cautions("<cman transport=\"udpu\"/>")
        #expect(totem.count == 1 && totem[0].hasPrefix("transport=\"udpu\" of <cman> is for cman of RHEL 5 and 6"))
        let ids = try BridgeSettingsTests.read().warnings.map(\.message)
        #expect(ids.contains { $0.hasPrefix("not every node has a nodeid") })
    }

    @Test(arguments: [
        ("", true), ("<fence_daemon post_join_delay=\"3\"/>", true), ("<fence_daemon post_join_delay=\"-1\"/>", false),
    ])
    func fencedMustWaitForProxies(_ daemon: String, _ isTold: Bool) throws {
        #expect(try Self.cautions(daemon) == [])
        let fence = "<rm/><fencedevices><fencedevice name=\"apc\"/></fencedevices>"
        let conf = BridgeSettingsTests.clusterConf.replacing("<clusternodes>", with: "\(daemon)\(fence)<clusternodes>")
            .replacing(
                "<clusternode name=\"node1\" votes=\"1\"/>",
                with:
                    "<clusternode name=\"node1\" votes=\"1\"><fence><method name=\"1\"><device name=\"apc\"/></method></fence></clusternode>"
            )
        #expect(
            try BridgeSettingsTests.read(clusterConf: conf).warnings.contains {
                $0.message.hasPrefix("fenced fences every non-member")
            }
                == isTold
        )
    }

    @Test(
        arguments: [
            ("", "", nil), (#"<cman expected_votes="1"/>"#, "", nil),
            (#"<cman two_node="1" expected_votes="1"/>"#, "", "with two_node"), ("", "two_node: 1", "with two_node"),
            (#"<cman expected_votes="1"/>"#, "expected_votes: 1", "with these expected votes"),
            (#"<cman expected_votes="3"/><quorumd votes="1" label="q"/>"#, "", nil),
            (#"<cman expected_votes="3"/><quorumd votes="1" label="q"/>"#, "expected_votes: 1", "with the quorum disk"),
        ] as [(String, String, String?)]
    )
    func aSplitBrainNeedsASetting(cman: String, option: String, problem: String?) throws {
        func refusal(_ line: String) throws -> ConfigurationError? {
            let settings = try BridgeSettingsTests.read(
                yaml: BridgeSettingsTests.yaml + "\n" + line,
                clusterConf: BridgeSettingsTests.clusterConf.replacing(#"votes="2""#, with: #"votes="1""#)
                    .replacing("<clusternodes>", with: "\(cman)<clusternodes>"),
                corosyncConf: BridgeSettingsTests.corosyncConf + "\n" + Self.quorum.replacing("OPTION", with: option)
            )
            do { try settings.refuseSplitBrain() } catch { return error }
            return nil
        }
        #expect(try refusal("").map { String($0.problem.prefix(problem?.count ?? 0)) } == problem)
        #expect(try refusal("")?.remedy.contains("allowSplitBrain: true") != false)
        #expect(try refusal("allowSplitBrain: true") == nil)
    }

    /// A node without an id would get one derived from its address, which no legacy cluster uses.
    @Test func everyNodeHasTheIDOfTheLegacyCluster() {
        let error = #expect(throws: ConfigurationError.self) {
            try BridgeSettingsTests.read(
                corosyncConf: BridgeSettingsTests.corosyncConf.replacing("nodeid: 1\n", with: "")
            )
        }
        #expect(error?.problem == "a node has no nodeid" && error?.remedy.contains("cman_tool nodes") == true)
    }

    /// cman's own settings are seconds.
    @Test func aTimerWithoutItsUnitIsRefused() {
        let error = #expect(throws: ConfigurationError.self) {
            try BridgeSettingsTests.read(yaml: BridgeSettingsTests.yaml.replacing("hello: 2 s", with: "deadNode: 21"))
        }
        #expect(error?.place.line == 6 && error?.remedy.contains("`deadNode: 21 s`") == true)
    }

    @Test func theAddressHookIsFoundFromTheFileThatNamesIt() throws {
        let folder = try TemporaryFolder()
        try folder.write("cluster.conf", BridgeSettingsTests.clusterConf)
        try folder.write("corosync.conf", BridgeSettingsTests.corosyncConf)
        let yaml = BridgeSettingsTests.yaml.replacing("manageAddresses: true", with: "addressHook: hook.sh")
        let path = try folder.write("bridge.yaml", yaml)
        #expect(try BridgeSettings(contentsOf: path).addressHook == "\(folder.path)/hook.sh")
        let hook = try folder.write("hook.sh", "#!/bin/sh\n")
        #expect(!FilePaths.isExecutable(hook))
        try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: hook)
        #expect(FilePaths.isExecutable(hook) && !FilePaths.isExecutable(folder.path))
    }
}
