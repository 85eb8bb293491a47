import Captures
import Crossing
import Dissection
import OutageLedger
import WireFormat

/// Makes one capture of each host's files, and puts all captures on one clock.
package struct CaptureFiles {
    /// For each capture, the indices of its files in the order in which they were written.
    package let groups: [[Int]]
    /// What aligns each capture with the first; empty for a single one.
    package private(set) var offsets: [Int64?] = []
    private let paths: [String]
    private let period: ClosedRange<Int64>
    private var forwardSteps: [[ClockStep]]

    /// Only the packets within `period` are read. Frames keep their numbers if there is one capture.
    package init(_ paths: [String], period: ClosedRange<Int64> = .min...(.max)) {
        self.paths = paths
        self.period = period
        groups = paths.count > 1 ? Self.groups(of: paths) : paths.indices.map { [$0] }
        forwardSteps = groups.map { _ in [] }
        align()
    }

    /// Takes over the forward steps that an analysis of these files has found, and returns whether there are any.
    package mutating func undoSteps(foundBy analysis: CaptureAnalysis) -> Bool {
        guard analysis.clocks.steps.contains(where: { !$0.isEmpty }) else { return false }
        for (index, steps) in zip(groups.indices, analysis.clocks.steps) {
            forwardSteps[index] = steps.map { ClockStep(time: $0.time - offset(of: index), length: $0.length) }
        }
        align()
        return true
    }

    package func open() -> (source: any PacketSource, hosts: [HostPackets]) {
        let hosts = groups.indices.map { open($0, offset: offset(of: $0), period: period) }
        return (hosts.count == 1 ? hosts[0] : MergedPackets(hosts), hosts)
    }

    private func offset(of group: Int) -> Int64 { group < offsets.count ? offsets[group] ?? 0 : 0 }

    private func open(_ group: Int, offset: Int64, period: ClosedRange<Int64>) -> HostPackets {
        let steps = forwardSteps[group].map { ClockStep(time: $0.time + offset, length: $0.length) }
        return HostPackets(groups[group].map { paths[$0] }, offset: offset, forwardSteps: steps, period: period)
    }

    private mutating func align() {
        guard groups.count > 1 else { return }
        let files = self
        offsets = ClockAlignment.offsets(
            ofCaptures: groups.indices.map { group in
                {
                    guard ClockAlignment.canBeReadTwice(files.paths[files.groups[group][0]]) else { return nil }
                    return files.open(group, offset: 0, period: .min...(.max))
                }
            }
        )
    }

    // MARK: Rotated files

    /// What the beginning of a file shows.
    private struct Head {
        var first: Int64
        /// The addresses that may be those of the recorder: one for a host, two for a pair, and any for a switch.
        var recorders: Set<IPAddress>
        var senders: Set<IPAddress>
        /// Digests of the ends of its datagrams.
        var endings: Set<Int>

        /// Whether both have recorded the same traffic, on different clocks.
        func repeats(_ other: Head) -> Bool {
            let fewest = min(endings.count, other.endings.count)
            return fewest >= 20 && 2 * endings.intersection(other.endings).count > fewest
        }
    }

    private static let sample = 4000
    /// tcpdump begins the next file with the next packet, and an idle cluster sends within this time.
    private static let longestSeam = 10 * Span.second
    /// The packets of two interfaces can be out of order by this much.
    private static let overlap = 50 * Span.millisecond

    /// A file continues one that ended before it began, if the same host recorded both. Where that is not known, it
    /// has to follow at once, and to have a sender in common. Among several, the most similar name decides.
    private static func groups(of paths: [String]) -> [[Int]] {
        let heads = paths.map(head)
        var ends: [Int: Int64] = [:]
        func continues(_ earlier: Int, with head: Head) -> Bool {
            guard let before = heads[earlier], !before.repeats(head) else { return false }
            let areKnown = before.recorders.count == 1 && head.recorders.count == 1
            guard areKnown ? before.recorders == head.recorders : !before.senders.isDisjoint(with: head.senders) else {
                return false
            }
            let end = ends[earlier] ?? lastTime(in: paths[earlier])
            ends[earlier] = end
            return head.first >= end - overlap && head.first > before.first
                && (areKnown || head.first - end <= longestSeam)
        }
        var groups: [[Int]] = []
        for index in paths.indices.sorted(by: { (heads[$0]?.first ?? 0, $0) < (heads[$1]?.first ?? 0, $1) }) {
            func likeness(_ group: Int) -> Int {
                zip(paths[groups[group][groups[group].count - 1]].utf8, paths[index].utf8).prefix { $0 == $1 }.count
            }
            let open = groups.indices.filter { group in
                heads[index].map { continues(groups[group][groups[group].count - 1], with: $0) } ?? false
            }
            if let best = open.max(by: { likeness($0) < likeness($1) }) {
                groups[best].append(index)
            } else {
                groups.append([index])
            }
        }
        return groups.sorted { $0.min() ?? 0 < $1.min() ?? 0 }
    }

    private static func head(of path: String) -> Head? {
        guard ClockAlignment.canBeReadTwice(path), let reader = try? PacketReader(path: path) else { return nil }
        var decapsulator = Decapsulator()
        var first: Int64?
        var endings: Set<Int> = []
        var senders: Set<IPAddress> = []
        var (sent, parts): ([IPAddress: Int], [IPAddress: Int]) = ([:], [:])
        while let packet = try? reader.next(), packet.frame <= sample {
            first = first ?? Moment(time: packet.time).time
            let content = decapsulator.decapsulate(packet)
            guard content.kind == .datagram, let source = content.source, let destination = content.destination,
                !source.isLoopback
            else { continue }
            senders.insert(source)
            var hasher = Hasher()
            hasher.combine(bytes: UnsafeRawBufferPointer(rebasing: packet.bytes.suffix(min(64, content.length))))
            endings.insert(hasher.finalize())
            let header = LinkHeader(packet, isTunnelled: content.protocols.contains(where: \.isTunnel))
            if header.isOutgoing == true { sent[source, default: 0] += 1 }
            if header.isForHost { sent[destination, default: 0] += 1 }
            guard !destination.isMulticastOrBroadcast else { continue }
            for address in [source, destination] { parts[address, default: 0] += 1 }
        }
        let counts = sent.isEmpty ? parts : sent
        let most = counts.values.max() ?? 0
        // Of a host's links, the lowest address stands for all.
        let own = sent.filter { $0.value * 20 >= most }.keys.min().map { Set([$0]) }
        let recorders = own ?? Set(counts.filter { $0.value * 10 >= most * 9 }.keys)
        return first.map { Head(first: $0, recorders: recorders, senders: senders, endings: endings) }
    }

    private static func lastTime(in path: String) -> Int64 {
        guard let reader = try? PacketReader(path: path) else { return 0 }
        var last: Int64 = 0
        while let packet = try? reader.next() { last = Moment(time: packet.time).time }
        return last
    }
}
