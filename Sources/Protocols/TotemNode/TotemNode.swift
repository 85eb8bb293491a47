import EngineKit
import TotemWire
import WireFormat

/// One processor of the Totem single ring protocol, with process groups on top, as the generation of `Dialect` runs it
/// (docs/protocol/totem-ring.md, which also gives the source locations of the functions that the comments name).
/// `TotemRules` holds the generations' differences in behaviour, and `Dialect` those in layout.
///
/// Copies of the processor's own JOINs and hold cancels, and tokens that it passes to itself when it is alone in its
/// ring, are handled internally; nothing that a processor sends may be passed back to it.
public struct TotemNode<Dialect: TotemDialect>: NodeEngine {
    public typealias Destination = TotemDestination
    public typealias Event = TotemEvent

    public typealias Output = TotemEffects

    public private(set) var configuration: TotemConfiguration

    /// State of the membership machine.
    public internal(set) var state: TotemState = .idle

    public internal(set) var counters = TotemCounters()

    /// Token rotation times, between consecutive accepted tokens of one ring, including the time for which an idle ring
    /// holds the token.
    package internal(set) var rotations = DurationHistogram()

    /// Whether it keeps up with the ring's messages.
    package internal(set) var progress = DeliveryProgress()

    /// Members of the last regular configuration, in the order of the ring; empty before the first.
    public internal(set) var members: [UInt32] = []

    /// The ring whose commit token this processor saw last. While `state` is operational it is the ring of `members`.
    public var ring: TotemRingID { TotemRingID(ringID) }

    /// The ring from which each member of `ring` came, according to the commit token.
    package var formerRings: [UInt32: TotemRingID] {
        Dictionary(zip(newMembers, commitToken.entries.map { TotemRingID($0.ring) })) { first, _ in first }
    }

    /// Whether the services have not yet synchronised in this ring. Messages sent now go ahead of those queued earlier.
    public var isWaitingForSynchronisation: Bool { awaitsTransAck }

    /// Whether messages of this processor wait for the token.
    public var hasWaitingMessages: Bool { backlog > 0 || !packer.isEmpty }

    /// Whether delivery pauses after each packet until the services have synchronised. The daemons synchronise at a
    /// specific position in the total order, which determines the reassembly set of each packet
    /// (docs/protocol/process-groups.md#reassembly). The caller that runs the services must call
    /// `completeSynchronisation` at that position.
    public var pausesWhileSynchronising = false

    /// Whether delivery is paused until `resumeDelivery`.
    var isDeliveryPaused = false

    /// The behaviour specific to this generation.
    let rules: TotemRules

    // Identity and rings.
    var identities: Identities<Dialect>
    var ringID: Dialect.Ring
    /// The last ring that was operational (my_old_ring_id).
    var oldRingID = Dialect.Ring()
    /// The highest ring sequence number used or heard of (token_ring_id_seq).
    var highestRingSequence: UInt64

    // Membership.
    var gathering = Gathering()
    /// The processors on this host, this one included, if they share a link (SharedLinkGather.swift).
    package var companions: [UInt32]?
    /// Members of the ring that is being formed (my_new_memb_list).
    var newMembers: [UInt32] = []
    /// Those of them that come from this processor's old ring (my_trans_memb_list).
    var transitionalMembers: [UInt32] = []
    /// Senders whose messages are delivered in the transitional configuration (my_deliver_memb_list).
    var deliverableMembers: [UInt32] = []
    var commitToken = Commit()

    // The token.
    var token = Token()
    var passing = TokenPassing()
    var flow = FlowControl()
    var recovery = RecoveryProgress()

    // Messages.
    var received = ReceivedRange()
    var oldRingState = OldRingState()
    var packets: PacketStore
    var regularQueue: SortQueue
    var recoveryQueue: SortQueue
    var outgoing: PacketQueue
    /// Messages sent between a new ring and the end of synchronisation (new_message_queue_trans).
    var transitionalOutgoing: PacketQueue
    /// Messages of the old ring that are sent again in recovery (retrans_message_queue).
    var recoveryOutgoing = PacketQueue(limit: SortQueue.windowSize)
    /// Counts this processor's messages (global_seqno).
    package var messageCounter: Int32 = 0
    var awaitsTransAck: Bool
    var bequest = Bequest()

    // Process groups.
    var packer: Packer
    var assemblies = Assemblies(Dialect.generation)
    var groupHeaders = GroupHeaderCache()

    // Timers and deferred work.
    var deadlines = Deadlines<TotemTimer>()
    /// When the pause timer ran last.
    var pauseCheck = Instant.zero
    var ownCopies: [OwnCopy] = []
    var ownToken: [UInt8] = []

    /// Whether to reproduce defects that `TotemRules` leaves out, for replays of captured daemons. The timer of a held
    /// token keeps running when the ring is left, and then retransmits a token of the new ring
    /// (docs/protocol/totem-ring.md#gather). Until corosync 1, a ring ends when a processor of another ring lists a
    /// member as failed.
    package var repeatsWeaknesses = false

    /// When this processor hears its next hold cancel itself; for replays of recorded daemons.
    package var ownHoldCancel = OwnHoldCancel.atOnce

    /// Time that a datagram takes from a host to itself; keeps a processor that is alone from passing the token
    /// infinitely fast.
    package var loopbackDelay = Interval.microseconds(100)

    /// Bytes in front of an mcast's payload.
    let messageHeaderSize: Int
    /// The byte order in which this processor sends. Tests mix both in one ring.
    package var byteOrder = ByteOrder.host
    /// Number before the first message of a ring (SEQNO_START_MSG); tests begin close to the roll-over.
    package var messageSequenceStart: UInt32 = 0

    /// A processor that has not started. `seed` is part of every engine's interface, but with `send_join` 0, as here,
    /// Totem needs no random numbers.
    public init(configuration: TotemConfiguration, seed: UInt64 = 0) {
        self.configuration = configuration
        rules = TotemRules(Dialect.generation)
        identities = Identities(configuration)
        let first = configuration.storedRingSequence &+ (rules.countsRingAtStart ? 1 : 0)
        ringID = Dialect.ring(of: identities[configuration.nodeID], sequence: first)
        highestRingSequence = ringID.sequence
        messageHeaderSize = (try? Message().bytes(limit: 256).count) ?? 0
        packets = PacketStore(slotSize: max(2048, configuration.networkMTU + 2 * messageHeaderSize))
        regularQueue = SortQueue(head: 0)
        recoveryQueue = SortQueue(head: 0)
        outgoing = PacketQueue(limit: configuration.queueLimit)
        transitionalOutgoing = PacketQueue(limit: configuration.queueLimit)
        packer = Packer(
            packetLimit: configuration.networkMTU,
            fillsPackets: rules.fillsPackets,
            packsRests: rules.packsRests
        )
        awaitsTransAck = rules.waitsForSynchronisation
    }

    /// By how much a starting processor counts its stored ring number up; replays work back from the first JOIN.
    package static var ringsCountedAtStart: UInt64 { TotemRules(Dialect.generation).countsRingAtStart ? 1 : 0 }

    /// Sets the timer of merge detection, which in a recorded daemon ran out at this time, or did not run.
    package mutating func expectMergeDetection(at time: Instant?) { deadlines[.mergeDetect] = time }

    /// Makes the hold timer expire at `time`, as in a captured daemon, or never. Returns false if it is not running.
    package mutating func expectRelease(at time: Instant?) -> Bool {
        guard deadlines[.hold] != nil else { return false }
        deadlines[.hold] = time
        return true
    }

    /// Accepts the next token whatever its number.
    package mutating func forgetTokenNumber() { passing.tokenSequence = .max }

    /// Makes the consensus timer expire at `time`, when a captured daemon lists more failed processors than this one
    /// knows of and the timer is due by then.
    package mutating func expectConsensus(at time: Instant, failed count: Int) {
        guard state == .gather, count > gathering.failed.count, let deadline = deadlines[.consensus], deadline <= time
        else { return }
        deadlines[.consensus] = .zero
    }

    /// When the timer of merge detection runs out.
    package var mergeDetectionDeadline: Instant? { deadlines[.mergeDetect] }

    /// Adopts the identifiers of the processors in a capture, including the garbage after their addresses.
    package mutating func remember(_ names: [any TotemAddress]) {
        for case let name as Dialect.Address in names { identities.remember(name) }
        ringID = Dialect.ring(of: ownAddress, sequence: ringID.sequence)
    }

    /// Applies the nodes, addresses and timers of a changed configuration. New nodes can join from now on, and removed
    /// nodes are ignored, as in the daemons (docs/protocol/totem-services.md#reload). All other settings are unchanged.
    public mutating func reconfigure(_ new: TotemConfiguration) {
        configuration.nodes = new.nodes
        configuration.addresses = new.addresses
        configuration.timers = new.timers
        identities.update(new)
    }

    var nodeID: UInt32 { configuration.nodeID }

    /// This processor's wire identifier.
    var ownAddress: Dialect.Address { identities[nodeID] }

    /// Whether this processor is the representative of its ring, the first member in the order of the ring.
    var isRepresentative: Bool { newMembers.first == nodeID }

    /// Starts the membership protocol.
    public mutating func start(at now: Instant, into effects: inout Output) {
        guard state == .idle else { return }
        regularQueue.removeAll(newHead: messageSequenceStart, from: &packets)
        received = ReceivedRange(start: messageSequenceStart)
        oldRingState = OldRingState(allReceivedUpTo: messageSequenceStart, highSequence: messageSequenceStart)
        restartPauseCheck(at: now)
        enterGather(at: now, into: &effects)
        if rules.gathersTwiceAtStart { enterGather(at: now, into: &effects) }
        handleOwnCopies(at: now, into: &effects)
    }

    /// Sends LEAVE and stops, so that the other members form a ring without waiting for the token timeout.
    public mutating func leave(at now: Instant, into effects: inout Output) {
        guard state != .idle, state != .left else { return }
        sendLeave(into: &effects)
        deadlines.removeAll()
        ownCopies.removeAll()
        change(to: .left, into: &effects)
    }

    public var nextDeadline: Instant? { deadlines.next }

    @specialized(where Dialect == OpenAIS2005)
    @specialized(where Dialect == OpenAIS080)
    @specialized(where Dialect == Corosync1)
    @specialized(where Dialect == Corosync2)
    @specialized(where Dialect == Corosync3)
    public mutating func advance(to now: Instant, into effects: inout Output) {
        while let timer = deadlines.takeDue(at: now) {
            expire(timer, at: now, into: &effects)
            handleOwnCopies(at: now, into: &effects)
        }
    }

    @specialized(where Dialect == OpenAIS2005)
    @specialized(where Dialect == OpenAIS080)
    @specialized(where Dialect == Corosync1)
    @specialized(where Dialect == Corosync2)
    @specialized(where Dialect == Corosync3)
    public mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        arrival: Arrival,
        at now: Instant,
        into effects: inout Output
    ) {
        guard state != .idle, state != .left else { return }
        handle(datagram, from: source, at: now, into: &effects)
        handleOwnCopies(at: now, into: &effects)
    }

    mutating func change(to newState: TotemState, into effects: inout Output) {
        guard state != newState else { return }
        state = newState
        effects.report(.state(newState))
    }

    private mutating func expire(_ timer: TotemTimer, at now: Instant, into effects: inout Output) {
        switch timer {
        case .ownToken: receiveOwnToken(at: now, into: &effects)
        case .tokenRetransmit: resendToken(at: now, into: &effects)
        case .hold: releaseHeldToken(at: now, into: &effects)
        case .mergeDetect: sendMergeDetect(into: &effects)
        case .join: repeatJoin(at: now, into: &effects)
        case .consensus: giveUpOnSilentProcessors(at: now, into: &effects)
        case .token: tokenIsLost(at: now, into: &effects)
        case .heartbeat: tokenIsLost(at: now, into: &effects)
        case .pause: restartPauseCheck(at: now)
        }
    }

    mutating func restartPauseCheck(at now: Instant) {
        guard rules.flushesJoins else { return }
        pauseCheck = now
        deadlines[.pause] = now + configuration.timers.token / 5
    }
}
