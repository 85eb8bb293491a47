import Dissection
import Fixtures
import Foundation
import TestSupport
import Testing

@testable import Compat

@Suite struct ReportTests {
    @Test func textFromADaemonStaysText() throws {
        let report = try Samples.report(Samples.run { _ in RunFailure(.failed, "<script>\u{1B}[2J\"") }.results)
        for text in [report.html, report.junit] {
            #expect(!text.contains("<script>") && text.contains("&lt;script&gt;"))
        }
        for text in [report.html, report.junit, report.text, try report.json] { #expect(!text.contains("\u{1B}")) }
        #expect(report.junit.contains("failures=\"1\""))
        let document = try #require(try JSONSerialization.jsonObject(with: Data(report.json.utf8)) as? [String: Any])
        let cell = try #require(((document["pairs"] as? [[String: Any]])?.first?["cells"] as? [[String: Any]])?.first)
        #expect(cell["result"] as? String == "defect")
        #expect(cell["defective"] as? [String] == ["a", "b"])
        #expect(
            cell["command"] as? String
                == "ringbridge compat kill --build a=ours --build b=ours --profile encrypted --representative old"
        )
    }

    @Test func junitHasTimesAndLogsAndTellsErrorsFromFailures() throws {
        var results = try Samples.run { _ in RunFailure(.laboratory, "no namespace") }.results
        results[0].runs[0].seconds = 4.5
        results[0].runs[0].log = ["step: form the ring", "]]></system-out>\u{0}"]
        let junit = try Samples.report(results).junit
        #expect(junit.contains(#"failures="0" errors="1""#) && junit.contains(#"/old" time="4.5">"#))
        #expect(junit.contains(#"<error message="laboratory failure: no namespace">"#))
        #expect(junit.contains("<system-out>step: form the ring\n]]&gt;&lt;/system-out&gt;[U+0]</system-out>"))
    }

    @Test func junitFailsARunThatHasTestedNothing() throws {
        let report = try Samples.report(try Samples.run { _ in RunFailure(.unsupported, "no such cipher") }.results)
        #expect(report.exitStatus == 1)
        #expect(report.junit.contains(#"errors="1" skipped="0""#))
        #expect(report.junit.contains("no cell could be run; not tested: "))
    }

    @Test func aFailedCellLeadsWithTheFirstDifferenceAsText() throws {
        let stock = try AlteredCapture()
        let keyOffset = 56
        let altered = stock.changing(.cmapMcast) { $0[keyOffset..<keyOffset + 4] = ArraySlice("<i>\u{1B}".utf8) }
        var results = try Samples.run { $0.isMixed ? RunFailure(.failed, "no ring") : nil }.results
        results[0].controls[0].runs[0].traffic = ["a": stock.traffic]
        results[0].controls[1].runs[0].traffic = ["b": altered.traffic]
        let report = try Samples.report(results)
        #expect(report.text.contains("incompatible\n    cmap.mcast: items.key.value is '<i>"))
        #expect(report.junit.contains(#"<failure message="incompatible: cmap.mcast: "#))
        for text in [report.html, report.junit] { #expect(!text.contains("<i>")) }
        for text in [report.html, report.junit, report.text, try report.json] {
            #expect(text.contains("3c 69 3e 1b") && !text.contains("\u{1B}"))
        }
    }

    @Test func aToleratedAppendedFieldIsANote() throws {
        let stock = try AlteredCapture()
        var results = try Samples.run { _ in nil }.results
        results[0].runs[0].traffic = ["a": stock.traffic, "b": stock.changing(.nodeinfo) { $0 += [0, 0] }.traffic]
        let report = try Samples.report(results)
        #expect(report.exitStatus == 0)
        #expect(report.text.contains("note: votequorum.nodeinfo is 2 bytes longer from b"))
    }

    @Test func theCoverageNamesWhatWasNotSent() throws {
        var results = try Samples.run { _ in nil }.results
        results[0].runs[0].wire = ["a": try survey("corosync-3/3.1.7-udp-kill")]
        let coverage = Coverage(try #require(try Samples.report(results).sections.first))
        #expect(Set(coverage.exercised).isSuperset(of: ["token", "votequorum.nodeinfo"]))
        #expect(coverage.text.contains("cfg.killnode") && !coverage.text.contains("cman"))
    }

    private func survey(_ name: String) throws -> WireSurvey {
        var survey = WireSurvey()
        try CaptureReading.forEachPacket(of: try FixtureCatalogue(directory: TestSupport.folder + "/..").fixture(name))
        { packet in
            guard packet.dialect != nil else { return }
            survey.record(packet)
            for carried in packet.carries { survey.record(carried, in: packet) }
        }
        return survey
    }

    @Test func theWireDiffTellsGenerationsApart() throws {
        let (old, new) = (try survey("corosync-2/needle2.4-udp-kill"), try survey("corosync-3/3.1.7-udp-kill"))
        #expect(new.features(absentFrom: new).isEmpty)
        let features = new.features(absentFrom: old).map(\.feature)
        #expect(features.contains(WireSurvey.Feature(aspect: .dialect, message: "any", detail: "corosync-3")))
        #expect(features.contains { $0.aspect == .length && $0.message == "token" })
        #expect(!features.contains(WireSurvey.Feature(aspect: .kind, message: "sync.barrier")))
    }

    @Test func theWireDiffNamesWhoSendsWhat() throws {
        typealias Feature = WireSurvey.Feature
        let common = [
            Feature(aspect: .kind, message: "token"): 9, Feature(aspect: .length, message: "token", detail: "60"): 9,
        ]
        let extra = [
            Feature(aspect: .kind, message: "service.unknown"): 2,
            Feature(aspect: .flag, message: "token", detail: "flags 0x8"): 3,
            Feature(aspect: .length, message: "token", detail: "80"): 1,
        ]
        var results = try Samples.run { _ in nil }.results
        results[0].runs[0].wire = [
            "a": WireSurvey(counts: common), "b": WireSurvey(counts: common.merging(extra, uniquingKeysWith: +)),
        ]
        let differences = try #require(try Samples.report(results).sections.first?.wireDifferences)
        #expect(
            differences.map { "\($0.sentOnlyBy) \($0.message) \($0.aspect) \($0.count)" } == [
                "b service.unknown kind 2", "b token flag 3",
            ]
        )
    }
}
