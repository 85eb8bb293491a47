import Dissection
import TotemWire
import WireFormat

/// The checks of Totem and its services.
struct TotemChecks {
    private struct Token {
        var hop: UInt32
        var sequence: UInt32
        var requested: [UInt32]
    }

    /// A node has said that it leaves.
    private struct Farewell {
        var frame: Int
        var time: Int64
        var word: String
    }

    /// The latest token of each ring.
    private var tokens: [RingID: Token] = [:]
    private var ringFarewells: [UInt32: Farewell] = [:]
    private var quorum = QuorumInvariant()
    private let ledger = Ledger<TotemRequirement>()

    /// In nanoseconds. A daemon that has announced its end is gone long before.
    private static let longestFarewell: Int64 = 3_000_000_000

    mutating func finish() -> [RequirementFinding] { ledger.findings }

    mutating func record(_ packet: Dissection) {
        guard packet.dialect?.generation != nil, packet.problems.isEmpty, packet.earlierRecording == nil else { return }
        quorum.follow(packet)
        if packet.message.isEqual(to: "token") {
            checkToken(packet)
        } else if packet.message.isEqual(to: "join") {
            checkJoin(packet)
        } else if packet.message.isEqual(to: "commit-token") {
            checkCommitToken(packet)
        } else if packet.message.isEqual(to: "mcast") {
            for message in packet.payloads.messages { check(message, packet) }
        }
    }

    private func require(
        _ holds: Bool,
        _ rule: TotemRequirement,
        _ packet: Dissection,
        _ text: @autoclosure () -> String
    ) {
        ledger.require(holds, rule, of: .node(packet.node ?? 0), in: packet.frame, text())
    }

    /// Compares sequence numbers, which wrap around.
    private static func isBefore(_ one: UInt32, _ other: UInt32) -> Bool { Int32(bitPattern: one &- other) < 0 }

    // MARK: Totem

    private mutating func checkToken(_ packet: Dissection) {
        guard let ring = packet.ring else { return }
        let facts = packet.facts
        let aru = facts.allReceivedUpTo
        require(
            !Self.isBefore(facts.sequence, aru),
            .tokenFields,
            packet,
            "the token's aru \(aru) is above its seq \(facts.sequence)"
        )
        let previous = tokens[ring].flatMap { $0.hop &+ 1 == facts.tokenSequence ? $0 : nil }
        if let previous {
            require(
                !Self.isBefore(facts.sequence, previous.sequence),
                .tokenFields,
                packet,
                "the token's seq falls from \(previous.sequence) to \(facts.sequence)"
            )
        }
        for number in facts.requested {
            require(
                !Self.isBefore(facts.sequence, number),
                .tokenFields,
                packet,
                "the token asks for message \(number), although its seq is \(facts.sequence)"
            )
            // An older request can outlive the need for it, if flow control has delayed the answer.
            guard previous?.requested.contains(number) == false else { continue }
            require(
                Self.isBefore(aru, number),
                .tokenFields,
                packet,
                "the token asks for message \(number), although its aru is \(aru)"
            )
        }
        tokens[ring] = Token(hop: facts.tokenSequence, sequence: facts.sequence, requested: facts.requested)
        if let node = packet.node, let farewell = ringFarewells[node], hasStayed(node, after: farewell, packet) {
            ringFarewells[node] = nil
        }
    }

    private mutating func checkJoin(_ packet: Dissection) {
        guard let node = packet.node else { return }
        let facts = packet.facts
        // It leaves, or it has started again.
        if facts.isLeave || facts.processors.count == 1 { ringFarewells[node] = nil }
        guard !facts.isLeave else { return }
        require(facts.processors.contains(node), .joinLists, packet, "the join of node \(node) does not name that node")
    }

    private mutating func checkCommitToken(_ packet: Dissection) {
        guard let ring = packet.ring else { return }
        let facts = packet.facts
        require(
            facts.processors.contains(ring.representative),
            .representative,
            packet,
            "the representative of ring \(ring) is none of its members"
        )
        // It comes from a ring of its own, so it has started again.
        for (node, former) in zip(facts.processors, facts.formerRings)
        where facts.formerRings.count(where: { $0 == former }) == 1 {
            ringFarewells[node] = nil
        }
    }

    private mutating func check(_ message: PacketPayloads.Message, _ packet: Dissection) {
        if message.kind == .voteQuorumReconfigure { quorum.noteReconfiguration(in: packet) }
        guard message.kind == .voteQuorumNodeInfo, message.generation >= .corosync2 else { return }
        var info: VoteQuorumNodeInfo?
        packet.payloads.withBytes(of: message) {
            info = try? VoteQuorumNodeInfo(reading: $0, byteOrder: message.byteOrder)
        }
        guard let info, info.nodeid == message.sender else { return }
        if let complaint = quorum.contradiction(in: info, of: packet) { require(false, .quorate, packet, complaint) }
        guard VoteQuorumFlags(rawValue: info.flags).contains(.leaving), ringFarewells[message.sender] == nil else {
            return
        }
        ringFarewells[message.sender] = Farewell(frame: packet.frame, time: packet.time, word: "LEAVING")
    }

    /// `packet` shows that the node is still a member. Returns whether that is a violation.
    private mutating func hasStayed(_ node: UInt32, after farewell: Farewell, _ packet: Dissection) -> Bool {
        let isLate = packet.time &- farewell.time > Self.longestFarewell
        require(
            !isLate,
            .leaving,
            packet,
            "node \(node) is still a member, but said \(farewell.word) in frame \(farewell.frame)"
        )
        return isLate
    }
}
