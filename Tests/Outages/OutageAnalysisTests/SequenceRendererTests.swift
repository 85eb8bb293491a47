import Captures
import Dissection
import TestSupport
import Testing

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// `decode -T sequence`.
@Suite struct SequenceRendererTests {
    static func diagram(of recording: String, width: Int, _ characters: SequenceRenderer.Characters) throws
        -> [Substring]
    {
        let source = try PacketReader(path: TestSupport.path(of: recording))
        var renderer = SequenceRenderer(width: width, characters: characters)
        var dissector = PacketDissector(source: source)
        dissector.interest = renderer.interest
        let dissection = Dissection()
        var text = TextBuffer()
        renderer.begin(to: &text)
        while let packet = try source.next() {
            dissector.dissect(packet, into: dissection)
            renderer.append(dissection, to: &text)
        }
        renderer.end(to: &text)
        return String(decoding: text.bytes, as: UTF8.self).split(separator: "\n")
    }

    @Test func arrowsBetweenNodes() throws {
        let lines = try Self.diagram(of: "outages/slow-disk.pcap", width: 110, .unicode)
        #expect(
            lines[..<6] == [
                "  frame      seconds        node 1             node 2             node 3",
                "      1     0.000000           ●─ token ──────────▶                  │          1.9 seq 22 token_seq 141 aru …",
                "      2     0.000067           │                  ●─ token ──────────▶          1.9 seq 22 token_seq 142 aru …",
                "      3     0.000122           ◀──────────────────┼────────── token ─●          1.9 seq 22 token_seq 143 aru …",
                "      4     0.201641           ●─ merge-detect ───▶                  │          1.9",
                "      5     0.201662           ●─ merge-detect ───┼──────────────────▶          1.9",
            ]
        )
        // Every packet has a line, and the headings are repeated.
        #expect(lines.count { $0.contains("●") } == 492)
        #expect(lines.count { $0.hasPrefix("  frame") } == 10)
    }

    /// However narrow or wide a terminal is, and whatever it can show, no line is broken.
    @Test(.slow, arguments: [1, 40, 61, 80, 133, 300]) func linesFit(_ width: Int) throws {
        for recording in ["corosync/3.1.7-udpu-cpg.pcap", "cman/10-partition-3-2-k.pcap"] {
            let lines = try Self.diagram(of: recording, width: width, .ascii)
            #expect(lines.count > 400)
            #expect(lines.allSatisfy { $0.count <= max(width, 40) && $0.utf8.allSatisfy { (32..<127).contains($0) } })
        }
    }
}
