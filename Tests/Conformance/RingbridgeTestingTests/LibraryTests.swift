import Foundation
import RingbridgeTesting
import Testing

@Suite struct LibraryTests {
    private static let encrypted = "captures/corosync/3.1.7-knet-aes256-sha256-form.pcap.gz"
    private let capture = Capture(Self.encrypted, keys: ["captures/corosync/keys/authkey-256.bin"])

    @Test func fieldsHaveTheirDocumentedNames() throws {
        let commit = try #require(capture.packets(matching: "totem.commit-token").last)
        #expect(commit.message == "commit-token")
        #expect(try commit.values(of: "totem.addr.nodeid") == [1, 2, 3])
        #expect(try commit["udp.dstport"] == 5405)
        #expect(try commit["dialect"] == "corosync-3")
        #expect(try commit["cman.generation"] == nil)
    }

    /// Whatever a filter finds by a field, the packet has under that name.
    @Test(arguments: ["totem.token_seq", "knet.link", "votequorum.votes", "ip.src"])
    func aPacketHasExactlyTheFieldsThatAFilterFinds(name: String) throws {
        let found = try capture.packets(matching: name).map(\.frame)
        #expect(!found.isEmpty)
        #expect(try capture.packets().filter { try $0[name] != nil }.map(\.frame) == found)
    }

    @Test func mistakesThrowInsteadOfMatchingNothing() throws {
        let packet = try #require(capture.packets().first)
        #expect(throws: (any Error).self) { try packet["totem.token_sequence"] }
        #expect(throws: (any Error).self) { try capture.packets(matching: "totem.tokn") }
        #expect(throws: (any Error).self) { try Capture(Self.encrypted).packets(matching: "totem.token") }
        #expect(throws: (any Error).self) { try Capture("missing.pcap").packets() }
        #expect(throws: (any Error).self) { try Capture().packets() }
        #expect(throws: (any Error).self) { try FixtureLibrary.bundled.verify("knet-stop") }
    }

    @Test func aMissingOrCutCaptureGivesNoAnswer() throws {
        let missing = Capture("missing.pcap")
        #expect(throws: (any Error).self) { try FixtureLibrary.bundled.verify("3.1.7-knet-stop", against: missing) }
        let cut = Capture("Tests/Captures/token-snap68.pcap")
        #expect(try !cut.packets().isEmpty)
        #expect(throws: (any Error).self) { try cut.packets(matching: "cpg.mcast") }
    }

    @Test func aStoredFixturePasses() throws {
        let report = try FixtureLibrary.bundled.verify("corosync-3/3.1.7-knet-stop")
        #expect(report.verdict == .good, "\(report)")
        #expect(report.failures == [])
    }

    /// The first has datagrams that IP has fragmented, and the others are encrypted.
    @Test(arguments: ["cman-5/07-userdata", "flatiron1.4-udp-nss-form", "cman2-02a34df25-secauth-join3"])
    func aFixturesPacketsHaveTheirBytes(name: String) throws {
        let packets = try FixtureLibrary.bundled.capture(of: name).packets(matching: "cman or totem")
        #expect(!packets.isEmpty)
        for packet in packets {
            #expect(try packet.payload.count == packet.number("length"))
            let plaintext = try #require(packet.plaintext)
            let first = try packet["totem.type"] ?? packet["cman.target_port"]
            let byte = Int128(try #require(plaintext.first))
            #expect(first?.number == byte)
        }
    }

    @Test func arraysAndURLsNameTheSameFiles() throws {
        let path = "captures/cman/02-join3-k.pcap.gz"
        let expected = try Capture(path).packets().map(\.payload)
        #expect(try Capture([path]).packets().map(\.payload) == expected)
        #expect(try Capture(URL(fileURLWithPath: path)).packets().map(\.payload) == expected)
    }

    @Test func verifyUsesTheClustersOfTheCapture() throws {
        let path = "captures/openais/cman2-02a34df25-secauth-join3.pcap.gz"
        // This fixture was recorded without encryption, so it names no cluster itself.
        let fixture = "cman2-02a34df25-join3"
        let unread = try FixtureLibrary.bundled.verify(fixture, against: Capture(path))
        let read = try FixtureLibrary.bundled.verify(fixture, against: Capture(path, clusters: ["oacluster"]))
        #expect(unread.verdict != .good)
        #expect(read.failures != unread.failures)
    }

    @Test func aFailedCrossingNamesEachMistake() throws {
        let report = try Capture("Tests/Captures/bridge/alters.pcap.gz").crossing()
        #expect(report.verdict == .bad)
        let first = try #require(report.failures.first)
        #expect(first.hasPrefix("node "))
        #expect(first.contains("frame "))
    }

    @Test func aCaptureWithoutABridgeIsNotChecked() throws {
        let report = try capture.crossing()
        #expect(report.verdict == .notChecked)
        #expect(!report.failures.isEmpty)
    }
}
