import CmanWire
import Dissection
import TestSupport
import Testing
import WireFormat

/// The messages of dlm_controld in `Tests/Captures/dlm-controld.pcap`.
@Suite struct DLMControlTests {
    static let path = SmallCaptures.path("dlm-controld.pcap")
    /// Bytes of a frame before the message: Ethernet, IP, UDP, mcast, totempg, group and CPG headers.
    static let start = 42 + 55 + 5 + 184

    @Test func whatItSays() throws {
        var notes: [String] = []
        try SmallCaptures.dissect([Self.path]) { packet in
            #expect(packet.problems.isEmpty && DisplayFilterTests.catalogue.gaps(in: packet).isEmpty)
            notes += packet.notes.strings.filter { $0.hasPrefix("dlm_controld: ") }.map { String($0.dropFirst(14)) }
        }
        let run = "5f0c1e52-7d0e-4b8a-9a3c-0d6f1c2b7e41"
        #expect(
            notes == [
                "protocol max 3.1.1 run 3.1.1", "start 2:6 members {1,2} joined 0 removed 1 failed 1 HAVEPLOCK",
                "plocks_done 1:4 members {1,2} joined 0 removed 1 failed 1 HAVEPLOCK", "fence_result node 3 result 0",
                "fence_clear node 3 result 0 CLEAR_STARTUP,CLEAR_FIPU",
                "plock inode 66051 node 2 pid 4711 lock 0-4095 exclusive",
                "plock_own inode 66051 node 2", "plocks_data inode 66051 locks 2",
                "run_request \(run) lvm lvchange --refresh vg/lv",
                "run_reply \(run) result 5", "type 40",
            ]
        )
    }

    @Test func otherGroupsAreLeftAlone() {
        func isGroup(_ name: String) -> Bool { Array(name.utf8).withUnsafeBytes(DLMControlMessage.isGroup) }
        #expect(isGroup("dlm:controld") && isGroup("dlm:controld\0\0") && isGroup("dlm:ls:shared"))
        #expect(!isGroup("dlm:controld2") && !isGroup("dlm") && !isGroup("gfs:controld") && !isGroup(""))
    }

    /// A mutated or truncated message is either rejected or round-trips, and its packet can be rendered.
    @Test(.slow, arguments: 0..<30 as Range<UInt64>) func damagedMessages(_ seed: UInt64) throws {
        var generator = SplitMix(state: seed)
        var source = try FrameSource(path: Self.path)
        var readable = 0
        for index in source.frames.indices {
            let length = source.frames[index].bytes.count - Self.start
            for _ in 0..<generator.next(below: 4) {
                let value = generator.next(below: generator.next(below: 2) == 0 ? 20 : 256)
                source.frames[index].bytes[Self.start + generator.next(below: min(length, 80))] = UInt8(value)
            }
            let cut = generator.next(below: 4) == 0 ? generator.next(below: length) : 0
            let bytes = Array(source.frames[index].bytes[Self.start...].dropLast(cut))
            guard var message = bytes.withUnsafeBytes({ try? DLMControlMessage(reading: $0) }) else { continue }
            readable += 1
            var written = [UInt8](repeating: 0xA5, count: bytes.count + 8)
            let count = try written.withUnsafeMutableBytes { buffer in
                var writer = WireWriter(buffer)
                try message.visit(&writer)
                return writer.offset
            }
            #expect(Array(written[..<count]) + bytes[message.rest.range] == bytes)
        }
        #expect(readable > 0)
        try HostileInputTests.renderAll(source)
    }
}
