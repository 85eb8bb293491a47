import CmanConversion
import Testing

@Suite struct QuorumDiskTests {
    @Test(arguments: [(">/dev/null 2>&amp;1", true), ("&amp;> /dev/null", true), ("| grep ttl", false)])
    func aPingMayDiscardItsOutput(suffix: String, isKept: Bool) throws {
        let sample = Sample(settings: "<quorumd label='q'><heuristic program='ping -c1 gw \(suffix)'/></quorumd>")
        #expect(try CIBElements(sample.converted()).values(of: "host_list") == (isKept ? ["gw"] : []))
    }

    @Test func aNodeThatBecomesIndispensableIsNamed() throws {
        let text = Sample(settings: "<quorumd label='q'/>").text.replacing("nodeid='1'", with: "nodeid='1' votes='2'")
        #expect(try ClusterConversion(text: text, file: "").report.contains("all services stop without n1"))
    }
}
