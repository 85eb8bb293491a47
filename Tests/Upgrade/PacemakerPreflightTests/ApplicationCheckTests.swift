import Applications
import Foundation
import Reporting
import Testing

@testable import PacemakerConfiguration
@testable import PacemakerPreflight

/// Checks of the applications from the CIB alone, and checks of the CIB against the table of releases.
@Suite struct ApplicationCheckTests {
    private func findings(of name: String, size: Int) throws -> [Finding] {
        let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appending(path: "Cases/\(name).xml")
        return try check(String(contentsOf: file, encoding: .utf8), size: size).filter { $0.severity <= .warning }
    }

    @Test(arguments: [
        ("drbd-resyncing", "drbd-in-sync", 2, "data on node2"),
        ("paf-replica-lost", "paf-streaming", 3, "pgsqld on node3"),
        ("clones-not-interleaved", "clones-interleaved", 3, "interleave=true on webs"),
        ("hana-manual-register", "hana-automated-register", 2, "hana must be registered by hand"),
    ])
    func itWarnsOfTheFaultAndNotOfItsTwin(faulty: String, sound: String, size: Int, words: String) throws {
        let usual = try findings(of: sound, size: size)
        let added = try findings(of: faulty, size: size).filter { finding in
            !usual.contains { $0.summary == finding.summary }
        }
        #expect(added.count == 1 && added.first?.sentence.contains(words) == true, "\(added)")
        #expect(Set(usual.map(\.subject)).isDisjoint(with: ["replicas", "applications", "constraints"]), "\(usual)")
    }

    @Test(arguments: [("cli-ban-db", true), ("never-there", false)])
    func aStoppedReplicaIsMissedUnlessItIsConfiguredSo(constraint: String, isMissed: Bool) throws {
        let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appending(
            path: "Cases/paf-streaming.xml"
        )
        var cib = try PacemakerCIB(text: String(contentsOf: file, encoding: .utf8), file: "cib.xml")
        let stop = try #require(ReplicationStatus.Operation(["call-id": "999", "operation": "stop", "rc-code": "0"]))
        cib.replication.add(stop, of: "pgsqld", on: "node3")
        var ban = Location(id: constraint, place: cib.nodes[0].place, subjects: ["pgsqld"])
        ban.rules = [Location.Rule(score: -CIBValue.infinity, comparisons: [("node3", true)])]
        cib.locations.append(ban)
        let faults = cib.replicatedServices.flatMap { $0.faults(since: nil) }.map(\.summary)
        #expect(faults == (isMissed ? ["pgsqld lacks a copy on node3"] : []))
    }

    @Test func db2cmAndHANAScaleOutAreRefused() throws {
        #expect(
            try Cluster(resources: primitive("db", "ocf:heartbeat:db2hadr")).findings().worst("applications")
                == .critical
        )
        let hana = primitive(
            "hana",
            "ocf:suse:SAPHanaController",
            parameters(["SID": "PRD", "AUTOMATED_REGISTER": "true"])
        )
        var cluster = Cluster(resources: "<clone id='c'>\(meta(["promotable": "true"]))\(hana)</clone>")
        #expect(try cluster.findings().worst("applications") == nil)
        cluster.properties["hana_prd_glob_topology"] = "ScaleOut"
        #expect(try cluster.findings().text("applications").contains("scale-out"))
    }

    @Test(arguments: [("rhel-9", true), ("almalinux-8.10", true), ("rhel-7.9", false), ("debian-13", false)])
    func sharedLVMStopsAnUpgradeToRHEL8(release: String, isRefused: Bool) throws {
        var target = PacemakerTarget()
        target.release = SystemRelease(named: release)
        let findings = try Cluster(
            resources: primitive("vg", "ocf:heartbeat:LVM") + primitive("c", "ocf:heartbeat:clvm")
        ).findings(target)
        #expect(findings.problems.contains("agents") == isRefused)
        #expect(findings.text("agents").contains("vg (ocf:heartbeat:LVM): use LVM-activate") == isRefused)
    }

    @Test func aServicePackDrawsNoWarningAboutSLES16() throws {
        var cluster = Cluster(devices: primitive("sbd", "stonith:external/sbd"))
        cluster.version = "2.1.7+20231219.0f7f88312-150600.6.3.1"
        var target = PacemakerTarget()
        for (release, severity) in [
            ("sles_sap-15.6", Finding.Severity.notice), ("sles-16.0", Finding.Severity.critical),
        ] {
            target.release = SystemRelease(named: release)
            #expect(try cluster.findings(target).worst("agents") == severity)
        }
    }

    @Test func aReleaseFindsItsRow() {
        let names = [
            "sles-15", "sles-15.0", "sles-15.2", "rocky-9.4", "ubuntu-22.04", "ubuntu-22.10", "debian-14", "arch-1",
            "9",
        ]
        #expect(
            names.map { SystemRelease(named: $0)?.pacemaker } == [
                "2.1", "1.1", "2.0", "2.1", "2.1", nil, nil, nil, nil,
            ]
        )
        #expect(["3", "2.1", "1.1"].map { PacemakerVersion($0).flatMap(SystemRelease.corosync) } == [3, nil, 2])
    }

    @Test func aReleaseThatNoSystemCanHaveIsRefused() {
        for text in ["13", "9.4", "debian-13.1", "sles-15-SP7", "Debian-13", "-9", "rhel-", "rhel-9.", "rhel 9"] {
            #expect(ReleaseName.error(in: text) != nil, "\(text)")
        }
        #expect(ReleaseName.error(in: "trixie")?.hasSuffix("such as debian-13") == true)
        for text in ["debian-13", "debian", "opensuse-leap-15.6", "sles_sap-16", "ubuntu-24.04"] {
            #expect(ReleaseName.error(in: text) == nil)
        }
    }

    @Test func postgreSQLIsWarnedOfANewVersionAndANewCollation() {
        func warnings(_ old: String, _ new: String) -> [String] {
            (SystemRelease.findings(forPostgreSQL: "db", from: old, to: new)
                + SystemRelease.collationFindings(forPostgreSQL: "db", from: old, to: new)).map(\.summary)
        }
        #expect(warnings("centos-7", "rhel-8").map { $0.contains("collation") } == [false, true])
        #expect(warnings("debian-12", "debian-13").map { $0.contains("PostgreSQL 17") } == [true])
        #expect(warnings("sles-15.2", "sles-15.3").contains { $0.contains("collation") })
        #expect(warnings("rhel-9.2", "rhel-9.6").isEmpty && warnings("rhel-9.2", "gentoo-2").count == 1)
    }

    /// The manual's table is the one with the sources.
    @Test func theManualHasEveryRow() throws {
        let page = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appending(
            path: "../../../docs/reference/distributions.md"
        )
        let rows = try String(contentsOf: page, encoding: .utf8).split(separator: "\n").map { line in
            line.split(separator: "|").map { $0.trimmingCharacters(in: .whitespaces) }
        }
        for release in SystemRelease.table {
            let glibc = release.glibc.map(String.init).joined(separator: ".")
            let cells = ["\(release.corosync)", release.pacemaker, glibc, release.postgreSQL ?? "-"]
            #expect(
                rows.contains { $0.first?.hasPrefix(release.name) == true && $0.dropFirst().starts(with: cells) },
                "\(release.name)"
            )
        }
    }

    @Test func twoEnqueueServersOfOneSystemArePairedByTheirColocations() throws {
        var cluster = Cluster()
        cluster.resources = ["ASCS00", "ERS10", "SCS01", "ERS11"].map {
            primitive($0, "ocf:heartbeat:SAPInstance", parameters(["InstanceName": "PRD_\($0)_host"]))
        }.joined()
        cluster.constraints = "<rsc_colocation id='c' rsc='ERS11' with-rsc='SCS01' score='-5000'/>"
        #expect(try cluster.cib.replicatedServices.map(\.replicaResource) == [nil, "ERS11"])
        #expect(try cluster.findings().text("applications").contains("unknown which ERS belongs to ASCS00"))
    }
}
