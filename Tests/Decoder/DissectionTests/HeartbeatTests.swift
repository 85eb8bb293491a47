import Captures
import Dissection
import TestSupport
import Testing
import WireFormat

/// Packets between a real bridge and its standby.
@Suite struct HeartbeatTests {
    private static func recorded() throws -> FrameSource {
        try FrameSource(path: SmallCaptures.path("bridge/standby-cold-start.pcap.gz"))
    }

    @Test func heartbeatsAreReadWithoutAKey() throws {
        var summaries: Set<String> = []
        try Self.recorded().dissect { packet in
            guard packet.content.kind == .datagram, packet.content.destinationPort == 5410 else { return }
            #expect(packet.message.description == "heartbeat" && packet.dialect == nil)
            #expect(packet.problems.isEmpty && FieldCatalogueTests.catalogue.gaps(in: packet).isEmpty)
            summaries.insert(DecodedFrame(packet).summary)
        }
        #expect(summaries.contains { $0.hasSuffix("of a bridge on the first host: active, term 4") })
    }

    @Test func anyEndIsShownToItsLastByte() throws {
        let text = #"{"heartbeat":{"seat":"first","state":"\#u{1B}[2J","term":"#
        let whole: [UInt8] = [0xFE, 0xFE, 0, 0] + text.utf8 + [UInt8](repeating: 0x22, count: 40)
        let source = try RelayGreetingTests.source(of: (17...whole.count).map { Array(whole.prefix($0)) })
        try HostileInputTests.renderAll(source) { packet in
            #expect(packet.message.description == "heartbeat" && packet.problems.isEmpty)
            #expect(packet.tree.nodes[0].range.count == packet.content.length)
            #expect(!DecodedFrame(packet).summary.contains("\u{1B}"))
        }
    }
}
