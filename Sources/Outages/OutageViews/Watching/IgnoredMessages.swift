import CmanWire
import Crossing
import Dissection
import OutageLedger

/// Finds the messages that a legacy proxy never acknowledged, although the path to their sender worked both ways.
package struct IgnoredMessages {
    package struct Message {
        package var sender: UInt32
        package var proxy: UInt32
        package var sent: Moment
    }

    /// A native member's latest reliable message.
    private struct Outstanding {
        var sequence: UInt16
        var sent: Moment
        /// Each proxy's latest reliable message to that member since then.
        var calls: [UInt32: (sequence: UInt16, time: Int64)] = [:]
        var connected: Set<UInt32> = []
        /// The proxies that have acknowledged it, or are in `found` for it.
        var settled: Set<UInt32> = []
    }

    /// In the order of their last repetitions.
    package private(set) var found = Bounded<Message>()
    private var outstanding: [UInt32: Outstanding] = [:]

    /// A node repeats a message after 1 s, so one that goes on to the next sooner has received the acknowledgement.
    private static let promptness = 500 * Span.millisecond
    /// A kernel's last repetition comes after 3 s.
    private static let patience = 2500 * Span.millisecond
    private static let nodeLimit = 256

    package mutating func process(_ packet: Dissection, from sender: Member?) {
        guard let sender, sender.side == .legacy, let header = packet.facts.cman?.header else { return }
        let isReliable = header.sequence != 0 && !header.flags.contains(.noAck)
        guard sender.role == .proxy else {
            if isReliable { noteMessage(header, of: sender.node, at: Moment(packet)) }
            return
        }
        for node in outstanding.filter({ $0.value.sequence == header.acknowledgement }).keys {
            outstanding[node]?.settled.insert(sender.node)
        }
        if isReliable { noteCall(header, of: sender.node, at: Moment(packet).time) }
    }

    private mutating func noteCall(_ header: CmanHeader, of proxy: UInt32, at time: Int64) {
        let node = UInt32(bitPattern: header.targetID)
        guard let last = outstanding[node]?.calls.updateValue((header.sequence, time), forKey: proxy),
            last.sequence != header.sequence, time - last.time < Self.promptness
        else { return }
        outstanding[node]?.connected.insert(proxy)
    }

    private mutating func noteMessage(_ header: CmanHeader, of node: UInt32, at now: Moment) {
        guard let message = outstanding[node], message.sequence == header.sequence else {
            if outstanding.count >= Self.nodeLimit { outstanding.removeAll() }
            outstanding[node] = Outstanding(sequence: header.sequence, sent: now)
            return
        }
        guard now.time - message.sent.time > Self.patience else { return }
        for proxy in message.connected.subtracting(message.settled).sorted()
        where header.flags.contains(.multicast) || header.targetID == proxy {
            found.append(Message(sender: node, proxy: proxy, sent: message.sent))
            outstanding[node]?.settled.insert(proxy)
        }
    }
}
