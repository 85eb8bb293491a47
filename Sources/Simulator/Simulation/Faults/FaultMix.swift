import EngineKit
import VirtualNetworking

/// The kinds and number of faults in a random schedule.
public struct FaultMix: Sendable, Hashable {
    /// The maximum number of faults.
    public var count: Int
    /// Faults begin within this time.
    public var span: Interval
    /// How long a crash, pause, partition or bad link lasts.
    public var duration: ClosedRange<Interval>
    /// Whether hosts crash, and start again later.
    public var crashes = false
    /// Whether hosts are paused.
    public var pauses = false
    /// Whether the network is partitioned, in both directions or in one.
    public var partitions = false
    /// How many networks there are; of several, one fails now and then, always the same.
    public var networks = 1
    /// The worst loss of a bad link, 0...1; 0 for no bad links.
    public var loss = 0.0
    /// The longest jitter of a bad link.
    public var jitter = Interval.zero

    /// The highest fraction of datagrams that a bad link corrupts, 0...1.
    public var damage = 0.0

    /// Whether a host loses the others one after another, in one direction or in both, and regains them in another
    /// order.
    public var staggeredCuts = false

    /// The host that every fault hits, so that the others keep their links to each other; nil for any host.
    public var victim: Int?

    /// How far apart the links of a staggered cut fail, and recover.
    private static let stagger = Interval.milliseconds(1500)

    /// A mix with no kind of fault enabled.
    public init(count: Int, span: Interval, duration: ClosedRange<Interval>) {
        self.count = count
        self.span = span
        self.duration = duration
    }

    /// Draws a schedule for `hosts` that begins at `start`. Every fault ends; some hosts are hit several times.
    public func schedule(hosts: Range<Int>, from start: Instant, random: inout RandomSource) -> [(
        time: Instant, fault: Fault
    )] {
        var kinds: [Kind] = []
        if crashes { kinds.append(.crash) }
        if pauses { kinds.append(.pause) }
        if partitions { kinds += [.isolation, .oneWay] }
        let hasBadLinks = loss > 0 || jitter > .zero || damage > 0
        if hasBadLinks { kinds += victim == nil ? [.badNetwork, .badLink] : [.badLinks] }
        if networks > 1 { kinds.append(.cut) }
        if staggeredCuts { kinds += [.staggeredCut, .staggeredCut] }
        guard !kinds.isEmpty, count > 0 else { return [] }
        let failing = networks > 1 ? random.below(networks) : 0
        var schedule: [(time: Instant, fault: Fault)] = []
        for _ in 0..<(1 + random.below(count)) {
            let begin = start + random.interval(upTo: span)
            let end = begin + random.interval(in: duration)
            let host = victim ?? hosts.lowerBound + random.below(hosts.count)
            switch random.choice(kinds) {
            case .crash: schedule += [(begin, .crash(host: host)), (end, .restart(host: host))]
            case .pause: schedule += [(begin, .pause(host: host)), (end, .resume(host: host))]
            case .staggeredCut: schedule += staggeredCut(of: host, from: hosts, during: begin...end, random: &random)
            case .badLinks:
                for other in hosts where other != host {
                    schedule.append((begin, .link(badLink(&random), from: host, to: other)))
                    schedule.append((begin, .link(badLink(&random), from: other, to: host)))
                }
                schedule.append((end, .heal))
            case .isolation where victim != nil: schedule += [(begin, .isolate(hosts: [host])), (end, .heal)]
            case .isolation:
                schedule += [(begin, .isolate(hosts: Set(hosts.filter { _ in random.chance(0.5) }))), (end, .heal)]
            case .oneWay:
                schedule += [
                    (begin, .block(from: host, to: hosts.lowerBound + random.below(hosts.count))), (end, .heal),
                ]
            case .cut: schedule += [(begin, .cut(network: failing)), (end, .heal)]
            case .badNetwork: schedule += [(begin, .links(badLink(&random))), (end, .heal)]
            case .badLink:
                let other = hosts.lowerBound + random.below(hosts.count)
                schedule += [(begin, .link(badLink(&random), from: host, to: other)), (end, .heal)]
            }
        }
        return schedule
    }

    private enum Kind {
        case crash, pause, isolation, oneWay, cut, badNetwork, badLink, badLinks, staggeredCut
    }

    /// Half of these cuts last about as long as a sender waits for acknowledgements, where the order of events matters
    /// most.
    private func staggeredCut(
        of host: Int,
        from hosts: Range<Int>,
        during time: ClosedRange<Instant>,
        random: inout RandomSource
    ) -> [(time: Instant, fault: Fault)] {
        let end =
            random.chance(0.5) ? time.upperBound : time.lowerBound + random.interval(in: .seconds(2)...(.seconds(8)))
        let (outward, inward) = random.choice([(true, true), (true, true), (true, false), (false, true)])
        var schedule: [(time: Instant, fault: Fault)] = []
        for other in hosts where other != host && random.chance(0.8) {
            let cut = time.lowerBound + random.interval(upTo: Self.stagger)
            let healed = max(cut, end) + random.interval(upTo: Self.stagger)
            for (from, to, isCut) in [(host, other, outward), (other, host, inward)] where isCut {
                schedule += [
                    (cut, .link(LinkProfile(loss: 1), from: from, to: to)), (healed, .link(.local, from: from, to: to)),
                ]
            }
        }
        return schedule
    }

    private func badLink(_ random: inout RandomSource) -> LinkProfile {
        LinkProfile(
            loss: loss * Double(random.below(1001)) / 1000,
            duplication: random.chance(0.5) ? 0.05 : 0,
            delay: .microseconds(200),
            jitter: random.interval(upTo: jitter),
            damage: damage > 0 ? damage * Double(random.below(1001)) / 1000 : 0
        )
    }
}
