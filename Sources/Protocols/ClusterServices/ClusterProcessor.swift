import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// A member of a cluster on Totem without I/O: a processor of one generation, and above it the services of that
/// generation: synchronisation, CPG, votequorum, CFG and whatever else its daemons have.
public struct ClusterProcessor: NodeEngine {
    public typealias Destination = TotemDestination
    public typealias Event = ProcessorEvent

    /// The generation whose protocols it speaks.
    public let generation: TotemGeneration

    /// Its node id.
    public let id: UInt32

    private let pendingLimit: Int
    private var tokenTimeout: Interval

    /// The Totem processor, in an array of one. A stored `any` would give this structure an unknown size, and the whole
    /// structure would be copied before every access.
    package var totem: [any TotemProcessor]
    var services: ServiceStack
    var ringEffects = Effects<TotemDestination, TotemEvent>()
    /// The number of ring effects, counted from the oldest, whose datagrams have already been sent.
    private var passedOn = 0
    private var departure: Departure?

    /// The state of a clean shutdown.
    private struct Departure: Sendable {
        /// Token visits still to come with an empty queue: the one that sends the last message, and one more, by which
        /// the other members can have requested retransmissions.
        var tokens = 2
        /// When the processor leaves even if its last messages have not been sent.
        var deadline: Instant
    }

    /// A processor of `generation` that has not started. The same seed gives the same behaviour.
    public init(of generation: TotemGeneration = .corosync3, configuration: ProcessorConfiguration, seed: UInt64) {
        self.generation = generation
        id = configuration.totem.nodeID
        pendingLimit = configuration.pendingLimit
        tokenTimeout = configuration.totem.timers.token
        totem = [generation.processor(configuration.totem, seed: seed)]
        totem[0].pausesWhileSynchronising = true
        services = ServiceStack(of: generation, configuration: configuration)
    }

    /// State of its ring.
    public var state: TotemState { totem[0].state }

    /// The ring whose members `members` are.
    public var ring: TotemRingID { totem[0].ring }

    /// Members of the last regular configuration, ascending; empty before the first.
    public var members: [UInt32] { totem[0].members }

    /// The members while the ring is operational, otherwise nil. `mutating` for the same reason as `nextDeadline`.
    public var settledMembers: [UInt32]? {
        mutating get { ask(&totem[0]) { $0.state == .operational ? $0.members : nil } }
    }

    /// Whether the services of the present ring are synchronised; CPG and quorum are valid only then.
    public var isSynchronised: Bool { services.isSynchronised }

    /// The current votes and quorum; nil without a quorum provider.
    public var quorum: VoteQuorum? { services.quorum }

    /// Whether the ring is primary; nil until that is decided, and without `ProcessorConfiguration.usesYKD`.
    public var isPrimary: Bool? { services.isPrimary }

    /// The boot time that member `node` reported to CLM on the current ring, in nanoseconds since 1970. Nil before the
    /// services are synchronised, and since corosync 2.
    public func bootTime(of node: UInt32) -> UInt64? {
        guard isSynchronised, let time = services.events.bootTimes[node], time != 0 else { return nil }
        return time
    }

    /// The ring's statistics.
    public var counters: TotemCounters { totem[0].counters }

    /// Token rotation times.
    package var rotations: DurationHistogram { totem[0].rotations }

    /// The processes of group `group`, ascending.
    public func processes(in group: String) -> [CPGProcess] {
        CPGName(group.utf8).map(services.processes(in:)) ?? []
    }

    // MARK: Engine

    public mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        arrival: Arrival,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) {
        totem[0].receive(datagram, from: source, arrival: arrival, at: now, into: &ringEffects)
        carryOut(at: now, into: &effects)
    }

    /// Like `receive`, but defers delivery to the next call of another method, such as `deliver`, which is then due at
    /// once. A token queued behind a message is thus forwarded before the services process the message.
    public mutating func receiveBeforeDelivery(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        arrival: Arrival,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) {
        totem[0].receive(datagram, from: source, arrival: arrival, at: now, into: &ringEffects)
        // Do not defer during synchronisation: the services' answers belong to this visit of the token.
        if !services.isSynchronised || !passOnDatagrams(into: &effects) { carryOut(at: now, into: &effects) }
    }

    /// Delivers the messages that `receiveBeforeDelivery` deferred.
    public mutating func deliver(at now: Instant, into effects: inout ProcessorEffects) {
        if !ringEffects.isEmpty { carryOut(at: now, into: &effects) }
    }

    public mutating func advance(to now: Instant, into effects: inout ProcessorEffects) {
        totem[0].advance(to: now, into: &ringEffects)
        services.advance(to: now, into: &effects)
        carryOut(at: now, into: &effects)
        if let departure, departure.deadline <= now { leaveRing(at: now, into: &effects) }
    }

    public var nextDeadline: Instant? {
        mutating get {
            guard ringEffects.isEmpty else { return .zero }
            var next = totem[0].nextDeadline
            if let deadline = services.nextDeadline { next = min(deadline, next ?? deadline) }
            if let deadline = departure?.deadline { next = min(deadline, next ?? deadline) }
            return next
        }
    }

    // MARK: Membership

    /// Starts the membership protocol.
    public mutating func start(at now: Instant, into effects: inout ProcessorEffects) {
        guard totem[0].state == .idle else { return }
        totem[0].start(at: now, into: &ringEffects)
        services.start(into: &effects)
        carryOut(at: now, into: &effects)
    }

    /// See `TotemNode.standing`. `mutating` for the same reason as `nextDeadline`.
    package var standing: TotemStanding? {
        mutating get {
            guard services.isSynchronised, services.clientMessages.isEmpty, services.serviceMessages.isEmpty,
                ringEffects.isEmpty
            else { return nil }
            return ask(&totem[0]) { $0.standing }
        }
    }

    /// See `TotemNode.resume`. `groups` has the processes at `reading`; this node's remain its clients.
    /// `expectedVotes` are those of a ring that had quorum.
    package mutating func resume(
        _ ring: TotemRingID,
        members: [UInt32],
        reading: TotemReading,
        own: OwnPackets,
        groups: [String: [CPGProcess]],
        expectedVotes: UInt32?,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) -> Bool {
        guard totem[0].resume(ring, members: members, reading: reading, own: own, at: now, into: &ringEffects) else {
            return false
        }
        services.processGroups.restore(groups, members: members)
        services.voteQuorum?.inheritedQuorum = expectedVotes.map { (members, $0) }
        carryOut(at: now, into: &effects)
        return true
    }

    /// Shuts down like a daemon: sends the queued messages, announces that its processes are gone, and leaves the ring.
    /// The state then becomes `left`, after a few token rotations and at most the token timeout. `reason` is for cman
    /// on Totem: 0 if the node goes down, 3 if it is removed and quorum may decrease.
    public mutating func leave(reason: UInt16 = 0, at now: Instant, into effects: inout ProcessorEffects) {
        guard departure == nil else { return }
        // Earlier tokens must not count as rotations of the shutdown.
        deliver(at: now, into: &effects)
        services.leave(reason: reason)
        guard totem[0].state == .operational, isSynchronised,
            totem[0].hasWaitingMessages || !services.clientMessages.isEmpty || !services.serviceMessages.isEmpty
        else {
            leaveRing(at: now, into: &effects)
            return
        }
        departure = Departure(deadline: now + tokenTimeout)
        carryOut(at: now, into: &effects)
    }

    /// Leaves the ring at once, without sending the queued messages.
    package mutating func leaveRing(at now: Instant, into effects: inout ProcessorEffects) {
        departure = nil
        totem[0].leave(at: now, into: &ringEffects)
        carryOut(at: now, into: &effects)
    }

    /// Asks node `node` to exit at once; `reason` goes into its log. Daemons before corosync 1 have no such order; cman
    /// has its own (`cmanKill`).
    public mutating func kill(
        node: UInt32,
        reason: String = "",
        at now: Instant,
        into effects: inout ProcessorEffects
    ) throws(TotemSendError) {
        try requireRoom(CFGKillNode.byteCount)
        services.kill(node: node, reason: reason)
        carryOut(at: now, into: &effects)
    }

    // MARK: Configuration

    /// Asks every member to reload its configuration file, as `corosync-cfgtool -R` does. This node receives the
    /// request too, as `ConfigurationOrder.reload`. Returns false before corosync 2, which introduced it.
    public mutating func orderReload(at now: Instant, into effects: inout ProcessorEffects) -> Bool {
        guard services.orderReload() else { return false }
        carryOut(at: now, into: &effects)
        return true
    }

    /// Applies the settings of a reloaded configuration that can change at run time: nodes and their addresses, timers,
    /// votes and the configuration version. Daemons before corosync 2 do not change votes this way; cman has `reread`.
    public mutating func reconfigure(
        _ new: ProcessorConfiguration,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) {
        totem[0].reconfigure(new.totem)
        tokenTimeout = new.totem.timers.token
        services.reconfigure(new)
        carryOut(at: now, into: &effects)
    }

    // MARK: Groups

    /// Joins a local process to `group`. The change is reported as an event at its place in the total order. Returns
    /// false if the process has already joined, or the name is empty or longer than 128 bytes.
    @discardableResult
    public mutating func join(group: String, pid: UInt32, at now: Instant, into effects: inout ProcessorEffects) -> Bool
    {
        guard let name = CPGName(group.utf8), name.length > 0, services.join(name, pid: pid) else { return false }
        carryOut(at: now, into: &effects)
        return true
    }

    /// A process of this node leaves group `group`, or is gone (`processDown`); false when it had not joined.
    @discardableResult
    public mutating func leave(
        group: String,
        pid: UInt32,
        reason: CPGReason = .leave,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) -> Bool {
        guard let name = CPGName(group.utf8), services.leave(name, pid: pid, reason: reason) else { return false }
        carryOut(at: now, into: &effects)
        return true
    }

    /// Process `pid` of this node sends `payload` to every process of group `group`, which it has joined. It comes back
    /// as an event in its place in the order. Until the services are synchronised it waits.
    public mutating func send(
        _ payload: UnsafeRawBufferPointer,
        group: String,
        from pid: UInt32,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) throws(TotemSendError) {
        guard generation > .totem2005 else { throw .notRunning }
        guard payload.count <= services.largestMessage, let name = CPGName(group.utf8) else {
            throw .tooLarge(payload.count)
        }
        try requireRoom(payload.count)
        services.send(payload, to: name, pid: pid)
        carryOut(at: now, into: &effects)
    }

    mutating func requireRoom(_ count: Int) throws(TotemSendError) {
        let isRunning = ask(&totem[0]) { $0.state != .idle && $0.state != .left }
        guard isRunning, departure == nil else { throw .notRunning }
        // Admit a message of any size into an empty queue, whatever the limit.
        let waiting = services.clientMessages.byteCount + services.serviceMessages.byteCount
        guard waiting == 0 || waiting + count <= pendingLimit else { throw .queueFull }
    }

    // MARK: Quorum

    /// Asks every member to expect `votes`; false when a daemon would refuse: fewer than are present, or quorum would
    /// be lost.
    @discardableResult
    public mutating func reconfigure(expectedVotes votes: UInt32, at now: Instant, into effects: inout ProcessorEffects)
        -> Bool
    {
        guard services.reconfigure(expectedVotes: votes) else { return false }
        carryOut(at: now, into: &effects)
        return true
    }

    /// Declares that this processor is one of the proxies `companions` of a bridge.
    package mutating func shareLink(with companions: [UInt32]) {
        totem[0].companions = companions
        services.shareLink(with: companions)
    }

    /// Asks every member to count `votes` for `node`; false when a daemon would refuse: the node is unknown, or quorum
    /// would be lost.
    @discardableResult
    public mutating func reconfigure(
        votes: UInt32,
        of node: UInt32,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) -> Bool {
        guard services.reconfigure(votes: votes, of: node) else { return false }
        carryOut(at: now, into: &effects)
        return true
    }

    /// Sets the votes of a proxy, even if that ends the quorum. A daemon checks that only for its own clients, and
    /// obeys the message of any member (votequorum.c:2223-2231@cs3).
    package mutating func announce(
        votes: UInt32,
        of node: UInt32,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) {
        services.announce(votes: votes, of: node, into: &effects)
        carryOut(at: now, into: &effects)
    }

    // MARK: Effects

    /// Passes the ring's events to the services, and the services' messages to the ring, until neither has any left.
    mutating func carryOut(at now: Instant, into effects: inout ProcessorEffects) {
        repeat {
            var tokens = processRingEffects(at: now, into: &effects)
            while totem[0].resumeDelivery(into: &ringEffects) {
                tokens += processRingEffects(at: now, into: &effects)
            }
            if tokens > 0 {
                services.tokenSent()
                count(tokens, at: now)
            }
            Self.handOver(&services.serviceMessages, to: &totem[0], at: now, into: &ringEffects)
            if services.isSynchronised, services.serviceMessages.isEmpty {
                Self.handOver(&services.clientMessages, to: &totem[0], at: now, into: &ringEffects)
            }
        } while !ringEffects.isEmpty
    }

    /// The maximum number of deferred ring effects, which hold on to their bytes.
    private static var postponedLimit: Int { 256 }

    /// Sends the ring's datagrams ahead of the messages that it delivers. Returns false if there are other effects, or
    /// too many.
    private mutating func passOnDatagrams(into effects: inout ProcessorEffects) -> Bool {
        while passedOn < ringEffects.effects.count {
            switch ringEffects.effects[passedOn] {
            case .transmit(let range, let destination):
                Self.passOn(range, of: ringEffects, to: destination, into: &effects)
            case .event(.message), .event(.tokenSent): break
            case .event: return false
            }
            passedOn += 1
        }
        return passedOn <= Self.postponedLimit
    }

    private static func passOn(
        _ range: ByteRange,
        of ringEffects: Effects<TotemDestination, TotemEvent>,
        to destination: TotemDestination,
        into effects: inout ProcessorEffects
    ) {
        effects.transmit(ringEffects.withBytes(range) { effects.keep($0) }, to: destination)
    }

    /// Processes the ring's effects, and returns how often the token was forwarded.
    private mutating func processRingEffects(at now: Instant, into effects: inout ProcessorEffects) -> Int {
        let tokens = Self.dispatch(ringEffects, passedOn: passedOn, at: now, into: &services, &effects)
        ringEffects.removeAll()
        passedOn = 0
        if services.isSynchronised { totem[0].completeSynchronisation() }
        return tokens
    }

    private static func dispatch(
        _ ringEffects: Effects<TotemDestination, TotemEvent>,
        passedOn: Int,
        at now: Instant,
        into services: inout ServiceStack,
        _ effects: inout ProcessorEffects
    ) -> Int {
        var tokens = 0
        for (index, effect) in ringEffects.effects.enumerated() {
            switch effect {
            case .transmit(let range, let destination):
                if index >= passedOn { passOn(range, of: ringEffects, to: destination, into: &effects) }
            case .event(.message(let sender, let group, let payload, let byteOrder)):
                ringEffects.withBytes(group) { group in
                    ringEffects.withBytes(payload) {
                        services.receive($0, group: group, byteOrder: byteOrder, from: sender, into: &effects)
                    }
                }
            case .event(.membership(let membership)): services.receive(membership, at: now, into: &effects)
            case .event(.tokenSent): tokens += 1
            case .event(.state(let state)): effects.report(.ring(state))
            case .event(.storeRingSequence(let sequence)): effects.report(.storeRingSequence(sequence))
            case .event(.duplicateIdentity(let source)): effects.report(.duplicateIdentity(from: source))
            case .event(.refused(let refusal)): effects.report(.refused(.ring(refusal)))
            }
        }
        return tokens
    }

    private static func handOver(
        _ outbox: inout Outbox,
        to totem: inout any TotemProcessor,
        at now: Instant,
        into ringEffects: inout Effects<TotemDestination, TotemEvent>
    ) {
        outbox.drain { group, head, payload in
            do throws(TotemSendError) {
                try totem.send(head, followedBy: payload, group: group.name, at: now, into: &ringEffects)
                return true
            } catch {
                // A full queue drains with the token. A processor that is not running has no recipients.
                return error != .queueFull
            }
        }
    }

    private mutating func count(_ tokens: Int, at now: Instant) {
        guard var departure, tokens > 0, services.clientMessages.isEmpty, !totem[0].hasWaitingMessages else { return }
        departure.tokens -= tokens
        guard departure.tokens > 0 else {
            self.departure = nil
            totem[0].leave(at: now, into: &ringEffects)
            return
        }
        self.departure = departure
    }
}
