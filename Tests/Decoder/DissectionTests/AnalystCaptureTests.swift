import Captures
import Dissection
import TestSupport
import Testing
import TotemSecurity
import TotemWire
import WireFormat

/// Captures that are incomplete or contain other traffic: `Tests/Captures`.
@Suite struct AnalystCaptureTests {
    // MARK: The kernel DLM since 2007

    static func carried(_ name: String) throws -> [String] {
        var names: [String] = []
        try SmallCaptures.dissect([name]) { packet in
            #expect(packet.problems.isEmpty, "\(name) frame \(packet.frame): \(packet.problems.strings)")
            names += packet.carries.map { "\(packet.frame) \($0.message)" }
        }
        return names
    }

    @Test func lockManager() throws {
        #expect(
            try Self.carried("dlm-v30.pcap") == ["4 dlm.rcom-status", "5 dlm.msg-request", "6 dlm.msg-request-reply"]
        )
        #expect(
            try Self.carried("dlm-v31.pcap") == ["4 dlm.rcom-status", "5 dlm.rcom-status-reply", "6 dlm.msg-lookup"]
        )
        #expect(
            try Self.carried("dlm-v32.pcap") == [
                "4 dlm.rcom-status", "5 dlm.rcom-status-reply", "6 dlm.msg-request", "7 dlm.ack", "8 dlm.fin",
                "9 dlm.ack",
            ]
        )
        #expect(try Self.carried("dlm-v30-middle.pcap") == ["1 dlm.msg-convert", "2 dlm.msg-unlock"])
        let lines = try SmallCaptures.lines("dlm-v32.pcap")
        #expect(lines[5].hasPrefix("-  dlm.msg-request  lockspace 0x5f2e8a11 from 1 seq 0"))
        #expect(lines[5].contains("       5         2a4f17 "))
        #expect(
            lines[6...].elementsEqual([
                "-  dlm.ack  from 2 expects seq 1", "-  dlm.fin  from 1 seq 1", "-  dlm.ack  from 2 expects seq 2",
            ])
        )
        #expect(try SmallCaptures.lines("dlm-v30.pcap")[4].contains("       5         2a4f17 "))
    }

    // MARK: Other protocols

    /// Random-looking bytes alone do not indicate a cluster: DNS, NTP, RTP, QUIC, DTLS, WireGuard and others have them
    /// too.
    @Test func ordinaryTraffic() throws {
        var messages: [String] = []
        try SmallCaptures.dissect(["ordinary.pcap"]) { messages.append($0.message.description) }
        #expect(messages == Array(repeating: "unknown", count: 20))
    }

    // MARK: Truncated captures

    @Test func cutTokens() throws {
        let cut = { (count: Int) in "  !! recorded incompletely: \(count) of 131 bytes of the frame" }
        #expect(
            try SmallCaptures.lines("token-snap96.pcap") == [
                "corosync-3  token  1.13 seq 7 token_seq 100 aru 3" + cut(96)
            ]
        )
        #expect(
            try SmallCaptures.lines("token-snap68.pcap") == ["corosync-3  token  seq 7 token_seq 100 aru 3" + cut(68)]
        )
        try SmallCaptures.dissect(["token-snap96.pcap"]) { packet in
            #expect(packet.ring?.description == "1.13" && packet.node == 1)
        }
    }

    @Test func cutAndEncrypted() throws {
        let lines = try SmallCaptures.lines("encrypted-snap96.pcap")
        #expect(lines.count == 4)
        for line in lines {
            #expect(
                line.contains("encrypted  80 bytes, truncated: no key can be checked: ") && line.contains("knet")
                    && line.contains("openais")
            )
        }
        var messages: [String] = []
        try SmallCaptures.dissect(["encrypted-snap96.pcap"], keys: TotemCapture.keys) {
            messages.append($0.message.description)
        }
        #expect(messages == ["ping", "ping", "ping", "ping"])
    }

    // MARK: Surrounding traffic

    /// GRE, GRE with Ethernet, ERSPAN II, VXLAN, Geneve, IP in IP, MPLS: a token in each.
    @Test func tunnels() throws {
        var seen: [String] = []
        try SmallCaptures.dissect(["tunnels.pcap"]) { packet in
            seen.append(
                "\(packet.message) \(packet.content.protocols.map { $0.name.description }.joined(separator: ":"))"
            )
        }
        #expect(
            seen == [
                "token eth:ip:gre:ip:udp", "token eth:ip:gre:eth:ip:udp", "token eth:ip:gre:erspan:eth:ip:udp",
                "token eth:ip:udp:vxlan:eth:ip:udp", "token eth:ip:udp:geneve:eth:ip:udp", "token eth:ip:ip:udp",
                "token eth:mpls:ip:udp",
            ]
        )
    }

    @Test func errorsOfICMP() throws {
        let packet = "10.77.2.1:5405 → 10.77.2.2:5405"
        #expect(
            try SmallCaptures.lines("icmp.pcap").dropFirst().elementsEqual([
                "-  icmp  port unreachable: \(packet)", "-  icmp  fragmentation needed, MTU 1400: \(packet)",
                "-  icmp  prohibited: \(packet)",
            ])
        )
    }

    /// The unused entries of a downlist hold stale data from earlier lists.
    @Test func nodesThatHaveLeft() throws {
        #expect(try SmallCaptures.lines("downlist.pcap")[0].contains("cpg.downlist left {3}"))
        let catalogue = FieldCatalogue()
        for (node, isAdmitted) in [(2, false), (3, true), (9, false)] {
            let filter = try DisplayFilter("cpg.nodeids == \(node)", catalogue: catalogue)
            #expect(try Self.count(of: "downlist.pcap", filter) == (isAdmitted ? 1 : 0), "node \(node)")
        }
    }

    private static func count(of name: String, _ filter: DisplayFilter) throws -> Int {
        var filter = filter
        let reader = try PacketReader(path: SmallCaptures.path(name))
        var dissector = PacketDissector(source: reader)
        dissector.interest = []
        dissector.selection = FieldSelection(filter.references)
        let dissection = Dissection()
        var count = 0
        while let packet = try reader.next() {
            dissector.dissect(packet, into: dissection)
            if filter.admits(dissection) { count += 1 }
        }
        return count
    }

    @Test func interfacesAndComments() throws {
        let lines = try SmallCaptures.lines("two-interfaces-comment.pcapng")
        #expect(lines[0].hasSuffix("[comment: token goes out]  <eth0>"))
        #expect(lines[1].hasSuffix("  <any>"))
        let catalogue = FieldCatalogue()
        let names = ["interface == \"eth0\"", "frame.interface_name == \"any\"", "frame.comment contains \"goes out\""]
        for name in names {
            #expect(try Self.count(of: "two-interfaces-comment.pcapng", DisplayFilter(name, catalogue: catalogue)) == 1)
        }
    }

    /// A frame without any known protocol still yields valid JSON.
    @Test func unknownLinkType() throws {
        let source = try FrameSource(path: SmallCaptures.path("user0.pcap"))
        #expect(try NDJSONTests.objects(of: source)[0]["protocols"]?.array?.compactMap(\.string) == ["data"])
    }

    // MARK: Spreadsheet formula injection

    @Test func formulas() throws {
        #expect(Self.cell("=1+41") == "'=1+41")
        #expect(Self.cell("@SUM(A1)") == "'@SUM(A1)")
        #expect(Self.cell("alpha=1") == "alpha=1")
    }

    /// What `-T csv` writes for the comment of a frame.
    private static func cell(_ comment: String) -> String {
        let bytes: [UInt8] = [1, 2, 3, 4]
        let catalogue = FieldCatalogue()
        let reference = catalogue.reference("frame.comment")
        var renderer = FieldsRenderer(reference.map { [$0] } ?? [], options: .csv)
        var dissector = PacketDissector()
        let dissection = Dissection()
        var text = TextBuffer()
        bytes.withUnsafeBytes { buffer in
            var packet = CapturedPacket(frame: 1, time: 0, linkType: .rawIP, originalLength: 4, bytes: buffer)
            packet.comment = comment
            dissector.dissect(packet, into: dissection)
            renderer.append(dissection, to: &text)
        }
        return String(String(decoding: text.bytes, as: UTF8.self).dropLast())
    }
}
