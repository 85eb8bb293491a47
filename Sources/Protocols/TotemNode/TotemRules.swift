import TotemWire

/// The differences between the generations of Totem, other than message layout. This is the only place that defines the
/// variants of the state machine; docs/protocol/totem-ring.md describes them.
///
/// Defects of the daemons that other members do not depend on are not reproduced: a second initial token for every copy
/// of the commit token (openais 0.80), members of other rings in a transitional configuration (until openais 0.80),
/// counters of an earlier recovery that go on counting, recovery messages that are delivered to the application (2005),
/// and, until corosync 1, an operational ring that ends when a JOIN lists the receiver as failed. With the last, two
/// rings that remember a third, departed processor end each other for ever (corosync's commit cfbb021e).
struct TotemRules: Sendable, Hashable {
    /// How a stopping processor announces its departure.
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

    /// When the retransmission of a missing message is requested.
    enum RequestDelay: Sendable, Hashable {
        /// A missing message is asked for at once, up to the highest that was heard of.
        case none
        /// After `TotemTimers.missCount` visits of the token, up to the token's `seq`.
        case visits
    }

    // MARK: Startup and shutdown

    /// How a stopping processor announces its departure (docs/protocol/totem-ring.md#leave).
    var leave: Leave
    /// A starting processor counts its stored ring number up by one (docs/protocol/totem-ring.md#start).
    var countsRingAtStart: Bool
    /// A starting processor enters GATHER when it is made and again when its interface is found to be up.
    var gathersTwiceAtStart: Bool

    // MARK: Gathering

    /// A JOIN that reaches an operational ring ends it even if it has no news, like that of a member that restarts
    /// quickly. openais 0.80 returned early.
    var anyJoinEndsRing: Bool
    /// An operational ring ignores a JOIN from a member that has not heard of the ring
    /// (docs/protocol/totem-ring.md#receiving-a-join).
    var ignoresOutdatedJoins: Bool
    /// The fail list of any JOIN is trusted, not only those from members of the last ring.
    var trustsNonMembers: Bool
    /// JOINs are ignored after a pause of the process (docs/protocol/totem-ring.md#gather).
    var flushesJoins: Bool

    // MARK: Commit token

    /// `memb_index` is the index of the last writer, and each hop increments it. Otherwise it is that of the entry to
    /// be filled.
    var indexNamesLastWriter: Bool
    /// A commit token is retransmitted until the ring makes progress (docs/protocol/totem-ring.md#commit).
    var repeatsCommitToken: Bool
    /// The first commit token of a ring is sent when a network has its new target, and so once for each network,
    /// numbered apart (docs/protocol/totem-ring.md#commit).
    var repeatsCommitTokenPerNetwork: Bool

    // MARK: Token

    /// Tokens of a ring that is being left are still passed on while gathering (docs/protocol/totem-ring.md#token).
    var passesTokensWhileGathering: Bool
    /// Any token flushes the packed messages, even a duplicate or one of another ring.
    var packsForEveryToken: Bool
    /// A copy of the token restarts the timers of loss and retransmission.
    var copiesRestartTimers: Bool
    /// The copy of a token for the retransmit timer is taken before the sender's node id is put in, so a token that is
    /// sent again names the one before its sender; so does a commit token in its second round
    /// (docs/protocol/totem-ring.md#token).
    var repeatedTokenNamesPredecessor: Bool
    /// A token from another processor may therefore name the receiver. This also applies in a corosync 1 ring, which
    /// admits openais 0.80.
    var tokenMayNameReceiver: Bool
    /// The other members declare a member failed whose aru is stuck. Otherwise it declares so itself
    /// (docs/protocol/totem-ring.md#failure-to-receive).
    var accusesOthers: Bool
    /// When a missing message is asked for (docs/protocol/totem-ring.md#retransmission).
    var requestDelay: RequestDelay
    /// `fcc` and `backlog` limit what is sent; otherwise a window of 128 messages behind the last `aru` and 30 a visit
    /// do (docs/protocol/totem-ring.md#flow-control).
    var hasFlowControl: Bool
    /// A processor that is alone in its ring does not transmit its messages (docs/protocol/totem.md#singleton-rings).
    var isSilentAlone: Bool
    /// A message from another processor stops the repetition of the token (docs/protocol/totem-ring.md#token).
    var messagesStopRepetition: Bool

    // MARK: Recovery

    /// Every member retransmits the messages that others may lack. Otherwise it does so only if the commit token shows
    /// that a member lacks some.
    var alwaysRecovers: Bool
    /// The outer message of recovery is a copy of the inner one's header, so that its source is the original sender
    /// (docs/protocol/totem-ring.md#recovery).
    var recoveryNamesOriginator: Bool
    /// The first token has `aru` 0 and `retrans_flg` 1, and the flag stays until nothing is on its way.
    var waitsForLowWater: Bool

    // MARK: Process groups

    /// Messages sent before the services have synchronised go ahead of those queued earlier, and are reassembled
    /// separately (docs/protocol/totem-ring.md#entering-operational).
    var waitsForSynchronisation: Bool
    /// Messages begin with the names of the groups that they are for (docs/protocol/process-groups.md#groups).
    var hasGroups: Bool
    /// The remainder of a message that does not fill a packet waits for later messages. Later generations wait only if
    /// the whole piece does not fill one (docs/protocol/process-groups.md#sending).
    var packsRests: Bool
    /// A packet that is full is sent with the greatest length, whatever is in it
    /// (docs/protocol/process-groups.md#packet).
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
        trustsNonMembers = isFirst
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
        requestDelay = isFirst ? .none : .visits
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
