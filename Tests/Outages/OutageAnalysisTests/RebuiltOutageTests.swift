import Captures
import Dissection
import Reporting
import TestSupport
import Testing
import TotemSecurity
import WireFormat

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

extension [AnalysisReport.Entry] {
    /// Whether a finding lists the true cause, and none blames other nodes. A path is named by both of its ends.
    func leaveOpen(_ cause: String, of nodes: [UInt32]) -> Bool {
        contains { $0.candidates.contains(cause) }
            && allSatisfy {
                nodes.isEmpty || $0.nodes.isEmpty || Set($0.nodes).isSuperset(of: nodes) && $0.nodes.count <= 2
            }
    }
}

/// Outages rebuilt with real daemons (captures/outages): the first finding names what was done to the cluster.
@Suite struct RebuiltOutageTests {
    static func analysis(_ name: String, hasKey: Bool = true, keyName: String = "one-node/authkey.bin") throws
        -> CaptureAnalysis
    {
        let source = try PacketReader(path: TestSupport.path(of: "outages/\(name).pcap"))
        let key = try SecurityKeyFile.load(path: TestSupport.path(of: "outages/\(keyName)")).key
        return try analysis(of: source, keys: hasKey ? [key] : [])
    }

    static func analysis(of source: any PacketSource, keys: [SecurityKey]) throws -> CaptureAnalysis {
        var dissector = PacketDissector(source: source, keys: keys)
        dissector.interest = CaptureAnalysis.interest
        let dissection = Dissection()
        var analysis = CaptureAnalysis(inputs: source.inputs)
        while let packet = try source.next() {
            dissector.dissect(packet, into: dissection)
            analysis.process(dissection, frame: packet)
        }
        return analysis
    }

    static func alarms(_ report: AnalysisReport) -> [AnalysisReport.Entry] {
        report.findings.filter { $0.severity != "notice" }
    }

    @Test(
        .slow,
        arguments: [
            ("frozen-node", "node-paused", [2]), ("closed-firewall", "firewall-reject", [3]),
            ("one-way-link", "one-way", [3]), ("overloaded-node", "node-overloaded", [2]),
            ("duplicate-id", "duplicate-node-id", [3]), ("slow-disk", "disk-slow", [2]),
            ("one-node/wrong-key", "config-mismatch", []), ("one-node/old-configuration", "config-mismatch", [3]),
            ("one-node/quorum-device-lost", "qdevice-lost", [1]),
            ("one-node/two-clusters", "foreign-cluster", [4, 5, 6]), ("one-node/reboot-loop", "host-down", [3]),
            ("lost-multicast", "multicast-blocked", nil),
        ] as [(String, String, [UInt32]?)]
    )
    func oneFaultIsOneFinding(_ name: String, _ cause: String, _ nodes: [UInt32]?) throws {
        let alarms = Self.alarms(try Self.analysis(name).report())
        #expect(alarms.map(\.cause) == [cause], "\(alarms.map(\.summary))")
        #expect(nodes == nil || alarms.first?.nodes == nodes)
        #expect(alarms.first?.frames.isEmpty == false)
    }

    @Test(
        .slow,
        arguments: [
            ("mtu-hole", "mtu", [3]), ("one-way-link-udpu", "one-way", [3]), ("one-node/slow-link", "slow-link", [3]),
            ("one-node/pair-blocked", "pair-blocked", [1, 2]), ("one-node/spare-link-dead", "link-down", [2]),
        ] as [(String, String, [UInt32])]
    )
    func onePathDoesNotShowWhichEndIsAtFault(_ name: String, _ cause: String, _ nodes: [UInt32]) throws {
        let alarms = Self.alarms(try Self.analysis(name).report())
        #expect(alarms.count == 1 && alarms.leaveOpen(cause, of: nodes), "\(alarms.map(\.summary))")
    }

    @Test(
        .slow,
        arguments: [("slow-link", "slow-link"), ("begun-late", "host-down"), ("wrong-key", "config-mismatch")]
    )
    func withoutTheKeyNoOtherAddressIsBlamed(_ name: String, _ cause: String) throws {
        let first = try #require(try Self.analysis("one-node/\(name)", hasKey: false).report().findings.first)
        #expect(first.candidates.contains(cause) && (first.addresses.isEmpty || first.addresses.contains("10.88.0.3")))
    }

    @Test(.slow, arguments: [("reboot-loop", "host-down")])
    func withoutTheKeyTheAddressIsNamed(_ name: String, _ cause: String) throws {
        let first = try #require(try Self.analysis("one-node/\(name)", hasKey: false).report().findings.first)
        #expect(first.candidates.contains(cause) && first.addresses == ["10.88.0.3"], "\(first.summary)")
    }

    @Test(.slow, arguments: ["redundant-rings", "planned-restart", "idle"], [true, false])
    func healthyClustersRaiseNoAlarm(_ name: String, hasKey: Bool) throws {
        #expect(Self.alarms(try Self.analysis("one-node/\(name)", hasKey: hasKey).report()).map(\.summary) == [])
    }

    @Test(arguments: [("wrong-key", "key"), ("old-configuration", "config_version")])
    func theSettingIsNamed(_ name: String, _ setting: String) throws {
        let first = try #require(try Self.analysis("one-node/\(name)").report().findings.first)
        #expect(first.setting == setting && first.addresses == ["10.88.0.3"])
    }

    @Test(
        arguments: [("two-nodes-one-off", 2, "critical"), ("begun-late", 3, "warning")] as [(String, UInt32, String)]
    )
    func aSilentNodeLeavesTheCauseOpen(_ name: String, _ node: UInt32, _ severity: String) throws {
        let report = try Self.analysis("one-node/\(name)").report()
        let first = try #require(report.findings.first)
        #expect(report.vantage.map(\.node) == [1])
        #expect(first.severity == severity && first.cause == "undecided" && first.next != nil)
        #expect([first].leaveOpen("host-down", of: [node]) && first.candidates.contains("node-isolated"))
    }

    @Test(arguments: [true, false]) func withoutARingQuorumIsOnlyAtRisk(_ isTwoNode: Bool) throws {
        var analysis = try Self.analysis("one-node/two-nodes-one-off", hasKey: false)
        analysis.cluster = ClusterDescription(
            nodes: [1, 2].map { .init(id: $0, name: "db\($0)", addresses: [IPAddress("10.88.0.\($0)")]) }
        )
        analysis.cluster?.isTwoNode = isTwoNode
        let first = try #require(analysis.report().findings.first)
        #expect(first.summary.hasPrefix("node 2 (db2) fell silent"))
        #expect(first.consequences.map(\.kind).filter { $0.hasPrefix("quorum") } == ["quorum-at-risk"])
    }

    @Test func quorumIsCountedAndNotReadFromTheFlag() throws {
        let report = try Self.analysis("one-node/quorum-device-lost").report()
        #expect(report.findings.first?.consequences.contains { $0.kind == "quorum-lost" && $0.nodes == [1] } == true)
        #expect(report.nodes.first?.isQuorate == false)
    }

    @Test func repeatsAreFoldedAndRingsAreAlsoHexadecimal() throws {
        let report = try Self.analysis("one-node/reboot-loop").report()
        #expect(report.findings.first?.count == 2)
        #expect(report.findings.first?.consequences.contains { $0.summary.contains("1.17 (logged as 1.11)") } == true)
        #expect(report.members.contains { $0.ring == "1.17" && $0.ringInLogs == "1.11" })
    }

    @Test(arguments: [
        ("01-form-join-leave", "", "packet-loss"), ("04-reconfigure-kill", "node-killed", "planned-leave"),
        ("04-reconfigure-kill", "join-refused", "partition"), ("09-ringbridge-node", "node-killed", "partition"),
        ("13-bridge-killed-deadlock", "transition-stuck", ""), ("14-bridge-last-node-restarts", "join-refused", ""),
    ])
    func kernelCman(_ name: String, _ expected: String, _ wrong: String) throws {
        let causes = try Self.analysis("../kernel/\(name)").report().findings.map(\.cause)
        #expect((expected.isEmpty || causes.contains(expected)) && !causes.contains(wrong), "\(causes)")
    }
}
