import Captures
import ClusterLogs
import OutageLedger

/// How far the logs are ahead of captures whose rings are unreadable, by the events that both show.
struct LogOffset {
    /// The start of the remark that the logs have no ring in common with the captures.
    static let uncompared = "no ring formed in both"

    /// Nil if the rings have aligned the two, or no event does.
    private(set) var ahead: Int64?

    private enum Event: Hashable {
        case lostLink(Pair)
        case lostToken, started(Host)
    }

    /// The lines and the packets of one event agree within this time, once the offset is known.
    private static let tolerance = 1500 * Span.millisecond
    private static let limit = 64

    init(_ analysis: CaptureAnalysis, _ roster: Roster) {
        guard analysis.log.remarks.contains(where: { $0.hasPrefix(Self.uncompared) }), !analysis.isBridged,
            !roster.isBlind
        else { return }
        let timeouts = Timeouts(analysis)
        let views = HostViews(analysis, roster, Wording(analysis, roster), timeouts)
        var captured: [Event: [Int64]] = [:]
        for own in Break.all(of: PacketContacts(views: views).all) where own.earliest != nil && views.transport == .knet
        {
            // knet gives a link up after half of the token timeout, and notices that with its next ping.
            captured[.lostLink(own.pair), default: []].append(own.onset + timeouts.token / 8 * 5)
        }
        captured[.lostToken] = Array(views.gatherings.values.joined()).joined(within: 0).map(\.first.time)
        for (host, sent) in views.sending {
            let closed = views.errors(.portUnreachable, about: host)
            captured[.started(host)] = sent.gaps(of: Span.second, within: views.coverage)
                .filter { !$0.isOpen && !closed.overlapping($0.from.time, $0.until.time).isEmpty }.map(\.until.time)
        }
        var votes: [(event: Event, time: Int64, ahead: Int64)] = []
        for line in analysis.log.events.reversed() where votes.count < Self.limit * Self.limit {
            let event: Event
            switch line.kind {
            case .link(let peer, _, false): event = .lostLink(Pair(roster[line], .node(peer)))
            case .tokenLost: event = .lostToken
            case .started: event = .started(roster[line])
            default: continue
            }
            votes += (captured[event] ?? []).prefix(Self.limit).map { (event, $0, line.time - $0) }
        }
        votes.sort { $0.ahead < $1.ahead }
        let choices = votes.map { vote in
            let near = votes.from(vote.ahead - Self.tolerance, by: \.ahead).prefix(Self.limit).prefix {
                $0.ahead <= vote.ahead + Self.tolerance
            }
            return (
                support: Set(near.map { [AnyHashable($0.event), $0.time] }).count,
                ahead: near[near.startIndex + near.count / 2].ahead
            )
        }
        // Of offsets that fit alike, the smallest is the likeliest. The logs may also lack the time of the capture.
        guard let best = choices.max(by: { ($0.support, -abs($0.ahead)) < ($1.support, -abs($1.ahead)) }),
            abs(best.ahead) < Self.widest || best.support > 2
        else { return }
        ahead = abs(best.ahead) > Self.tolerance ? best.ahead : 0
    }

    /// Beyond this, a few events may as well be those of another outage.
    private static let widest = 300 * Span.second
}
