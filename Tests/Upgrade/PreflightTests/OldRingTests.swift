import Configuration
import PacemakerPreflight
import PreflightKit
import Reporting
import TestSupport
import Testing

@testable import Preflight

/// The files decide which corosync the old nodes run, and a knet cluster is assessed as it is.
@Suite struct OldRingTests {
    private static let nodes = OldConfiguration.nodes(3)
    private static let rhel7 = "1.1.23-1.el7-9acf116022"
    private static let rhel8 = "2.1.7-5.2.el8_10-0f7f88312"

    /// With the version that each shows on its own.
    private static let files: [(text: String, major: CorosyncMajor?)] = [
        (conf(""), nil), (conf("transport: udpu\nsecauth: off"), nil),
        (conf("crypto_cipher: aes256\ncrypto_hash: sha256"), nil),
        (conf("interface {\nmcastaddr: 239.1.1.1\n}"), nil),
        (conf("transport: knet"), .three), (conf("link_mode: passive"), .three),
        (conf("interface {\nlinknumber: 0\n}"), .three), (conf("transport: udpu\ncluster_uuid: 1f"), .three),
        (conf("transport: udpu\nsecauth: on"), .two), (conf("", nodes: ["ring0_addr: 10.0.0.1"]), .two),
        (conf("", nodes: ["ring0_addr: 10.0.0.1\nnodeid: 167772161"]), .two),
        (conf("transport: udpu", nodes: ["ring0_addr: 10.0.0.1\nring1_addr: 10.0.1.1"]), .two),
        ("totem {\nversion: 2\ncluster_name: a\n}\n", .two),
    ]
    private static let versions: [(text: String?, major: CorosyncMajor?)] = [
        (nil, nil), ("unknown", nil), (rhel7, .two), ("1.1.16-94ff4df", .two), ("2.0.1-1.el7-0eb7991564", .two),
        ("2.1.7+20231219.0f7f88312-150600.6.3.1", .two), ("2.0.4+20200616.2deceaa3a-3.3.1", .two),
        (rhel8, .three), ("2.1.5-a3f44794f94", .three), ("3.0.0-5.1.el10_0-8818a21", .three),
        ("3.0.0+20250218.64cd85422c-160000.4.1", .three),
    ]

    private static func conf(_ totem: String, nodes: [String] = nodes) -> String {
        OldConfiguration.text(totem: totem, nodes: nodes, quorum: "")
    }

    private static func cib(_ version: String, adding resources: String = "") throws -> PacemakerCIB {
        let text = UpgradeCheckTests.cib().replacing("value=\"2.1.5\"", with: "value=\"\(version)\"")
        return try PacemakerCIB(text: text.replacing("<resources>", with: "<resources>\(resources)"), file: "cib.xml")
    }

    private func ring(_ text: String?, _ version: String? = nil, stated: CorosyncMajor? = nil) throws -> OldRing {
        try OldRing(text.map { ($0, "old.conf") }, cib: try version.map { try Self.cib($0) }, stated: stated)
    }

    private func assess(_ text: String?, _ cib: PacemakerCIB, to release: String) throws -> UpgradeReport {
        var check = try RollingCheck(OldRing(text.map { ($0, "old.conf") }, cib: cib, stated: nil), cib: cib)
        check.release = release
        check.target.release = SystemRelease(named: release)
        return check.check()
    }

    @Test(arguments: ["knet_compression_model: lz4", "interface {\nlinknumber: 0\nknet_transport: sctp\n}"])
    func aSettingThatOnlyOurEnginesLackChangesNoVerdict(setting: String) throws {
        for count in [2, 3] {
            let verdicts = try ["", setting].map { setting in
                let text = Self.conf("transport: knet\n\(setting)", nodes: OldConfiguration.nodes(count))
                return try assess(text, Self.cib(Self.rhel8), to: "rhel-9").results.map {
                    "\($0.severity) \($0.summary)"
                }
            }
            #expect(verdicts[0] == verdicts[1])
        }
    }

    @Test func onlyUnanimousSignsDecide() throws {
        for file in Self.files {
            for version in Self.versions {
                let shown = Set([file.major, version.major].compactMap(\.self))
                let ring = try ring(file.text, version.text)
                #expect(ring.major == (shown.count == 1 ? shown.first : nil), "\(file.text)\(version)")
                #expect((ring.finding?.severity == .passed) == (ring.major != nil))
                #expect((ring.finding?.summary.hasPrefix("not checked") == true) == (ring.assumption != nil))
                for stated in CorosyncMajor.allCases {
                    #expect(try self.ring(file.text, version.text, stated: stated).major == stated)
                }
            }
        }
    }

    @Test func anUndecidedFileIsConvertedAsBeforeWithItsAssumption() throws {
        let workspace = try Workspace()
        let files = ConversionFiles(old: try workspace.directory.write("old.conf", Self.conf("")))
        let conversion = try files.convert(try ring(Self.conf("")), to: .knet, cib: nil, replaces: false)
        #expect(conversion.text == (try CorosyncConversion(Self.conf(""), file: "old.conf").text))
        #expect(conversion.report.hasPrefix("Assumed:\n") && conversion.report.contains("--corosync 3"))
        let stated = try files.convert(try ring(Self.conf(""), stated: .two), to: .knet, cib: nil, replaces: false)
        #expect(!stated.report.contains("Assumed"))
        #expect(try workspace.plan(Self.conf("")).check().text.contains("not checked: whether the nodes run corosync"))
    }

    @Test(arguments: ["", "transport: knet", "crypto_cipher: aes256\ncrypto_hash: sha256\nkeyfile: /nonexistent"])
    func aKnetClusterKeepsItsFile(totem: String) throws {
        let workspace = try Workspace()
        let text = Self.conf(totem)
        let cib = try Self.cib(Self.rhel8)
        let files = ConversionFiles(old: try workspace.directory.write("in.conf", text), output: workspace.path("out"))
        #expect(try ring(text, Self.rhel8).usesKnet)
        try files.keep(try ring(text, Self.rhel8), replaces: false)
        #expect(try ConfigurationFile.text(of: workspace.path("out")) == text)

        let report = try assess(text, cib, to: "rhel-9.6")
        #expect(report.results.allSatisfy { $0.severity >= .notice }, "\(report.text)")
        #expect(report.text.contains("neither a conversion nor the relay"))

        let same = try workspace.plan(text, new: text + "# A comment.\n", cib: cib)
        #expect(!same.check().hasFailed && same.relay == nil && same.ringFailures.count == 1)
        let converted = try CorosyncConversion(Self.conf(""), file: "old.conf").text
        let failures = try workspace.plan(text, new: converted, cib: cib).check().results
        #expect(failures.filter { $0.severity == .critical }.map(\.subject) == ["new ring"])
    }

    @Test func theKeyOfAKnetClusterIsNotCopied() throws {
        let ring = try ring(Self.conf("transport: knet\nkey: opensesame"))
        #expect(throws: ConfigurationError.self) { try ConversionFiles(old: "old.conf").keep(ring, replaces: false) }
    }

    @Test(arguments: ["rhel-9.6", "rhel-10", "debian-13", "sles-16", "gentoo-2"])
    func corosyncConfAddsNoFindingAboutPacemaker(release: String) throws {
        let agents = ["docker", "azure-lb", "own"].map {
            "<primitive id='\($0)' class='ocf' provider='heartbeat' type='\($0)'/>"
        }
        let cib = try Self.cib(Self.rhel8, adding: agents.joined())
        let reports = try [nil, Self.conf("transport: knet")].map { text in
            try assess(text, cib, to: release).results.filter { $0.section != nil && $0.section != .names }
        }
        #expect(reports[0] == reports[1] && reports[0].contains { $0.severity <= .warning })
    }

    @Test(
        arguments: [
            (rhel8, "rhel-9", .passed), (rhel8, "sles-15.7", .critical), (rhel7, "rhel-8", .warning),
            ("2.1.2+20211124.ada5c3b36-150400.4.9.2", "sles-15.7", .passed),
            ("2.1.2+20211124.ada5c3b36-150400.4.9.2", "sles-16", .warning),
        ] as [(String, String, Finding.Severity)]
    )
    func theCIBAloneShowsWhetherTheRingCanStay(version: String, release: String, severity: Finding.Severity) throws {
        let report = try assess(nil, try Self.cib(version), to: release)
        #expect(report.results.filter { $0.subject == "release" }.map(\.severity) == [severity])
        #expect(report.text.contains("not checked: the transport") && !report.text.contains("agree on the names"))
    }

    @Test func whatWasNotCheckedIsInTheVerdictAndInTheStatus() throws {
        let texts = [nil, Self.conf("transport: knet")] + Self.files.map(\.text)
        let cibs: [PacemakerCIB?] = try [nil] + ["unknown", Self.rhel7, Self.rhel8].map { try Self.cib($0) }
        var statuses: Set<Int32> = []
        for text in texts {
            for cib in cibs where text != nil || cib != nil {
                for release in [nil, "rhel-9", "rhel-9.30", "sles-15.7", "gentoo-2"] {
                    for hasPacemaker in [true, cib != nil] {
                        let ring = try OldRing(text.map { ($0, "old.conf") }, cib: cib, stated: nil)
                        var check = try RollingCheck(ring, cib: cib)
                        check.release = release
                        check.hasPacemaker = hasPacemaker
                        let report = check.check()
                        statuses.insert(report.exitStatus)
                        guard !report.hasFailed else { continue }
                        let doubts = report.results.filter {
                            $0.summary.contains(/not (checked|compared)|nothing about/)
                        }
                        #expect(doubts.allSatisfy { $0.omission != nil }, "\(report.text)")
                        #expect((report.exitStatus == 0) == report.text.contains("Nothing stops"))
                        #expect((report.exitStatus == 3) == report.text.contains("\nNot checked: "))
                        #expect(report.exitStatus == 3 || doubts.isEmpty && release != nil && !hasPacemaker)
                    }
                }
            }
        }
        #expect(statuses == [0, 1, 3])
    }

    /// corosync 3 refuses each of them as it is.
    @Test(arguments: ["transport: udpu\nsecauth: on", "crypto_cipher: 3des\ncrypto_hash: md5", "some words"])
    func aFileOfCorosync2IsNotHeldToTheRulesOfCorosync3(totem: String) throws {
        let workspace = try Workspace()
        let text = Self.conf("\(totem)\nkeyfile: \(workspace.key)")
        for cib in [nil, try Self.cib(Self.rhel7)] {
            #expect(try !RollingCheck(OldRing((text, "old.conf"), cib: cib, stated: nil), cib: cib).check().hasFailed)
            #expect(try !workspace.plan(text, cib: cib).check().hasFailed)
        }
    }

    @Test func bothFilesOfARelayAreHeldToThem() throws {
        let workspace = try Workspace()
        let text = workspace.old().replacing("to_syslog: yes", with: "to_syslog: true")
        let failures = try workspace.plan(text).check().results.filter { $0.severity == .critical }
        #expect(failures.map(\.summary) == Array(repeating: "corosync does not start with to_syslog: true", count: 2))
        #expect(failures.map(\.subject) == ["old ring", "new ring"])
        #expect(try CorosyncConversion(text, file: "old.conf").report.contains("to_syslog: true"))
    }

    @Test func aCIBWithoutNodesDoesNotPass() throws {
        let cib = try PacemakerCIB(text: "<cib><configuration/></cib>", file: "cib.xml")
        #expect(try assess(nil, cib, to: "rhel-9").hasFailed)
    }

    @Test(arguments: [[0], [1], [2], [0, 3], [5, 7]]) func theQuorumOfAKnetClusterIsChecked(links: [Int]) throws {
        let nodes = (1...3).map { id in
            "name: node\(id)\nnodeid: \(id)\nquorum_votes: \(id == 1 ? 3 : 1)"
                + links.map { "\nring\($0)_addr: 10.0.\($0).\(id)" }.joined()
        }
        let report = try assess(Self.conf("transport: knet", nodes: nodes), try Self.cib(Self.rhel8), to: "rhel-9")
        #expect(report.results.filter { $0.severity == .critical }.map(\.subject) == ["margin"])
    }

    /// The relay would encrypt what it sends to nodes that do not.
    @Test func corosync3OverUDPUMustStateItsDefaults() throws {
        let workspace = try Workspace()
        let text = Self.conf("transport: udpu\nkeyfile: \(workspace.key)")
        let cib = try Self.cib(Self.rhel8)
        let files = ConversionFiles(old: try workspace.directory.write("in.conf", text))
        let error = #expect(throws: ConfigurationError.self) {
            try files.convert(try ring(text, Self.rhel8), to: .knet, cib: cib, replaces: false)
        }
        #expect(error?.remedy.contains("secauth: off") == true)
        let findings = try workspace.plan(text, cib: cib).check().results.filter { $0.subject == "corosync" }
        #expect(findings.map(\.severity) == [.passed, .critical, .warning])
        #expect(try ring(Self.conf("transport: udpu\nsecauth: off\ntoken: 3000"), Self.rhel8).misreadDefaults.isEmpty)
    }
}
