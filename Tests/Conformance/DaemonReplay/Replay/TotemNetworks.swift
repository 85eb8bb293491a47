import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// Daemons with two networks: the input and output of the processor above the RRP layer. `RecordedRedundantRingTests`
/// compares the choice of network and the detection of faults.
extension TotemRecording {
    /// The `events` of `node` as its processor saw them above active replication: one copy of each packet sent, and
    /// each token once it had arrived on all networks or timed out.
    func events(_ events: [Event], behindActiveReplicationOf node: UInt32, _ timers: TotemTimers) -> [Event] {
        var ring = RedundantRing(
            configuration: RedundantRingConfiguration(
                nodeID: node,
                mode: .active,
                generation: Dialect.generation,
                tokenRetransmit: timers.tokenRetransmit
            )
        )
        var effects = RedundantRing.Output()
        var seen = EventsAboveNetworks<Dialect>()
        var waiting: Packet?
        let common = timeOfAllNetworks
        for event in events where common.contains(event.packet.time) {
            let packet = event.packet
            while let deadline = ring.nextDeadline, deadline <= packet.time {
                ring.advance(to: deadline, into: &effects)
                for case .event(.token) in effects.effects {
                    guard var token = waiting else { continue }
                    token.time = deadline
                    seen.events.append(.received(token))
                }
                effects.removeAll()
            }
            guard case .received = event else {
                seen.add(sent: packet)
                continue
            }
            let reception = packet.bytes.withUnsafeBytes {
                ring.receive($0, from: packet.source, over: packet.network, at: packet.time, into: &effects)
            }
            if packet.message.kind == .token { waiting = packet }
            if reception.passesUp { seen.events.append(event) }
            effects.removeAll()
        }
        return seen.events
    }

    /// The period in which all networks were captured. The captures of one cluster start and end a moment apart,
    /// whereas a failed network is silent for longer.
    private var timeOfAllNetworks: ClosedRange<Instant> {
        var spans: [Int: (first: Instant, last: Instant)] = [:]
        for packet in packets { spans[packet.network] = (spans[packet.network]?.first ?? packet.time, packet.time) }
        guard let first = packets.first?.time, let last = packets.last?.time else { return .zero ... .zero }
        let begins = spans.values.map(\.first).filter { $0 - first < .seconds(2) }
        let ends = spans.values.map(\.last).filter { last - $0 < .seconds(2) }
        return (begins.max() ?? first)...max(begins.max() ?? first, ends.min() ?? last)
    }
}

/// The input and output of a processor above two networks that carry the same packets.
private struct EventsAboveNetworks<Dialect: TotemDialect> {
    typealias Packet = TotemRecording<Dialect>.Packet

    var events: [TotemRecording<Dialect>.Event] = []
    /// Its first commit token, when that is complete and it has been alone so far.
    private var completeCommit: Packet?
    private var wasAlone = true

    mutating func add(sent packet: Packet) {
        // The copy over the second network.
        guard packet.network == 0 || !events.suffix(20).contains(where: { $0.isSending(packet.bytes) }) else { return }
        switch packet.message {
        case .token:
            // The processor receives its own hold cancel on both networks. As representative, it retransmits the token
            // for each.
            if let last = events.last, last.isSending(packet.bytes), packet.time - last.packet.time < .milliseconds(1),
                case .sent(let cancel)? = events.dropLast().last, cancel.message.kind == .holdCancel
            {
                return
            }
            wasAlone = false
            events.append(.sent(packet))
        case .commitToken(var commit) where wasAlone && Int(commit.memberIndex) == commit.addresses.count:
            events.append(.sent(packet))
            // The commit token is sent as soon as the first network has the new target. The second still has the old
            // target, which in a singleton ring is the processor itself, so it treats the token as having completed a
            // rotation.
            if var own = completeCommit {
                own.time = packet.time
                events.append(.received(own))
                wasAlone = false
            }
            completeCommit = packet
            // Engines refuse packets from others that carry their own id.
            commit.header.setSender(commit.ring.representativeNodeID)
            if let bytes = try? commit.bytes() { completeCommit?.bytes = bytes }
        default: events.append(.sent(packet))
        }
    }
}

extension TotemRecording.Event {
    fileprivate func isSending(_ bytes: [UInt8]) -> Bool {
        if case .sent(let packet) = self { packet.bytes == bytes } else { false }
    }
}
