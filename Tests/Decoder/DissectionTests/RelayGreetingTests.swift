import Captures
import Dissection
import TestSupport
import Testing
import TotemSecurity
import WireFormat

/// Packets between two real relays.
@Suite struct RelayGreetingTests {
    static func key() throws -> SecurityKey {
        try SecurityKeyFile.load(path: TestSupport.path(of: "corosync/keys/authkey-256.bin")).key
    }

    private static func recorded() throws -> FrameSource {
        var source = try FrameSource(path: SmallCaptures.path("relay.pcap"))
        source.keys = [try key()]
        return source
    }

    /// Datagrams without an envelope.
    static func source(of payloads: [[UInt8]]) throws -> FrameSource {
        let file = TemporaryFile()
        let writer = try CaptureWriter(path: file.path)
        let (source, target) = (Endpoint(IPAddress(ipv4: 1), 5407), Endpoint(IPAddress(ipv4: 2), 5407))
        for (index, payload) in payloads.enumerated() {
            try payload.withUnsafeBytes {
                try writer.write($0, from: source, to: target, time: Int64(index) * 1_000_000_000)
            }
        }
        return try FrameSource(path: file.path)
    }

    private static func decryptedGreeting() throws -> [UInt8] {
        var greeting: [UInt8] = []
        try recorded().dissect { packet in
            if packet.message.description == "greeting" { greeting = packet.tree.withBytes(ofRun: 1) { Array($0) } }
        }
        return greeting
    }

    @Test func greetingsAndTotemInKnetsEnvelope() throws {
        var messages: Set<String> = []
        try Self.recorded().dissect { packet in
            messages.insert(packet.message.description)
            #expect(packet.problems.isEmpty && FieldCatalogueTests.catalogue.gaps(in: packet).isEmpty)
            guard packet.message.description == "greeting" else { return #expect(packet.dialect == .corosync3) }
            #expect(packet.dialect == nil && packet.node == packet.content.source?.ipv4Number.map { $0 & 255 })
            // The path that a greeting names is the port that it goes to.
            let path = [5407: "relay-port", 5405: "old-port", 5406: "link-0"][packet.content.destinationPort] ?? "?"
            #expect(DecodedFrame(packet).summary.contains(": mixed, round 0 open, path \(path), hears {"))
        }
        #expect(messages.isSuperset(of: ["greeting", "join", "token"]) && !messages.contains("encrypted"))
    }

    @Test func plainGreetingsOfEveryRelease() throws {
        let greeting = try Self.decryptedGreeting()
        try #require(greeting.count == 58)
        let frames = try Self.source(of: [Array(greeting[..<17]), greeting, greeting + [1, 2], Array(greeting[..<16])])
            .decoded()
        #expect(frames.map(\.message) == ["greeting", "greeting", "greeting", "unknown"])
        #expect(frames[0].summary.hasSuffix(": mixed") && frames[1].summary == frames[2].summary)
    }

    /// Any packet that is recognised as a greeting is shown to its last byte.
    @Test func changedBytes() throws {
        var random = SplitMix(state: 32)
        let greeting = try Self.decryptedGreeting()
        let payloads = (0..<500).map { _ in
            var bytes = greeting + greeting
            for _ in 0..<4 { bytes[random.next(below: 58)] = UInt8(random.next(below: 256)) }
            return Array(bytes.prefix(random.next(below: 80)))
        }
        var count = 0
        try HostileInputTests.renderAll(try Self.source(of: payloads)) { packet in
            guard packet.message.description == "greeting" else { return }
            count += 1
            #expect(packet.problems.isEmpty && packet.tree.nodes[0].range.count == packet.content.length)
        }
        #expect(count > 200)
    }
}
