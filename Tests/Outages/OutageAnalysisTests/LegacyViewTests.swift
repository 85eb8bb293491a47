import Fixtures
import TestSupport
import Testing

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// The membership of kernel cman, compared with each node's own reports during the capture.
@Suite struct LegacyViewTests {
    static let names = ((try? FixtureCatalogue(directory: "\(TestSupport.folder)/..").names()) ?? []).filter {
        $0.hasPrefix("cman-5/")
    }

    @Test(.slow, arguments: names) func membersAreThoseOfTheNodes(_ name: String) throws {
        let (report, fixture) = try RecordedOutageTests.analysis(name)
        let start = report.recording.first?.time ?? 0
        for expected in try fixture.expectations().views where expected.members.count > 1 {
            let known = report.legacy.views.last {
                $0.holders.contains(expected.node) && Double($0.moment.time - start) / 1e9 <= expected.at
            }
            let view = try #require(known, "node \(expected.node) at \(expected.at)")
            #expect(view.members == expected.members, "node \(expected.node) at \(expected.at)")
        }
    }

    @Test(arguments: ["10-partition-3-2", "10-partition-3-2-k"]) func aSplitIsOneFinding(_ name: String) throws {
        let first = try #require(try RecordedOutageTests.report("cman-5/\(name)").report.findings.first)
        #expect(first.kind == "cluster-split")
        #expect(first.summary.contains("{1,2,3} and {4,5} took each other for dead"), "\(first.summary)")
    }
}
