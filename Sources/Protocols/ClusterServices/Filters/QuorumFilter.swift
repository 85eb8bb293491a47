import EngineKit
import TotemNode
import WireFormat

/// A filter between a `ClusterProcessor` and a client that wants the ring's messages only in a quorate membership
/// (docs/reference/clients.md).
///
/// During a membership change it is unknown whether the next ring will be quorate. Messages are held until that is
/// known, and membership changes queue behind them, so that the client sees everything in the ring's order. All other
/// events pass at once. The filter must see every event since the processor's start.
public struct QuorumFilter: Sendable {
    /// Which memberships count as quorate.
    public enum Rule: String, Sendable, Hashable, CaseIterable {
        /// Those that have the votes, as votequorum or cman count them. Without either, none.
        case quorum
        /// Those that are primary by the rule of openais 0.80; the ring needs `ProcessorConfiguration.usesYKD`.
        case ykd
    }

    /// The filter's output to the client.
    public enum Output: Sendable {
        /// An event; its payload lies in the effects that come with it.
        case event(ProcessorEvent)
        /// A message of a node does not reach the client.
        case withheld(from: UInt32)
        /// From here on messages reach the client, or none do.
        case open(Bool)
    }

    /// Receives an output and the effects that hold its payload, which are valid only during the call.
    public typealias Client = (Output, borrowing ProcessorEffects) -> Void

    private enum Phase: Sendable {
        case decided
        /// The last messages of the old ring are being delivered.
        case transitional
        /// There is a new ring, whose members have not sent their votes yet.
        case undecided
    }

    /// Whether the last membership with a known outcome was quorate.
    public private(set) var isOpen = false

    private let rule: Rule
    private let limit: Int
    private var phase = Phase.decided
    private var hasVotes = false
    private var held = ProcessorEffects(capacity: 0)
    private var heldBytes = 0

    /// A filter in which at most `limit` bytes wait; past that the messages among them are withheld.
    public init(_ rule: Rule, limit: Int = 64 << 20) {
        self.rule = rule
        self.limit = limit
    }

    /// Hands the events among `effects` to `client`. `isPrimary` is the processor's, after the call that made the
    /// effects.
    public mutating func pass(_ effects: borrowing ProcessorEffects, isPrimary: Bool?, to client: Client) {
        for case .event(let event) in effects.effects { handle(event, effects, client) }
        // A ring that is not primary never synchronises.
        if phase == .undecided, isPrimary == false { decide(false, client) }
    }

    private mutating func handle(_ event: ProcessorEvent, _ effects: borrowing ProcessorEffects, _ client: Client) {
        switch event {
        case .message(_, let process, _): handle(event, from: process.node, effects, client)
        case .cman(.data(let node, _, _, _, _)): handle(event, from: node, effects, client)
        case .membership(let membership):
            // A ring that ends undecided never gets a decision.
            if phase == .undecided { decide(false, client) }
            phase = membership.isTransitional ? .transitional : .undecided
            keepInOrder(event, effects, client)
        case .quorum(let quorum): handle(event, hasVotes: quorum.isQuorate, effects, client)
        case .cman(.quorum(let quorum)): handle(event, hasVotes: quorum.isQuorate, effects, client)
        case .group, .cman(.memberUp), .cman(.memberDown), .cman(.portClosed), .cman(.barrier):
            keepInOrder(event, effects, client)
        case .synchronised:
            decide(rule == .ykd || hasVotes, client)
            client(.event(event), effects)
        case .ring(.left):
            hasVotes = false
            decide(false, client)
            client(.event(event), effects)
        default: client(.event(event), effects)
        }
    }

    private mutating func handle(
        _ message: ProcessorEvent,
        from node: UInt32,
        _ effects: borrowing ProcessorEffects,
        _ client: Client
    ) {
        switch (phase, isOpen) {
        case (.decided, true): client(.event(message), effects)
        case (.decided, false), (.transitional, false): client(.withheld(from: node), effects)
        case (.transitional, true), (.undecided, _): hold(message, effects, client)
        }
    }

    private mutating func handle(
        _ quorum: ProcessorEvent,
        hasVotes: Bool,
        _ effects: borrowing ProcessorEffects,
        _ client: Client
    ) {
        self.hasVotes = hasVotes
        keepInOrder(quorum, effects, client)
        if phase == .decided, rule == .quorum { decide(hasVotes, client) }
    }

    private mutating func keepInOrder(_ event: ProcessorEvent, _ effects: borrowing ProcessorEffects, _ client: Client)
    {
        if held.isEmpty { client(.event(event), effects) } else { hold(event, effects, client) }
    }

    private mutating func hold(_ event: ProcessorEvent, _ effects: borrowing ProcessorEffects, _ client: Client) {
        var copy = event
        switch event {
        case .message(let group, let process, let payload):
            copy = .message(group: group, from: process, payload: keep(payload, effects))
        case .cman(.data(let node, let source, let target, let port, let payload)):
            copy = .cman(
                .data(node: node, sourcePort: source, target: target, targetPort: port, payload: keep(payload, effects))
            )
        default: break
        }
        held.report(copy)
        heldBytes += MemoryLayout<ProcessorEvent>.stride
        if heldBytes > limit { release(false, client) }
    }

    private mutating func keep(_ payload: ByteRange, _ effects: borrowing ProcessorEffects) -> ByteRange {
        heldBytes += payload.count
        return effects.withBytes(payload) { held.keep($0) }
    }

    private mutating func decide(_ isQuorate: Bool, _ client: Client) {
        phase = .decided
        release(isQuorate, client)
    }

    private mutating func release(_ isQuorate: Bool, _ client: Client) {
        if isQuorate != isOpen { client(.open(isQuorate), held) }
        isOpen = isQuorate
        for case .event(let event) in held.effects {
            switch event {
            case .message(_, let process, _) where !isOpen: client(.withheld(from: process.node), held)
            case .cman(.data(let node, _, _, _, _)) where !isOpen: client(.withheld(from: node), held)
            default: client(.event(event), held)
            }
        }
        held.removeAll()
        heldBytes = 0
    }
}
