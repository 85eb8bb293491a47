import EngineKit
import TotemWire
import WireFormat

/// Sees to it that exactly one member of a coming ring starts its commit token.
///
/// corosync 2 elects the member with the lowest address, corosync 3 the one with the lowest node id. Where the first is upgraded and the
/// second is old, nobody takes itself for elected, and no ring forms; the other way round two do. Every relay hears every JOIN, and the
/// relay beside one of the two settles it (docs/upgrade/relay.md#representative).
struct Election: Sendable {
    /// What is to be done about a JOIN.
    enum Verdict: Sendable {
        /// Nothing.
        case passOn
        /// Two nodes would start: the one beside this relay must not reach consensus by this JOIN.
        case withholdConsensus
        /// Nobody would start: the node beside this relay is to be given this token, as if it had come round.
        case start(CommitToken<Corosync3>, from: UInt32)
    }

    /// The last JOIN of a node.
    private struct Opinion: Sendable {
        var processors: Set<UInt32>
        var failed: Set<UInt32>
        var ringSequence: UInt64
        var time: Instant

        func agrees(with other: Opinion) -> Bool { processors == other.processors && failed == other.failed }
    }

    /// How long a node's JOIN says what it thinks. Nodes that gather repeat it every 50 ms (docs/protocol/totem-ring.md#timers).
    private static let validity = Interval.milliseconds(500)
    /// How long all must have agreed before a token is started for them: one that would have started by itself has done it by then.
    private static let patience = Interval.milliseconds(30)
    /// How long to wait for the effect of a token before starting another one.
    private static let retry = Interval.milliseconds(700)
    /// How long a node is kept from consensus at a time. The other candidate's token has come by then, or never will.
    private static let restraint = Interval.milliseconds(600)

    private let node: UInt32
    private let addresses: [UInt32: IPAddress]
    private var opinions: [UInt32: Opinion] = [:]
    private var highestSequence: UInt64 = 0
    /// What all have agreed on, and since when.
    private var agreement: (opinion: Opinion, since: Instant)?
    private var lastStart: Instant?

    /// The election as the relay beside `node` sees it.
    init(beside node: UInt32, of nodes: [RelayNode]) {
        self.node = node
        addresses = Dictionary(nodes.map { ($0.id, $0.address) }, uniquingKeysWith: { first, _ in first })
    }

    /// A ring with `sequence` is being formed. A later agreement on the same members is a new one.
    mutating func noteRing(_ sequence: UInt64) { (highestSequence, agreement) = (max(highestSequence, sequence), nil) }

    /// Weighs a JOIN of `sender`; `isOld` tells which nodes run corosync 2.
    mutating func weigh(
        _ join: MemberJoin<Corosync3>,
        of sender: UInt32,
        at now: Instant,
        isOld: (UInt32) -> Bool
    ) -> Verdict {
        guard !join.isLeave else {
            opinions[sender] = nil
            return .passOn
        }
        let opinion = Opinion(
            processors: Set(join.processors.map(\.nodeID)),
            failed: Set(join.failed.map(\.nodeID)),
            ringSequence: join.ringSequence,
            time: now
        )
        opinions[sender] = opinion
        let members = opinion.processors.subtracting(opinion.failed)
        guard members.contains(node), members.allSatisfy({ addresses[$0] != nil }),
            let byAddress = members.min(by: { addresses[$0]! < addresses[$1]! }), let byID = members.min(),
            byAddress != byID, isOld(byAddress) != isOld(byID), byAddress == node || byID == node
        else { return .passOn }
        // A node answers a JOIN with its own at once. When that comes, its consensus is complete already: so it is not waited for.
        let voters = byAddress == node ? members : members.subtracting([node])
        let haveAgreed = voters.allSatisfy { voter in
            opinions[voter].map { $0.agrees(with: opinion) && now - $0.time < Self.validity } ?? false
        }
        guard haveAgreed else {
            agreement = nil
            return .passOn
        }
        if agreement.map({ !$0.opinion.agrees(with: opinion) }) ?? true { agreement = (opinion, now) }
        let age = now - (agreement?.since ?? now)
        if byID == node {
            guard !isOld(node), sender != node, age < Self.restraint else { return .passOn }
            return .withholdConsensus
        }
        guard !isOld(node), age >= Self.patience, lastStart.map({ now - $0 >= Self.retry }) ?? true else { return .passOn }
        lastStart = now
        return .start(token(for: members, from: byID), from: byID)
    }

    /// The token with which the node beside this relay begins to form a ring of `members`, as if `source` had passed it on.
    private mutating func token(for members: Set<UInt32>, from source: UInt32) -> CommitToken<Corosync3> {
        highestSequence = members.reduce(highestSequence) { max($0, opinions[$1]?.ringSequence ?? 0) } + 4
        let others = members.subtracting([node]).sorted { addresses[$0]! < addresses[$1]! }
        var token = CommitToken<Corosync3>()
        token.header.type = TotemMessageKind.commitToken.rawValue
        token.header.setSender(source)
        token.ring = RingID(representative: node, sequence: highestSequence)
        token.addresses = ([node] + others).map { Corosync3.Address($0) }
        token.entries = Array(repeating: CommitToken<Corosync3>.Entry(), count: members.count)
        return token
    }
}
