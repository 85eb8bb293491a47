import Captures
import Dissection
import OutageLedger
import TotemWire
import WireFormat

/// Follows the messages of the ring: their number and size, retransmissions, and the traffic of each process group.
package struct MessageWatch {
    package struct Sender {
        package var messages = 0
        package var bytes = 0
        /// How often any node retransmitted one of this sender's messages.
        package var retransmissions = 0
    }

    package struct Group: Hashable {
        package var name: [UInt8]
        package var sender: UInt32
    }

    package struct GroupCounts {
        package var messages = 0
        package var bytes = 0
        package var joins = 0
        package var leaves = 0
    }

    package private(set) var senders: [UInt32: Sender] = [:]
    package private(set) var groups: [Group: GroupCounts] = [:]
    package private(set) var retransmissions = 0
    /// When messages were sent again.
    package private(set) var repeats = Bounded<Period>()
    /// The length of the shortest message that was sent again many times in a row.
    private(set) var shortestStuck: Int?
    /// The hosts that sent such messages again.
    private(set) var repeaters: Set<IPAddress> = []
    private var recentRepeats: [UInt32: Int] = [:]

    /// How many messages there were of each length, in steps of 64 bytes.
    private var lengths = [Int](repeating: 0, count: 33)

    private static let limit = 16_384

    /// Whether most messages were shorter than `length`.
    func areMostShorter(than length: Int) -> Bool {
        lengths[..<min(length / 64, 32)].reduce(0, +) * 2 > lengths.reduce(0, +)
    }

    package mutating func process(_ packet: Dissection, from author: UInt32) {
        guard senders[author] != nil || senders.count < Self.limit else { return }
        let length = packet.messageLength
        switch packet.facts.repetition?.kind {
        case .retransmission:
            retransmissions += 1
            repeats.note(Moment(packet), pause: Threshold.retransmissionPause)
            if recentRepeats.count >= 1024 { recentRepeats.removeAll() }
            recentRepeats[packet.facts.sequence, default: 0] += 1
            if recentRepeats[packet.facts.sequence] == 10 { shortestStuck = min(shortestStuck ?? .max, length) }
            if recentRepeats[packet.facts.sequence] ?? 0 >= 10, repeaters.count < 384,
                let source = packet.content.source
            {
                repeaters.insert(source)
            }
            senders[author, default: Sender()].retransmissions += 1
        case .copy, .recovery, .token: break
        case nil:
            lengths[min(length / 64, 32)] += 1
            var sender = senders[author] ?? Sender()
            sender.messages += 1
            sender.bytes += length
            senders[author] = sender
        }
        for carried in packet.carries { process(carried, packet.tree) }
    }

    private mutating func process(_ carried: CarriedMessage, _ tree: FieldTree) {
        let change: (inout GroupCounts) -> Void
        switch carried.kind {
        case .cpgMulticast:
            let length = tree.number("msglen", in: carried.contentNodes) ?? 0
            change = {
                $0.messages += 1
                $0.bytes &+= Int(clamping: length)
            }
        case .cpgProcessJoin: change = { $0.joins += 1 }
        case .cpgProcessLeave: change = { $0.leaves += 1 }
        default: return
        }
        guard let name = tree.text("value", in: carried.contentNodes) else { return }
        let group = Group(name: name, sender: carried.sender)
        guard groups[group] != nil || groups.count < Self.limit else { return }
        change(&groups[group, default: GroupCounts()])
    }
}

extension FieldTree {
    /// The number in the first field called `name` among `nodes`.
    package func number(_ name: StaticString, in nodes: Range<Int>) -> UInt64? {
        for index in nodes where self.nodes[index].name.isEqual(to: name) {
            switch self.nodes[index].kind {
            case .field(.unsigned(let number)): return number
            case .field(.signed(let number)): return UInt64(bitPattern: number)
            default: continue
            }
        }
        return nil
    }

    /// The text in the first byte string called `name` among `nodes`, up to its first NUL.
    package func text(_ name: StaticString, in nodes: Range<Int>) -> [UInt8]? {
        for index in nodes where self.nodes[index].name.isEqual(to: name) {
            guard case .field(.bytes(let range)) = self.nodes[index].kind else { continue }
            return withBytes(ofNode: index) { Array($0[range.range].prefix { $0 != 0 }) }
        }
        return nil
    }
}

private enum Threshold {
    /// Retransmissions that pause for longer than this start a new period.
    static let retransmissionPause = 10 * Span.second
}
