import ClusterServices
import EngineKit
import TotemNode
import WireFormat

/// A processor that can forward the token before it delivers messages to its services (`receiveBeforeDelivery`).
struct HurriedProcessor: NodeEngine {
    var processor: ClusterProcessor
    /// Whether it forwards the token first.
    var postponesDelivery: Bool
    /// How often a token was forwarded while messages were awaiting delivery.
    private(set) var tokensBeforeDelivery = 0

    init(processor: ClusterProcessor, postponesDelivery: Bool) {
        self.processor = processor
        self.postponesDelivery = postponesDelivery
    }

    var nextDeadline: Instant? { mutating get { processor.nextDeadline } }

    mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        arrival: Arrival,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) {
        guard postponesDelivery else {
            return processor.receive(datagram, from: source, arrival: arrival, at: now, into: &effects)
        }
        processor.receiveBeforeDelivery(datagram, from: source, arrival: arrival, at: now, into: &effects)
        let sendsToken = effects.effects.contains { if case .transmit(_, .node) = $0 { true } else { false } }
        if sendsToken, processor.nextDeadline == .zero { tokensBeforeDelivery += 1 }
    }

    mutating func advance(to now: Instant, into effects: inout ProcessorEffects) {
        processor.advance(to: now, into: &effects)
    }
}
