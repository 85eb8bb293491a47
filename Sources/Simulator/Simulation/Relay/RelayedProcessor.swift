import ClusterServices
import EngineKit
import TotemNode
import WireFormat

/// The corosync of a simulated host: a bare Totem processor, or one with the daemon's services above it, which then
/// counts votes.
package struct RelayedProcessor: Sendable {
    /// The process that sends and hears messages where there are services.
    private static let pid: UInt32 = 100
    private static let group = "simulation"

    // Exactly one of the two is set; their methods are documented on their own types.
    private var bare: (any TotemProcessor)?
    private var member: ClusterProcessor?
    private var memberEffects = ProcessorEffects(capacity: 4096)

    /// Whether votequorum last reported quorum. False before its first report, and without services.
    private(set) var isQuorate = false
    /// The expected votes that the next process of this node has to know.
    private(set) var storedExpectedVotes: UInt32 = 0

    /// A processor without services.
    init(_ processor: any TotemProcessor) {
        bare = processor
    }

    /// A processor with services, and one process that listens.
    package init(_ member: ClusterProcessor) {
        self.member = member
    }

    package var state: TotemState { bare?.state ?? member?.state ?? .idle }
    package var ring: TotemRingID { bare?.ring ?? member?.ring ?? TotemRingID(representative: 0, sequence: 0) }
    package var members: [UInt32] { bare?.members ?? member?.members ?? [] }

    /// Whether it is in a ring whose services know each other.
    package var isSettled: Bool { state == .operational && member?.isSynchronised ?? true }

    var nextDeadline: Instant? {
        mutating get { bare != nil ? bare?.nextDeadline : member?.nextDeadline }
    }

    mutating func start(at now: Instant, into effects: inout TotemEffects) {
        bare?.start(at: now, into: &effects)
        member?.start(at: now, into: &memberEffects)
        member?.join(group: Self.group, pid: Self.pid, at: now, into: &memberEffects)
        translate(into: &effects)
    }

    /// Begins to leave the ring, which takes services some rounds of the token; then the state is `left`.
    mutating func leave(at now: Instant, into effects: inout TotemEffects) {
        bare?.leave(at: now, into: &effects)
        member?.leave(at: now, into: &memberEffects)
        translate(into: &effects)
    }

    mutating func advance(to now: Instant, into effects: inout TotemEffects) {
        bare?.advance(to: now, into: &effects)
        member?.advance(to: now, into: &memberEffects)
        translate(into: &effects)
    }

    mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        arrival: Arrival,
        at now: Instant,
        into effects: inout TotemEffects
    ) {
        bare?.receive(datagram, from: source, arrival: arrival, at: now, into: &effects)
        member?.receive(datagram, from: source, arrival: arrival, at: now, into: &memberEffects)
        translate(into: &effects)
    }

    mutating func send(
        _ payload: UnsafeRawBufferPointer,
        group: StaticString,
        at now: Instant,
        into effects: inout TotemEffects
    ) throws(TotemSendError) {
        try bare?.send(payload, group: group, at: now, into: &effects)
        try member?.send(payload, group: Self.group, from: Self.pid, at: now, into: &memberEffects)
        translate(into: &effects)
    }

    /// Completes synchronisation for a bare processor; services do it themselves.
    mutating func completeSynchronisation() { bare?.completeSynchronisation() }

    /// Converts the effects of a processor with services to those of a bare one.
    private mutating func translate(into effects: inout TotemEffects) {
        guard !memberEffects.isEmpty else { return }
        for effect in memberEffects.effects {
            switch effect {
            case .transmit(let range, let destination):
                effects.transmit(memberEffects.withBytes(range) { effects.keep($0) }, to: destination)
            case .event(let event): translate(event, into: &effects)
            }
        }
        memberEffects.removeAll()
    }

    private mutating func translate(_ event: ProcessorEvent, into effects: inout TotemEffects) {
        switch event {
        case .ring(let state): effects.report(.state(state))
        case .membership(let membership): effects.report(.membership(membership))
        case .message(_, let sender, let payload):
            let payload = memberEffects.withBytes(payload) { effects.keep($0) }
            let group = ByteRange(start: payload.start, count: 0)
            effects.report(.message(from: sender.node, group: group, payload: payload, byteOrder: .little))
        case .quorum(let quorum): isQuorate = quorum.isQuorate
        case .storeExpectedVotes(let votes): storedExpectedVotes = votes
        case .storeRingSequence(let sequence): effects.report(.storeRingSequence(sequence))
        case .duplicateIdentity(let source): effects.report(.duplicateIdentity(from: source))
        case .refused(.ring(let refusal)): effects.report(.refused(refusal))
        case .synchronised, .group, .unheard, .killed, .outdatedConfiguration, .seesDisallowed, .configuration, .cman,
            .refused:
            break
        }
    }
}
