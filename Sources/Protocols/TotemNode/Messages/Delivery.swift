import EngineKit
import TotemWire
import WireFormat

extension TotemNode {
    /// Delivers the received messages up to the first gap.
    mutating func deliverReceived(into effects: inout Output) {
        guard !isDeliveryPaused else { return }
        guard pausesWhileSynchronising, awaitsTransAck else {
            deliver(upTo: received.highSequence, skippingGaps: false, into: &effects)
            return
        }
        let before = received.highDelivered
        guard precedes(before, received.highSequence) else { return }
        deliver(upTo: before &+ 1, skippingGaps: false, into: &effects)
        isDeliveryPaused = received.highDelivered != before
    }

    /// Resumes delivery after a pause (`pausesWhileSynchronising`). Returns false if it was not paused.
    @specialized(where Dialect == OpenAIS2005)
    @specialized(where Dialect == OpenAIS080)
    @specialized(where Dialect == Corosync1)
    @specialized(where Dialect == Corosync2)
    @specialized(where Dialect == Corosync3)
    public mutating func resumeDelivery(into effects: inout Output) -> Bool {
        guard isDeliveryPaused else { return false }
        isDeliveryPaused = false
        if state == .operational { deliverReceived(into: &effects) }
        return true
    }

    /// Delivers messages in order up to `last`, to the first gap or, between the two configurations, over the gaps and
    /// only what members of the transitional configuration sent (messages_deliver_to_app,
    /// docs/protocol/totem-ring.md#delivery).
    mutating func deliver(upTo last: UInt32, skippingGaps: Bool, into effects: inout Output) {
        while precedes(received.highDelivered, last) {
            let sequence = received.highDelivered &+ 1
            guard regularQueue.contains(sequence) else { return }
            guard let packet = regularQueue[sequence] else {
                guard skippingGaps else { return }
                received.highDelivered = sequence
                continue
            }
            received.highDelivered = sequence
            deliver(packet, onlyFromDeliverable: skippingGaps, into: &effects)
        }
    }

    private mutating func deliver(_ packet: PacketStore.Handle, onlyFromDeliverable: Bool, into effects: inout Output) {
        var refusal: TotemRefusal?
        packets.withBytes(packet) { bytes in
            guard let byteOrder = Dialect.byteOrder(of: bytes),
                let message = try? Message(reading: bytes, byteOrder: byteOrder),
                let sender = identities.node(of: message.systemFrom),
                !onlyFromDeliverable || deliverableMembers.contains(sender)
            else { return }
            let payload = UnsafeRawBufferPointer(rebasing: bytes[message.payload.range])
            refusal = assemblies.receive(
                payload,
                from: sender,
                byteOrder: byteOrder,
                delivered: &counters.messagesDelivered,
                into: &effects
            )
        }
        if let refusal { refuse(refusal, into: &effects) }
    }
}
