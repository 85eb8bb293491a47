import Captures
import Dissection
import WireFormat

/// Compares captures of the same traffic from several points. A packet that only one of them has was lost in between.
struct PlaceWatch {
    /// Packets from one address to another, as seen at one capture point.
    struct Flow: Hashable {
        var place: Int
        var source: IPAddress
        var destination: IPAddress
    }

    struct Passage {
        /// The packets captured at this point, and how many of them another point had captured earlier.
        var packets = 0
        var known = 0
        /// The delay from the earlier capture point to this one, in nanoseconds.
        var shortest = Int64.max
        var longest = Int64.min
        var longestFrame = 0
        var total: Int64 = 0
        /// The same two counts for the current round, which ends once every point has captured a packet. Packets after
        /// the end of another capture are not losses.
        fileprivate var recent = 0
        fileprivate var recentKnown = 0
        fileprivate var round = 0
    }

    /// The packet loss between two capture points.
    struct Loss {
        var from: Int
        var to: Int
        var source: IPAddress
        var destination: IPAddress
        /// The packets captured at the sender, and how many of them are missing at the receiver.
        var sent: Int
        var lost: Int
        var passage: Passage
        /// When the comparison of the two points began.
        var since: Moment?

        /// A few packets may have been in flight when one of the captures began or ended.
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

    init(places count: Int) { self.count = count }

    mutating func process(_ packet: Dissection) {
        guard count > 1, packet.content.kind == .datagram, let source = packet.content.source,
            let destination = packet.content.destination
        else { return }
        seen.insert(packet.input)
        if seen.count == count {
            round += 1
            roundFrame = packet.frame
            if round == 1 {
                firstFrame = packet.frame
                since = Moment(packet)
            }
            seen.removeAll(keepingCapacity: true)
        }
        let flow = Flow(place: packet.input, source: source, destination: destination)
        guard round > 0, flows[flow] != nil || flows.count < Self.limit else { return }
        var passage = flows[flow] ?? Passage()
        if passage.round != round {
            passage.packets += passage.recent
            passage.known += passage.recentKnown
            passage.recent = 0
            passage.recentKnown = 0
            passage.round = round
        }
        passage.recent += 1
        if let earlier = packet.earlierRecording, earlier.input != packet.input, earlier.frame >= firstFrame {
            if earlier.frame >= roundFrame { passage.recentKnown += 1 } else { passage.known += 1 }
            passage.shortest = min(passage.shortest, earlier.delay)
            passage.total += earlier.delay
            if earlier.delay > passage.longest {
                passage.longest = earlier.delay
                passage.longestFrame = packet.frame
            }
        }
        flows[flow] = passage
    }

    /// The address of the capturing host, which is the one with the most traffic; nil on a switch, where no address
    /// stands out.
    func host(of place: Int) -> IPAddress? {
        var counts: [IPAddress: Int] = [:]
        var all = 0
        for (flow, passage) in flows where flow.place == place {
            let packets = passage.packets + passage.recent
            all += packets
            counts[flow.source, default: 0] += packets
            if !flow.destination.isMulticastOrBroadcast { counts[flow.destination, default: 0] += packets }
        }
        guard let first = counts.max(by: { ($0.value, $1.key) < ($1.value, $0.key) }), first.value * 100 >= all * 95
        else { return nil }
        return first.key
    }

    /// Compares the packets sent by the host at each capture point with those seen at the other points.
    func losses() -> [Loss] {
        let hosts = (0..<count).map { host(of: $0) }
        var result: [Loss] = []
        for (from, host) in hosts.enumerated() {
            guard let host else { continue }
            for (flow, sent) in flows where flow.place == from && flow.source == host {
                for (to, receiver) in hosts.enumerated() where to != from && receiver != nil && receiver != host {
                    guard flow.destination.isMulticastOrBroadcast || flow.destination == receiver else { continue }
                    let there = flows[Flow(place: to, source: host, destination: flow.destination)] ?? Passage()
                    // Packets after the last complete round prove nothing.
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
