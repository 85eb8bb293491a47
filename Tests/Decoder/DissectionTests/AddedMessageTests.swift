import Dissection
import TestSupport
import Testing
import TotemWire
import WireFormat

/// `cfg.link-report`: the state of a link. No daemon has it; CONTRIBUTING.md shows with it how a message is added.
public struct LinkReport: ServiceLayout {
    /// The header.
    public var header = ServiceHeader(.cfg, function: 9, size: 24)
    /// The link.
    public var link: UInt32 = 0
    /// Bytes after `link`.
    public var pad: UInt32 = 0
    /// What is said of the link.
    public var text = ByteRange()

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("header", &header)
        try visitor.field("link", &link)
        try visitor.field("pad", &pad, .padding)
        try visitor.payload("text", &text)
    }
}

/// The table with one more row.
enum MessagesWithLinkReport: ServiceMessageTable {
    static func visit<V: ServiceMessageVisitor>(_ table: inout V) {
        ServiceMessages.visit(&table)
        table.message(
            LinkReport.self,
            "cfg.link-report",
            .service(.cfg, 9),
            .corosync2 ... .corosync3,
            summary: [.number(" link ", "link"), .size(" ", "text")],
            fields: [("link", "number of the link"), ("text", "what is said of it")]
        )
    }
}

/// A new message needs only one structure and one table row.
@Suite struct AddedMessageTests {
    private static let layouts = CarriedMessageLayouts(MessagesWithLinkReport.self)
    private static let catalogue = FieldCatalogue(layouts: layouts)

    /// Header with function 9 of CFG, which is service 1, link 7, and `text` up to the size of the message.
    private static func message(size: Int) -> [UInt8] {
        let start: [UInt8] = [
            9, 0, 1, 0, 0, 0, 0, 0, UInt8(size & 255), UInt8(size >> 8), 0, 0, 0, 0, 0, 0, 7, 0, 0, 0, 0xAB, 0, 0, 0,
        ]
        return start + (start.count..<size).map { UInt8(ascii: "a") + UInt8($0 % 26) }
    }

    /// A capture of corosync 3 with one CPG message replaced, that frame's number, and the replacement.
    private static func recording() throws -> (source: FrameSource, frame: Int, message: [UInt8]) {
        var source = try FrameSource("corosync/3.1.7-udpu-cpg.pcap")
        var found: (frame: Int, bytes: [UInt8])?
        source.dissect { packet in
            guard found == nil, let carried = packet.carries.first, carried.message.description == "cpg.procjoin" else {
                return
            }
            found = (packet.frame, packet.tree.withBytes(ofNode: carried.contentNodes.lowerBound) { Array($0) })
        }
        let (frame, old) = try #require(found)
        let bytes = source.frames[frame - 1].bytes
        let start = try #require(bytes.indices.first { bytes[$0...].starts(with: old) })
        let new = message(size: old.count)
        source.frames[frame - 1].bytes.replaceSubrange(start..<start + old.count, with: new)
        source.layouts = layouts
        return (source, frame, new)
    }

    @Test(.slow) func itIsDecodedAndNamed() throws {
        var (source, frame, _) = try Self.recording()
        let decoded = source.decoded()[frame - 1]
        #expect(decoded.carries.map(\.message) == ["cfg.link-report"])
        #expect(decoded.summary.contains("cfg.link-report link 7 144 bytes"))
        let unknownFunction = "corosync-3 has no known function 9 of service cfg"
        #expect(decoded.problems == [] && !decoded.notes.contains(unknownFunction))
        // Only the table row makes the difference.
        source.layouts = .standard
        let unknown = source.decoded()[frame - 1]
        #expect(unknown.carries.map(\.message) == ["service.unknown"])
        #expect(unknown.notes == decoded.notes + [unknownFunction])
    }

    @Test func itIsFilteredAndItsFieldsAreValues() throws {
        let (source, frame, _) = try Self.recording()
        for text in [
            "cfg.link-report", "cfg.link == 7", "cfg.text contains \"yzab\"", "carries.message == \"cfg.link-report\"",
        ] {
            var filter = try DisplayFilter(text, catalogue: Self.catalogue)
            var admitted: [Int] = []
            source.dissect(interest: [], selection: FieldSelection(filter.references)) {
                if filter.admits($0) { admitted.append($0.frame) }
            }
            #expect(admitted == [frame], "\(text)")
        }
    }

    @Test func itIsListedWithItsFieldsAndInTheSchema() throws {
        var list = TextBuffer()
        FieldList(Self.catalogue).append(to: &list, asJSON: false)
        let lines = String(decoding: list.bytes, as: UTF8.self).split(separator: "\n")
        #expect(lines.contains("cfg.link\tu32\tcorosync-2,corosync-3\tnumber of the link"))
        #expect(lines.contains { $0.hasPrefix("cfg.link-report\tmessage repeated\tcorosync-2,corosync-3\t") })
        #expect(Self.catalogue.undescribed == [])
        var schema = TextBuffer()
        DecodeSchema(Self.catalogue).append(to: &schema)
        let text = String(decoding: schema.bytes, as: UTF8.self)
        #expect(text.contains("\"cfg.link-report\"") && text.contains("\"cfg.link\":{\"type\":[\"integer\"]}"))
        let (source, frame, _) = try Self.recording()
        source.dissect { if $0.frame == frame { #expect(Self.catalogue.gaps(in: $0) == []) } }
    }

    @Test func itIsReadAndWrittenBack() throws {
        let bytes = Self.message(size: 40)
        let index = Self.layouts.index
        var message = try bytes.withUnsafeBytes {
            try ServiceMessage(reading: $0, in: .services, of: .corosync3, byteOrder: .little, index: index)
        }
        #expect(message.row?.name.description == "cfg.link-report" && message.kind == nil)
        #expect((message.other as? LinkReport)?.link == 7)
        // A program that knows the enumerations only sees an unknown message.
        guard case .unknown(let header) = message.body else {
            Issue.record("not unknown")
            return
        }
        #expect(header.service == 1 && header.function == 9 && header.size == 40)
        let written = try RoundTripTests.written(bytes.count, byteOrder: .little) { writer in
            try message.visit(&writer)
            try writer.append(bytes[message.rest.range])
        }
        #expect(written == bytes)
    }
}
