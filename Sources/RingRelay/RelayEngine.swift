import EngineKit
import TotemWire
import WireFormat

/// The relay beside one upgraded node, without sockets: it makes the node's corosync 3 and the old nodes members of one ring.
///
/// To old nodes it is the node, to the node's daemon it is all others. Packets between upgraded nodes pass from relay to relay as they are, as
/// long as any node is old, so that a relay that fails takes its own node out of the ring and nobody else (docs/relay.md). Old nodes run
/// corosync 2, whose packets are translated, or corosync 3 over udpu, whose packets are not: the first one tells. Security envelopes are the
/// caller's affair.
public struct RelayEngine: Sendable {
    private let configuration: RelayConfiguration
    /// Which other node has an address, and on which network.
    private let senders: [IPAddress: (node: UInt32, network: Int)]
    private var translator: RingTranslator
    private var election: Election
    private var neighbours: Neighbours
    /// What each node has sent over two networks.
    private var doubles: [UInt32: DoubledPackets] = [:]
    /// Tokens that came in this turn: what was sent before them may still wait to be read.
    private var tokens = HeldTokens()
    private var rotation = TokenRotation()
    /// Who got the daemon's last token.
    private var successor: UInt32?
    private var join = MemberJoin<Corosync3>()
    private var token = OrfToken<Corosync3>()
    /// The ring that is being formed, and who will be in it.
    private var forming: (ring: RingID, members: [UInt32])?

    /// The members of the ring; nil before one has formed since the relay began.
    public private(set) var members: [UInt32]?

    /// How many rings have formed since the relay began.
    public private(set) var ringCount = 0

    /// What has come and gone.
    public private(set) var counters = RelayCounters()

    /// A relay that has heard nobody yet. It has to be told to `start`.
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
    }

    /// How long the token took to come back to the daemon, with the time for which an idle ring holds it.
    package var tokenRotations: DurationHistogram { rotation.histogram }

    /// How far the upgrade is.
    public var progress: RelayProgress { neighbours.progress }

    /// What is heard of the other nodes, by id.
    public var standings: [UInt32: RelayStanding] { neighbours.standings }

    // MARK: Time

    /// When `advance` must be called next.
    public var nextDeadline: Instant? { neighbours.nextDeadline }

    /// Makes itself known to the other relays.
    public mutating func start(at now: Instant, into effects: inout RelayEffects) {
        neighbours.start(at: now, into: &effects)
    }

    /// Lets every timer that is due at `now` expire.
    public mutating func advance(to now: Instant, into effects: inout RelayEffects) {
        neighbours.advance(to: now, into: &effects)
    }

    /// Greets the other relays now if that is due by `limit`, so that nobody need wake up for it.
    package mutating func greetAhead(until limit: Instant, at now: Instant, into effects: inout RelayEffects) {
        neighbours.greetAhead(until: limit, at: now, into: &effects)
    }

    // MARK: Packets

    /// Takes a datagram of an old node, out of its security envelope, that came to the node's old address and port.
    public mutating func receiveOld(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        guard let (node, network) = senders[source.address] else {
            return refuse(.unknownAddress(source.address), from: nil, into: &effects)
        }
        guard RingTest.identify(datagram) == nil else { return passOn(test: datagram, from: node, over: network, into: &effects) }
        let form = RingForm(of: datagram)
        if source.port == configuration.relayPort {
            // The relay there does not know yet that this node is upgraded.
            neighbours.greet(node, into: &effects)
        } else {
            neighbours.hearOld(node, form, at: now, into: &effects)
        }
        guard isFirstCopy(datagram, of: node, over: network, at: now) else { return }
        let isToken = form == .addressed ? Self.isToken(datagram, of: Corosync2.self) : Self.isToken(datagram, of: Corosync3.self)
        if isToken { return tokens.hold(datagram, from: .old(node)) }
        upgrade(datagram, from: node, at: now, into: &effects)
    }

    /// Takes a datagram that came from another relay, at its port of `source`, to this one's port.
    public mutating func receiveFromRelay(
        _ datagram: UnsafeRawBufferPointer,
        from source: IPAddress,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        guard let (node, network) = senders[source] else {
            return refuse(.unknownAddress(source), from: nil, into: &effects)
        }
        guard !RelayGreeting.begins(datagram) else {
            do throws(WireError) {
                let greeting = try RelayGreeting(reading: datagram)
                if neighbours.take(greeting, from: node, at: now, into: &effects) { translator.memory.names.forget(node) }
            } catch {
                refuse(.unreadable(error), from: node, into: &effects)
            }
            return
        }
        guard RingTest.identify(datagram) == nil else { return passOn(test: datagram, from: node, over: network, into: &effects) }
        guard isFirstCopy(datagram, of: node, over: network, at: now) else { return }
        if Self.isToken(datagram, of: Corosync3.self) { return tokens.hold(datagram, from: .relay(node)) }
        hand(datagram, from: node, at: now, into: &effects)
    }

    /// Takes a datagram that the daemon beside the relay sent to `node`.
    public mutating func receiveFromDaemon(
        _ datagram: UnsafeRawBufferPointer,
        to node: UInt32,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        if Self.isToken(datagram, of: Corosync3.self) { return tokens.hold(datagram, from: .daemon(to: node)) }
        send(datagram, to: node, at: now, into: &effects)
    }

    /// Everything that waited to be read has been handed in: tokens may go on.
    public mutating func finishTurn(at now: Instant, into effects: inout RelayEffects) {
        guard !tokens.isEmpty else { return }
        var held = HeldTokens()
        swap(&held, &tokens)
        held.forEach { datagram, origin in
            switch origin {
            case .old(let node):
                rotation.arrive(at: now)
                upgrade(datagram, from: node, at: now, into: &effects)
            case .relay(let node):
                rotation.arrive(at: now)
                hand(datagram, from: node, at: now, into: &effects)
            case .daemon(let node):
                rotation.leave()
                successor = node
                send(datagram, to: node, at: now, into: &effects)
            }
        }
        held.removeAll()
        swap(&held, &tokens)
    }

    /// False for the double of a packet that has come over the other network.
    private mutating func isFirstCopy(_ datagram: UnsafeRawBufferPointer, of node: UInt32, over network: Int, at now: Instant) -> Bool {
        guard configuration.hasTwoNetworks else { return true }
        return doubles[node, default: DoubledPackets()].admits(datagram, over: network, at: now)
    }

    /// A test of a network that an old node holds to be faulty goes the way of the token (docs/protocol/totem-redundant-ring.md#faulty-networks).
    private func passOn(test datagram: UnsafeRawBufferPointer, from node: UInt32, over network: Int, into effects: inout RelayEffects) {
        guard let (_, byteOrder) = RingTest.identify(datagram), let test = try? RingTest(reading: datagram, byteOrder: byteOrder),
            // One that the node beside the relay began before it was upgraded would go round for ever.
            UInt32(bitPattern: test.activator) != configuration.node, let successor
        else { return }
        let isOld = neighbours.standing(of: successor) != .upgraded
        effects.transmit(effects.keep(datagram), to: .successor(successor, isOld: isOld, over: network))
    }

    private static func isToken<Dialect: TotemDialect>(_ datagram: UnsafeRawBufferPointer, of dialect: Dialect.Type) -> Bool {
        (try? TotemPacket<Dialect>.identify(datagram))?.0 == .token
    }

    private mutating func refuse(_ error: TranslationError, from node: UInt32?, into effects: inout RelayEffects) {
        counters.refused += 1
        effects.report(.refused(node: node, error))
    }

    // MARK: The three ways

    /// From an old node to the daemon.
    private mutating func upgrade(_ datagram: UnsafeRawBufferPointer, from node: UInt32, at now: Instant, into effects: inout RelayEffects)
    {
        do throws(TranslationError) {
            let isNumbered = RingForm(of: datagram) == .numbered
            guard let range = try isNumbered ? keepForAll(datagram, into: &effects) : translator.upgrade(datagram, into: &effects) else {
                // Its next copy is wanted, over whichever network.
                doubles[node]?.wantAgain()
                return counters.withheld += 1
            }
            counters.upgraded += 1
            deliver(range, from: node, at: now, into: &effects)
        } catch {
            refuse(error, from: node, into: &effects)
        }
    }

    /// Puts a packet of corosync 3 over udpu into the store. Its header may name any node as the receiver (docs/protocol/totem.md#common-header),
    /// and over knet a daemon drops what is not for itself.
    private func keepForAll(_ datagram: UnsafeRawBufferPointer, into effects: inout RelayEffects) throws(TranslationError) -> ByteRange {
        do throws(WireError) {
            let byteOrder = Corosync3.byteOrder(of: datagram) ?? .little
            var (header, reader) = (Corosync3.Header(), WireReader(datagram, byteOrder: byteOrder))
            try header.visit(&reader)
            header.targetNodeID = 0
            return try effects.keep(&header, byteOrder: byteOrder, payload: UnsafeRawBufferPointer(rebasing: datagram[reader.offset...]))
        } catch {
            throw .unreadable(error)
        }
    }

    /// From the relay of an upgraded node to the daemon.
    private mutating func hand(_ datagram: UnsafeRawBufferPointer, from node: UInt32, at now: Instant, into effects: inout RelayEffects) {
        counters.passedOn += 1
        deliver(effects.keep(datagram), from: node, at: now, into: &effects)
    }

    /// From the daemon to another node.
    private mutating func send(_ datagram: UnsafeRawBufferPointer, to node: UInt32, at now: Instant, into effects: inout RelayEffects) {
        if case .start(let token, let source) = weigh(datagram, of: configuration.node, at: now) {
            start(token, from: source, into: &effects)
        }
        guard neighbours.standing(of: node) != .upgraded else {
            counters.passedOn += 1
            return effects.transmit(effects.keep(datagram), to: .relay(node))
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

    /// Gives the daemon a packet of corosync 3, which lies in the store, in the name of `node`.
    private mutating func deliver(_ range: ByteRange, from node: UInt32, at now: Instant, into effects: inout RelayEffects) {
        guard !configuration.hasTwoNetworks || !effects.withBytes(range, isStray) else { return counters.withheld += 1 }
        switch effects.withBytes(range, { weigh($0, of: node, at: now) }) {
        case .passOn: effects.transmit(range, to: .daemon(inNameOf: node))
        case .withholdConsensus:
            // Without the daemon's own node in it the list changes nothing in the daemon's, and is never equal to it.
            join.processors.removeAll { $0.nodeID == configuration.node }
            counters.restrainedJoins += 1
            // It is shorter than what was read.
            guard let restrained = try? effects.keep(&join) else { return }
            effects.transmit(restrained, to: .daemon(inNameOf: node))
        case .start(let token, let source):
            effects.transmit(range, to: .daemon(inNameOf: node))
            start(token, from: source, into: &effects)
        }
    }

    /// Whether a commit token is on its first round and for another node. corosync 2 sends it once for each network while it sets the next
    /// node, at first still to that of the ring before (corosync 2.4.6, exec/totemudpu.c:1221 and exec/totemsrp.c:2257); who took it would
    /// keep the ring from forming until the consensus times out.
    private func isStray(_ datagram: UnsafeRawBufferPointer) -> Bool {
        guard let (kind, byteOrder) = try? TotemPacket<Corosync3>.identify(datagram), kind == .commitToken,
            let token = try? CommitToken<Corosync3>(reading: datagram, byteOrder: byteOrder)
        else { return false }
        let index = Int(token.memberIndex)
        return token.addresses.indices.contains(index) && token.addresses[index].nodeID != configuration.node
    }

    // MARK: Election

    /// What a packet of `node` means for who starts the next ring. A JOIN stays in `join`.
    private mutating func weigh(_ datagram: UnsafeRawBufferPointer, of node: UInt32, at now: Instant) -> Election.Verdict {
        guard let (kind, byteOrder) = try? TotemPacket<Corosync3>.identify(datagram) else { return .passOn }
        var reader = WireReader(datagram, byteOrder: byteOrder)
        switch kind {
        case .commitToken:
            rotation.restart()
            var token = CommitToken<Corosync3>()
            guard (try? token.visit(&reader)) != nil else { return .passOn }
            election.noteRing(token.ring.sequence)
            forming = (token.ring, token.addresses.map(\.nodeID).sorted())
            return .passOn
        case .token:
            guard let ring = forming, (try? self.token.visit(&reader)) != nil, self.token.ring == ring.ring else { return .passOn }
            // The token of the new ring goes round.
            (members, forming) = (ring.members, nil)
            ringCount += 1
            return .passOn
        case .join:
            // Nodes with corosync 3 all elect the same.
            guard neighbours.oldForm != .numbered, (try? join.visit(&reader)) != nil else { return .passOn }
            return election.weigh(join, of: node, at: now) { neighbours.standing(of: $0) == .old }
        case .mcast, .mergeDetect, .holdCancel: return .passOn
        }
    }

    /// Gives the daemon a token that has it form a ring, as if `source` had passed it on.
    private mutating func start(_ token: CommitToken<Corosync3>, from source: UInt32, into effects: inout RelayEffects) {
        var token = token
        guard let range = try? effects.keep(&token) else { return }
        counters.startedTokens += 1
        effects.transmit(range, to: .daemon(inNameOf: source))
        effects.report(.startedToken(ringSequence: token.ring.sequence))
    }
}
