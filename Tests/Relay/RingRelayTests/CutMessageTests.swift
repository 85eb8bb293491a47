import RingRelay
import TestSupport
import Testing
import TotemWire
import WireFormat

/// totempg fragments messages wherever a packet is full, including those of group `sync`, whose length differs between
/// the dialects.
@Suite struct CutMessageTests {
    private static let nodes = (1...4).map {
        RelayNode(id: UInt32($0), address: IPAddress(ipv4: 0x0A53_0000 + UInt32($0)))
    }
    private static let ring = RingID(representative: 1, sequence: 77)
    private static let sender: UInt32 = 4

    /// Both messages of synchronisation as corosync 3 writes them.
    private static func messages() throws -> [[UInt8]] {
        let group = try GroupHeader(group: Array("sync".utf8)).bytes()
        return [
            try group + SyncBarrier(ringID: ring).bytes(),
            try group + SyncServiceBuild(ringID: ring, services: [0, 2, 3, 5]).bytes(),
        ]
    }

    /// An mcast of corosync 3 with a packet of totempg.
    private static func packet(_ number: Int32, _ pieces: [[UInt8]], fragmented: UInt8 = 0, continuation: UInt8 = 0)
        throws -> [UInt8]
    {
        var mcast = Mcast<Corosync3>()
        mcast.header.type = TotemMessageKind.mcast.rawValue
        mcast.header.encapsulated = Mcast<Corosync3>.notEncapsulated
        mcast.header.setSender(sender)
        mcast.systemFrom = Corosync3.Address(sender)
        (mcast.sequence, mcast.thisSequence, mcast.ring) = (UInt32(number) + 1, number, ring)
        var packet = ProcessGroupPacket()
        (packet.fragmented, packet.continuation) = (fragmented, continuation)
        packet.messageLengths = pieces.map { UInt16($0.count) }
        return try mcast.bytes(payload: packet.bytes(payload: pieces.flatMap { $0 }))
    }

    private static func messages<Dialect: TotemDialect>(in packets: [[UInt8]], _ dialect: Dialect.Type) throws
        -> [[UInt8]]
    {
        var messages: [[UInt8]] = [[]]
        for datagram in packets {
            try datagram.withUnsafeBytes { bytes in
                guard case .mcast(let mcast) = try TotemPacket<Dialect>(reading: bytes).message else { return }
                let payload = UnsafeRawBufferPointer(rebasing: bytes[mcast.payload.range])
                let packet = try ProcessGroupPacket(reading: payload)
                #expect(packet.lengthsMatchData)
                var start = packet.data.start
                for (index, length) in packet.messageLengths.enumerated() {
                    messages[messages.count - 1] += payload[start..<start + Int(length)]
                    start += Int(length)
                    if index < packet.messageLengths.count - 1 || packet.fragmented == 0 { messages.append([]) }
                }
            }
        }
        return messages.dropLast()
    }

    /// Splits each message at every offset, translates both packets, and translates each back as a retransmission.
    @Test(.slow) func everyCutGoesOverAndComesBack() throws {
        for message in try Self.messages() {
            for cut in 1..<message.count {
                var both = BothWays(nodes: Self.nodes)
                let packets = [
                    try Self.packet(0, [Array(repeating: 0x78, count: 20)]),
                    try Self.packet(1, [Array(repeating: 0x79, count: 30), Array(message[..<cut])], fragmented: 5),
                    try Self.packet(2, [Array(message[cut...]), Array(repeating: 0x7A, count: 9)], continuation: 5),
                ]
                let old = try packets.map { try #require(try $0.withUnsafeBytes { try both.downgrade($0) }) }
                let whole = try Self.messages(in: old, Corosync2.self)
                #expect(whole.count == 4 && whole[2].count == message.count + 16, "cut at \(cut)")
                #expect(
                    whole[2][16..<20].elementsEqual(
                        withUnsafeBytes(of: UInt32(message.count + 8).littleEndian) { Array($0) }
                    )
                )
                // In any order, as nodes ask for them.
                for index in [2, 1, 0] {
                    #expect(
                        try old[index].withUnsafeBytes { try both.upgrade($0) } == packets[index],
                        "packet \(index), cut at \(cut)"
                    )
                }
            }
        }
    }

    @Test(arguments: [[0xAA], [0xAA, 0xBB]] as [[UInt8]])
    func thePaddingOfEarlyCorosync2IsRemoved(padding: [UInt8]) throws {
        var both = BothWays(nodes: Self.nodes)
        let exact = try Self.packet(0, [Array(repeating: 0x78, count: 20)])
        let old = try #require(try exact.withUnsafeBytes { try both.downgrade($0) })
        #expect(try (old + padding).withUnsafeBytes { try both.upgrade($0) } == exact)
    }

    @Test func aPaddedPacketOfCorosync3TranslatesBothWays() throws {
        var both = BothWays(nodes: Self.nodes)
        let exact = try Self.packet(0, [try Self.messages()[1]])
        let old = try #require(try (exact + [0, 0]).withUnsafeBytes { try both.downgrade($0) })
        #expect(try old.withUnsafeBytes { try both.upgrade($0) } == exact)
    }

    @Test func aRestWaitsForTheBeginningThatWasLost() throws {
        let message = try Self.messages()[1]
        let first = try Self.packet(0, [[1, 2, 3]])
        let beginning = try Self.packet(1, [Array(message[..<100])], fragmented: 9)
        let rest = try Self.packet(2, [Array(message[100...])], continuation: 9)
        var both = BothWays(nodes: Self.nodes)
        _ = try first.withUnsafeBytes { try both.downgrade($0) }
        #expect(try rest.withUnsafeBytes { try both.downgrade($0) } == nil)
        let old = try [beginning, rest].map { try #require(try $0.withUnsafeBytes { try both.downgrade($0) }) }
        #expect(try Self.messages(in: old, Corosync2.self).map(\.count) == [message.count + 16])
    }

    /// A relay that starts in mid-stream does not wait for packets that all other nodes have already received.
    @Test func whatCameBeforeTheRelayIsNotWaitedFor() throws {
        var both = BothWays(nodes: Self.nodes)
        let rest = try Self.packet(40, [[1, 2, 3]], continuation: 9)
        #expect(try rest.withUnsafeBytes { try both.downgrade($0) } != nil)
        let late = try Self.packet(50, [[1, 2, 3]], continuation: 9)
        let attempts = try (0..<5).map { _ in try late.withUnsafeBytes { try both.downgrade($0) } != nil }
        #expect(attempts == [false, false, false, true, true])
    }

    /// The first bytes of any message with one group are those of a message of group `sync`.
    @Test(.slow) func ordinaryMessagesAreLeftAloneWhereverTheyAreCut() throws {
        let message = try GroupHeader(group: Array("a".utf8)).bytes() + Array(repeating: 7, count: 40)
        for cut in 1..<message.count {
            var both = BothWays(nodes: Self.nodes)
            let packets = [
                try Self.packet(0, [Array(message[..<cut])], fragmented: 3),
                try Self.packet(1, [Array(message[cut...])], continuation: 3),
            ]
            let old = try packets.map { try #require(try $0.withUnsafeBytes { try both.downgrade($0) }) }
            #expect(try Self.messages(in: old, Corosync2.self) == [message], "cut at \(cut)")
        }
    }
}
