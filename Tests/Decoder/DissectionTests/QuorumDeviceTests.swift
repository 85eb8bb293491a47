import Captures
import Dissection
import TestSupport
import Testing

/// corosync-qdevice and corosync-qnetd 3.0.3, as recorded, and as a capture can mangle them.
@Suite struct QuorumDeviceTests {
    /// A connection between 10.0.0.1:40000 and 10.0.0.9, one segment every 300 ms.
    private struct Conversation {
        var port: UInt16 = 5403
        var source = FrameSource(linkType: .rawIP)
        var next: [UInt32] = [0xFFFF_FFF0, 7]

        mutating func send(_ payload: [UInt8] = [], flags: UInt8 = 0x18, fromClient: Bool = true) {
            func bytes(_ number: some FixedWidthInteger) -> [UInt8] {
                withUnsafeBytes(of: number.bigEndian) { Array($0) }
            }
            let side = fromClient ? 0 : 1
            let (hosts, ports): ([UInt8], [UInt16]) = ([1, 9], [40_000, port])
            let parts: [[UInt8]] = [
                [0x45, 0], bytes(UInt16(40 + payload.count)), bytes(UInt16(source.frames.count + 1)),
                [0, 0, 64, 6, 0, 0],
                [10, 0, 0, hosts[side], 10, 0, 0, hosts[1 - side]], bytes(ports[side]), bytes(ports[1 - side]),
                bytes(next[side]),
                bytes(next[1 - side]), [0x50, flags, 0, 0, 0, 0, 0, 0], payload,
            ]
            let frame = Array(parts.joined())
            source.frames.append(
                .init(time: Int64(source.frames.count) * 300_000_000, originalLength: frame.count, bytes: frame)
            )
            next[side] &+= UInt32(payload.count + (flags & 3).nonzeroBitCount)
        }
    }

    private static let preinit: [UInt8] = [0, 0, 0, 0, 0, 13, 0, 0, 0, 4, 0, 0, 0, 1, 0, 1, 0, 1, 0x61]

    private static func recorded(_ name: String) throws -> FrameSource {
        try FrameSource(path: SmallCaptures.path(name))
    }

    /// The bytes of every message.
    private static func messages(_ source: FrameSource) -> [[UInt8]] {
        var messages: [[UInt8]] = []
        source.dissect { packet in
            messages += packet.carries.map { packet.tree.withBytes(ofNode: $0.nodes.lowerBound) { Array($0) } }
        }
        return messages
    }

    /// corosync-qnetd-tool reported ACK for node 1 and NACK for node 2 after the partition.
    @Test(.slow) func votesInASplit() throws {
        let source = try Self.recorded("qdevice.pcap")
        source.dissect {
            #expect($0.problems.isEmpty && $0.notes.isEmpty && FieldCatalogueTests.catalogue.gaps(in: $0).isEmpty)
        }
        let frames = source.decoded()
        #expect(frames.allSatisfy { $0.message.hasPrefix("qdevice.") && $0.message != "qdevice.segment" })
        let initial = try #require(frames.first { $0.message == "qdevice.init" && $0.node == 2 }).summary
        #expect(
            initial.contains("node_id 2") && initial.contains("algorithm ffsplit heartbeat_interval 3200"),
            "\(initial)"
        )
        #expect(
            frames.contains {
                $0.node == 2 && $0.summary.contains("list_type membership ring 1.9") && $0.summary.contains("{1,2}")
            }
        )
        let filter = try DisplayFilter(
            "qdevice.vote-info && qdevice.option.vote == NACK",
            catalogue: FieldCatalogueTests.catalogue
        )
        var (matching, denied) = (filter, Set<String>())
        source.dissect(interest: [], selection: FieldSelection(filter.references)) {
            if matching.admits($0), let address = $0.content.destination { denied.insert("\(address)") }
        }
        #expect(denied == ["10.77.2.2"])
    }

    @Test(.slow, arguments: ["qdevice.pcap", "qdevice-tls.pcap", "relay.pcap", "pacemaker-bzip2.pcap"])
    func newProtocolsFitTheSchema(name: String) throws {
        let schema = try JSONSchema(contentsOfFile: SmallCaptures.path("../../docs/schema/decode-1.json"))
        var source = try Self.recorded(name)
        source.keys = [try RelayGreetingTests.key()]
        for object in try NDJSONTests.objects(of: source, where: { _ in true }) {
            #expect(schema.complaints(about: object) == [])
        }
    }

    /// Node 2's packets were dropped, and then qnetd was stopped.
    @Test func stateUnderTLS() throws {
        let frames = try Self.recorded("qdevice-tls.pcap").decoded()
        #expect(frames.allSatisfy { $0.problems.isEmpty })
        #expect(
            Set(frames.map(\.message)) == [
                "qdevice.tcp", "qdevice.preinit", "qdevice.preinit-reply", "qdevice.starttls", "qdevice.tls",
            ]
        )
        for text in [
            "qdevice connects", "qnetd accepts", "handshake, ", "data, ", "qnetd closes",
            "qnetd refuses the connection",
        ] {
            #expect(frames.contains { $0.summary.contains(text) }, "\(text)")
        }
        #expect(
            frames.contains {
                $0.message == "qdevice.tls" && $0.notes.contains { $0.hasPrefix("TCP retransmission, unacknowledged") }
            }
        )
    }

    @Test func aCaptureThatStartsUnderTLS() throws {
        var source = try Self.recorded("qdevice-tls.pcap")
        source.frames.removeFirst(60)
        let frames = source.decoded()
        #expect(
            Set(frames.map(\.message)) == ["qdevice.tcp", "qdevice.tls"] && frames.allSatisfy { $0.problems.isEmpty }
        )
    }

    @Test func aCopyIsNoRetransmission() {
        var conversation = Conversation()
        conversation.send(flags: 2)
        conversation.source.frames.append(conversation.source.frames[0])
        conversation.next[0] &-= 1
        conversation.send(flags: 2)
        let notes = conversation.source.decoded().map(\.notes)
        #expect(notes == [[], ["recorded twice: is frame 1"], ["TCP retransmission, unacknowledged for 600 ms"]])
    }

    @Test func anotherPortIsFollowedFromItsFirstMessage() {
        var conversation = Conversation(port: 7000)
        conversation.send([0, 8, 0, 0, 0, 0])
        conversation.send(Self.preinit)
        conversation.send([0, 5, 0, 0, 0, 6, 0, 6, 0, 2, 0, 3], fromClient: false)
        let summaries = conversation.source.decoded().map(\.summary)
        #expect(
            summaries == [
                "other 6 bytes of TCP", "qdevice.preinit seq 1 cluster_name a",
                "qdevice.server-error error tls-required",
            ]
        )
    }

    @Test func aCutSegmentCostsOnlyItsOwnMessages() {
        var conversation = Conversation()
        for _ in 0..<3 { conversation.send(Self.preinit) }
        conversation.source.frames[1].bytes.removeLast(5)
        let frames = conversation.source.decoded()
        #expect(frames.map(\.message) == ["qdevice.preinit", "qdevice.segment", "qdevice.preinit"])
        #expect(frames.map(\.problems.count) == [0, 1, 0])
    }

    /// The same messages result however TCP segments, retransmits and reorders the stream.
    @Test(arguments: 0..<20 as Range<UInt64>)
    func anySegmentation(seed: UInt64) throws {
        var random = SplitMix(state: seed)
        let messages = Self.messages(try Self.recorded("qdevice.pcap"))
        #expect(messages.count > 40)
        var conversation = Conversation()
        conversation.send(flags: 2)
        var rest = Array(messages.joined())[...]
        while !rest.isEmpty {
            let count = 1 + random.next(below: random.next(below: 2) == 0 ? 8 : 200)
            conversation.send(Array(rest.prefix(count)))
            rest = rest.dropFirst(count)
            let last = conversation.source.frames.count - 1
            if random.next(below: 5) == 0 { conversation.source.frames.append(conversation.source.frames[last]) }
            if last > 1, random.next(below: 5) == 0 { conversation.source.frames.swapAt(last, last - 1) }
        }
        #expect(Self.messages(conversation.source) == messages)
    }

    @Test(.slow, arguments: 0..<20 as Range<UInt64>)
    func changedBytes(seed: UInt64) throws {
        var random = SplitMix(state: seed)
        var source = try Self.recorded(seed.isMultiple(of: 4) ? "qdevice-tls.pcap" : "qdevice.pcap")
        for index in source.frames.indices where random.next(below: 3) == 0 {
            let count = source.frames[index].bytes.count
            source.frames[index].bytes[38 + random.next(below: count - 38)] = UInt8(
                random.next(below: random.next(below: 2) == 0 ? 26 : 256)
            )
        }
        try HostileInputTests.renderAll(source) { #expect(FieldCatalogueTests.catalogue.gaps(in: $0).isEmpty) }
    }
}
