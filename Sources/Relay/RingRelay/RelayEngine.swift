import EngineKit
import TotemWire
import WireFormat

/// The relay on one upgraded node, without sockets. It makes the node's corosync 3 and the old nodes members of one
/// ring.
///
/// To the old nodes it appears as this node, and to the local daemon as all other nodes. As long as any node is old,
/// packets between upgraded nodes pass unchanged from relay to relay, so that a failed relay removes only its own node
/// from the ring (docs/upgrade/relay.md). Old nodes run corosync 2, whose packets are translated, or corosync 3 over
/// udpu, whose packets are not; the first packet shows which. Works on plaintext: the caller decrypts the input and
/// encrypts the output.
public struct RelayEngine: Sendable {
    /// The largest packet that fits into an Ethernet frame with IPv6 and UDP headers and the largest security envelope.
    private static let largestSealed = 1500 - 48 - 96

    private let configuration: RelayConfiguration
    /// The node and network of each peer address.
    private let senders: [IPAddress: (node: UInt32, network: Int)]
    private var translator: RingTranslator
    private var election: Election
    private var neighbours: Neighbours
    /// The duplicate filter of each node, for two networks.
    private var duplicates: [UInt32: DuplicateFilter] = [:]
    /// Tokens received in this iteration. Messages sent before them may still be unread.
    private var tokens = HeldTokens()
    private var rotation = TokenRotation()
    /// The node that received the daemon's last token.
    private var successor: UInt32?
    private var newRing: NewRing?
    private var join = MemberJoin<Corosync3>()
    private var token = OrfToken<Corosync3>()

    private var started = Instant.zero
    /// The ring's token timeout. Without it, a node that receives nothing is never muted.
    public var tokenTimeout: Interval?
    /// The ring's state, as inferred from its tokens.
    public private(set) var ring: RingWatch

    /// When a packet of the ring last came from another node.
    public private(set) var lastPacket: Instant?

    public private(set) var counters = RelayCounters()

    /// Creates a relay that knows no peers yet. Call `start` next.
    public init(_ configuration: RelayConfiguration) {
        self.configuration = configuration
        let others = configuration.nodes.filter { $0.id != configuration.node }
        senders = Dictionary(
            others.flatMap { node in node.addresses.enumerated().map { ($1, (node.id, $0)) } },
            uniquingKeysWith: { first, _ in first }
        )
        translator = RingTranslator(configuration.nodes)
        election = Election(beside: configuration.node, of: configuration.nodes)
        neighbours = Neighbours(configuration)
        ring = RingWatch(remembering: configuration.memory?.ring)
    }

    /// The token rotation times at the local daemon, including the time for which an idle ring holds the token.
    package var tokenRotations: DurationHistogram { rotation.histogram }

    /// The progress of the upgrade.
    public var progress: RelayProgress { neighbours.bypass.progress }

    /// Whether the end of the upgrade has been committed.
    public var completion: RelayCompletion { neighbours.bypass.completion }

    /// The state of the other nodes, by id.
    public var standings: [UInt32: RelayStanding] {
        Dictionary(neighbours.all.map { ($0.node, $0.state) }, uniquingKeysWith: { first, _ in first })
    }

    /// The state to pass on to the next relay process.
    public var memory: RelayMemory {
        RelayMemory(
            ring: ring.memory,
            oldNodes: neighbours.all.filter { $0.state == .old }.map(\.node),
            oldForm: neighbours.oldForm?.rawValue
        )
    }

    /// The problems that the other relays' greetings reveal.
    public func findings(at now: Instant) -> PeerFindings { neighbours.findings(at: now) }

    /// The node's record has `completion`, which this relay or `ringbridge reopen` has written.
    public mutating func noteRecord(
        _ completion: RelayCompletion,
        isOnDisk: Bool,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        neighbours.noteRecord(completion, isOnDisk: isOnDisk, at: now, into: &effects)
    }

    // MARK: Time

    /// When `advance` must be called next.
    public var nextDeadline: Instant? { neighbours.nextDeadline }

    /// Announces this relay to the other relays.
    public mutating func start(at now: Instant, into effects: inout RelayEffects) {
        started = now
        // Give the inherited ring one token timeout to show that it still exists.
        if configuration.inheritsDaemon { ring.noteToken(at: now) }
        neighbours.start(at: now, into: &effects)
    }

    /// Notifies the other relays that this one is stopping, and that its daemon is gone.
    public mutating func leave(at now: Instant, into effects: inout RelayEffects) {
        neighbours.leave(at: now, into: &effects)
    }

    /// Fires the timers that are due at `now`.
    public mutating func advance(to now: Instant, into effects: inout RelayEffects) {
        neighbours.advance(to: now, into: &effects)
    }

    /// Greets the other relays early if a greeting is due by `limit`, to save a wakeup.
    package mutating func greetAhead(until limit: Instant, at now: Instant, into effects: inout RelayEffects) {
        neighbours.greetAhead(until: limit, at: now, into: &effects)
    }

    // MARK: Packets

    /// Handles a decrypted datagram in the old nodes' format that arrived at the node's old address and port.
    public mutating func receiveOld(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        guard completion.phase != .committed else { return }
        guard let (node, network) = senders[source.address] else {
            return refuse(.unknownAddress(source.address), from: nil, into: &effects)
        }
        guard RingTest.identify(datagram) == nil else {
            return passOn(test: datagram, from: node, over: network, into: &effects)
        }
        let form = RingForm(of: datagram)
        if source.port == configuration.relayPort {
            // The sender's relay does not know yet that this node is upgraded.
            neighbours.noteRelay(of: node, at: now)
        } else if neighbours.state(of: node) != .old || neighbours.oldForm != form {
            guard !neighbours.isVerified(node) else { return refuse(.notOld, from: node, into: &effects) }
            let sender =
                form == .addressed
                ? Self.sender(datagram, of: Corosync2.self) : Self.sender(datagram, of: Corosync3.self)
            // No envelope covers the source address.
            if sender == node { neighbours.noteOldNode(node, form, at: now, into: &effects) }
        }
        guard !completion.isBypassed, isFirstCopy(datagram, of: node, over: network, at: now) else { return }
        lastPacket = now
        let isToken =
            form == .addressed ? Self.isToken(datagram, of: Corosync2.self) : Self.isToken(datagram, of: Corosync3.self)
        if isToken { return tokens.hold(datagram, from: .old(node)) }
        upgrade(datagram, from: node, at: now, into: &effects)
    }

    /// Whether `datagram` has the format used between relays. Without a security envelope, nothing else shows that on
    /// the old port.
    public static func isBetweenRelays(_ datagram: UnsafeRawBufferPointer) -> Bool {
        RelayGreeting.begins(datagram) || Corosync3.byteOrder(of: datagram) != nil
    }

    /// Handles a datagram from the relay at `source`, decrypted from the upgraded nodes' envelope, that arrived at
    /// either of this relay's ports.
    public mutating func receiveFromRelay(
        _ datagram: UnsafeRawBufferPointer,
        from source: IPAddress,
        on path: RelayPath = .relayPort,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        guard let (node, network) = senders[source] else {
            return refuse(.unknownAddress(source), from: nil, into: &effects)
        }
        guard !RelayGreeting.begins(datagram) else {
            return handle(greeting: datagram, from: node, on: path, at: now, into: &effects)
        }
        guard completion.phase != .committed else { return }
        guard RingTest.identify(datagram) == nil else {
            return passOn(test: datagram, from: node, over: network, into: &effects)
        }
        neighbours.noteRelay(of: node, at: now)
        guard isFirstCopy(datagram, of: node, over: network, at: now) else { return }
        lastPacket = now
        if Self.isToken(datagram, of: Corosync3.self) { return tokens.hold(datagram, from: .relay(node)) }
        forwardToDaemon(datagram, from: node, at: now, into: &effects)
    }

    /// Handles a datagram from the relay of `node`, decrypted from the upgraded nodes' envelope, that arrived at the
    /// daemon's port on `link`.
    public mutating func receiveProbe(
        _ datagram: UnsafeRawBufferPointer,
        from node: UInt32,
        link: Int,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        guard neighbours.directPaths.indices.contains(link) else { return }
        let greeting = datagram.dropFirst(configuration.isOverKnet ? 0 : Greeter.udpuPrefixLength)
        handle(
            greeting: UnsafeRawBufferPointer(rebasing: greeting),
            from: node,
            on: .direct(link: link),
            at: now,
            into: &effects
        )
    }

    private mutating func handle(
        greeting datagram: UnsafeRawBufferPointer,
        from node: UInt32,
        on path: RelayPath,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        do throws(WireError) {
            let greeting = try RelayGreeting(reading: datagram)
            let rest = UnsafeRawBufferPointer(rebasing: datagram.dropFirst(GreetingExtension.offset))
            let isNew =
                rest.isEmpty && path == .relayPort
                ? neighbours.receive(outdated: greeting, from: node, at: now, into: &effects)
                : neighbours.receive(
                    greeting,
                    try GreetingExtension(reading: rest),
                    from: node,
                    on: path,
                    at: now,
                    into: &effects
                )
            if isNew { translator.memory.names.forget(node) }
        } catch {
            refuse(.unreadable(error), from: node, into: &effects)
        }
    }

    /// Handles a datagram that the local daemon sent to `node`.
    public mutating func receiveFromDaemon(
        _ datagram: UnsafeRawBufferPointer,
        to node: UInt32,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        if Self.isToken(datagram, of: Corosync3.self) { return tokens.hold(datagram, from: .daemon(to: node)) }
        send(datagram, to: node, at: now, into: &effects)
    }

    /// Forwards the held tokens. Call it once all sockets are drained.
    public mutating func finishTurn(at now: Instant, into effects: inout RelayEffects) {
        guard !tokens.isEmpty else { return }
        var held = HeldTokens()
        swap(&held, &tokens)
        held.forEach { datagram, origin in
            switch origin {
            case .old(let node):
                rotation.arrive(at: now)
                ring.noteToken(at: now)
                upgrade(datagram, from: node, at: now, into: &effects)
            case .relay(let node):
                rotation.arrive(at: now)
                ring.noteToken(at: now)
                forwardToDaemon(datagram, from: node, at: now, into: &effects)
            case .daemon(let node):
                rotation.leave()
                successor = node
                send(datagram, to: node, at: now, into: &effects)
            }
        }
        held.removeAll()
        swap(&held, &tokens)
    }

    /// False for a duplicate of a packet that arrived over the other network.
    private mutating func isFirstCopy(
        _ datagram: UnsafeRawBufferPointer,
        of node: UInt32,
        over network: Int,
        at now: Instant
    ) -> Bool {
        guard configuration.hasTwoNetworks else { return true }
        return duplicates[node, default: DuplicateFilter()].admits(datagram, over: network, at: now)
    }

    /// Forwards an old node's test of a faulty network along the token's route
    /// (docs/protocol/totem-redundant-ring.md#faulty-networks).
    private func passOn(
        test datagram: UnsafeRawBufferPointer,
        from node: UInt32,
        over network: Int,
        into effects: inout RelayEffects
    ) {
        guard let (_, byteOrder) = RingTest.identify(datagram),
            let test = try? RingTest(reading: datagram, byteOrder: byteOrder),
            // A test that the local node started before its upgrade would circulate for ever.
            UInt32(bitPattern: test.activator) != configuration.node, let successor
        else { return }
        let isOld = neighbours.route(to: successor) != .relayPort
        effects.transmit(effects.keep(datagram), to: .successor(successor, isOld: isOld, over: network))
    }

    private static func isToken<Dialect: TotemDialect>(_ datagram: UnsafeRawBufferPointer, of dialect: Dialect.Type)
        -> Bool
    {
        (try? TotemPacket<Dialect>.identify(datagram))?.0 == .token
    }

    /// The node that a well-formed packet names as its sender.
    private static func sender<Dialect: TotemDialect>(_ datagram: UnsafeRawBufferPointer, of dialect: Dialect.Type)
        -> UInt32?
    {
        guard let packet = try? TotemPacket<Dialect>(reading: datagram) else { return nil }
        return (try? Dialect.Header(reading: datagram, byteOrder: packet.byteOrder))?.sender
    }

    private mutating func refuse(_ error: TranslationError, from node: UInt32?, into effects: inout RelayEffects) {
        counters.refused += 1
        effects.report(.refused(node: node, error))
    }

    // MARK: Forwarding

    /// Forwards a packet from an old node to the daemon.
    private mutating func upgrade(
        _ datagram: UnsafeRawBufferPointer,
        from node: UInt32,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        do throws(TranslationError) {
            let isNumbered = RingForm(of: datagram) == .numbered
            guard
                let range = try isNumbered
                    ? copyClearingTarget(datagram, into: &effects) : translator.upgrade(datagram, into: &effects)
            else {
                // Accept its next copy, over either network.
                duplicates[node]?.admitNextCopy()
                return counters.withheld += 1
            }
            counters.upgraded += 1
            deliver(range, from: node, at: now, into: &effects)
        } catch {
            refuse(error, from: node, into: &effects)
        }
    }

    /// Copies a packet of corosync 3 over udpu into the store, clearing its target. The header may name any node as the
    /// receiver (docs/protocol/totem.md#common-header), and over knet a daemon drops packets that name another node.
    private func copyClearingTarget(_ datagram: UnsafeRawBufferPointer, into effects: inout RelayEffects)
        throws(TranslationError) -> ByteRange
    {
        do throws(WireError) {
            let byteOrder = Corosync3.byteOrder(of: datagram) ?? .little
            var header = Corosync3.Header()
            var reader = WireReader(datagram, byteOrder: byteOrder)
            try header.visit(&reader)
            header.targetNodeID = 0
            return try effects.keep(
                &header,
                byteOrder: byteOrder,
                payload: UnsafeRawBufferPointer(rebasing: datagram[reader.offset...])
            )
        } catch {
            throw .unreadable(error)
        }
    }

    /// Forwards a packet from the relay of an upgraded node to the daemon.
    private mutating func forwardToDaemon(
        _ datagram: UnsafeRawBufferPointer,
        from node: UInt32,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        counters.passedOn += 1
        deliver(effects.keep(datagram), from: node, at: now, into: &effects)
    }

    /// Forwards a packet from the daemon to another node.
    private mutating func send(
        _ datagram: UnsafeRawBufferPointer,
        to node: UInt32,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        if case .start(let token, let source) = observeMembership(datagram, of: configuration.node, at: now) {
            start(token, from: source, into: &effects)
        }
        if isDeaf(at: now), mutes(datagram, to: node, at: now) { return counters.withheld += 1 }
        if newRing?.hides(datagram, from: node, at: now) == true { return counters.withheld += 1 }
        if let path = neighbours.route(to: node) {
            counters.passedOn += 1
            // An old node's full packet that the daemon retransmits would need IP fragments in the relays' envelope.
            let isTooLarge = datagram.count > Self.largestSealed && neighbours.oldForm == .numbered
            if isTooLarge, path == .oldPort, neighbours.bypass.allUpgradedSince == nil {
                return effects.transmit(effects.keep(datagram), to: .old(node))
            }
            return effects.transmit(effects.keep(datagram), to: .relay(node, path))
        }
        guard neighbours.oldForm != .numbered else {
            counters.downgraded += 1
            return effects.transmit(effects.keep(datagram), to: .old(node))
        }
        do throws(TranslationError) {
            guard let range = try translator.downgrade(datagram, into: &effects) else { return counters.withheld += 1 }
            counters.downgraded += 1
            effects.transmit(range, to: .old(node))
        } catch {
            refuse(error, from: configuration.node, into: &effects)
        }
    }

    /// Whether nothing of the ring has arrived for so long that the daemon is about to miss the token. An idle ring
    /// holds the token for less than a fifth of its timeout, and announces itself to non-members as often.
    private func isDeaf(at now: Instant) -> Bool {
        guard let tokenTimeout else { return false }
        return now - (lastPacket ?? started) > tokenTimeout * 3 / 4
    }

    /// Whether to withhold a packet of a daemon that hears nothing. Each of its JOINs and messages would make the other
    /// nodes re-form their ring. knet would have taken its links down, but the relay answers the daemon's pings. Old
    /// nodes never fall silent, so their first packet to arrive ends this.
    private mutating func mutes(_ datagram: UnsafeRawBufferPointer, to node: UInt32, at now: Instant) -> Bool {
        switch (try? TotemPacket<Corosync3>.identify(datagram))?.0 {
        case .join, .mergeDetect, .mcast:
            neighbours.noteDeafness(at: now)
            return !neighbours.wouldHearAnswer(of: node, at: now)
        case .token, .commitToken, .holdCancel, nil: return false
        }
    }

    /// Sends the daemon a corosync 3 packet from the store, as if from `node`.
    private mutating func deliver(
        _ range: ByteRange,
        from node: UInt32,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        guard !configuration.hasTwoNetworks || !effects.withBytes(range, isStray) else { return counters.withheld += 1 }
        switch effects.withBytes(range, { observeMembership($0, of: node, at: now) }) {
        case .passOn: effects.transmit(range, to: .daemon(inNameOf: node))
        case .withholdConsensus:
            // Without the daemon's own node, the list adds nothing to the daemon's list and never equals it.
            join.processors.removeAll { $0.nodeID == configuration.node }
            counters.restrainedJoins += 1
            // This cannot fail: the JOIN is shorter than the original.
            guard let restrained = try? effects.keep(&join) else { return }
            effects.transmit(restrained, to: .daemon(inNameOf: node))
        case .start(let token, let source):
            effects.transmit(range, to: .daemon(inNameOf: node))
            start(token, from: source, into: &effects)
        }
    }

    /// Whether a commit token is on its first rotation and meant for another node. corosync 2 sends it once per network
    /// while it sets the token target, at first still to the previous ring's successor (corosync 2.4.6,
    /// exec/totemudpu.c:1221 and exec/totemsrp.c:2257). Accepting it would keep the ring from forming until the
    /// consensus timeout.
    private func isStray(_ datagram: UnsafeRawBufferPointer) -> Bool {
        guard let (kind, byteOrder) = try? TotemPacket<Corosync3>.identify(datagram), kind == .commitToken,
            let token = try? CommitToken<Corosync3>(reading: datagram, byteOrder: byteOrder)
        else { return false }
        let index = Int(token.memberIndex)
        return token.addresses.indices.contains(index) && token.addresses[index].nodeID != configuration.node
    }

    // MARK: Election

    /// Passes a packet of `node` to the election of the next ring's representative. Leaves a JOIN in `join`.
    private mutating func observeMembership(_ datagram: UnsafeRawBufferPointer, of node: UInt32, at now: Instant)
        -> Election.Verdict
    {
        guard let (kind, byteOrder) = try? TotemPacket<Corosync3>.identify(datagram) else { return .passOn }
        var reader = WireReader(datagram, byteOrder: byteOrder)
        switch kind {
        case .commitToken:
            rotation.restart()
            var token = CommitToken<Corosync3>()
            guard (try? token.visit(&reader)) != nil else { return .passOn }
            election.noteRing(token.ring.sequence)
            ring.note(token)
            newRing = NewRing(token, at: now)
            return .passOn
        case .token:
            if ring.wantsSample(at: now), (try? self.token.visit(&reader)) != nil { ring.sample(self.token, at: now) }
            return .passOn
        case .join:
            // All corosync 3 nodes elect the same representative.
            guard neighbours.oldForm != .numbered, (try? join.visit(&reader)) != nil else { return .passOn }
            return election.evaluate(join, of: node, at: now) { neighbours.state(of: $0) == .old }
        case .mcast, .mergeDetect, .holdCancel: return .passOn
        }
    }

    /// Injects a commit token that makes the daemon form a ring, as if `source` had forwarded it.
    private mutating func start(_ token: CommitToken<Corosync3>, from source: UInt32, into effects: inout RelayEffects)
    {
        var token = token
        guard let range = try? effects.keep(&token) else { return }
        counters.startedTokens += 1
        effects.transmit(range, to: .daemon(inNameOf: source))
        effects.report(.startedToken(ringSequence: token.ring.sequence))
    }
}
