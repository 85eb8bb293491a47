import DaemonQueries
import EngineKit
import PreflightKit
import Reporting
import TestSupport
import Testing

@testable import UpgradeAgent
@testable import UpgradeDriver
@testable import UpgradeWorkstation

/// What `plan` prints, and what it says about packages.
@Suite struct PlanTextTests {
    @Test func linesAreGroupedByServiceAndWrapped() {
        var plan = UpgradePlan(id: "", method: .rolling)
        plan.addresses = ["db", "web", "web", "ftp"].map { ServiceAddress(of: $0, address: "192.0.2.1") }
        var details = PlanReport()
        details.outlook = [
            "db: stops.", "web: stops.", "Reboot: yes.", "db: answers on its port within ten seconds of it.",
            "ftp: stops.",
        ]
        let report = UpgradeReport(of: [
            .fail("a hook is missing", remedy: "write it, and plan again", about: "hooks"), .ok("fine", about: "ring"),
        ])
        let expected = """
            Reboot: yes.

            db
              - stops.
              - answers on its port within ten
                seconds of it.

            web and ftp
              - stops.

            ok    ring   fine
            fail  hooks  a hook is missing; write
                         it, and plan again

            Do not begin: 1 of 2 checks failed.

            """
        let result = Planner.Result(plan: plan, report: report, schedule: "", details: details)
        #expect(result.text(width: 40, next: "", isVerbose: true) == expected)
        let alone = expected.split(separator: "\n", omittingEmptySubsequences: false).suffix(5).joined(separator: "\n")
        #expect(result.text(width: 40, next: "", isVerbose: false) == alone)
    }

    @Test func manyChangesOfVersionsGetALineEach() {
        let sentence = "On a, b: pg 1:15 -> 1:17 (and 1 more), sbd 1 -> (removed)."
        let expected = ["On a, b:", "  pg 1:15 -> 1:17 (and 1 more)", "  sbd 1 -> (removed)"]
        #expect(Planner.Result.generalLines(sentence, width: 40) == expected)
        #expect(Planner.Result.generalLines(sentence, width: 80) == [sentence])
        #expect(Planner.Result.generalLines("Removed: aa, bb.", width: 12) == ["Removed: aa,", "  bb."])
    }

    @Test func aNeededPackageStaysOnlyIfEveryNodeListsItsUpdates() {
        var needs = PackageNeeds(updates: ["a": []], users: ["a": ["pg": ["db"]], "b": ["pg": ["db"]]])
        #expect(needs.findings.map(\.severity) == [.notice])
        needs.updates["b"] = [PackageChange(name: "pg:amd64", from: "1")]
        #expect(needs.findings.map(\.severity) == [.critical])
        needs.accepted = Waivers([Waiver(.agents, of: "pg")])
        #expect(needs.findings.map(\.severity) == [.warning])
        needs.updates["b"]?.append(PackageChange(name: "pg", from: "1", to: "2"))
        #expect(needs.findings.map(\.summary) == ["pg (for db) stays installed"])
    }

    @Test func anAgentThatMovesNeedsItsNewPackage() {
        var needs = PackageNeeds(updates: [:], users: ["a": [:]], additions: ["fence-agents-sbd": ["sbd"]])
        // The findings about agents warn of it.
        #expect(needs.findings.isEmpty)
        needs.updates["a"] = []
        #expect(needs.findings.map(\.severity) == [.critical])
        needs.updates["a"] = [PackageChange(name: "fence-agents-sbd", to: "1")]
        #expect(needs.findings.isEmpty)
    }

    @Test(arguments: UInt64(0)..<10) func onlyOwnersCountInAListing(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let lines: [(text: String, owners: [String])] = [
            ("diversion by dash from: /bin/sh", []), ("local diversion to: /a", []),
            ("a, b:amd64: /x: /y", ["a", "b"]),
            ("file /x is not owned by any package", []), ("nginx: /", ["nginx"]), ("", []), (": /", []),
        ]
        let drawn = lines.shuffled(using: &random).prefix(4)
        #expect(PackageFiles.owners(listing: drawn.map(\.text).joined(separator: "\n")) == Set(drawn.flatMap(\.owners)))
    }

    @Test func findsTheFilesThatWereSetAside() throws {
        let folder = try TemporaryFolder()
        let names = ["a b.dpkg-dist", "c.rpmnew", "d.conf", "ca-certificates.conf.dpkg-old"]
        let paths = try names.map { try folder.write($0, "") }
        #expect(try PackageFiles.setAside(within: 3600, below: folder.path) == Array(paths.prefix(2)))
    }

    @Test func anExitReasonHasNoEntities() throws {
        let status = try CIBElement(#"<s><failure op_key="a" node="n" exitreason="&amp;lt;error&amp;gt; b"/></s>"#)
        #expect(AgentMessages.exitReasons(in: status) == ["a on n": "<error> b"])
    }
}
