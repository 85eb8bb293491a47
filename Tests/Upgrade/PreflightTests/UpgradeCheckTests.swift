import Configuration
import Foundation
import PacemakerPreflight
import Reporting
import TestSupport
import Testing

@testable import Preflight
@testable import PreflightKit

@Suite struct UpgradeCheckTests {
    static let nodes = OldConfiguration.nodes(3)
    static let dlm = "<primitive id=\"dlm\" class=\"ocf\" provider=\"pacemaker\" type=\"controld\"/>"

    /// A plan of matching files, with the changes that `old` and `new` make.
    private func plan(
        old: (String) -> String = { $0 },
        new: (String) -> String = { $0 },
        cib: String? = Self.cib(),
        nodes: [String] = Self.nodes,
        keyMode: Int = 0o400,
        first: String? = nil,
        transport: CorosyncConversion.Transport = .knet
    ) throws -> UpgradeReport {
        let folder = try TemporaryFolder()
        let key = try folder.write("authkey", String(repeating: "k", count: 128))
        try FileManager.default.setAttributes([.posixPermissions: keyMode], ofItemAtPath: key)
        let text = OldConfiguration.text(
            totem: "transport: udpu\nsecauth: on\nkeyfile: \(key)\nconfig_version: 4",
            nodes: nodes,
            quorum: ""
        )
        let converted = try CorosyncConversion(text, file: "old.conf", to: transport).text
        let plan = try PreflightInput(
            old: try folder.write("old.conf", old(text)),
            new: try folder.write("new.conf", new(converted)),
            pacemaker: try cib.map { try PacemakerCIB(text: $0, file: "cib.xml") },
            first: first
        )
        return plan.check()
    }

    static func cib(name: String = "node1") -> String {
        let devices = [(id: "f1", host: "node1", delay: "5s"), (id: "f2", host: "node2 node3", delay: "0s")]
        let primitives = devices.map { device in
            """
            <primitive class="stonith" id="\(device.id)" type="fence_ipmilan"><instance_attributes id="\(device.id)-i">
            <nvpair id="\(device.id)-h" name="pcmk_host_list" value="\(device.host)"/>
            <nvpair id="\(device.id)-d" name="pcmk_delay_base" value="\(device.delay)"/>
            </instance_attributes></primitive>
            """
        }
        return """
            <cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9"><configuration>
            <crm_config><cluster_property_set id="cib-bootstrap-options">
            <nvpair id="v" name="dc-version" value="2.1.5"/><nvpair id="s" name="stonith-enabled" value="true"/>
            </cluster_property_set></crm_config>
            <nodes><node id="1" uname="\(name)"/><node id="2" uname="node2"/><node id="3" uname="node3"/></nodes>
            <resources>\(primitives.joined())</resources>
            <rsc_defaults><meta_attributes id="r"><nvpair id="rs" name="resource-stickiness" value="1"/></meta_attributes></rsc_defaults>
            </configuration></cib>
            """
    }

    @Test func aConvertedFileIsReady() throws {
        let report = try plan(transport: .udpu)
        #expect(report.results.allSatisfy { $0.severity >= .notice }, "\(report.text)")
        #expect(!report.hasFailed && report.text.hasSuffix("new scheduler. None of the other checks failed.\n"))
    }

    /// Faults in the new file, each with the check that reports it.
    static let faults: [(old: String, new: String, subject: String)] = [
        ("name: node2", "name: node2.example.com", "nodes"), ("nodeid: 3", "nodeid: 4", "nodes"),
        ("127.0.0.2", "127.0.0.9", "nodes"),
        ("nodeid: 3", "nodeid: 3\nquorum_votes: 2", "nodes"), ("token: 1000", "token: 1650", "token"),
        ("token: 1000", "token: 1000\ntoken_coefficient: 0", "token"),
        ("config_version: 4", "config_version: 3", "config_version"),
        ("netmtu: 1260", "netmtu: 9800", "netmtu"), ("netmtu: 1260", "", "netmtu"),
        ("mcastport: 5406", "mcastport: 5404", "ports"),
        ("transport: knet", "transport: udp", "new ring"), ("nodeid: 3", "nodeid: 70000", "new ring"),
        ("linknumber: 0", "linknumber: 1", "ports"), ("token: 1000", "token: 1000\nconsensus: 5000", "consensus"),
        ("authkey", "nokey", "keys"),
    ]

    @Test(arguments: faults) func findsWhatWouldStopTheUpgrade(_ fault: (old: String, new: String, subject: String))
        throws
    {
        let report = try plan(new: { text in
            #expect(text.contains(fault.old), "\(text)")
            return text.replacing(fault.old, with: fault.new)
        })
        #expect(
            report.results.contains { $0.severity == .critical && $0.subject == fault.subject && $0.remedy != nil },
            "\(report.text)"
        )
        #expect(report.hasFailed)
    }

    @Test(arguments: [1261, 8000]) func warnsOfPacketsThatNeedFragments(_ size: Int) throws {
        let report = try plan(new: { $0.replacing("netmtu: 1260", with: "netmtu: \(size)") })
        let result = try #require(report.results.first { $0.subject == "netmtu" })
        #expect(result.severity == .warning && !report.hasFailed, "\(report.text)")
        #expect(result.remedy?.contains("netmtu: 1260") == true)
    }

    /// The verdicts on `subject` with the DLM in the CIB, without it, and without a CIB.
    private func verdicts(_ subject: String, old: (String) -> String = { $0 }, new: (String) -> String = { $0 }) throws
        -> [String]
    {
        let cibs: [String?] = [Self.cib().replacing("<resources>", with: "<resources>\(Self.dlm)"), Self.cib(), nil]
        var found: [String] = []
        for cib in cibs {
            let report = try plan(old: old, new: new, cib: cib)
            let result = report.results.first { $0.subject == subject }
            found.append(result?.verdict ?? "none")
        }
        return found
    }

    /// Adds `lines` after the first line of `section`.
    private func adding(_ lines: String, to section: String = "totem") -> (String) -> String {
        { $0.replacing("\(section) {\n", with: "\(section) {\n\(lines)\n") }
    }

    @Test func wantsOneProtocolForTheDLM() throws {
        let passive = adding("rrp_mode: passive")
        #expect(try verdicts("rrp_mode", old: passive) == ["fail", "warn", "fail"])
        #expect(try verdicts("rrp_mode", new: passive) == ["fail", "warn", "fail"])
        #expect(try verdicts("rrp_mode", old: passive, new: adding("rrp_mode: active")) == ["none", "none", "none"])
        #expect(try verdicts("rrp_mode", old: adding("rrp_mode: none")) == ["none", "none", "none"])
        #expect(try plan(old: passive).text.contains("set rrp_mode: passive in"))
    }

    @Test(arguments: ["cluster_name: other", ""]) func wantsOneClusterName(_ line: String) throws {
        let found = try verdicts("cluster_name", new: { $0.replacing("cluster_name: example", with: line) })
        #expect(found == ["fail", "warn", "fail"])
    }

    @Test func wantsTheSameAddressesForTheDLM() throws {
        func addLink(_ text: String) -> String {
            var text = text
            for node in 1...3 {
                text = text.replacing("name: node\(node)", with: "name: node\(node)\nring1_addr: 127.1.0.\(node)")
            }
            return text
        }
        #expect(try verdicts("links", new: addLink) == ["fail", "none", "warn"])
        #expect(try verdicts("links", old: addLink, new: addLink) == ["none", "none", "none"])
    }

    @Test func warnsWhenHostNamesResolveDifferently() throws {
        let nodes = ["ring0_addr: localhost\nname: node1\nnodeid: 1"]
        let kept = try plan(nodes: nodes)
        let lost = try plan(new: { $0.replacing("ip_version: ipv4", with: "") }, nodes: nodes)
        #expect(!kept.results.contains { $0.subject == "ip_version" })
        #expect(lost.results.first { $0.subject == "ip_version" }?.severity == .warning)
    }

    static let quorumOptions: [(old: String, new: String, verdict: String)] = [
        ("two_node: 1", "", "fail"), ("", "wait_for_all: 1", "fail"),
        ("two_node: 1", "two_node: 1\nwait_for_all: 0", "fail"),
        ("two_node: 1", "two_node: 1\nwait_for_all: 1", "ok"), ("two_node: 0", "", "ok"),
        ("device {\nmodel: net\n}", "", "fail"),
        ("", "last_man_standing_window: 20000", "warn"),
    ]

    @Test(arguments: quorumOptions) func comparesTheQuorumOptionsInForce(
        _ options: (old: String, new: String, verdict: String)
    ) throws {
        let report = try plan(old: adding(options.old, to: "quorum"), new: adding(options.new, to: "quorum"))
        let found: [String] = report.results.filter { $0.subject == "quorum" }.map { $0.verdict }
        #expect(found == [options.verdict], "\(report.text)")
    }

    @Test func refusesAnInlineKeyWithoutQuotingIt() throws {
        let report = try plan(old: adding("key: opensesame"), new: adding("key: opensesame"))
        let failed: [String] = report.results.filter { $0.severity == .critical }.map { $0.subject }
        let json = try report.json()
        #expect(failed == ["old ring", "new ring"], "\(report.text)")
        #expect(!report.text.contains("opensesame") && !json.contains("opensesame"))
    }

    @Test func warnsOfKnetWithoutKey() throws {
        let report = try plan(new: {
            $0.replacing("crypto_cipher: aes256", with: "").replacing("crypto_hash: sha256", with: "")
        })
        #expect(report.results.contains { $0.subject == "keys" && $0.severity == .warning }, "\(report.text)")
    }

    /// corosync 3 compresses, and the relay does not.
    @Test func leavesTheLastWordToTheRelay() throws {
        let report = try plan(new: { $0.replacing("totem {", with: "totem {\n    knet_compression_model: zlib") })
        #expect(report.results.filter { $0.severity == .critical }.map(\.subject) == ["relay"], "\(report.text)")
    }

    @Test func wantsTheKeyForItsOwnerAlone() throws {
        let report = try plan(keyMode: 0o444)
        #expect(
            report.results.filter { $0.severity == .critical }.map(\.subject) == ["keys"]
                && report.text.contains("0444")
        )
    }

    /// The checks themselves are tested in PacemakerPreflightTests.
    @Test func givesPacemakerTheNamesAndTheOrder() throws {
        func result(_ subject: String, _ cib: String?, first: String? = nil) throws -> Finding? {
            try plan(cib: cib, nodes: OldConfiguration.nodes(2), first: first).results.first { $0.subject == subject }
        }
        #expect(try result("pacemaker", nil)?.severity == .warning)
        #expect(try result("names", Self.cib(name: "one"))?.severity == .critical)
        #expect(try result("two nodes: delay", Self.cib())?.severity == .passed)
        #expect(
            try result("two nodes: delay", Self.cib(), first: "node1")?.remedy?.contains("pcmk_delay_base=5s on f2")
                == true
        )
        #expect(
            try result("two nodes: guard", Self.cib())?.remedy?.contains("before the token timeout (1000 ms)") == true
        )
        #expect(try result("two nodes: order", Self.cib())?.summary.hasPrefix("node2, then node1.") == true)
    }

    @Test(
        arguments: [("lowest", .passed), ("highest", .warning), ("2", .warning), ("1", .passed)]
            as [(String, Finding.Severity)]
    )
    func looksAtTheTieBreaker(_ tieBreaker: String, _ verdict: Finding.Severity) throws {
        let device = "device {\nmodel: net\nvotes: 1\nnet {\nhost: q\ntie_breaker: \(tieBreaker)\n}\n}\n"
        let add: (String) -> String = {
            $0.replacing("provider: corosync_votequorum\n", with: "provider: corosync_votequorum\n\(device)")
        }
        let report = try plan(old: add, new: add, nodes: OldConfiguration.nodes(2))
        #expect(report.results.first { $0.subject == "two nodes: tie-breaker" }?.severity == verdict, "\(report.text)")
        #expect(report.results.first { $0.subject == "quorum device" }?.severity == .notice, "\(report.text)")
    }

    @Test func pacemakerNeedsAQuorumProvider() throws {
        let remove: (String) -> String = { $0.replacing("provider: corosync_votequorum\n", with: "") }
        #expect(
            try plan(old: remove, new: remove).results.filter { $0.severity == .critical }.map(\.subject) == ["quorum"]
        )
        #expect(try !plan(old: remove, new: remove, cib: nil).hasFailed)
    }

    @Test func warnsOfAConsensusBelowTheMinimum() throws {
        let report = try plan(old: adding("consensus: 1700"), new: adding("consensus: 1700"))
        #expect(report.results.first { $0.subject == "consensus" }?.severity == .warning, "\(report.text)")
    }

    @Test func saysTheSameAsJSON() throws {
        let report = try plan(new: { $0.replacing("token: 1000", with: "token: 30") })
        let document = try JSONSerialization.jsonObject(with: Data(try report.json().utf8)) as? [String: Any]
        let checks = document?["checks"] as? [[String: Any]]
        #expect(
            document?["ready"] as? Bool == false && checks?.count == report.results.count { $0.severity != .notice }
        )
        let token = checks?.first { $0["subject"] as? String == "token" }
        #expect(token?["verdict"] as? String == "fail" && token?["line"] is Int && token?["remedy"] is String)
    }
}
