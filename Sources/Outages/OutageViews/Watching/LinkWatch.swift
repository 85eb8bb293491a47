import Captures
import Dissection
import OutageLedger
import WireFormat

/// Follows knet's pings and their answers.
package struct LinkWatch {
    /// One direction of a link: the pings from one address to another, and the pongs that came back, as one capture
    /// shows them. Times from different captures are never subtracted.
    package struct Link: Hashable {
        package var input: Int
        package var from: IPAddress
        package var to: IPAddress
        /// For unreadable packets: the end that is assumed to have recorded them. See `PingGuess`.
        var viewer: IPAddress?

        package var route: TrafficWatch.Route { TrafficWatch.Route(source: from, destination: to) }
    }

    package struct Counts {
        /// Nil if the pings are unreadable.
        package var number: UInt8?
        /// False if they were recorded at the host that answers, so that the times are only its own.
        package var isRoundTrip = true
        /// The capture that has them, once one has been chosen.
        var input: Int?
        package var pings = 0
        package var pongs = 0
        /// From ping to pong where they were recorded, in nanoseconds.
        package var shortest = Int64.max
        package var longest: Int64 = 0
        package var longestFrame = 0
        package var total: Int64 = 0
        var firstPong: Moment?
        var lastPong: Moment?
        /// When pings were answered.
        var answers = Spells()
        /// Runs of unanswered pings that a pong ended, however short.
        var closedSilences = Bounded<(pings: Period, end: Moment?)>(limit: 4096)
        /// Pongs that took at least `slowAnswer`, each with its place among all pongs.
        var slowAnswers = Bounded<(moment: Moment, delay: Int64, place: Int)>(limit: 1024)
        /// When a ping came after twice or three times the usual interval, so that those in between had been lost.
        var skips = Bounded<Moment>(limit: 4096)
        /// The latest intervals between pings.
        package var intervals: [Int64] = []
        fileprivate var silence: Period?
        fileprivate var lastPing: Int64?
        fileprivate var outstanding: [(clock: UInt64, moment: Moment)] = []

        package var silences: [(pings: Period, end: Moment?)] {
            closedSilences.all + (silence.map { [($0, nil)] } ?? [])
        }

    }

    package private(set) var links: [Link: Counts] = [:]
    private var guesses: [Link: PingGuess] = [:]

    private static let limit = 16_384
    private static let outstandingLimit = 16
    /// A pong that takes this long is slow for any network that corosync is meant for.
    static let slowAnswer = 50 * Span.millisecond

    package var omitted: Int { links.values.reduce(0) { $0 + $1.closedSilences.omitted + $1.skips.omitted } }

    mutating func processPing(on link: Link, number: UInt8?, clock: UInt64, at now: Moment) {
        guard links.count < Self.limit || links[link] != nil else { return }
        links[link, default: Counts(number: number)].processPing(clock, now, keeping: Self.outstandingLimit)
    }

    /// Returns the round trip time, if the ping was recorded.
    @discardableResult
    mutating func processPong(on link: Link, clock: UInt64, at now: Moment) -> Int64? {
        links[link]?.processPong(clock, now)
    }

    /// Processes an unreadable packet that has the size of a ping. Returns the round trips that it completes.
    mutating func processProbe(_ packet: Dissection, _ route: TrafficWatch.Route) -> [(link: Link, delay: Int64)] {
        let (length, now) = (packet.content.length, Moment(packet))
        var trips: [(link: Link, delay: Int64)] = []
        for (viewer, peer) in [(route.source, route.destination), (route.destination, route.source)] {
            let own = Link(input: packet.input, from: viewer, to: peer, viewer: viewer)
            let peers = Link(input: packet.input, from: peer, to: viewer, viewer: viewer)
            guard guesses.count < Self.limit || guesses[own] != nil else { continue }
            var guess = guesses[own] ?? PingGuess()
            // Packets before the first real ping were not pings after all.
            if length < guess.shortest {
                guess = PingGuess(shortest: length)
                links[own] = nil
                links[peers] = nil
            }
            guard length == guess.shortest else { continue }
            for event in viewer == route.source ? guess.processOutgoing(now) : guess.processIncoming(now) {
                let link = event.isOwn ? own : peers
                if let ping = event.answers {
                    if let delay = processPong(on: link, clock: UInt64(ping.frame), at: event.moment) {
                        trips.append((link, delay))
                    }
                } else {
                    processPing(on: link, number: nil, clock: UInt64(event.moment.frame), at: event.moment)
                }
            }
            guesses[own] = guess
        }
        return trips
    }
}

extension LinkWatch.Counts {

    fileprivate mutating func processPing(_ clock: UInt64, _ now: Moment, keeping limit: Int) {
        pings += 1
        if outstanding.count >= limit { outstanding.removeFirst() }
        outstanding.append((clock, now))
        if silence?.extend(to: now) == nil { silence = Period(now) }
        if intervals.count >= limit { intervals.removeFirst() }
        if let lastPing {
            let interval = now.time - lastPing
            if let usual = intervals.min(), interval > usual + usual / 2,
                intervals.count(where: { $0 - usual <= usual / 20 }) >= 2,
                (2...3).contains(where: { abs(interval / $0 - usual) <= usual / 40 })
            {
                skips.append(now)
            }
            intervals.append(interval)
        }
        lastPing = now.time
    }

    fileprivate mutating func processPong(_ clock: UInt64, _ now: Moment) -> Int64? {
        guard let place = outstanding.firstIndex(where: { $0.clock == clock }) else { return nil }
        let delay = now.time - outstanding[place].moment.time
        if place > 0, var lost = silence {
            lost.last = outstanding[place - 1].moment
            lost.count -= outstanding.count - place
            closedSilences.append((lost, now))
        }
        outstanding.removeFirst(place + 1)
        silence = outstanding.first.map { Period($0.moment) }
        for ping in outstanding.dropFirst() { silence?.extend(to: ping.moment) }
        pongs += 1
        shortest = min(shortest, delay)
        total &+= delay
        if delay > longest {
            longest = delay
            longestFrame = now.frame
        }
        if delay >= LinkWatch.slowAnswer { slowAnswers.append((now, delay, pongs)) }
        answers.note(now)
        firstPong = firstPong ?? now
        lastPong = now
        return delay
    }
}
