/// Who was in which ring over time, as a lane for each node.
struct MemberLanes {
    /// How a node left its ring, as a lane shows it.
    enum Absence: Int {
        case silent, left, cutOff
    }

    struct Span {
        var from: Int64
        var to: Int64
        /// Place in `rings`; nil where the node is in none.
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
    /// Rings that are drawn together with others.
    private(set) var merged = 0

    private static let ringLimit = 2000
    private static let laneLimit = 128
    /// The narrowest span that is drawn by itself, as a part of the recording.
    private static let resolution: Int64 = 2000

    /// Lanes for `entries`, of a recording that ends at `end`.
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
                // Who is in another part of the ring already stays there.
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

    /// Finds the rings beside which there was a larger one.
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
        // Rings stand in the order in which they began: those that still last are few.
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

    /// `spans` without those that nobody would see.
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
