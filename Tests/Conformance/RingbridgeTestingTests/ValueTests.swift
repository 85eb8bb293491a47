import RingbridgeTesting
import Testing

@Suite struct ValueTests {
    private let capture = Capture("captures/cman/03-leave-k.pcap.gz")

    private func start() throws -> Packet { try #require(capture.packets(matching: "cman.starttrans").first) }

    /// LEAVE and STARTTRANS give the same numbers in `cman.reason` different names.
    @Test(arguments: [
        ("cman.reason", "NEWNODE"), ("cman.reason", "remnode"), ("cman.reason", "down"), ("cman.flags", "NOACK"),
        ("ip.src", "10.77.1.2"), ("message", "hello"), ("cman.node_name", "node3"),
    ])
    func aComparisonFindsWhatAFilterFinds(name: String, text: String) throws {
        let found = try capture.packets(matching: "\(name) == \"\(text)\"").map(\.frame)
        #expect(!found.isEmpty)
        #expect(try capture.packets().filter { try $0[name] == .text(text) }.map(\.frame) == found)
    }

    private static let impossible: [(String, Packet.Value)] = [
        ("cman.reason", "NEWNOD"), ("cman.reason", "1"), ("cman.generation", "three"), ("cman.node_name", 3),
        ("ip.src", "10.77.1"), ("ip.src", 1), ("message", "startrans"), ("dialect", "cman5"), ("udp.payload", "01"),
        ("cman.votes", .bytes([1])), ("frame.time_relative", "1.5"),
    ]

    @Test func aComparisonThatCannotBeTrueFailsTheTest() throws {
        let packet = try start()
        for (name, other) in Self.impossible {
            let value = try #require(try packet[name])
            withKnownIssue("\(name) == \(other)") { _ = value == other }
            withKnownIssue("\(other) != \(name)") { _ = other != value }
        }
        let reason = try #require(try packet["cman.reason"])
        withKnownIssue("names have no order") { _ = reason < "REMNODE" }
    }

    @Test func valuesAreOrderedAndShown() throws {
        let packet = try start()
        let reason = try #require(try packet["cman.reason"])
        #expect(reason.number == 1)
        #expect(reason.description == "1 (NEWNODE)")
        #expect(reason > 0)
        #expect(reason < 2)
        let source = try #require(try packet["ip.src"])
        #expect(source < "10.77.1.10")
        #expect(source > "9.0.0.0")
    }

    @Test func typedValuesThrowUnlessTheyFit() throws {
        let packet = try start()
        #expect(try packet.number("cman.cluster", as: UInt16.self) == 6718)
        #expect(try packet.text("cman.node_name") == "node3")
        #expect(try packet.bytes("udp.payload") == packet.payload)
        #expect(throws: (any Error).self) { try packet.number("cman.cluster", as: UInt8.self) }
        #expect(throws: (any Error).self) { try packet.number("cman.node_name") }
        #expect(throws: (any Error).self) { try packet.number("cman.members") }
        #expect(throws: (any Error).self) { try packet.text("cman.cluster") }
    }
}
