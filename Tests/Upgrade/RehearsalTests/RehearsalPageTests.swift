import TestSupport
import Testing

@testable import Rehearsal

/// The page of `rehearse --html`.
@Suite(.slow) struct RehearsalPageTests {
    @Test func namesStayTextAndNothingIsLoaded() throws {
        var file = RingFile()
        file.nodes[0] = file.nodes[0].replacing("node1", with: "<img_src=x>")
        let page = try file.report(seeds: []).page
        #expect(page.contains("Upgrade &lt;img_src=x&gt;") && !page.contains("<img"))
        for loader in ["<script", "<link", "@import", "url(", "<iframe"] {
            #expect(!page.contains(loader), "\(loader)")
        }
        #expect(page.contains("default-src 'none'"))
    }

    @Test func showsEveryStepAndWhatIsWrong() throws {
        let report = try RingFile(nodes: RingFile.nodes(4, votesOfFirst: 4)).report(seeds: [])
        for step in 1...4 { #expect(report.page.contains("id=\"step-\(step)\"")) }
        #expect(
            report.page.contains("<b class=\"bad\">No quorum.</b>")
                && report.page.contains("<title>Do not begin: 1 critical")
        )
    }
}
