import CmanWire
import Dissection
import TotemWire
import WireFormat

/// Holds packets against what every run of their protocol obeys (docs/reference/fixtures.md#invariants). It finds
/// fields that keep their place and range, but have changed their meaning.
struct InvariantCheck {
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
    /// By node id, for Totem and for kernel cman.
    private var ringFarewells: [UInt32: Farewell] = [:]
    private var cmanFarewells: [UInt32: Farewell] = [:]
    private var quorum = QuorumInvariant()
    private var checked = 0
    private var violations = 0
    private var first: String?

    /// In nanoseconds. A daemon that has announced its end is gone long before.
    private static let longestFarewell: Int64 = 3_000_000_000

    /// Nil if no packet has any invariant.
    var outcome: CheckOutcome? {
        if let first { return .failed(first + (violations > 1 ? " (and \(violations - 1) more)" : "")) }
        return checked > 0 ? .passed("\(checked) packets") : nil
    }

    mutating func record(_ packet: Dissection) {
        guard packet.dialect != nil, packet.problems.isEmpty, packet.earlierRecording == nil else { return }
        quorum.follow(packet)
        if let cman = packet.facts.cman {
            check(cman, packet)
        } else if packet.message.isEqual(to: "token") {
            checkToken(packet)
        } else if packet.message.isEqual(to: "join") {
            checkJoin(packet)
        } else if packet.message.isEqual(to: "commit-token") {
            checkCommitToken(packet)
        } else if packet.message.isEqual(to: "mcast") {
            for message in packet.payloads.messages { check(message, packet) }
        } else {
            return
        }
        checked += 1
    }

    private mutating func require(_ holds: Bool, _ packet: Dissection, _ complaint: @autoclosure () -> String) {
        guard !holds else { return }
        violations += 1
        if first == nil { first = "frame \(packet.frame): \(complaint())" }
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
            packet,
            "the token's aru \(aru) is above its seq \(facts.sequence)"
        )
        let previous = tokens[ring].flatMap { $0.hop &+ 1 == facts.tokenSequence ? $0 : nil }
        if let previous {
            require(
                !Self.isBefore(facts.sequence, previous.sequence),
                packet,
                "the token's seq falls from \(previous.sequence) to \(facts.sequence)"
            )
        }
        for number in facts.requested {
            require(
                !Self.isBefore(facts.sequence, number),
                packet,
                "the token asks for message \(number), although its seq is \(facts.sequence)"
            )
            // An older request can outlive the need for it, if flow control has delayed the answer.
            guard previous?.requested.contains(number) == false else { continue }
            require(
                Self.isBefore(aru, number),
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
        require(facts.processors.contains(node), packet, "the join of node \(node) does not name that node")
    }

    private mutating func checkCommitToken(_ packet: Dissection) {
        guard let ring = packet.ring else { return }
        let facts = packet.facts
        require(
            facts.processors.contains(ring.representative),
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
        if let complaint = quorum.contradiction(in: info, of: packet) { require(false, packet, complaint) }
        guard VoteQuorumFlags(rawValue: info.flags).contains(.leaving), ringFarewells[message.sender] == nil else {
            return
        }
        ringFarewells[message.sender] = Farewell(frame: packet.frame, time: packet.time, word: "LEAVING")
    }

    /// `packet` shows that the node is still a member. Returns whether that is a violation.
    private mutating func hasStayed(_ node: UInt32, after farewell: Farewell, _ packet: Dissection) -> Bool {
        let isLate = packet.time &- farewell.time > Self.longestFarewell
        require(!isLate, packet, "node \(node) is still a member, but said \(farewell.word) in frame \(farewell.frame)")
        return isLate
    }

    // MARK: Kernel cman

    private mutating func check(_ cman: CmanPacket, _ packet: Dissection) {
        let node = UInt32(bitPattern: cman.header.sourceID)
        switch cman.body {
        case .leave where node != 0:
            cmanFarewells[node] = Farewell(frame: packet.frame, time: packet.time, word: "LEAVE")
        // A node without an id is starting, and could be any of them.
        case .joinReq, .newCluster: if node == 0 { cmanFarewells.removeAll() }
        case .endTrans(let end):
            cmanFarewells[end.newNodeID] = nil
            // With two_node, one of two votes is enough.
            require(
                end.quorum > end.totalVotes / 2 || end.totalVotes <= 2,
                packet,
                "ENDTRANS sets a quorum of \(end.quorum), which is no majority of its \(end.totalVotes) votes"
            )
        case .hello:
            if let farewell = cmanFarewells[node], hasStayed(node, after: farewell, packet) {
                cmanFarewells[node] = nil
            }
        default: break
        }
    }
}
