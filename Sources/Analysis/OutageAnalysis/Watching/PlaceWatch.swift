import Captures
import Dissection
import WireFormat

/// Compares what several places recorded of the same traffic: what one has and the other lacks was lost between them.
struct PlaceWatch {
    /// Packets from one address to another, as one place saw them.
    struct Flow: Hashable {
        var place: Int
        var source: IPAddress
        var destination: IPAddress
    }

    struct Passage {
        /// Packets that this place recorded, and how many of them another place had recorded before.
        var packets = 0
        var known = 0
        /// How much later they came here than there, in nanoseconds.
        var shortest = Int64.max
        var longest = Int64.min
        var longestFrame = 0
        var total: Int64 = 0
        /// Both counted since all places recorded something last: what one recorded after the end of another is no
        /// loss.
        fileprivate var recent = 0
        fileprivate var recentKnown = 0
        fileprivate var round = 0
    }

    /// What was lost between two places.
    struct Loss {
        var from: Int
        var to: Int
        var source: IPAddress
        var destination: IPAddress
        /// What the sender's place recorded, and how many of it the receiver's place lacks.
        var sent: Int
        var lost: Int
        var passage: Passage
        /// Since when the two places are compared.
        var since: Moment?

        /// A few packets may have been under way when one of the recordings began or ended.
        var isSignificant: Bool { lost >= 3 && lost * 200 >= sent }
    }

    private(set) var flows: [Flow: Passage] = [:]
    private var seen: Set<Int> = []
    private var round = 0
    /// The frames with which the first round and the latest one began. A packet belongs to the round in which it was
    /// recorded first.
    private var firstFrame = 0
    private var roundFrame = 0
    private var since: Moment?
    private let count: Int
    private static let limit = 65_536

    /// A watch of as many places.
    init(places count: Int) { self.count = count }

    mutating func take(_ packet: Dissection) {
        guard count > 1, packet.content.kind == .datagram, let source = packet.content.source,
            let destination = packet.content.destination
        else { return }
        seen.insert(packet.input)
        if seen.count == count {
            round += 1
            roundFrame = packet.frame
            if round == 1 { (firstFrame, since) = (packet.frame, Moment(packet)) }
            seen.removeAll(keepingCapacity: true)
        }
        let flow = Flow(place: packet.input, source: source, destination: destination)
        guard round > 0, flows[flow] != nil || flows.count < Self.limit else { return }
        var passage = flows[flow] ?? Passage()
        if passage.round != round {
            passage.packets += passage.recent
            passage.known += passage.recentKnown
            (passage.recent, passage.recentKnown, passage.round) = (0, 0, round)
        }
        passage.recent += 1
        if let earlier = packet.earlierRecording, earlier.input != packet.input, earlier.frame >= firstFrame {
            if earlier.frame >= roundFrame { passage.recentKnown += 1 } else { passage.known += 1 }
            passage.shortest = min(passage.shortest, earlier.delay)
            passage.total += earlier.delay
            if earlier.delay > passage.longest {
                (passage.longest, passage.longestFrame) = (earlier.delay, packet.frame)
            }
        }
        flows[flow] = passage
    }

    /// The address that a place is at: that of the host which records, from or to which most goes; nil on a switch,
    /// where none stands out.
    func host(of place: Int) -> IPAddress? {
        var counts: [IPAddress: Int] = [:]
        var all = 0
        for (flow, passage) in flows where flow.place == place {
            let packets = passage.packets + passage.recent
            all += packets
            counts[flow.source, default: 0] += packets
            if !flow.destination.isForMany { counts[flow.destination, default: 0] += packets }
        }
        guard let first = counts.max(by: { ($0.value, $1.key) < ($1.value, $0.key) }), first.value * 100 >= all * 95
        else { return nil }
        return first.key
    }

    /// What went from the host of one place to another place.
    func losses() -> [Loss] {
        let hosts = (0..<count).map { host(of: $0) }
        var result: [Loss] = []
        for (from, host) in hosts.enumerated() {
            guard let host else { continue }
            for (flow, sent) in flows where flow.place == from && flow.source == host {
                for (to, receiver) in hosts.enumerated() where to != from && receiver != nil && receiver != host {
                    guard flow.destination.isForMany || flow.destination == receiver else { continue }
                    let there = flows[Flow(place: to, source: host, destination: flow.destination)] ?? Passage()
                    // What came after all places were heard for the last time proves nothing.
                    let packets = sent.round == round ? sent.packets : sent.packets + sent.recent
                    let matched = there.round == round ? there.known : there.known + there.recentKnown
                    // If the clocks put each arrival before its departure, none is matched.
                    let arrived = matched > 0 ? matched : there.packets + there.recent
                    result.append(
                        Loss(
                            from: from,
                            to: to,
                            source: host,
                            destination: flow.destination,
                            sent: packets,
                            lost: max(0, packets - arrived),
                            passage: there,
                            since: since
                        )
                    )
                }
            }
        }
        return result.sorted { ($1.lost, $0.from, $0.to, $0.destination) < ($0.lost, $1.from, $1.to, $1.destination) }
    }
}
