import Foundation
import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

@Suite struct WaiverTests {
    private static let root = URL(fileURLWithPath: #filePath).appending(path: "../../../..").standardized

    private func beforeHandover() throws -> TwoSidedCluster {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        try #require(try cluster.driver().apply().reason == .firstNode)
        return cluster
    }

    @Test func findingsThatDifferOnlyAfterAColonHaveTheirOwnWaivers() {
        let waivers = ["db: /a has another owner", "db: /b has another owner"].map {
            DriverFinding(.resource, node: "n1", $0).offering(.data).waiver
        }
        #expect(waivers[0] != waivers[1])
    }

    @Test func coversOneFindingAndIsRecorded() throws {
        let cluster = try beforeHandover()
        cluster.editProbe = { _, resource, result in if resource != "web" { result.validation = 6 } }
        let waivers = try cluster.driver().apply().seen.compactMap(\.waiver)
        try #require(waivers.count == 2)
        #expect(try cluster.type("apply plan \(waivers[0].option)").seen.map(\.waiver) == [waivers[1]])
        #expect(try cluster.type("apply plan \(waivers[0].option) \(waivers[1].option)").reason == .pointOfNoReturn)
        let later = try cluster.driver().apply()
        #expect(later.waivers?.filter { $0.finding != nil }.map(\.waiver) == waivers)
        #expect(later.notes.count { $0.hasPrefix("Accepted") && $0.contains("is not valid") } == 2)
    }

    @Test(arguments: [Check.data, .devicesKnown, .inactive, .stopKnown, .stoppedByRgmanager])
    func theNameOfAnotherCheckDoesNotSkip(_ check: Check) throws {
        let cluster = try beforeHandover()
        cluster.editProbe = { _, _, result in
            if check == .data || check == .devicesKnown {
                result.mismatches = [.init(check == .data ? .data : .disk, "it differs")]
            }
            if check == .inactive { result.bootStarts = ["a unit would start it"] }
        }
        if check == .stoppedByRgmanager { cluster["n2"].active.remove("db") }
        cluster.interceptor = { _, request in
            if case .query(.probeByShell) = request, check == .stopKnown { .answers([:]) } else { nil }
        }
        let outcome = try cluster.driver { $0.accepted = Waivers(whole: Check.acceptable.filter { $0 != check }) }
            .apply()
        #expect(Set(outcome.seen.map(\.check)) == [check] && !cluster.journal.contains { $0.step == .disableService })
    }

    @Test func aJoiningNodeIsValidatedDespiteInactive() throws {
        let cluster = try beforeHandover()
        cluster.editProbe = { node, _, result in if node.id == 2 { result.validation = 6 } }
        let outcome = try cluster.driver(passing: true) { $0.accepted = [.inactive] }.apply()
        #expect(Set(outcome.seen.map(\.check)) == [.validation] && cluster["n2"].units.isEmpty)
    }

    @Test func aFailedProbeInARollbackStartsNothing() throws {
        let cluster = try beforeHandover()
        _ = try cluster.driver().apply()
        var status: Int32 = 1
        cluster.editProbe = { _, resource, result in if resource == "web" { result.monitor = status } }
        let waiver = try #require(try cluster.driver().rollBack(nil).seen.first?.waiver)
        status = 127
        #expect(try cluster.driver { $0.accepted = Waivers([waiver]) }.rollBack(nil).outcome == .failed)
        #expect(cluster.active(onNew: false).isEmpty && waiver.check == .stopKnown)
        status = 1
        #expect(try cluster.driver { $0.accepted = Waivers([waiver]) }.rollBack(nil).outcome == .rolledBack)
    }

    @Test func aLossCannotBeAcceptedInAdvance() throws {
        var admin = Administrator.patching()
        admin.plan.accepted = [.lostNode]
        _ = try admin.driver { $0.limit = 1 }.apply()
        admin.cluster.sleep(10)
        admin.cluster.fencings["node1"] = admin.cluster.now
        #expect(try admin.statusText().contains("run `ringbridge upgrade apply`, which retreats"))
        #expect(try admin.apply().outcome == .failed && admin.cluster.update.nodes == ["node1"])
        #expect(try admin.type("apply plan --accept lost-node:node1").outcome == .finished)
    }

    @Test func namesItsFindingInWordsAndKeepsTheFormerName() throws {
        let text = "web is not valid (no such user): correct the system"
        let waiver = try #require(DriverFinding(.resource, node: "n1", text).offering(.validation).waiver)
        #expect(waiver.text == "validation:web-is-not-valid-no-such-user-correct-the-system@n1")
        let former = try #require(Waiver(parsing: "validation:4c313914@n1"))
        #expect(
            Waivers([former]).covers(waiver) && !Waivers([former]).covers(Waiver(.validation, saying: "db", on: "n1"))
        )
        let long = String(repeating: "word ", count: 30)
        #expect(Waiver(.data, saying: "\(long)one") != Waiver(.data, saying: "\(long)two"))
    }

    @Test func readsWhatItWrites() {
        let pieces = ["", ":", "@", "data", "fencing", "consent", " ", "\u{301}", "\n"]
        for text in pieces.flatMap({ first in pieces.flatMap { second in pieces.map { first + second + $0 } } }) {
            guard let waiver = Waiver(parsing: text) else { continue }
            #expect(waiver.text == text && waiver.check.risk != nil && waiver.finding != "")
        }
        #expect(Waiver(parsing: "ports:[::1]:80")?.finding == "[::1]:80")
        #expect(Waiver(.data, saying: "db1 fails (pid 17)") == Waiver(.data, saying: "db1 fails (pid 204)"))
        #expect(Waiver(.data, saying: "db1 fails") != Waiver(.data, saying: "db2 fails"))
    }

    @Test func everyCheckIsListed() throws {
        let sources = Self.root.appending(path: "Sources/Upgrade/UpgradeDriver")
        let names = try FileManager.default.subpathsOfDirectory(atPath: sources.path).filter { $0.hasSuffix(".swift") }
            .flatMap { path in
                try String(contentsOf: sources.appending(path: path), encoding: .utf8).components(
                    separatedBy: "= Check("
                ).dropFirst()
            }.map { String($0.drop { $0 != "\"" }.dropFirst().prefix { $0 != "\"" }) }
        #expect(names.sorted() == Check.all.map(\.name))
    }

    /// `RINGBRIDGE_UPDATE_GOLDEN=1` rewrites the page below its introduction.
    @Test func theManualHasEveryCheck() throws {
        let file = Self.root.appending(path: "docs/reference/checks.md")
        let page = try String(contentsOf: file, encoding: .utf8)
        let sections = Check.all.map { check in
            let risk = check.risk.map { "- If you waive it: \($0)\n" } ?? ""
            return "\n## \(check)\n\nPasses when \(check.requirement).\n\n- Remedy: \(check.remedy).\n\(risk)"
        }
        let wanted = page.components(separatedBy: "\n## ")[0] + sections.joined()
        guard getenv("RINGBRIDGE_UPDATE_GOLDEN") != nil else { return #expect(page == wanted) }
        try wanted.write(to: file, atomically: true, encoding: .utf8)
    }
}
