import Captures
import Dissection
import Foundation
import Reporting
import TestSupport
import Testing

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// The page of `analyze --html`.
@Suite struct AnalysisPageTests {
    /// The page for a recording, whose bytes may be changed and which may be repeated, each time `period` nanoseconds
    /// later.
    static func page(
        of recording: String,
        input: String = "outage.pcap",
        rounds: Int = 1,
        period: Int64 = 0,
        change: (inout [UInt8]) -> Void = { _ in }
    ) throws -> String {
        var analysis = CaptureAnalysis(inputs: [input], keepsPackets: true)
        let dissection = Dissection()
        var frame = 0
        let first = try PacketReader(path: TestSupport.path(of: recording))
        var dissector = PacketDissector(source: first)
        dissector.interest = CaptureAnalysis.interest
        for round in 0..<rounds {
            let source = try PacketReader(path: TestSupport.path(of: recording))
            while let packet = try source.next() {
                var bytes = Array(packet.bytes)
                change(&bytes)
                // Change the IP identification, or the packet would count as captured twice.
                if round > 0 { bytes[18] &+= UInt8(truncatingIfNeeded: round) }
                frame += 1
                bytes.withUnsafeBytes { bytes in
                    let changed = CapturedPacket(
                        frame: frame,
                        time: packet.time + Int64(round) * period,
                        linkType: packet.linkType,
                        originalLength: packet.originalLength,
                        bytes: bytes
                    )
                    dissector.dissect(changed, into: dissection)
                    analysis.process(dissection, frame: changed)
                }
            }
        }
        var text = TextBuffer()
        analysis.appendPage(to: &text)
        return String(decoding: text.bytes, as: UTF8.self)
    }

    /// The data embedded for the page's script.
    static func data(of page: String) throws -> [String: Any] {
        let begin = try #require(page.range(of: "id=\"data\">")).upperBound
        let end = try #require(page.range(of: "</script>", range: begin..<page.endIndex)).lowerBound
        return try #require(try JSONSerialization.jsonObject(with: Data(page[begin..<end].utf8)) as? [String: Any])
    }

    static func count(_ part: String, in text: String) -> Int { text.components(separatedBy: part).count - 1 }

    /// The cause comes first, and the node's lane shows when it was lost.
    @Test func whatHappened() throws {
        let page = try Self.page(of: "corosync/3.1.7-udp-pause.pcap")
        #expect(page.contains("<title>node 2 paused for 4.7 s, then resumed</title>"))
        let data = try Self.data(of: page)
        let members = try #require(data["members"] as? [String: Any])
        let lanes = try #require(members["lanes"] as? [[Any]])
        #expect(lanes.map { $0[0] as? String } == ["node 1", "node 2", "node 3"])
        let spans = try #require(lanes[1][1] as? [[Double]])
        #expect(spans.map { $0[2] } == [0, -1, 2])
        #expect(abs(spans[1][0] - 1.199) < 0.001)
        let diagram = try #require(data["diagram"] as? [String: Any])
        #expect(diagram["columns"] as? [String] == ["node 1", "node 2", "node 3"])
        #expect((diagram["packets"] as? [Any])?.count == 1243)
        let history = try #require(data["history"] as? [String: Any])
        let held = try #require(history["held"] as? [[Any]])
        let longest = (held[1][1] as? [[Double]])?.map { $0[1] }.max() ?? 0
        #expect(longest > 4.5 && longest < 5)
    }

    /// Both sides of a partition have lanes, and the smaller one is marked.
    @Test func bothSidesOfAPartition() throws {
        let members = try #require(
            try Self.data(of: Self.page(of: "corosync/needle2.4-udpu-partition.pcap"))["members"] as? [String: Any]
        )
        let rings = try #require(members["rings"] as? [[Any]])
        #expect(rings.contains { $0[2] as? Int == 0 } && rings.allSatisfy { $0.count == 3 })
    }

    /// Names from packets and files stay text, and nothing is loaded.
    @Test func hostileNames() throws {
        let hostile = Array("<b>\"&".utf8)
        let input = "</script><img src=x onerror=alert(1)>'\u{202E}\u{1}.pcap"
        let page = try Self.page(of: "corosync/3.1.7-udpu-cpg.pcap", input: input) { bytes in
            let name = Array("alpha".utf8)
            for start in bytes.indices.dropLast(name.count)
            where bytes[start] == name[0] && bytes[start..<start + name.count] == name[...] {
                bytes.replaceSubrange(start..<start + name.count, with: hostile)
            }
        }
        #expect(page.contains("&lt;b&gt;&quot;&amp;") && page.contains("\\u003cb>\\\"&"))
        #expect(
            !page.contains("<b>\"&") && !page.contains("<img") && !page.contains("\u{202E}") && !page.contains("\u{1}")
        )
        #expect(page.contains("&lt;/script&gt;&lt;img src=x onerror=alert(1)&gt;&#39;"))
        // Data and script: two elements, both closed.
        #expect(Self.count("<script", in: page) == 2 && Self.count("</script", in: page) == 2)
        for loader in ["<link", "@import", "url(", "<iframe", "fetch(", "import("] {
            #expect(!page.contains(loader), "\(loader)")
        }
        #expect(page.contains("default-src 'none'") && Self.count("unsafe-inline", in: page) == 1)
        _ = try Self.data(of: page)
    }

    /// A long capture does not make the page larger.
    @Test(.slow) func sizeIsBounded() throws {
        let page = try Self.page(of: "corosync/3.1.7-udp-pause.pcap", rounds: 80, period: 20_000_000_000)
        #expect(page.utf8.count < 1_500_000, "\(page.utf8.count)")
        let diagram = try #require(try Self.data(of: page)["diagram"] as? [String: Any])
        let packets = try #require(diagram["packets"] as? [[Any]])
        #expect(packets.count == 2000)
        // Omitted packets are marked, and are not shown as a pause.
        #expect(packets.contains { ($0[5] as? Int ?? 0) & 4 != 0 })
        #expect((diagram["total"] as? Int ?? 0) > 90_000)
    }
}
