import Foundation
import TestSupport
import Testing

@testable import Compat

/// A failure shows its cause, and nothing that merely follows from it.
@Suite struct CauseTests {
    private typealias Feature = WireSurvey.Feature

    private static let dropped = "[TOTEM ] Message doesn't have expected length of 1288 (has 1289) bytes"
    private let failure = RunFailure(.failed, "a message is lost")

    private func complaint(_ line: String) -> Complaint { Complaint(node: 2, build: "b", step: "kill", line: line) }

    private func formats(_ results: [CellResult]) throws -> [String] {
        let report = try Samples.report(results)
        return [report.text, report.html, report.junit, try report.json]
    }

    @Test(
        arguments: [
            ("Jan 05 15:24:35 warning [TOTEM ] bad <packet>", "[TOTEM ] bad <packet>"),
            ("Jan 05 15:24:35.123 error   [KNET  ] rx: no", "[KNET  ] rx: no"),
            ("crit    [MAIN  ] the end", "[MAIN  ] the end"),
            ("corosync: a.c:1: f: Assertion `x' failed.", "corosync: a.c:1: f: Assertion `x' failed."),
            ("Jan 05 15:24:35 notice  [TOTEM ] an error was corrected", nil),
            ("Jan 05 15:24:35 warning [KNET  ] host: host: 2 has no active links", nil),
            ("Jan 05 15:24:35 warning [MAIN  ] Could not set SCHED_RR at priority 99", nil),
            ("", nil),
        ] as [(String, String?)]
    )
    func aComplaintIsAWarningThatTheLaboratoryHasNotCaused(line: String, words: String?) {
        #expect(Complaint.words(in: line) == words)
    }

    @Test func complaintsAreOrderedAcrossNodesAndBounded() throws {
        let folder = try TemporaryFolder()
        let watch = ComplaintWatch()
        let paths = try [1, 2].map { try folder.write("node\($0).log", "") }
        func log(_ text: String, on node: Int, during step: String) throws {
            let file = try #require(FileHandle(forWritingAtPath: paths[node - 1]))
            try file.seekToEnd()
            try file.write(contentsOf: Data(text.utf8))
            try file.close()
            watch.read(during: step)
        }
        for node in [1, 2] { try watch.follow(paths[node - 1], node: node, build: "a") }
        try log("warning first 1\nwarning first 22\nerror sec", on: 2, during: "form")
        try log("error between\n", on: 1, during: "form")
        try watch.follow(paths[1], node: 2, build: "b")
        try log("ond\n", on: 2, during: "upgrade")
        let found = watch.complaints.map { "\($0.node) \($0.build) \($0.step) \($0.line)" }
        #expect(found == ["2 a form first 1", "1 a form between", "2 b upgrade second"])
        try log((1...300).map { "error " + String(repeating: "x", count: $0) + "\n" }.joined(), on: 1, during: "flood")
        #expect(watch.complaints.count == 200)
    }

    /// Whichever runs fail, and so whatever the verdict is.
    @Test(arguments: ["cells/", "run-", "cells/a+b/kill/encrypted/old/run-1"])
    func everyFormatQuotesTheFirstComplaint(failing part: String) throws {
        var results = try Samples.run { $0.directory.contains(part) ? failure : nil }.results
        results[0].runs[0].complaints = [complaint(Self.dropped + " <b>\u{1B}"), complaint("[TOTEM ] later")]
        for text in try formats(results) {
            #expect(text.contains("expected length of 1288 (has 1289) bytes"))
            #expect(!text.contains("later"))
            #expect(!text.contains("\u{1B}"))
        }
        #expect(!(try Samples.report(results).html.contains("<b>")))
        #expect(
            results[0].explanation.first?.hasPrefix("node 2 (b) has logged during 'kill': [TOTEM ] Message") == true
        )
    }

    @Test func whatABuildAlsoLogsWhenItPassesIsNoCause() throws {
        var results = try Samples.run { $0.isMixed ? failure : nil }.results
        results[0].controls[1].runs[0].complaints = [complaint("[MAIN  ] 3 options are obsolete")]
        results[0].runs[0].complaints = [complaint("[MAIN  ] 12 options are obsolete")]
        #expect(results[0].explanation.contains("no daemon has logged a complaint"))
        results[0].runs[1].complaints = [complaint(Self.dropped)]
        #expect(results[0].complaints.map(\.line) == [Self.dropped])
    }

    @Test func aComplaintOfAnEarlierStepDoesNotHideThatOfTheFailedOne() throws {
        var results = try Samples.run { $0.isMixed ? failure : nil }.results
        let early = Complaint(node: 1, build: "a", step: "form", line: "FAILED TO RECEIVE")
        results[0].runs[0].complaints = [early, complaint(Self.dropped), complaint("[TOTEM ] later")]
        results[0].runs[0].lastStep = "kill"
        #expect(results[0].complaints.map(\.line) == [early.line, Self.dropped])
    }

    @Test func aPairWithoutARingHasNoTableOfConsequences() throws {
        var results = try Samples.run([.form]) { $0.isMixed ? failure : nil }.results
        let tokens = WireSurvey(counts: [Feature(aspect: .kind, message: "token"): 9])
        results[0].runs[0].wire = ["a": tokens]
        results[0].controls[0].runs[0].wire = ["a": tokens]
        #expect(try Samples.report(results).sections.first?.wireDifferences == [])
        #expect(try Samples.report(results).text.contains("Coverage: none"))
        // With a ring and no other lead, the builds' runs alone are compared.
        results[0].runs[0].hasFormedRing = true
        #expect(try Samples.report(results).sections.first?.wireDifferences?.map(\.count) == [9])
    }

    @Test func aKindOfMessageCountsOnlyIfTheBuildsHaveSwappedRoles() throws {
        var result = try #require(try Samples.run { _ in nil }.results.first)
        result.runs[0].wire = ["a": WireSurvey(counts: [Feature(aspect: .kind, message: "cfg.reload"): 1])]
        var twin = result
        twin.cell.representative = .new
        #expect(try Samples.report([result]).sections.first?.wireDifferences == [])
        #expect(try Samples.report([result, twin]).sections.first?.wireDifferences?.map(\.message) == ["cfg.reload"])
    }

    @Test func aProblemKeepsItsNumbers() throws {
        var survey = WireSurvey()
        try AlteredCapture().changing("token") { $0.removeLast(3) }.forEachPacket { packet, _ in survey.record(packet) }
        var results = try Samples.run { _ in nil }.results
        results[0].runs[0].wire = ["b": survey]
        let rows = try #require(try Samples.report(results).sections.first?.wireDifferences)
        #expect(rows.count { $0.detail.contains(/truncated: .* at byte [0-9]+ needs/) } == 1)
    }

    @Test func corosync2BesideCorosync3PointsToTheRelay() throws {
        let folder = try TemporaryFolder()
        let builds = try ["2.4.6", "2.99.1", "3.1.7"].map { try Samples.prefix(version: $0, in: folder) }
        #expect(builds.map(\.dialect) == ["corosync-2", "corosync-3", "corosync-3"])
        #expect(Pair(old: builds[1], new: builds[2], throughRelay: false).hint == nil)
        #expect(Pair(old: builds[0], new: builds[2], throughRelay: true).hint == nil)
        var results = try Samples.run { _ in RunFailure(.unsupported, "only for knet") }.results
        results[0].cell.pair = Pair(old: builds[0], new: builds[2], throughRelay: false)
        for text in try formats(results) { #expect(text.contains("add --relay")) }
        #expect(try Samples.report(results).text.contains("Wire diff: not made"))
    }
}
