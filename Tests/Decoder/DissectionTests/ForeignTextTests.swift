import Captures
import Dissection
import TestSupport
import Testing

/// Text from packets and files stays text in every format.
@Suite struct ForeignTextTests {
    private static func renderers() -> [any PacketRenderer] {
        let fields = ["pacemaker.sender.uname", "notes", "summary"].compactMap(FieldCatalogueTests.catalogue.reference)
        return [
            TextRenderer(), TreeRenderer(), FieldsRenderer(fields), FieldsRenderer(fields, options: .csv),
            JSONRenderer(), NDJSONRenderer(),
            ElasticRenderer(), PDMLRenderer(captureFile: "a"),
        ]
    }

    private static func outputs(withNodeName character: String) throws -> [String] {
        var source = try FrameSource(path: SmallCaptures.path("pacemaker.pcap"))
        let name = (Array(character.utf8) + Array("xxxxx".utf8)).prefix(5)
        for index in source.frames.indices { source.frames[index].bytes.replace(Array("node2".utf8), with: name) }
        return renderers().map { RendererTests.text($0, source) }
    }

    @Test(.slow, arguments: [0x85, 0x9B, 0x61C, 0x200E, 0x2028, 0x2029, 0x202E, 0x2066, 0xFEFF, 0xE0041] as [UInt32])
    func controlsAreEscaped(_ value: UInt32) throws {
        let scalar = try #require(Unicode.Scalar(value))
        let escape = "\\x" + String(Array(String(scalar).utf8)[0], radix: 16)
        for output in try Self.outputs(withNodeName: String(scalar)) {
            #expect(!output.unicodeScalars.contains(scalar) && output.contains(escape))
        }
    }

    @Test func lettersAreNot() throws {
        for output in try Self.outputs(withNodeName: "ü节") { #expect(output.contains("ü节")) }
    }

    @Test func allCommentsAreKeptShownAndFiltered() throws {
        let comments = ["first", String(repeating: "long ", count: 1000), "last\u{202E}"]
        let file = TemporaryFile()
        let reader = try PacketReader(path: SmallCaptures.path("token.pcap"))
        var packet = try #require(try reader.next())
        packet.comments = comments
        try PcapngWriter(path: file.path).write(packet, from: nil)
        var filter = try DisplayFilter("frame.comment contains \"last\"", catalogue: FieldCatalogueTests.catalogue)
        var notes: [String] = []
        try SmallCaptures.dissect([file.path]) {
            let isAdmitted = filter.admits($0)
            #expect($0.comments == comments && $0.comment == "first" && isAdmitted)
            notes += $0.notes.strings
        }
        #expect(notes == ["comment: first", "comment: \(comments[1])", "comment: last\\xe2\\x80\\xae"])
    }
}
