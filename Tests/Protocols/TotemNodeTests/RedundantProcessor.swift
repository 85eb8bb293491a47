import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// A Totem processor with the redundant ring protocol below it, as one engine.
struct RedundantProcessor<Dialect: TotemDialect>: NodeEngine {
    /// Where a datagram goes: over which network, and to whom; nil for all others.
    struct Destination: Sendable {
        var node: UInt32?
        var interface: Int
    }

    enum Event: Sendable {
        case delivered(String)
        /// Members of a regular configuration.
        case ring([UInt32])
        /// A network is faulty, or is used again.
        case fault(RedundantRingEvent)
        case refused(TotemRefusal)
    }

    typealias Output = Effects<Destination, Event>

    private(set) var node: TotemNode<Dialect>
    private(set) var ring: RedundantRing
    private var nodeEffects = TotemEffects(capacity: 4096)
    private var ringEffects = RedundantRing.Output(capacity: 4096)

    init(node: TotemNode<Dialect>, ring: RedundantRing) {
        self.node = node
        self.ring = ring
    }

    var nextDeadline: Instant? { [node.nextDeadline, ring.nextDeadline].compactMap { $0 }.min() }

    mutating func start(at now: Instant, into output: inout Output) {
        node.start(at: now, into: &nodeEffects)
        carryOut(at: now, into: &output)
    }

    mutating func send(_ text: String, at now: Instant, into output: inout Output) {
        Array(text.utf8).withUnsafeBytes { try? node.send($0, group: "a", at: now, into: &nodeEffects) }
        carryOut(at: now, into: &output)
    }

    /// Uses faulty networks again.
    mutating func reenable(at now: Instant, into output: inout Output) {
        ring.reenable(into: &ringEffects)
        carryOut(at: now, into: &output)
    }

    mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        arrival: Arrival,
        at now: Instant,
        into output: inout Output
    ) {
        let reception = ring.receive(datagram, from: source, over: arrival.interface, at: now, into: &ringEffects)
        if reception.passesUp { node.receive(datagram, from: source, arrival: arrival, at: now, into: &nodeEffects) }
        ring.monitor(reception, at: now, into: &ringEffects)
        carryOut(at: now, into: &output)
    }

    mutating func advance(to now: Instant, into output: inout Output) {
        ring.advance(to: now, into: &ringEffects)
        node.advance(to: now, into: &nodeEffects)
        carryOut(at: now, into: &output)
    }

    private mutating func carryOut(at now: Instant, into output: inout Output) {
        while !nodeEffects.isEmpty || !ringEffects.isEmpty {
            let (fromNode, fromRing) = (nodeEffects, ringEffects)
            nodeEffects.removeAll()
            ringEffects.removeAll()
            for effect in fromNode.effects { take(effect, fromNode, at: now, into: &output) }
            for effect in fromRing.effects {
                switch effect {
                case .transmit(let range, let destination):
                    let copy = fromRing.withBytes(range) { output.keep($0) }
                    output.transmit(copy, to: Destination(node: destination.node, interface: destination.interface))
                case .event(.token(let range, let source, let interface)):
                    fromRing.withBytes(range) {
                        node.receive(
                            $0,
                            from: source,
                            arrival: Arrival(interface: interface),
                            at: now,
                            into: &nodeEffects
                        )
                    }
                case .event(.faulty(let interface)): output.report(.fault(.faulty(interface: interface)))
                case .event(.recovered(let interface)): output.report(.fault(.recovered(interface: interface)))
                case .event(.problem), .event(.problemForgotten), .event(.refused): break
                }
            }
        }
    }

    private mutating func take(
        _ effect: TotemEffects.Effect,
        _ effects: TotemEffects,
        at now: Instant,
        into output: inout Output
    ) {
        switch effect {
        case .transmit(let range, let destination):
            let interfaces = ring.interfaces(for: destination, at: now, into: &ringEffects)
            let copy = effects.withBytes(range) { output.keep($0) }
            for interface in 0..<ring.interfaceCount where interfaces.contains(number: interface) {
                let target: UInt32? = if case .node(let node) = destination { node } else { nil }
                output.transmit(copy, to: Destination(node: target, interface: interface))
            }
        case .event(.membership(let membership)):
            guard !membership.isTransitional else { return }
            output.report(.ring(membership.members))
            ring.membersChanged(to: membership.members)
            // There are no services to synchronise.
            node.completeSynchronisation()
        case .event(.message(_, _, let payload, _)):
            output.report(.delivered(String(decoding: effects.bytes(payload), as: UTF8.self)))
        case .event(.refused(let refusal)): output.report(.refused(refusal))
        case .event: break
        }
    }
}
