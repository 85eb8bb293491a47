import CmanWire
import EngineKit
import WireFormat

/// Sending and receiving acknowledgements (docs/protocol/cman.md#acknowledgements, docs/protocol/cman-messages.md#ack).
extension CmanNode {
    /// Counts an acknowledgement that came in a header.
    mutating func receiveAcknowledgement(_ acknowledgement: UInt16, from index: Int, into effects: inout CmanEffects) {
        // Acknowledgements are compared with the last one only; see `checksAcknowledgements` for what that lets
        // through.
        guard table[index].lastAcknowledged != acknowledgement else { return }
        if rules.checksAcknowledgements {
            guard acknowledgement == outstanding?.sequence, table[index].lastSent == acknowledgement else { return }
        }
        table[index].lastAcknowledged = acknowledgement
        countAcknowledgement(into: &effects)
    }

    /// One node less to wait for.
    private mutating func countAcknowledgement(into effects: inout CmanEffects) {
        guard var current = outstanding else { return }
        current.counted += 1
        guard current.counted >= current.expected else {
            outstanding = current
            return
        }
        outstanding = nil
        timers[.retransmit] = nil
        if current.message.isLivenessProbe { livenessProbeEnded(current.message.target, isAnswered: true) }
        complete(current.message, into: &effects)
    }

    /// Stops waiting for the acknowledgement of a dead node.
    mutating func stopAwaitingAcknowledgement(of index: Int, into effects: inout CmanEffects) {
        guard rules.forgetsDeadNodes, let current = outstanding, table[index].lastSent == current.sequence,
            table[index].lastAcknowledged != current.sequence
        else { return }
        table[index].lastAcknowledged = current.sequence
        countAcknowledgement(into: &effects)
    }

    /// Sends an ACK to the source of a message, from the interface on which it arrived.
    mutating func acknowledge(
        _ sequence: UInt16,
        port: UInt8,
        status: UInt8,
        to source: Endpoint,
        interface: Int,
        into effects: inout CmanEffects
    ) {
        var packet = CmanPacket()
        packet.header.acknowledgement = sequence
        packet.header.cluster = clusterNumber
        packet.header.flags = .noAck
        packet.header.sourceID = Int32(bitPattern: id)
        var ack = CmanAck()
        ack.remotePort = port
        ack.status = status
        packet.body = .ack(ack)
        if let bytes = keep(&packet, in: &effects) {
            effects.transmit(bytes, to: .endpoint(source, interface: interface))
        }
    }

    /// The status of an ACK, which reports whether the port has a listener.
    func ackStatus(isDelivered: Bool) -> UInt8 {
        isDelivered == rules.invertsAckStatus ? 1 : 0
    }

    /// Acknowledges a message whose acknowledgement was held. Unknown tags and those of senders that are gone are
    /// ignored.
    public mutating func acknowledge(_ tag: CmanTag, at now: Instant, into effects: inout CmanEffects) {
        self.now = now
        for index in table.records.indices where table[index].held?.tag == tag {
            sendHeldAcknowledgement(to: index, into: &effects)
        }
    }

    /// Forgets a message whose acknowledgement was held, so that a retransmission of it is reported again.
    package mutating func disregard(_ tag: CmanTag) {
        for index in table.records.indices where table[index].held?.tag == tag {
            table[index].held = nil
            table[index].lastReceived = table[index].lastAcknowledgeable
        }
    }

    /// Sends all held acknowledgements and holds no further ones. This node is about to leave, so senders need not wait
    /// for it.
    package mutating func stopHolding(at now: Instant, into effects: inout CmanEffects) {
        self.now = now
        heldPorts = PortSet([])
        for index in table.records.indices { sendHeldAcknowledgement(to: index, into: &effects) }
    }

    /// Sends the held acknowledgement to the node at `index`, which would wait in vain once this node has left.
    mutating func sendHeldAcknowledgement(to index: Int, into effects: inout CmanEffects) {
        guard let held = table[index].held else { return }
        table[index].held = nil
        table[index].lastAcknowledgeable = held.sequence
        table[index].lastAnswered = held.sequence
        acknowledge(
            held.sequence,
            port: held.port,
            status: ackStatus(isDelivered: sharedLink == nil || ports.contains(held.port)),
            to: held.source,
            interface: held.interface,
            into: &effects
        )
    }
}
