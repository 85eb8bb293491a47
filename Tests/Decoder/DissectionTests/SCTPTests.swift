import Captures
import Dissection
import Testing
import WireFormat

/// The DLM over SCTP. `captures/dlm` has a recording; these packets are constructed.
@Suite struct SCTPTests {
    static func big(_ value: UInt32) -> [UInt8] { [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: value >> $0) } }

    /// A request of version 3.1 for the lock `lock`, with a name of `lock % 7` bytes.
    static func request(_ lock: UInt8) -> [UInt8] {
        let name = [UInt8](repeating: 0x61, count: Int(lock % 7))
        var record =
            [1, 0, 3, 0, 9, 0, 0, 0, 1, 0, 0, 0, UInt8(88 + name.count), 0, 1, 0] + [UInt8](repeating: 0, count: 72)
            + name
        (record[16], record[28]) = (1, lock)
        return record
    }

    static func chunk(_ type: UInt8, flags: UInt8 = 0, _ value: [UInt8]) -> [UInt8] {
        let length = 4 + value.count
        return [type, flags, UInt8(length >> 8), UInt8(length & 255)] + value
            + [UInt8](repeating: 0, count: -length & 3)
    }

    static func data(_ payload: some Sequence<UInt8>, _ sequence: UInt32, begins: Bool = true, ends: Bool = true)
        -> [UInt8]
    {
        chunk(0, flags: (begins ? 2 : 0) | (ends ? 1 : 0), big(sequence) + [UInt8](repeating: 0, count: 8) + payload)
    }

    static func frame(_ chunks: [UInt8], port: UInt16 = 21064, network: UInt8 = 0, tag: UInt32 = 7) -> [UInt8] {
        let sctp: [UInt8] = [0x90, 0, UInt8(port >> 8), UInt8(port & 255)] + big(tag) + big(0) + chunks
        let length = sctp.count + 20
        let addresses: [UInt8] = [10, 0, network, 1, 10, 0, network, 2]
        return [0x45, 0, UInt8(length >> 8), UInt8(length & 255), 0, 1, 0, 0, 64, 132, 0, 0] + addresses + sctp
    }

    /// Random records in random messages, fragments and packets: shuffled, partly repeated, on two networks, with
    /// numbers that wrap.
    static func conversation(_ generator: inout SplitMix) -> [[UInt8]] {
        var chunks: [[UInt8]] = []
        var sequence = UInt32.max - UInt32(generator.next(below: 30))
        var locks = Array(UInt8(1)...20)[...]
        while !locks.isEmpty {
            let count = 1 + generator.next(below: 3)
            var rest = locks.prefix(count).flatMap(request)[...]
            locks = locks.dropFirst(count)
            while !rest.isEmpty {
                let piece = rest.prefix(60 + generator.next(below: 200))
                chunks.append(data(piece, sequence, begins: rest.startIndex == 0, ends: piece.count == rest.count))
                rest = rest.dropFirst(piece.count)
                sequence &+= 1
            }
        }
        for _ in 0..<5 { chunks.append(chunks[generator.next(below: chunks.count)]) }
        for index in chunks.indices { chunks.swapAt(index, generator.next(below: index + 1)) }
        var frames: [[UInt8]] = []
        var rest = chunks[...]
        while !rest.isEmpty {
            let count = 1 + generator.next(below: 3)
            let acknowledgement = generator.next(below: 2) == 0 ? chunk(3, [UInt8](repeating: 0, count: 12)) : []
            frames.append(
                frame(acknowledgement + rest.prefix(count).joined(), network: UInt8(generator.next(below: 2)))
            )
            rest = rest.dropFirst(count)
        }
        return frames
    }

    @Test(arguments: 0..<40 as Range<UInt64>) func everyRecordAppearsOnce(_ seed: UInt64) {
        var generator = SplitMix(state: seed)
        var locks: [UInt64] = []
        DLMStreamTests.source(Self.conversation(&generator)).dissect { packet in
            #expect(packet.problems.isEmpty && packet.tree.firstUnaccountedByte() == nil)
            for node in packet.tree.nodes where "\(node.name)" == "lkid" {
                if case .field(.unsigned(let lock)) = node.kind { locks.append(lock) }
            }
        }
        #expect(locks.sorted() == Array(1...20))
    }

    /// Every parsable packet round-trips, and every packet can be rendered.
    @Test(arguments: 0..<20 as Range<UInt64>) func damagedPackets(_ seed: UInt64) throws {
        var generator = SplitMix(state: seed)
        var frames = Self.conversation(&generator)
        for index in frames.indices {
            for _ in 0..<3 {
                frames[index][20 + generator.next(below: min(60, frames[index].count - 20))] = UInt8(
                    generator.next(below: 256)
                )
            }
            if generator.next(below: 5) == 0 {
                frames[index].removeLast(generator.next(below: frames[index].count - 20))
            }
            let bytes = Array(frames[index][20...])
            guard var packet = bytes.withUnsafeBytes({ try? SCTPPacket(reading: $0) }) else { continue }
            var written = [UInt8](repeating: 0xA5, count: bytes.count + 8)
            let count = try written.withUnsafeMutableBytes { buffer in
                var writer = WireWriter(buffer)
                try packet.visit(&writer)
                return writer.offset
            }
            #expect(Array(written[..<count]) == bytes)
        }
        try HostileInputTests.renderAll(DLMStreamTests.source(frames))
    }

    @Test func whatEachPacketIsCalled() throws {
        let record = Self.request(1)
        let source = DLMStreamTests.source([
            Self.frame(Self.chunk(10, [1, 2, 3]) + Self.chunk(3, [])), Self.frame(Self.data(record, 1)),
            Self.frame(Self.data(record, 1)),
            Self.frame(Self.data(record[..<50], 2, ends: false)), Self.frame(Self.data(record[..<50], 9)),
            Self.frame(Self.data([1, 2, 3], 1), port: 5405), Self.frame(Self.data(record, 1), port: 5000),
            Self.frame([0, 3, 0, 8, 0, 0, 0, 0]),
        ])
        let request = "dlm.msg-request lockspace 0x9 from 1 lkid 0x1 mode NL a"
        #expect(
            source.decoded().map { ([$0.summary] + $0.notes + $0.problems).joined(separator: "; ") }.dropLast() == [
                "other SCTP 36864→21064 COOKIE_ECHO,SACK", request, "dlm.segment 89 bytes; repeats an earlier chunk",
                "dlm.segment 50 bytes",
                "dlm.segment 50 bytes; 50 bytes of an SCTP message are not a complete DLM record",
                "other SCTP 36864→5405 DATA", request,
            ]
        )
        #expect(source.decoded().last?.problems.count == 1)
        let objects = try NDJSONTests.objects(of: source)
        #expect(objects[1]["protocols"]?.array?.compactMap(\.string) == ["raw", "ip", "sctp", "dlm"])
        // Every byte appears once: as a record, or as the chunk's value.
        let values = objects[1...3].map { $0["fields"]?["sctp.chunks"]?.array?.first?["value"] != nil }
        #expect(values == [false, true, true])
    }

    @Test func memoryIsBounded() {
        let unfinished = (0..<100).map { Self.frame(Self.data([1], UInt32(2 * $0), ends: false)) }
        #expect(DLMStreamTests.seen(unfinished).count { $0.notes == ["1 SCTP fragments discarded"] } == 100 - 64)
        let associations = (0..<300).map { Self.frame(Self.data([1], 1, ends: false), tag: UInt32($0)) }
        #expect(DLMStreamTests.seen(associations).count { !$0.notes.isEmpty } == 300 - 256)
    }
}
