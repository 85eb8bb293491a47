import Captures
import Dissection
import OutageLedger
import WireFormat

/// The packets from one address to another, compared between the captures of their sender and of their receiver.
package struct Transit {
    /// The two captures.
    package var from: Int
    package var to: Int
    package var route: TrafficWatch.Route
    /// The packets that the receiver's capture would have shown, and how many of them it lacks.
    package var sent = 0
    package var lost = 0
    /// The packets that were lost between two that arrived, and when. The rest were lost in a break that lasted.
    package var interim: (lost: Int, gaps: Period)?
    /// The same for small packets only.
    var scattered: (lost: Int, gaps: Period)?
    /// The packets that arrived, but which the sender's capture lacks. They show that tcpdump drops some.
    var unsent = 0
    /// Nil if no packet is in both captures.
    package var delays: PlaceWatch.Delays?
    /// The shortest delay plus that of the way back. The offset of the two clocks cancels out.
    package var shortestRoundTrip: Int64?
    var longestRoundTrip: Int64?
    /// The part of `sent` and `lost` that a wrong MTU can hit.
    package var large = (sent: 0, lost: 0)

    /// A capture that drops packets accounts for this multiple of the drops that it shows.
    private static let dropMargin = 3

    package var text: String { "\(lost) of \(sent) packets from \(route.source) to \(route.destination) were lost" }

    package var isSignificant: Bool { isSignificant(interim?.lost ?? 0) }

    /// Whether packets were lost now and then, as opposed to in one break, or for their size.
    var isLossy: Bool { scattered.map { isSignificant($0.lost) && $0.gaps.count >= 3 } ?? false }

    private func isSignificant(_ count: Int) -> Bool {
        count >= 3 && count * 200 >= sent && count > Self.dropMargin * unsent
    }
}

extension CaptureAnalysis {
    /// A packet that is sent this close to the start or the end of a capture may be missing in it.
    private static let flightTime = 2 * Span.second

    /// One for each direction of each link between the recording hosts, ordered by link and pair. The captures
    /// in `incomplete` are left out, because the packets of a missing file would count as lost.
    package func transits(_ roster: Roster, leavingOut incomplete: [Int]) -> [Transit] {
        struct Key: Hashable {
            var from: Int
            var to: Int
            var route: TrafficWatch.Route
        }
        let whole = roster.wholeInputs.filter { !incomplete.contains($0) }
        let recorded = whole.compactMap { input in roster.vantages[input].map { (input, $0) } }
        let inputsOfHost = Dictionary(grouping: recorded, by: \.1).mapValues { $0.map(\.0) }
        var addresses: [Int: Set<IPAddress>] = [:]
        for flow in places.flows.keys {
            addresses[flow.place, default: []].formUnion([flow.route.source, flow.route.destination])
        }
        var found: [Key: Transit] = [:]
        for (flow, tally) in places.flows {
            let route = flow.route
            let sender = roster[route.source]
            guard inputsOfHost[sender]?.contains(flow.place) == true else { continue }
            let receivers =
                route.destination.isMulticastOrBroadcast
                ? recorded.map(\.0) : inputsOfHost[roster[route.destination]] ?? []
            for to in receivers where roster.vantages[to] != sender {
                let key = Key(from: flow.place, to: to, route: route)
                var transit = found[key] ?? Transit(from: flow.place, to: to, route: route)
                // A capture of another interface shows nothing of this link.
                let before = transit
                if addresses[to]?.contains(route.destination) == true { compare(flow, tally, &transit) }
                if flow.isLarge { transit.large = (transit.sent - before.sent, transit.lost - before.lost) }
                if transit.sent > 0 { found[key] = transit }
            }
        }
        func order(_ one: Transit) -> (Int, IPAddress, IPAddress, IPAddress, Int, Int) {
            let (source, destination) = (one.route.source, one.route.destination)
            return (
                roster.link(of: source), min(source, destination), max(source, destination), source, one.from, one.to
            )
        }
        return found.map { key, transit in
            var transit = transit
            let back = found[Key(from: key.to, to: key.from, route: key.route.reversed)]
            if let there = transit.delays, let back = back?.delays {
                transit.shortestRoundTrip = max(0, there.shortest &+ back.shortest)
                transit.longestRoundTrip = max(0, there.longest &+ back.longest)
            }
            return transit
        }
        .sorted { order($0) < order($1) }
    }

    private func compare(_ flow: PlaceWatch.Flow, _ tally: PlaceWatch.Tally, _ transit: inout Transit) {
        guard let period = places.periods[transit.to] else { return }
        let arrivals = places.flows[PlaceWatch.Flow(place: transit.to, route: flow.route, isLarge: flow.isLarge)]
        let before = tally.most(before: period.first.time + Self.flightTime)
        let byTheEnd = tally.least(by: period.last.time - Self.flightTime)
        guard let overlap = places.overlap(of: flow, with: transit.to) else {
            let areAligned = [transit.from, transit.to].allSatisfy {
                $0 >= clockOffsets.count || clockOffsets[$0] != nil
            }
            // Packets that arrived, and could not be matched, are not lost.
            if arrivals == nil, areAligned {
                transit.sent += max(0, byTheEnd - before)
                transit.lost += max(0, byTheEnd - before)
            }
            return
        }
        let sent = overlap.last.here - overlap.first.here + 1
        let arrived = overlap.last.there - overlap.first.there + 1
        let (early, late) = (max(0, overlap.first.here - 1 - before), max(0, byTheEnd - overlap.last.here))
        let lostEarly = max(0, early - (overlap.first.there - 1))
        let lostLate = max(0, late - ((arrivals?.count ?? 0) - overlap.last.there))
        transit.sent += early + sent + late
        transit.lost += lostEarly + max(0, sent - arrived) + lostLate
        transit.unsent += max(0, arrived - overlap.count)
        if sent > arrived, let gaps = overlap.gaps {
            let known = transit.interim
            transit.interim = ((known?.lost ?? 0) + sent - arrived, flow.isLarge ? known?.gaps ?? gaps : gaps)
            if !flow.isLarge { transit.scattered = (sent - arrived, gaps) }
        }
        var delays = transit.delays ?? PlaceWatch.Delays()
        delays.add(overlap.delays.shortest, frame: overlap.delays.shortestFrame)
        delays.add(overlap.delays.longest, frame: overlap.delays.longestFrame)
        transit.delays = delays
    }
}
