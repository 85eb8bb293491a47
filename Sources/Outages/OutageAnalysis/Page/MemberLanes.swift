import OutageLedger
import OutageViews

/// Ring membership over time, as one lane for each node.
struct MemberLanes {
    /// How a node left its ring, as a lane shows it.
    enum Absence: Int {
        case silent, left, cutOff
    }

    struct Span {
        var from: Int64
        var to: Int64
        /// An index into `rings`; nil while the node is in no ring.
        var ring: Int?
        var absence = Absence.silent
        /// How many rings are drawn as this one, because each would be thinner than a line.
        var count = 1
    }

    struct Ring {
        var name: String
        var members: [UInt32]
        /// The nodes whose lanes have it.
        var holders: [UInt32]
        /// Whether another ring has more members while this one lasts.
        var isPart = false
        var begin: Int64
    }

    private(set) var rings: [Ring] = []
    private(set) var lanes: [(node: UInt32, spans: [Span])] = []
    /// The number of rings that are merged with others for drawing.
    private(set) var merged = 0

    private static let ringLimit = 2000
    private static let laneLimit = 128
    /// The narrowest span that is drawn separately is the length of the capture divided by this.
    private static let resolution: Int64 = 2000

    /// Lanes for `entries`, from a capture that ends at `end`.
    init(_ entries: [CaptureAnalysis.MembershipEntry], end: Int64) {
        guard let start = entries.first?.moment.time else { return }
        var spans: [UInt32: [Span]] = [:]
        for entry in entries.prefix(Self.ringLimit) {
            let now = entry.moment.time
            let ring = rings.count
            rings.append(
                Ring(name: entry.ring, members: entry.members, holders: entry.holders ?? entry.members, begin: now)
            )
            for node in rings[ring].holders {
                close(&spans[node, default: []], at: now)
                spans[node, default: []].append(Span(from: now, to: end, ring: ring))
            }
            for node in entry.left {
                // A node that is already in another partition stays there.
                guard let absence = entry.absences[node], let last = spans[node]?.last,
                    last.ring.map({ rings[$0].members.contains { entry.members.contains($0) } }) ?? false
                else { continue }
                let from = max(last.from, min(now, absence.since))
                close(&spans[node, default: []], at: from)
                spans[node, default: []].append(Span(from: from, to: end, ring: nil, absence: absence.how))
            }
        }
        markParts(end)
        let shortest = max(1, (end - start) / Self.resolution)
        for (node, all) in spans.sorted(by: { $0.key < $1.key }).prefix(Self.laneLimit) {
            lanes.append((node, joined(all, shortest)))
        }
    }

    private func close(_ spans: inout [Span], at time: Int64) {
        guard let last = spans.indices.last else { return }
        spans[last].to = max(spans[last].from, min(spans[last].to, time))
    }

    /// Marks the rings that coexisted with a larger ring.
    private mutating func markParts(_ end: Int64) {
        // A ring lasts until one of its members is in another one.
        var ends = [Int64](repeating: end, count: rings.count)
        var current: [UInt32: Int] = [:]
        for (index, ring) in rings.enumerated() {
            for node in ring.holders {
                if let before = current[node] { ends[before] = min(ends[before], ring.begin) }
                current[node] = index
            }
        }
        // Rings are sorted by start time, and few of them are current at once.
        var lasting: [Int] = []
        for index in rings.indices {
            lasting.removeAll { ends[$0] <= rings[index].begin }
            for other in lasting {
                if rings[other].members.count >= rings[index].members.count {
                    rings[index].isPart = true
                } else {
                    rings[other].isPart = true
                }
            }
            lasting.append(index)
        }
    }

    /// `spans` without those that are too narrow to be visible.
    private mutating func joined(_ spans: [Span], _ shortest: Int64) -> [Span] {
        var result: [Span] = []
        for span in spans where span.to > span.from || span.ring != nil {
            if let last = result.last, last.to - last.from < shortest, span.to - span.from < shortest, last.ring != nil
            {
                result[result.count - 1].to = span.to
                result[result.count - 1].count += 1
                merged += 1
            } else {
                result.append(span)
            }
        }
        return result
    }
}
