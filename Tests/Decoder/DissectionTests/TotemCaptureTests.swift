import Captures
import Dissection
import TestSupport
import Testing
import WireFormat

/// Every recording of Totem, of every generation, plain and encrypted, decoded whole.
@Suite struct TotemCaptureTests {
    private static let totemMessages: Set<String> = [
        "token", "mcast", "merge-detect", "join", "commit-token", "hold-cancel", "ring-test-active",
        "ring-test-activate",
    ]
    private static let knetMessages: Set<String> = ["data", "ping", "pong", "pmtud", "pmtud-reply"]
    private static let ringless: Set<String> = knetMessages.union(["join", "ring-test-active", "ring-test-activate"])
    /// Other packets in the captures: IGMP, ARP, ICMP, and fragments that complete no datagram.
    private static let others: Set<String> = ["other", "arp", "icmp", "fragment"]

    @Test func thereAreRecordingsOfEveryDialect() {
        #expect(TotemCapture.all.count == 175)
        let dialects = Set(TotemCapture.all.map { $0.dialect(of: nil) })
        #expect(dialects == [.totem2005, .openais080, .corosync1, .corosync2, .corosync3])
    }

    @Test(.slow, arguments: TotemCapture.all)
    func everyPacketIsWhatTheRecordingSays(_ capture: TotemCapture) throws {
        var counts: [String: Int] = [:]
        var carried: [String: Int] = [:]
        var frames = 0
        var failure: String?
        func check(_ condition: Bool, _ what: @autoclosure () -> String) {
            if !condition, failure == nil { failure = what() }
        }
        try capture.source().dissect { packet in
            frames += 1
            let message = packet.message.description
            counts[message, default: 0] += 1
            for message in packet.carries {
                carried[TotemCapture.countedName(message.message.description), default: 0] += 1
            }
            check(packet.problems.isEmpty, "frame \(packet.frame): \(packet.problems.strings)")
            guard Self.totemMessages.contains(message) || capture.isKnet && Self.knetMessages.contains(message) else {
                check(Self.others.contains(message) && packet.dialect == nil, "frame \(packet.frame) is \(message)")
                return
            }
            let source = packet.content.sourceEndpoint?.description
            let dialect = capture.dialect(of: source)
            check(packet.dialect == dialect, "frame \(packet.frame) is \(String(describing: packet.dialect))")
            let isAmbiguous = capture.isAmbiguous && !message.hasPrefix("ring-test")
            let others: [Dialect] = isAmbiguous ? [dialect == .corosync1 ? .openais080 : .corosync1] : []
            check(Array(packet.alternatives) == others, "frame \(packet.frame)")
            var protocols = packet.upperProtocols.map(\.description)
            if capture.hasEnvelope, !protocols.isEmpty {
                check(protocols.removeFirst() == "security", "frame \(packet.frame)")
            }
            if capture.isKnet, !protocols.isEmpty { check(protocols.removeFirst() == "knet", "frame \(packet.frame)") }
            let upper =
                message == "mcast" ? ["totem", "totempg"] : Self.totemMessages.contains(message) ? ["totem"] : []
            check(protocols == upper, "frame \(packet.frame): \(protocols)")
            check(packet.node != nil && packet.recognition != nil, "frame \(packet.frame)")
            check((packet.ring == nil) == Self.ringless.contains(message), "frame \(packet.frame)")
            check(
                (packet.envelope?.keyName != nil) == (capture.isProtected || dialect == .totem2005),
                "frame \(packet.frame)"
            )
        }
        #expect(failure == nil)
        // The README's counts are of first fragments, and the capture lacks parts of some messages.
        let unfinished = [
            "openais/wt-f5586a7-loss10.pcap": ("cpg.mcast", 9), "openais/wt-f5586a7-evs-burst.pcap": ("evs", 1),
        ]
        if let (message, count) = unfinished[capture.name] { carried[message, default: 0] += count }
        if let messages = try capture.recordedMessages() { #expect(carried == messages) }
        let recorded = try capture.recordedCounts()
        #expect(frames == recorded.total)
        guard var expected = recorded.counts else { return }
        counts = counts.filter { !Self.others.contains($0.key) }
        // The packets that the README counts as encrypted are ring tests.
        let tests = counts.filter { $0.key.hasPrefix("ring-test") }.values.reduce(0, +)
        #expect(tests == expected.removeValue(forKey: "encrypted") ?? 0)
        counts = counts.filter { !$0.key.hasPrefix("ring-test") }
        #expect(counts == expected.filter { !Self.others.contains($0.key) })
    }

    /// Without the key, nothing is decoded or invented, and each packet lists its possible dialects.
    @Test(.slow, arguments: TotemCapture.all.filter { $0.isProtected && !$0.name.contains("none-sha256") })
    func withoutTheKey(_ capture: TotemCapture) throws {
        var encrypted = 0
        var failure: String?
        try FrameSource(capture.name).dissect { packet in
            guard packet.content.kind == .datagram else { return }
            let dialect = capture.dialect(of: nil)
            // Only corosync 2 has a cleartext header; the other envelopes look alike.
            let isKnown =
                dialect == .corosync2
                ? packet.dialect == dialect : packet.alternatives.contains(dialect) && packet.dialect == nil
            if packet.message.description == "encrypted", packet.carries.isEmpty, packet.problems.isEmpty, isKnown {
                encrypted += 1
            } else if failure == nil {
                failure = "frame \(packet.frame) is \(packet.message), \(packet.alternatives)"
            }
        }
        #expect(failure == nil)
        #expect(encrypted > 300)
    }

    /// A corrupted packet is distinguished from one whose key is unknown.
    @Test(arguments: [
        "openais/wt-f5586a7-secauth-cpg.pcap", "openais/cman0-06267550e-idle.pcap",
        "corosync/flatiron1.4-udp-nss-small.pcap",
        "corosync/needle2.4-udpu-secauth-small.pcap",
    ])
    func aWrongDigest(_ name: String) throws {
        let capture = TotemCapture(name: name)
        var source = try capture.source()
        source.frames.removeLast(source.frames.count - 200)
        // Two packets of a conversation that is known by then.
        let changed = [180, 190]
        for index in changed { source.frames[index].bytes[source.frames[index].bytes.count / 2 + 30] ^= 0x10 }
        let frames = source.decoded()
        for (index, frame) in frames.enumerated() {
            guard changed.contains(index) else {
                #expect(frame.problems.isEmpty, "frame \(frame.frame)")
                continue
            }
            #expect(frame.message == "encrypted")
            #expect(frame.dialect == (capture.dialect(of: nil) == .totem2005 ? .openais080 : capture.dialect(of: nil)))
            #expect(frame.problems.count == 1)
            #expect(frame.problems[0].hasPrefix("bad digest: "), "\(frame.problems)")
        }
    }
}
