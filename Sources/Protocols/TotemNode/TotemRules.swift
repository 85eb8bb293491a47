import TotemWire

/// What the generations of Totem do differently, beside the layout of their messages: the one place where the variants of the state machine
/// stand. They are described in docs/protocol/totem-ring.md.
///
/// What made the daemons weaker and others do not depend on is not repeated: a second initial token for every copy of the commit token
/// (openais 0.80), members of other rings in a transitional configuration (until openais 0.80), counters of an earlier recovery that go on
/// counting, recovery messages that are handed to the application (2005), and, until corosync 1, an operational ring that ends when a JOIN
/// holds the receiver to have failed: two rings that remember a third processor, which is gone, then end each other for ever (corosync's
/// commit cfbb021e).
struct TotemRules: Sendable, Hashable {
    /// How a processor that stops says so.
    enum Leave: Sendable, Hashable {
        /// Not at all: the others notice the loss of the token. A JOIN that looks like a LEAVE counts as a JOIN.
        case silent
        /// A JOIN with node id 0 in the header and in `system_from`; the latter keeps it out of the consensus.
        case namelessAddress
        /// A JOIN with node id 0 in the header.
        case namelessHeader

        /// Whether `join` is a LEAVE to a receiver.
        func isLeave<Dialect>(_ join: MemberJoin<Dialect>) -> Bool {
            switch self {
            case .silent: false
            case .namelessAddress: join.systemFrom.isLeaving
            case .namelessHeader: join.isLeave
            }
        }
    }

    /// Where a retransmitted token differs from the one that was sent, and when a token is asked for again.
    enum Patience: Sendable, Hashable {
        /// A missing message is asked for at once, up to the highest that was heard of.
        case none
        /// After `TotemTimers.missCount` visits of the token, up to the token's `seq`.
        case visits
    }

    // MARK: Start and end

    /// How a processor that stops says so (docs/protocol/totem-ring.md#leave).
    var leave: Leave
    /// A starting processor counts its stored ring number up by one (docs/protocol/totem-ring.md#start).
    var countsRingAtStart: Bool
    /// A starting processor enters GATHER when it is made and again when its interface is found to be up.
    var gathersTwiceAtStart: Bool

    // MARK: Gathering

    /// A JOIN that reaches an operational ring ends it even when it says nothing new, as that of a member that restarts quickly. openais
    /// 0.80 returned early.
    var anyJoinEndsRing: Bool
    /// An operational ring ignores a JOIN from a member that has not heard of the ring (docs/protocol/totem-ring.md#receiving-a-join).
    var ignoresOutdatedJoins: Bool
    /// Whoever sends a JOIN is believed about who failed, and not only the members of the last ring.
    var believesStrangers: Bool
    /// JOINs are ignored after a pause of the process (docs/protocol/totem-ring.md#gather).
    var flushesJoins: Bool

    // MARK: Commit token

    /// `memb_index` is the index of the one that wrote last, and each hop counts it up; otherwise of the entry to be filled.
    var indexNamesLastWriter: Bool
    /// A commit token is sent again until the ring goes on (docs/protocol/totem-ring.md#commit).
    var repeatsCommitToken: Bool
    /// The first commit token of a ring is sent when a network has its new target, and so once for each network, numbered apart
    /// (docs/protocol/totem-ring.md#commit).
    var repeatsCommitTokenPerNetwork: Bool

    // MARK: Token

    /// Tokens of a ring that is being left are still passed on while gathering (docs/protocol/totem-ring.md#token).
    var passesTokensWhileGathering: Bool
    /// What is packed goes with any token, a copy or one of another ring too.
    var packsForEveryToken: Bool
    /// A copy of the token restarts the timers of loss and retransmission.
    var copiesRestartTimers: Bool
    /// The copy of a token for the retransmit timer is taken before the sender's node id is put in, so a token that is sent again names the
    /// one before its sender; so does a commit token in its second round (docs/protocol/totem-ring.md#token).
    var repeatedTokenNamesPredecessor: Bool
    /// So a token that comes from another processor may name the receiver. It may in a ring of corosync 1 too, which takes openais 0.80 in.
    var tokenMayNameReceiver: Bool
    /// A member whose aru is stuck is declared to have failed by the others; otherwise it says so itself
    /// (docs/protocol/totem-ring.md#failure-to-receive).
    var accusesOthers: Bool
    /// When a missing message is asked for (docs/protocol/totem-ring.md#retransmission).
    var patience: Patience
    /// `fcc` and `backlog` limit what is sent; otherwise a window of 128 messages behind the last `aru` and 30 a visit do
    /// (docs/protocol/totem-ring.md#flow-control).
    var hasFlowControl: Bool
    /// What a processor sends while it is alone in its ring stays with it (docs/protocol/totem.md#a-member-alone).
    var isSilentAlone: Bool
    /// A message from another processor stops the repetition of the token (docs/protocol/totem-ring.md#token).
    var messagesStopRepetition: Bool

    // MARK: Recovery

    /// What others lack is sent again by whoever has it; otherwise only if the commit token says that somebody lacks something.
    var alwaysRecovers: Bool
    /// The outer message of recovery is a copy of the inner one's header, so that its source is the original sender
    /// (docs/protocol/totem-ring.md#recovery).
    var recoveryNamesOriginator: Bool
    /// The first token has `aru` 0 and `retrans_flg` 1, and the flag stays until nothing is on its way.
    var waitsForLowWater: Bool

    // MARK: Process groups

    /// What is sent until the services have synchronised goes out before what waited, and is put together apart from it
    /// (docs/protocol/totem-ring.md#entering-operational).
    var waitsForSynchronisation: Bool
    /// Messages begin with the names of the groups that they are for (docs/protocol/process-groups.md#groups).
    var hasGroups: Bool
    /// The rest of a message that fills no packet waits for what follows; later only if the whole piece fills none
    /// (docs/protocol/process-groups.md#sending).
    var packsRests: Bool
    /// A packet that is full is sent with the greatest length, whatever is in it (docs/protocol/process-groups.md#packet).
    var fillsPackets: Bool

    /// The rules of `generation`.
    init(_ generation: TotemGeneration) {
        let isFirst = generation == .totem2005
        leave =
            switch generation {
            case .totem2005, .openais080: .silent
            case .corosync1, .corosync2: .namelessAddress
            case .corosync3: .namelessHeader
            }
        countsRingAtStart = generation >= .corosync2
        gathersTwiceAtStart = isFirst
        anyJoinEndsRing = generation != .openais080
        ignoresOutdatedJoins = generation >= .corosync2
        believesStrangers = isFirst
        flushesJoins = generation >= .corosync1
        indexNamesLastWriter = isFirst
        repeatsCommitToken = !isFirst
        repeatsCommitTokenPerNetwork = generation == .corosync1 || generation == .corosync2
        passesTokensWhileGathering = isFirst
        packsForEveryToken = generation <= .corosync1
        copiesRestartTimers = isFirst
        repeatedTokenNamesPredecessor = generation == .openais080
        tokenMayNameReceiver = generation == .openais080 || generation == .corosync1
        accusesOthers = isFirst
        patience = isFirst ? .none : .visits
        hasFlowControl = !isFirst
        isSilentAlone = !isFirst && generation <= .corosync2
        messagesStopRepetition = isFirst
        alwaysRecovers = isFirst
        recoveryNamesOriginator = isFirst
        waitsForLowWater = isFirst
        waitsForSynchronisation = generation >= .corosync1
        hasGroups = !isFirst
        packsRests = generation <= .corosync1
        fillsPackets = generation <= .corosync1
    }
}
