import Captures
import Dissection
import OutageLedger
import WireFormat

/// Paths that are slow or lose packets, and those that were measured and do neither. No delay in one direction is used,
/// because that depends on the clocks.
struct PathFacts {
    private typealias Sample = (route: TrafficWatch.Route, moment: Moment, delay: Int64, place: Int)

    private let views: HostViews
    private let roster: Roster
    private let breaks: [Pair: [Break]]
    private let closedPorts: [Period]
    private let transits: [Transit]

    /// A few pings in a row can be lost by chance, which breaks a link for up to this time.
    private static let chanceBreak = 4 * Span.second
    /// Any network loses fewer packets than this now and then.
    private static let fewestLosses = 3
    /// A path that would have lost this many packets at the rate of the others, and lost none, is sound.
    private static let expectedLosses = 4
    /// A delay that no scheduler of a healthy host causes again and again.
    static let longDelay = 200 * Span.millisecond

    /// What is lost in a lasting break does not count against a path.
    init(_ views: HostViews, breaks: [Break]) {
        self.views = views
        roster = views.roster
        let lasting = breaks.filter { $0.isOpen || $0.until - $0.since > max(Self.chanceBreak, 5 * views.pulse) }
        self.breaks = Dictionary(grouping: lasting, by: \.pair)
        closedPorts = views.members.flatMap { views.errors(.portUnreachable, about: $0) }.joined(within: 0)
        transits = views.analysis.transits(roster, leavingOut: views.all.filter { !$0.holes.isEmpty }.map(\.input))
    }

    /// Whether the delays are as uniform as those of a network path. A starved process answers after any time up to the
    /// length of its pauses.
    static func areSteady(_ delays: [Int64]) -> Bool {
        let sorted = delays.sorted()
        return sorted[sorted.count / 4] >= sorted[sorted.count * 3 / 4] / 10 * 8
    }

    static func median(_ delays: [Int64]) -> String { Wording.duration(delays.sorted()[delays.count / 2]) }

    func add(to draft: inout Ledger.Draft) {
        addDelays(to: &draft)
        addLostPings(to: &draft)
        addLostPackets(to: &draft)
        addLargePackets(to: &draft)
        addMulticast(to: &draft)
    }

    private func pair(_ route: TrafficWatch.Route) -> Pair { Pair(roster[route.source], roster[route.destination]) }

    private func fact(_ kind: Fact.Kind, on route: TrafficWatch.Route, _ from: Moment, _ until: Moment, _ text: String)
        -> Fact
    {
        Fact(kind, pair(route).hosts, from: from, until: until, text).with {
            $0.path = (roster[route.source], roster[route.destination])
            $0.link = roster.link(of: route.source)
        }
    }

    private func sound(_ kind: Fact.Kind, _ routes: TrafficWatch.Route...) -> [SoundPath] {
        routes.map {
            SoundPath(
                lacks: kind,
                from: roster[$0.source],
                to: roster[$0.destination],
                link: roster.link(of: $0.source)
            )
        }
    }

    private func isCalm(_ route: TrafficWatch.Route, _ moment: Moment) -> Bool {
        let (from, until) = (moment.time - ClockTime.slack, moment.time + ClockTime.slack)
        let link = roster.link(of: route.source)
        return closedPorts.overlapping(from, until).isEmpty
            && breaks[pair(route)]?.contains { $0.link ?? link == link && $0.onset <= until && $0.until >= from }
                != true
    }

    private func periods(of samples: [Sample]) -> [[Sample]] {
        samples.sorted { $0.moment.frame < $1.moment.frame }.runs {
            $1.moment.time - $0[$0.count - 1].moment.time < views.timeouts.pause
        }
    }

    // MARK: Delay

    private func addDelays(to draft: inout Ledger.Draft) {
        for (route, counts) in views.pings {
            // knet gives up a link whose pongs are too late, so a delay counts in a break too.
            let slow: [Sample] = counts.slowAnswers.all.map { (route, $0.moment, $0.delay, $0.place) }
            var isSound = counts.isRoundTrip && counts.pongs >= 4
            for period in periods(of: slow) where period.count >= 4 {
                // Most pongs have to be slow, or it is chance. Those that end a pause all arrive together.
                let (first, last) = (period[0], period[period.count - 1])
                guard period.count * 2 > last.place - first.place,
                    last.moment.time - first.moment.time >= 2 * views.pulse
                else { continue }
                let delays = period.map(\.delay)
                let calm = period.filter { isCalm(route, $0.moment) && $0.delay >= Self.longDelay }
                let name = "\(delays.count) pings from \(route.source) to \(route.destination)"
                isSound = false
                if Self.areSteady(delays), counts.isRoundTrip {
                    let text = "\(name) took a steady \(Self.median(delays)) to be answered"
                    draft.facts.append(fact(.slow, on: route, first.moment, last.moment, text))
                } else if calm.count >= 3 {
                    let text =
                        "\(name) were answered after irregular times of up to \(Wording.duration(delays.max() ?? 0))"
                    // A network delays the pings of both ends.
                    let back = views.pings[route.reversed]
                    let isMutual =
                        back?.isRoundTrip == true && counts.isRoundTrip
                        && (back?.slowAnswers.all.count ?? 0) * 2 >= period.count
                    var late = fact(isMutual ? .slow : .lateAnswers, on: route, first.moment, last.moment, text)
                    if !isMutual { late.hosts = [roster[route.destination]] }
                    draft.facts.append(late)
                }
            }
            if isSound { draft.soundPaths += sound(.slow, route, route.reversed) }
        }
        let rotations = draft.facts.first { $0.kind == .slow && $0.path == nil }
        for transit in transits {
            guard let shortest = transit.shortestRoundTrip, let longest = transit.longestRoundTrip,
                let period = views.analysis.places.periods[transit.from]
            else { continue }
            let name = "between \(transit.route.source) and \(transit.route.destination)"
            if shortest >= LinkWatch.slowAnswer {
                let text = "no packet and its answer took less than \(Wording.duration(shortest)) \(name)"
                draft.facts.append(fact(.slow, on: transit.route, period.first, period.last, text))
            } else if longest < LinkWatch.slowAnswer {
                draft.soundPaths += sound(.slow, transit.route)
            } else if let rotations {
                let text = "a packet and its answer took up to \(Wording.duration(longest)) \(name)"
                draft.facts.append(
                    fact(.slow, on: transit.route, rotations.since.moment, Moment(time: rotations.until), text)
                )
            }
        }
    }

    // MARK: Loss

    private func lostPings(on route: TrafficWatch.Route, _ counts: LinkWatch.Counts) -> [Sample] {
        let interval = counts.intervals.sorted().dropFirst(counts.intervals.count / 2).first ?? 0
        var lost = counts.closedSilences.all.filter { pings, end in
            // The end of a long message can have the size of a ping, but not its rhythm.
            let isOnTime = counts.number != nil || (end?.time ?? .max) - pings.last.time >= interval - interval / 8
            return isOnTime && (counts.number != nil || views.hasRhythm(pings))
                && pings.first.time > counts.firstPong?.time ?? .max
        }.map(\.pings.first)
        // Without the key, a ping is now and then taken for a pong.
        if counts.number == nil, counts.pings - counts.pongs < 2 { return [] }
        if counts.number != nil, !roster.recorders.contains(roster[route.source]), counts.slowAnswers.all.isEmpty {
            lost += counts.skips.all
        }
        return lost.filter { isCalm(route, $0) }.map { (route, $0, 0, 0) }
    }

    private func addLostPings(to draft: inout Ledger.Draft) {
        let lost = views.pings.flatMap { lostPings(on: $0.key, $0.value) }
        for (link, samples) in Dictionary(grouping: lost, by: { roster.link(of: $0.route.source) }) {
            for period in periods(of: samples) {
                // One silence costs the pings of several routes at once.
                guard period.runs({ $1.moment.time - $0[0].moment.time < Span.second }).count >= Self.fewestLosses
                else { continue }
                let pairs = Dictionary(grouping: period) { pair($0.route) }
                for own in pairs.values {
                    let text =
                        "pings between \(views.wording.hosts(pair(own[0].route).hosts)) went unanswered now and then, \(own.count) times in all"
                    draft.facts.append(
                        fact(.lossy, on: own[0].route, period[0].moment, period[period.count - 1].moment, text)
                    )
                }
                guard period.count >= Self.expectedLosses * pairs.count else { continue }
                for (route, counts) in views.pings
                where roster.link(of: route.source) == link && pairs[pair(route)] == nil
                    && counts.answers.certain(period[0].moment.time, period[period.count - 1].moment.time) != nil
                {
                    draft.soundPaths += sound(.lossy, route, route.reversed)
                }
            }
        }
    }

    private func addLostPackets(to draft: inout Ledger.Draft) {
        for all in Dictionary(grouping: transits, by: { roster.link(of: $0.route.source) }).values {
            // Multicast can fail alone, and the end of a break is no loss by chance.
            func occasions(_ transit: Transit) -> Int {
                let ends = breaks[pair(transit.route)]?.count { !$0.isOpen } ?? 0
                return transit.route.destination.isMulticastOrBroadcast
                    ? 0 : (transit.scattered?.gaps.count ?? 0) - ends
            }
            let lossy = all.filter { $0.isLossy && occasions($0) >= Self.fewestLosses }
            guard !lossy.isEmpty else { continue }
            let (lost, sent) = (lossy.reduce(0) { $0 + ($1.scattered?.lost ?? 0) }, lossy.reduce(0) { $0 + $1.sent })
            for transit in all where !transit.route.destination.isMulticastOrBroadcast {
                // A sound path loses nothing, so single losses count once the link is known to lose packets.
                if let gaps = transit.scattered?.gaps, occasions(transit) > 0, transit.unsent == 0 || transit.isLossy {
                    draft.facts.append(
                        fact(.lossy, on: transit.route, gaps.first, gaps.last, transit.text).with {
                            $0.hosts = [roster[transit.route.source]]
                        }
                    )
                } else if transit.scattered == nil, transit.sent * lost >= Self.expectedLosses * sent {
                    draft.soundPaths += sound(.lossy, transit.route)
                }
            }
        }
    }

    /// Large packets that stop arriving while small ones go on.
    private func addLargePackets(to draft: inout Ledger.Draft) {
        for transit in transits where !transit.route.destination.isMulticastOrBroadcast && transit.large.sent > 0 {
            let (sent, lost) = transit.large
            if lost >= 5, transit.lost - lost < Self.fewestLosses,
                let period = views.analysis.places.periods[transit.from]
            {
                let text =
                    "\(lost) of \(sent) large packets from \(transit.route.source) to \(transit.route.destination) were lost, and the small ones arrived"
                draft.facts.append(fact(.largeLost, on: transit.route, period.first, period.last, text))
            } else if lost == 0, sent >= 5 {
                draft.soundPaths += sound(.largeLost, transit.route)
            }
        }
    }

    /// Multicast that stops arriving while the token goes on.
    private func addMulticast(to draft: inout Ledger.Draft) {
        let aligned = views.all.filter { $0.host != nil && $0.isAligned && views.transport == .udp }
        for (source, view) in aligned.flatMap({ one in aligned.map { (one, $0) } }) {
            guard let sender = source.host, let receiver = view.host, sender != receiver else { continue }
            let sent = source.packets(.multicast, from: sender, to: receiver)
            let tokens = Spells(
                merging: view.hosts.subtracting([receiver]).map { view.packets(.tokens, from: $0, to: receiver) }
            )
            let gaps = view.packets(.multicast, from: sender, to: receiver).gaps(of: Span.second, within: view.coverage)
            let lost = gaps.compactMap { gap -> Fact? in
                guard let missing = sent.certain(gap.from.time + Span.second / 2, gap.until.time - Span.second / 2),
                    let passing = tokens.certain(missing.first.time, missing.last.time),
                    passing.duration >= Span.second,
                    views.sending[receiver]?.certain(passing.first.time, passing.last.time) != nil,
                    !draft.contacts.contains(where: {
                        $0.state == .lost && $0.packets != .multicast && $0.pair == Pair(sender, receiver)
                            && $0.since.time <= passing.last.time && $0.until >= missing.first.time
                            && $0.since.time < missing.first.time + views.timeouts.detection
                    })
                else { return nil }
                let text =
                    "the multicast of \(views.wording.host(sender)) did not arrive at \(views.wording.host(receiver)), although the token did"
                return Fact(.multicastLost, [receiver], from: missing.first, until: gap.until, text).with {
                    $0.path = (sender, receiver)
                }
            }
            draft.facts += lost
            if lost.isEmpty, !sent.all.isEmpty {
                draft.soundPaths.append(SoundPath(lacks: .multicastLost, from: sender, to: receiver, link: nil))
            }
        }
    }
}
