import Captures
import Dissection
import Masking
import OutageLedger
import WireFormat

/// The packets that a sequence diagram shows: all of a short capture, and those around notable events of a long one.
package struct PacketExcerpt {
    package struct Entry {
        package var moment: Moment
        package var source: IPAddress?
        package var destination: IPAddress?
        package var message: StaticString
        /// Whether the packet marks a notable event.
        package var isRemarkable: Bool
        /// Whether the packet is a retransmission.
        package var isRepeated: Bool
        /// Its position among all packets.
        package fileprivate(set) var number: Int
        /// The range of its summary in `text`.
        fileprivate var detail: Range<Int>
    }

    package private(set) var entries: [Entry] = []
    /// The number of packets seen, including those that were not kept.
    package private(set) var count = 0
    /// The summaries of the packets, concatenated.
    private var text: [UInt8] = []

    private static let memoryLimit = 65_536
    private static let detailLimit = 120
    /// How many packets before and after a remarkable one are kept.
    private static let surroundings = 24

    package mutating func process(_ packet: Dissection, isRemarkable: Bool, showsDetail: Bool) {
        count += 1
        if entries.count >= Self.memoryLimit { thin() }
        let begin = text.count
        packet.detail.withBytes { detail in
            // Do not split a UTF-8 sequence.
            var end = min(detail.count, showsDetail ? Self.detailLimit : 0)
            while end < detail.count, end > 0, detail[end] & 0xC0 == 0x80 { end -= 1 }
            text.append(contentsOf: detail[..<end])
        }
        entries.append(
            Entry(
                moment: Moment(packet),
                source: packet.content.source,
                destination: packet.content.destination,
                message: packet.message,
                isRemarkable: isRemarkable,
                isRepeated: packet.facts.repetition != nil,
                number: count,
                detail: begin..<text.count
            )
        )
    }

    package func detail(of entry: Entry) -> String {
        Secrets.masked(String(decoding: text[entry.detail], as: UTF8.self))
    }

    /// At most `limit` packets: all, or those around `frames`, with priority for the first frames in the list.
    package func selection(around frames: [Int], limit: Int) -> [Entry] {
        guard entries.count > limit else { return entries }
        var chosen = Set<Int>()
        for distance in [Self.surroundings, 4 * Self.surroundings] {
            for frame in frames {
                let place = place(of: frame)
                for index in max(0, place - distance)..<min(entries.count, place + distance) where chosen.count < limit
                {
                    chosen.insert(index)
                }
            }
        }
        for index in entries.indices where chosen.count < limit && entries[index].isRemarkable { chosen.insert(index) }
        for index in entries.indices where chosen.count < limit { chosen.insert(index) }
        return chosen.sorted().map { entries[$0] }
    }

    /// The first entry from `frame` on.
    private func place(of frame: Int) -> Int {
        var low = 0
        var high = entries.count
        while low < high {
            let middle = (low + high) / 2
            if entries[middle].moment.frame < frame { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// Frees space by dropping packets far from any remarkable one, and if that is not enough, the middle of the rest.
    private mutating func thin() {
        var isKept = [Bool](repeating: false, count: entries.count)
        for index in entries.indices where entries[index].isRemarkable {
            for near in max(0, index - Self.surroundings)..<min(entries.count, index + Self.surroundings) {
                isKept[near] = true
            }
        }
        var kept = entries.indices.filter { isKept[$0] }
        let half = Self.memoryLimit / 2
        if kept.count > half { kept.removeSubrange(half / 2..<kept.count - half / 2) }
        var shorter = [Entry]()
        var details = [UInt8]()
        shorter.reserveCapacity(Self.memoryLimit)
        for index in kept {
            var entry = entries[index]
            let begin = details.count
            details.append(contentsOf: text[entry.detail])
            entry.detail = begin..<details.count
            shorter.append(entry)
        }
        entries = shorter
        text = details
    }
}
