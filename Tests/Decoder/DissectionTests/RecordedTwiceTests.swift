import Captures
import Dissection
import TestSupport
import Testing
import WireFormat

/// A packet that was captured twice must not be reported as a retransmission.
@Suite struct RecordedTwiceTests {
    static let first =
        "corosync-3  mcast  1.13 seq 7 from 1: totempg.message  [the first message of ring 1.13 in this recording]"
    static let again = "corosync-3  mcast  1.13 seq 7 from 1"

    @Test func messages() throws {
        #expect(try SmallCaptures.lines("twice.pcap") == [Self.first, "\(Self.again)  [recorded twice: is frame 1]"])
        #expect(
            try SmallCaptures.lines("sent-again.pcap") == [
                Self.first, "\(Self.again)  [retransmission: repeats frame 1]",
            ]
        )
        let copies = Array(repeating: "\(Self.again)  [recorded twice: is frame 1]", count: 2)
        #expect(try SmallCaptures.lines("any-on-bridge.pcap") == [Self.first] + copies)
    }

    @Test func tokens() throws {
        let token = "corosync-3  token  1.13 seq 7 token_seq"
        #expect(
            try SmallCaptures.lines("token-twice.pcap") == [
                "\(token) 100 aru 7", "\(token) 100 aru 7  [recorded twice: is frame 1]",
            ]
        )
        #expect(
            try SmallCaptures.lines("token-lost.pcap") == [
                "\(token) 100 aru 7", "\(token) 101 aru 7", "\(token) 102 aru 7",
                "\(token) 100 aru 7  [token sent again, first in frame 1]",
                "\(token) 101 aru 7  [token sent again, first in frame 2]",
                "\(token) 102 aru 7  [token sent again, first in frame 3]",
            ]
        )
    }

    /// knet sets Don't Fragment, and its IP packets have no identification.
    @Test func knet() throws {
        let lines = try SmallCaptures.lines("knet-twice.pcap")
        #expect(lines.count == 6)
        for (index, line) in lines.enumerated() {
            #expect(
                line.contains("[recorded twice: is frame \(index)]") == (index % 2 == 1),
                "frame \(index + 1): \(line)"
            )
            #expect(!line.contains("duplicate knet"))
        }
        #expect(
            try SmallCaptures.lines("token-again-knet.pcap").last?.hasSuffix("[token sent again, first in frame 1]")
                == true
        )
    }

    /// Without an IP identification, only time distinguishes them: the same bytes later are a new packet, and a further
    /// copy is a duplicate of that one.
    @Test func unnumbered() throws {
        let reader = try PacketReader(path: SmallCaptures.path("token-lost.pcap"))
        var frame: [UInt8] = []
        while frame.isEmpty, let packet = try reader.next() { frame = Array(packet.bytes) }
        try #require(frame.count > 20)
        // The identification of the IPv4 packet, behind an Ethernet header.
        (frame[18], frame[19]) = (0, 0)
        var dissector = PacketDissector()
        let dissection = Dissection()
        let earlier = frame.withUnsafeBytes { bytes in
            [0, 1, 40, 41].enumerated().map { index, milliseconds in
                dissector.dissect(
                    CapturedPacket(
                        frame: index + 1,
                        time: Int64(milliseconds) * 1_000_000,
                        linkType: .ethernet,
                        originalLength: bytes.count,
                        bytes: bytes
                    ),
                    into: dissection
                )
                return dissection.earlierRecording?.frame
            }
        }
        #expect(earlier == [nil, 1, nil, 3])
    }

    /// If two hosts' clocks differ, many packets lie between the two copies of one. Also covers senders that use a
    /// constant identification.
    @Test(.slow, arguments: [0, 7] as [UInt8])
    func exactlyTheLastDatagramsAreKnown(identification: UInt8) throws {
        let reader = try PacketReader(path: SmallCaptures.path("token-twice.pcap"))
        var frame = try withExtendedLifetime(reader) { Array(try #require(try reader.next()).bytes) }
        (frame[18], frame[19]) = (0, identification)
        var dissector = PacketDissector()
        let dissection = Dissection()
        func earlier(_ number: Int) -> Int? {
            // The token's `seq`.
            for byte in 0..<3 { frame[55 + byte] = UInt8(truncatingIfNeeded: number >> (8 * byte)) }
            frame.withUnsafeBytes {
                let packet = CapturedPacket(
                    frame: number,
                    time: 0,
                    linkType: .ethernet,
                    originalLength: $0.count,
                    bytes: $0
                )
                dissector.dissect(packet, into: dissection)
            }
            return dissection.earlierRecording?.frame
        }
        let (count, kept) = (40_000, 16_384)
        #expect((1...count).count { earlier($0) != nil } == 0)
        #expect((count - kept + 1...count).count { earlier($0) != $0 } == 0)
        #expect(earlier(count - kept) == nil)
    }

    @Test func aCopyOfADissectorRemembersByItself() throws {
        let reader = try PacketReader(path: SmallCaptures.path("token-twice.pcap"))
        let packet = try #require(try reader.next())
        var dissector = PacketDissector()
        var copy = dissector
        let dissection = Dissection()
        dissector.dissect(packet, into: dissection)
        copy.dissect(packet, into: dissection)
        #expect(dissection.earlierRecording == nil)
        copy = dissector
        copy.dissect(packet, into: dissection)
        #expect(dissection.earlierRecording?.frame == 1)
        withExtendedLifetime(reader) {}
    }

    /// Captured on both hosts: only one line of eight reports a retransmission, which is real.
    @Test func twoHosts() throws {
        var notes: [String] = []
        try SmallCaptures.dissect(["host1.pcap", "host2.pcap"]) { notes.append($0.notes.strings.last ?? "") }
        #expect(
            notes == [
                "the first message of ring 1.13 in this recording", "",
                "recorded twice: is frame 2, 0.000200000 s later", "",
                "recorded twice: is frame 4, 0.000100000 s later", "retransmission: repeats frame 1",
                "recorded twice: is frame 1, 0.900000000 s later", "recorded twice: is frame 6, 0.900000000 s later",
            ]
        )
    }

    /// In a capture that is merged with itself, every duplicate is recognised, and each carried message appears once.
    @Test(
        .slow,
        arguments: [
            "corosync/3.1.7-udpu-idle.pcap", "corosync/3.1.7-udpu-cpg.pcap", "corosync/3.1.7-knet-cpg.pcap",
            "corosync/3.1.7-udpu6-form.pcap",
            "cman/02-join3-k.pcap", "openais/wt-f5586a7-secauth-cpg.pcap",
        ]
    )
    func mergedWithItself(_ name: String) throws {
        let path = TestSupport.path(of: name)
        func carried(_ files: [String]) throws -> (carried: Int, datagrams: Int, twice: Int, again: Int, joined: Int) {
            var result = (carried: 0, datagrams: 0, twice: 0, again: 0, joined: 0)
            try SmallCaptures.dissect(files, keys: TotemCapture.keys) { packet in
                result.carried += packet.carries.count
                if packet.content.kind == .datagram, packet.dialect != nil { result.datagrams += 1 }
                // Duplicated fragments yield one datagram.
                if packet.content.fragments > 1 { result.joined += 1 }
                #expect(packet.content.abandonedDatagrams == 0)
                if packet.earlierRecording != nil { result.twice += 1 }
                if packet.notes.strings.contains(where: {
                    $0.hasPrefix("token sent again") || $0.hasPrefix("retransmission")
                }) {
                    result.again += 1
                }
            }
            return result
        }
        let (once, both) = (try carried([path]), try carried([path, path]))
        #expect(once.twice == 0)
        #expect(both.joined == once.joined)
        #expect(both.twice == once.datagrams - once.joined && both.datagrams == 2 * once.datagrams - once.joined)
        #expect(both.carried == once.carried && both.again == once.again)
    }

    /// The number of real token retransmissions: the same ring, sender, receiver and sequence number with different IP
    /// identifications.
    @Test(arguments: [
        ("3.1.7-udp-loss", 25), ("3.1.7-udpu-loss", 27), ("3.1.7-udp-kill", 7), ("3.1.7-udpu-kill", 7),
        ("3.1.7-udp-partition", 11),
        ("3.1.7-udp-pause", 8), ("3.1.7-udpu-pause", 9), ("3.1.7-knet-loss", 13),
    ])
    func tokensOfRealRings(_ name: String, _ count: Int) throws {
        var seen = 0
        try SmallCaptures.dissect([TestSupport.path(of: "corosync/\(name).pcap")]) { packet in
            if packet.notes.strings.contains(where: { $0.hasPrefix("token sent again") }) { seen += 1 }
        }
        #expect(seen == count)
    }
}
