import Bridging
import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// A burst of pings that shows whether the bridge and every native legacy node hear each other.
///
/// A member that falls silent at the end of a join costs the kernels a healthy node
/// (docs/protocol/cman-membership.md#b6), and to them a proxy behind a bad link is such a member. So no proxy asks to
/// join, confirms its join or votes for another node's join until a test has passed.
struct LinkTest: Sendable {
    /// The action that waits for the result.
    enum Purpose: Sendable {
        /// A proxy asks to join a cluster whose HELLO counts so many members.
        case request(members: Int)
        /// A proxy reads the parts of this JOINCONF, which list these members.
        case confirmation(parts: [[UInt8]], source: Endpoint, arrival: Arrival, members: [CmanMember])
        /// The proxies vote for the join of a native node.
        case vote
    }

    /// The node that answered from an address, and a bit for each ping that it answered.
    private struct Answers {
        var id: UInt32
        var pings: UInt32 = 0
    }

    static let pings = 32
    /// Pings go out a few at a time, so that the answers of a large cluster fit into a socket's buffer.
    static let round = 4
    static let pause = Interval.milliseconds(4)

    /// The proxy that sends the pings.
    let tester: UInt32
    var purpose: Purpose
    var sequences: [UInt16] = []
    var isRepetition = false
    /// When the next round is due or, after the last one, when the test has failed.
    var deadline: Instant
    private var answers: [Endpoint: Answers] = [:]

    init(tester: UInt32, purpose: Purpose, at now: Instant) {
        self.tester = tester
        self.purpose = purpose
        deadline = now
    }

    /// Counts an ACK; false if it is not for a ping.
    mutating func recordAnswer(_ header: CmanHeader, from source: Endpoint, limit: Int) -> Bool {
        guard let number = sequences.firstIndex(of: header.acknowledgement) else { return false }
        guard answers[source] != nil || answers.count < limit else { return true }
        answers[source, default: Answers(id: UInt32(bitPattern: header.sourceID))].pings |= 1 << UInt32(number)
        return true
    }

    /// The pings that the node at `addresses` has answered.
    func answered(at addresses: [Endpoint]) -> UInt32 { addresses.reduce(0) { $0 | (answers[$1]?.pings ?? 0) } }

    /// Whether a vote would fail because a node has answered all pings but the first ones. A kernel that has just
    /// started keeps only its last three answers while it resolves the proxy's address.
    var deservesRepetition: Bool {
        guard case .vote = purpose, !isRepetition else { return false }
        return answers.values.contains {
            $0.pings == UInt32.max << $0.pings.trailingZeroBitCount && !suffices($0.pings)
        }
    }

    /// How many members have answered well enough.
    var reliableMembers: Int {
        Dictionary(answers.values.lazy.filter { $0.id != 0 }.map { ($0.id, $0.pings) }, uniquingKeysWith: |).values
            .count(where: suffices)
    }

    /// Whether a link that carried `pings` is good enough, and still works. A failed vote costs the proxies their
    /// membership, so it tolerates more.
    func suffices(_ pings: UInt32) -> Bool {
        let tolerated = if case .vote = purpose { 5 } else { 3 }
        return pings.nonzeroBitCount >= Self.pings - tolerated && pings >> UInt32(Self.pings - Self.round) != 0
    }
}

/// The results of the tests so far.
struct LinkVerdict: Sendable {
    /// When the last test ended.
    var tested: Instant?
    /// When the first of the tests that have failed since ended.
    var failingSince: Instant?
}

extension LegacySide {
    /// Whether a proxy may ask to join. Without a recent result, starts a test, which reopens the invitation if it
    /// passes.
    mutating func isLinkGood(for index: Int, members: Int, at now: Instant) -> Bool {
        guard linkTest == nil else { return false }
        if let tested = linkVerdict.tested, now - tested < configuration.legacy.timers.acknowledgementTimeout {
            return linkVerdict.failingSince == nil
        }
        linkTest = LinkTest(tester: proxies[index].id, purpose: .request(members: members), at: now)
        return false
    }

    /// Consumes a datagram for the proxy at `index` if it belongs to a test: an answer to a ping, or a JOINCONF that
    /// must wait for one.
    mutating func consumeForLinkTest(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        _ arrival: Arrival,
        for index: Int,
        at now: Instant
    ) -> Bool {
        let isTester = linkTest?.tester == proxies[index].id
        switch CmanPacket(shapeOf: datagram).body {
        case .ack where isTester:
            guard let header = try? CmanHeader(reading: datagram), header.cluster == clusterNumber else { return false }
            // Even a kernel that the others have dropped answers.
            if let node = UInt32(exactly: header.sourceID), self.index(of: node) == nil,
                observer.addresses[node]?.contains(source) == true
            {
                staleViews.hear(node, at: now)
            }
            let limit = 2 * configuration.legacy.timers.maxNodes
            return linkTest?.recordAnswer(header, from: source, limit: limit) ?? false
        case .joinConf where proxies[index].isAsking && isConfigured(source):
            guard let packet = try? CmanPacket(reading: datagram), packet.header.cluster == clusterNumber,
                case .joinConf(let list) = packet.body
            else { return false }
            var parts = [Array(datagram)]
            var members = list.entries.compactMap { CmanMember($0) }.filter { $0.state == .member }
            if isTester, case .confirmation(let earlier, source, _, let listed)? = linkTest?.purpose {
                guard earlier.count < configuration.legacy.timers.maxNodes else { return true }
                parts = earlier + parts
                members = listed + members
                linkTest?.purpose = .confirmation(parts: parts, source: source, arrival: arrival, members: members)
            } else {
                let purpose = LinkTest.Purpose.confirmation(
                    parts: parts,
                    source: source,
                    arrival: arrival,
                    members: members
                )
                linkTest = LinkTest(tester: proxies[index].id, purpose: purpose, at: now)
            }
            return true
        case .joinAck where isTester:
            if let packet = try? CmanPacket(reading: datagram), case .joinAck(let answer) = packet.body,
                answer.type != CmanJoinAnswer.ok.rawValue
            {
                dropConfirmation()
            }
            return false
        default: return false
        }
    }

    /// The join has been restarted or given up, so a JOINCONF that waits is out of date.
    mutating func dropConfirmation() {
        if case .confirmation? = linkTest?.purpose { linkTest = nil }
    }

    /// Starts a test for a vote that waits for one, sends the pings that are due, and acts on the result.
    mutating func advanceLinkTest(at now: Instant, into effects: inout BridgeEffects) {
        if let test = linkTest, !isStillWanted(test) { linkTest = nil }
        if linkTest == nil, let voter = proxies.indices.first(where: { proxies[$0].awaitsLinkTest }) {
            linkTest = LinkTest(tester: proxies[voter].id, purpose: .vote, at: now)
        }
        guard var test = linkTest, let index = index(of: test.tester) else { return }
        guard test.sequences.count == LinkTest.pings else {
            guard test.deadline <= now else { return }
            for _ in 0..<LinkTest.round {
                run(index, at: now, into: &effects) { test.sequences.append($0.ping(into: &$1)) }
            }
            test.deadline = now + (test.sequences.count == LinkTest.pings ? timeout(for: test.purpose) : LinkTest.pause)
            linkTest = test
            return
        }
        let objection = objection(of: test, index)
        if objection != nil, test.deservesRepetition {
            linkTest = LinkTest(tester: test.tester, purpose: test.purpose, at: now)
            linkTest?.isRepetition = true
            return
        }
        guard objection == nil || test.deadline <= now else { return }
        linkTest = nil
        finish(test, index, objection: objection, at: now, into: &effects)
    }

    /// Inside a transition, a failed test costs the kernels more time than slow answers do. Those may take as long as
    /// kernels wait for each other.
    private func timeout(for purpose: LinkTest.Purpose) -> Interval {
        let timers = configuration.legacy.timers
        if case .request = purpose { return timers.retransmit }
        return timers.acknowledgementTimeout
    }

    private func isStillWanted(_ test: LinkTest) -> Bool {
        guard let index = index(of: test.tester), proxies[index].end == nil else { return false }
        switch test.purpose {
        case .request: return proxies[index].isWaitingForHello && !proxies.contains { $0.awaitsLinkTest }
        case .confirmation: return proxies[index].isAsking
        case .vote: return proxies[index].awaitsLinkTest
        }
    }

    /// Why the test has not passed; nil if it has.
    private func objection(of test: LinkTest, _ index: Int) -> String? {
        let nodes: [CmanMember]
        switch test.purpose {
        case .request(let members):
            guard let authority else {
                let count = test.reliableMembers
                return count >= members ? nil : "only \(count) of \(members) members answer reliably"
            }
            nodes = proxies[authority].node.members.filter { $0.state == .member }
        case .confirmation(_, _, _, let members): nodes = members
        case .vote: nodes = proxies[index].node.members.filter { $0.state != .dead }
        }
        guard
            let node = nodes.first(where: {
                self.index(of: $0.id) == nil && !test.suffices(test.answered(at: $0.addresses))
            })
        else {
            return nil
        }
        return
            "node \(node.id) answered \(test.answered(at: node.addresses).nonzeroBitCount) of \(LinkTest.pings) pings"
    }

    private mutating func finish(
        _ test: LinkTest,
        _ index: Int,
        objection: String?,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        linkVerdict.tested = now
        linkVerdict.failingSince = objection == nil ? nil : linkVerdict.failingSince ?? now
        switch test.purpose {
        case .request:
            guard let objection else { return invitation.isOpen = true }
            // After a restart, members count the earlier proxies until they notice their silence. That is no reason for
            // an alarm.
            let timers = configuration.legacy.timers
            guard let since = linkVerdict.failingSince, now - since > timers.deadNode + timers.transition * 2 else {
                return
            }
            linkVerdict.failingSince = now
            proxies[index].obstacle = "\(objection); check the network between the bridge and the legacy nodes"
            run(index, at: now, into: &effects) { $0.resign(at: now, into: &$1) }
        case .confirmation(let parts, let source, let arrival, _):
            // Without CONFACK the master sends JOINCONF twice more, and then abandons the join cleanly.
            for part in parts where objection == nil {
                part.withUnsafeBytes { bytes in
                    run(index, at: now, into: &effects) {
                        $0.receive(bytes, from: source, arrival: arrival, at: now, into: &$1)
                    }
                }
            }
        case .vote:
            for voter in proxies.indices {
                run(voter, at: now, into: &effects) {
                    $0.finishLinkTest(hasPassed: objection == nil, at: now, into: &$1)
                }
            }
        }
    }
}

extension CmanMember {
    init?(_ entry: CmanNodeEntry) {
        guard let state = State(rawValue: entry.state) else { return nil }
        self.init(
            id: entry.nodeID,
            name: String(decoding: entry.name, as: UTF8.self),
            votes: entry.votes,
            expectedVotes: entry.expectedVotes,
            state: state,
            addresses: entry.addresses.map(\.endpoint)
        )
    }
}
