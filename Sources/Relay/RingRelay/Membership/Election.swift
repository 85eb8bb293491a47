import EngineKit
import TotemWire
import WireFormat

/// Ensures that exactly one member of a forming ring originates its commit token.
///
/// corosync 2 elects the member with the lowest address, corosync 3 the one with the lowest node id. If the first is
/// upgraded and the second is old, no node considers itself elected, and no ring forms; in the opposite case two do.
/// Every relay sees every JOIN, and the relay on one of the two nodes resolves the conflict
/// (docs/internals/relay-design.md#representative).
struct Election: Sendable {
    /// How to handle a JOIN.
    enum Verdict: Sendable {
        /// Forward it unchanged.
        case passOn
        /// Two nodes would originate a token, so the local daemon must not reach consensus through this JOIN.
        case withholdConsensus
        /// No node would originate a token, so inject this one into the local daemon, as if it had come round.
        case start(CommitToken<Corosync3>, from: UInt32)
    }

    /// The last JOIN of a node.
    private struct Proposal: Sendable {
        var processors: Set<UInt32>
        var failed: Set<UInt32>
        var ringSequence: UInt64
        var time: Instant

        func agrees(with other: Proposal) -> Bool { processors == other.processors && failed == other.failed }
    }

    /// How long a node's JOIN stays valid. Nodes in GATHER repeat it every 50 ms (docs/protocol/totem-ring.md#timers).
    private static let validity = Interval.milliseconds(500)
    /// How long consensus must last before a token is injected. A node that considers itself elected has sent its own
    /// by then.
    private static let consensusSettleTime = Interval.milliseconds(30)
    /// How long to wait for the effect of a token before starting another one.
    private static let retry = Interval.milliseconds(700)
    /// The longest time for which consensus is withheld. The other candidate's token has arrived by then, or never
    /// will.
    private static let withholdingTimeout = Interval.milliseconds(600)

    private let node: UInt32
    private let addresses: [UInt32: IPAddress]
    private var proposals: [UInt32: Proposal] = [:]
    private var highestSequence: UInt64 = 0
    /// The current consensus, and when it was reached.
    private var agreement: (proposal: Proposal, since: Instant)?
    private var lastStart: Instant?

    /// The election as the relay on `node` sees it.
    init(beside node: UInt32, of nodes: [RelayNode]) {
        self.node = node
        addresses = Dictionary(nodes.map { ($0.id, $0.address) }, uniquingKeysWith: { first, _ in first })
    }

    /// A ring with `sequence` is being formed. A later agreement on the same members is a new one.
    mutating func noteRing(_ sequence: UInt64) {
        highestSequence = max(highestSequence, sequence)
        agreement = nil
    }

    /// Evaluates a JOIN from `sender`. `isOld` returns whether a node runs corosync 2.
    mutating func evaluate(
        _ join: MemberJoin<Corosync3>,
        of sender: UInt32,
        at now: Instant,
        isOld: (UInt32) -> Bool
    ) -> Verdict {
        guard !join.isLeave else {
            proposals[sender] = nil
            return .passOn
        }
        let proposal = Proposal(
            processors: Set(join.processors.map(\.nodeID)),
            failed: Set(join.failed.map(\.nodeID)),
            ringSequence: join.ringSequence,
            time: now
        )
        proposals[sender] = proposal
        let members = proposal.processors.subtracting(proposal.failed)
        guard members.contains(node), members.allSatisfy({ addresses[$0] != nil }),
            let byAddress = members.min(by: { addresses[$0]! < addresses[$1]! }), let byID = members.min(),
            byAddress != byID, isOld(byAddress) != isOld(byID), byAddress == node || byID == node
        else { return .passOn }
        // A node answers a JOIN with its own at once, and by then has already reached consensus. So do not wait for
        // that answer.
        let voters = byAddress == node ? members : members.subtracting([node])
        let haveAgreed = voters.allSatisfy { voter in
            proposals[voter].map { $0.agrees(with: proposal) && now - $0.time < Self.validity } ?? false
        }
        guard haveAgreed else {
            agreement = nil
            return .passOn
        }
        if agreement.map({ !$0.proposal.agrees(with: proposal) }) ?? true { agreement = (proposal, now) }
        let age = now - (agreement?.since ?? now)
        if byID == node {
            guard !isOld(node), sender != node, age < Self.withholdingTimeout else { return .passOn }
            return .withholdConsensus
        }
        guard !isOld(node), age >= Self.consensusSettleTime, lastStart.map({ now - $0 >= Self.retry }) ?? true else {
            return .passOn
        }
        lastStart = now
        return .start(token(for: members, from: byID), from: byID)
    }

    /// The commit token that makes the local daemon form a ring of `members`, as if `source` had forwarded it.
    private mutating func token(for members: Set<UInt32>, from source: UInt32) -> CommitToken<Corosync3> {
        highestSequence = members.reduce(highestSequence) { max($0, proposals[$1]?.ringSequence ?? 0) } + 4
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
