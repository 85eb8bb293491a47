import Dissection
import TestSupport
import Testing
import TotemSecurity
import TotemWire

/// Reassembly of totempg fragments when packets are lost, duplicated or reordered, or the capture starts late.
@Suite struct AssemblyTests {
    /// Identifies a message regardless of its frame.
    struct Identity: Hashable {
        var message: String
        var sender: UInt32
        var bytes: [UInt8]

        init(_ delivered: Delivered) {
            message = delivered.message
            sender = delivered.sender
            bytes = delivered.bytes
        }
    }

    static let names = [
        "corosync/3.1.7-udpu-large.pcap", "corosync/3.1.7-udp-cpg.pcap", "corosync/3.1.7-udp-recovery.pcap",
        "corosync/3.1.7-udp-loss.pcap",
    ]

    static func identities(_ frames: [DecodedFrame]) -> [Identity: Int] {
        frames.flatMap(\.carries).reduce(into: [:]) { $0[Identity($1), default: 0] += 1 }
    }

    @Test(.slow, arguments: names)
    func packetsThatOvertakeEachOther(name: String) throws {
        let source = try FrameSource(name)
        let expected = Self.identities(source.decoded())
        for seed in 1...8 as ClosedRange<UInt64> {
            var generator = SplitMix(state: seed)
            var shuffled = source
            // Every packet may be overtaken by the next twenty.
            for index in shuffled.frames.indices.dropLast() {
                let other = min(shuffled.frames.count - 1, index + generator.next(below: 20))
                shuffled.frames.swapAt(index, other)
            }
            #expect(Self.identities(shuffled.decoded()) == expected, "seed \(seed)")
        }
    }

    @Test(.slow, arguments: names)
    func packetsThatComeTwice(name: String) throws {
        let source = try FrameSource(name)
        let expected = Self.identities(source.decoded())
        // Captured twice, or retransmitted as a separate packet with its own IPv4 identification.
        for isSentAgain in [false, true] {
            var doubled = source
            doubled.frames = source.frames.flatMap { frame in
                var second = frame
                if isSentAgain, frame.bytes[12..<14].elementsEqual([8, 0]) { second.bytes[18] ^= 0x55 }
                return [frame, second]
            }
            let frames = doubled.decoded()
            #expect(Self.identities(frames) == expected)
            for (index, frame) in frames.enumerated() where index % 2 == 1 && frame.message == "mcast" {
                #expect(frame.carries.isEmpty)
                let note = isSentAgain ? "repeats frame " : "recorded twice: is frame "
                #expect(frame.notes.contains { $0.contains(note) }, "frame \(frame.frame): \(frame.notes)")
            }
        }
    }

    /// Missing packets cause missing messages, but never invented ones.
    @Test(.slow, arguments: names)
    func lostPackets(name: String) throws {
        let source = try FrameSource(name)
        let expected = Self.identities(source.decoded())
        for seed in 1...8 as ClosedRange<UInt64> {
            var generator = SplitMix(state: seed)
            var thinned = source
            thinned.frames.removeAll { _ in generator.next(below: 5) == 0 }
            let found = Self.identities(thinned.decoded())
            for (identity, count) in found {
                #expect(count <= expected[identity] ?? 0, "seed \(seed): \(identity.message)")
            }
            // Whole messages never wait for packets that are missing.
            #expect(found.count * 2 > expected.count, "seed \(seed)")
        }
    }

    @Test(.slow, arguments: names)
    func lateStart(name: String) throws {
        let source = try FrameSource(name)
        let expected = Self.identities(source.decoded())
        for start in stride(from: 0, to: source.frames.count, by: max(1, source.frames.count / 12)) {
            var rest = source
            rest.frames.removeFirst(start)
            let found = Self.identities(rest.decoded())
            for (identity, count) in found { #expect(count <= expected[identity] ?? 0, "from frame \(start)") }
        }
    }

    /// Node 3 begins a message in frame 1 and another in frame 3, on different rings. The rest of the first is not in
    /// the capture, and that of the second is in the last frame, on a third ring.
    @Test(arguments: [true, false])
    func aFragmentContinuesOnlyItsSendersLatestMessage(hasLatest: Bool) throws {
        var source = try FrameSource(path: SmallCaptures.path("stale-fragment.pcap.gz"))
        source.keys = [try SecurityKeyFile.load(path: SmallCaptures.path("stale-fragment.key")).key]
        if !hasLatest { source.frames.remove(at: 2) }
        let last = try #require(source.decoded().last)
        #expect(last.carries.map(\.multicast?.msglen) == (hasLatest ? [1200] : []))
    }

    /// A message of 100,000 bytes appears once, in the frame that brings its last byte (captures/corosync/README.md,
    /// udpu-large).
    @Test func aMessageOverManyPacketsAppearsOnce() throws {
        let frames = try FrameSource("corosync/3.1.7-udpu-large.pcap").decoded()
        let large = frames.flatMap(\.carries).filter { $0.multicast?.msglen == 100_000 }
        #expect(large.count == 1)
        let last = try #require(large.first)
        #expect(frames[last.frame - 1].ring == last.order.ring)
        #expect(frames[last.frame - 1].summary.contains(" seq \(last.order.sequence) "))
    }
}
