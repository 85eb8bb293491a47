import TotemWire

/// Compares the Totem packets with the behaviour expected of every capture of a scenario.
struct BehaviourCheck {
    /// A ring that lasts fewer seconds is treated as an accident of timing.
    private static let lasting = 2.0
    /// The same for the growing rings at the beginning, which depend on the order in which the nodes start.
    private static let lastingAtStart = 10.0
    /// A scenario has these messages in every recording or in none.
    private static let certainMessages = ["token", "join", "commit-token", "mcast", "sync.barrier", "cpg.mcast"]

    let timeline: CaptureTimeline

    /// The behaviour that the packets show: the rings that lasted, the nodes that left, and the messages.
    var draft: Behaviour {
        var behaviour = Behaviour()
        var spans: [RingID: (begin: Double, end: Double)] = [:]
        for presence in timeline.totem.presences {
            let span = spans[presence.ring] ?? (begin: presence.begin, end: presence.end)
            spans[presence.ring] = (min(span.begin, presence.begin), max(span.end, presence.end))
        }
        var previousDuration = 0.0
        for (ring, span) in spans.sorted(by: { $0.value.begin < $1.value.begin })
        where span.end - span.begin >= Self.lasting {
            let members = timeline.members(of: ring).sorted()
            guard members.count > 1, members != behaviour.rings.last else { continue }
            if behaviour.rings.count == 1, previousDuration < Self.lastingAtStart,
                Set(members).isSuperset(of: behaviour.rings[0])
            {
                behaviour.rings = []
            }
            behaviour.rings.append(members)
            previousDuration = span.end - span.begin
        }
        behaviour.leaves = Set(timeline.totemLeaves.map(\.node)).sorted()
        if !behaviour.isEmpty { behaviour.messages = Self.certainMessages.filter(occurs) }
        return behaviour
    }

    func outcome(_ expected: Behaviour) -> CheckOutcome {
        for node in Set(expected.rings.joined()).sorted() {
            let all = rings(of: node)
            var rest = all[...]
            var previous: [UInt32]?
            // Between two visits of a node to the same ring there may be rings without it, which its own packets do not
            // show.
            for ring in expected.rings where ring.contains(node) && ring != previous {
                guard let index = rest.firstIndex(of: ring) else {
                    return .failed(
                        """
                        node \(node) is in no ring \(ring)\(previous.map { " after \($0)" } ?? ""); \
                        its rings are \(Array(all.prefix(20)))
                        """
                    )
                }
                rest = rest[(index + 1)...]
                previous = ring
            }
        }
        for ring in expected.absentRings where ring.first.map({ rings(of: $0).contains(ring) }) == true {
            return .failed("the ring \(ring) forms, but must not")
        }
        let leaves = Set(timeline.totemLeaves.map(\.node))
        if let node = expected.leaves.first(where: { !leaves.contains($0) }) {
            return .failed("node \(node) sends no LEAVE")
        }
        if let message = expected.messages.first(where: { !occurs($0) }) { return .failed("no \(message) occurs") }
        if let message = expected.absentMessages.first(where: occurs) {
            return .failed("\(message) occurs, but must not")
        }
        return .passed("\(expected.rings.count) rings")
    }

    private func occurs(_ message: String) -> Bool {
        timeline.messages[message] != nil || timeline.carried[message] != nil
    }

    private func rings(of node: UInt32) -> [[UInt32]] {
        timeline.presences(of: node).map { timeline.members(of: $0.ring).sorted() }
    }
}
