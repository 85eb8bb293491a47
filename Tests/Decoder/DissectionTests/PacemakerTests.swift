import Dissection
import TestSupport
import Testing
import TotemWire
import WireFormat

/// Messages between Pacemaker's daemons, captured from Pacemaker 2.1.5.
@Suite struct PacemakerTests {
    @Test func recorded() throws {
        var notes: [String] = []
        var messages: [PacemakerMessage] = []
        try SmallCaptures.dissect(["pacemaker.pcap"]) { packet in
            #expect(packet.problems.isEmpty && packet.carries.map(\.message.description) == ["cpg.mcast"])
            notes += packet.notes.strings.filter { $0.hasPrefix("Pacemaker") }
            #expect(DisplayFilterTests.catalogue.gaps(in: packet).isEmpty)
            let carried = try #require(packet.carries.first)
            let bytes = packet.tree.withBytes(ofNode: carried.contentNodes.lowerBound) {
                Array($0[CPGMulticast.prefixCount...])
            }
            messages.append(try bytes.withUnsafeBytes { try PacemakerMessage(reading: $0) })
        }
        #expect(
            notes == [
                "Pacemaker: node2 to all: st_op=poke", "Pacemaker: node2 to node2: crm_task=hello",
                "Pacemaker: node1 to all: st_op=st_notify st_target=node2 st_device_action=reboot st_delegate=node1"
                    + " result=ok",
            ]
        )
        #expect(messages.map(\.messageID) == [1, 1, 10])
        #expect(
            messages.allSatisfy {
                $0.text.first == UInt8(ascii: "<") && $0.text.last == 0 && Int($0.textSize) == $0.text.count
            }
        )
    }

    private static func compressed() throws -> FrameSource {
        try FrameSource(path: SmallCaptures.path("pacemaker-bzip2.pcap"))
    }

    /// `cibadmin --create` with 160 long properties.
    @Test func compressedXML() throws {
        let source = try Self.compressed()
        let last = try #require(source.decoded().last)
        #expect(last.problems.isEmpty)
        #expect(
            last.notes.contains {
                $0.hasPrefix("Pacemaker: node1 to all, 151081 bytes of XML in bzip2: cib_op=cib_create")
            }
        )
        var filter = try DisplayFilter("pacemaker.xml contains \"name159\"", catalogue: DisplayFilterTests.catalogue)
        var matches = 0
        source.dissect(interest: [], selection: FieldSelection(filter.references)) {
            if filter.admits($0) { matches += 1 }
        }
        #expect(matches == 1)
    }

    /// bzip2 has a checksum: damage is noticed, unless it hits a table that the data does not use.
    @Test func damagedXML() throws {
        func outcome(_ source: FrameSource) -> (xml: [[UInt8]], problems: [String]) {
            var (xml, problems) = ([[UInt8]](), [String]())
            source.dissect { packet in
                problems += packet.problems.strings
                for run in packet.tree.runs.indices where packet.tree.runs[run].origin == .decompressed {
                    xml.append(packet.tree.withBytes(ofRun: run) { Array($0) })
                }
            }
            return (xml, problems)
        }
        let whole = try Self.compressed()
        let (xml, start) = (
            outcome(whole).xml, try #require(whole.frames[0].bytes.firstRange(of: Array("BZh".utf8))).lowerBound
        )
        var (random, noticed) = (SplitMix(state: 7), 0)
        for _ in 0..<30 {
            var source = whole
            source.frames[0].bytes[start + random.next(below: whole.frames[0].bytes.count - start)] ^= UInt8(
                1 + random.next(below: 255)
            )
            let result = outcome(source)
            guard result.xml != xml else { continue }
            noticed += 1
            #expect(
                result.xml.isEmpty
                    && result.problems == ["Pacemaker's XML is not bzip2 data of the announced 151081 bytes"]
            )
        }
        #expect(noticed > 20)
    }

    @Test func workIsLimited() throws {
        let whole = try Self.compressed()
        func announcing(_ size: UInt32) throws -> FrameSource {
            var source = whole
            let (real, other) = (
                [0x29, 0x4E, 0x02, 0] as [UInt8], withUnsafeBytes(of: size.littleEndian) { Array($0) }
            )
            let index = try #require(source.frames.firstIndex { $0.bytes.contains(real) })
            source.frames[index].bytes.replace(real, with: other)
            return source
        }
        #expect(
            try announcing(.max).decoded().last?.notes.contains("XML of more than 8 MiB is not decompressed") == true
        )
        #expect(try announcing(0).decoded().last?.problems.count == 1)
        // The same message in twenty rings.
        let large = try announcing(8 << 20)
        var many = FrameSource(linkType: large.linkType)
        let ring: [UInt8] = [1, 0, 0, 0, 22, 0, 0, 0, 0, 0, 0, 0]
        for number in UInt8(30)..<50 {
            for var frame in large.frames {
                frame.bytes.replace(ring, with: ring[..<4] + [number] + ring[5...])
                many.frames.append(frame)
            }
        }
        let skipped = many.decoded().count { $0.notes.contains { $0.hasPrefix("not decompressed") } }
        #expect((10...13).contains(skipped))
    }

    /// Other messages in the same group are not interpreted.
    @Test func others() throws {
        var bytes = [UInt8](repeating: 0, count: PacemakerMessage.prefixCount + 1)
        #expect(!bytes.withUnsafeBytes { PacemakerMessage.matches($0, .little) })
        (bytes[8], bytes[9], bytes[16], bytes[584]) = (0x51, 0x02, 1, 1)
        #expect(bytes.withUnsafeBytes { PacemakerMessage.matches($0, .little) })
        #expect(!bytes.withUnsafeBytes { PacemakerMessage.matches($0, .big) })
        #expect(!bytes.dropLast().withUnsafeBytes { PacemakerMessage.matches($0, .little) })
        // A compressed message uses a different length field.
        bytes[28] = 1
        #expect(!bytes.withUnsafeBytes { PacemakerMessage.matches($0, .little) })
    }
}
