import Captures
import Dissection
import OutageLedger
import WireFormat

/// Tells a forward step of a capture's clock from a pause of the capture. knet's pings carry their sender's monotonic
/// clock, which goes on in a pause and takes no step.
struct ClockWatch {
    private struct Clock {
        var last: Int64 = 0
        /// The latest time without any packet, and the senders whose pings did not age in it.
        var hole: (end: Int64, length: Int64, witnesses: Set<IPAddress>)?
        /// How far the capture's clock is ahead of each sender's.
        var leads: [IPAddress: Int64] = [:]
    }

    /// For each input, with the time of the first packet after the step.
    private(set) var steps: [[ClockStep]]
    private var clocks: [Clock]

    private static let senderLimit = 384
    private static let stepLimit = 64

    init(inputs: Int) {
        steps = Array(repeating: [], count: inputs)
        clocks = Array(repeating: Clock(), count: inputs)
    }

    mutating func process(_ packet: Dissection, _ kind: PacketKind) {
        let (input, now) = (packet.input, Moment(packet).time)
        guard clocks.indices.contains(input) else { return }
        if now - clocks[input].last >= ClockStep.shortest { clocks[input].hole = (now, now - clocks[input].last, []) }
        clocks[input].last = now
        guard kind == .ping, !packet.hidesContent(kind), let sender = packet.content.source,
            clocks[input].leads.count < Self.senderLimit
        else { return }
        let lead = now - Moment(time: Int64(clamping: packet.facts.pingTime)).time
        guard let before = clocks[input].leads.updateValue(lead, forKey: sender), let hole = clocks[input].hole,
            hole.length >= ClockStep.shortest, (ClockStep.shortest...hole.length).contains(lead - before)
        else { return }
        clocks[input].hole?.witnesses.insert(sender)
        // One sender may have rebooted.
        guard clocks[input].hole?.witnesses.count == 2, steps[input].count < Self.stepLimit else { return }
        steps[input].append(ClockStep(time: hole.end, length: lead - before))
        clocks[input].hole = nil
    }
}
