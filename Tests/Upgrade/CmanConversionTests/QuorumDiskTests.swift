import CmanConversion
import Testing

@Suite struct QuorumDiskTests {
    @Test(arguments: [(">/dev/null 2>&amp;1", true), ("&amp;> /dev/null", true), ("| grep ttl", false)])
    func aPingMayDiscardItsOutput(suffix: String, isKept: Bool) throws {
        let sample = Sample(settings: "<quorumd label='q'><heuristic program='ping -c1 gw \(suffix)'/></quorumd>")
        #expect(try CIBElements(sample.converted()).values(of: "host_list") == (isKept ? ["gw"] : []))
    }

    @Test(arguments: [(2, true), (3, false)]) func scoresThatACountCannotExpressAreReported(least: Int, isLost: Bool)
        throws
    {
        let pings = "<heuristic program='ping -c1 gw' score='2'/><heuristic program='ping -c1 dns' score='1'/>"
        let sample = Sample(settings: "<quorumd label='q' min_score='\(least)'>\(pings)</quorumd>")
        #expect(try sample.converted().report.contains("the scores are lost") == isLost)
    }

    @Test func aNodeThatBecomesIndispensableIsNamed() throws {
        let text = Sample(settings: "<quorumd label='q'/>").text.replacing("nodeid='1'", with: "nodeid='1' votes='2'")
        #expect(try ClusterConversion(text: text, file: "").report.contains("all services stop without n1"))
    }
}
