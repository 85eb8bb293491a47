import OutageLedger
import WireFormat

/// Packets that show a token timeout which differs between the nodes.
struct TimerFacts {
    let views: HostViews

    private var roster: Roster { views.roster }

    var all: [Fact] { (pingIntervals + idleTimeouts).map { $0.with { $0.settings = [.timeouts] } } }

    /// corosync derives knet's ping interval from the token timeout.
    private var pingIntervals: [Fact] {
        // A starved node pings late, and guesses go wrong on a slow link.
        let slow = views.pings.filter { $0.value.slowAnswers.all.count { $0.delay >= PathFacts.longDelay } >= 3 }.keys
        var intervals: [Host: (interval: Int64, shortest: Int64, answers: Period)] = [:]
        for (route, counts) in views.pings.sorted(by: {
            ($0.key.source, $0.key.destination) < ($1.key.source, $1.key.destination)
        }) {
            let recent = counts.intervals.suffix(5).sorted()
            guard roster.link(of: route.source) == 0, recent.count >= 3, counts.pongs >= 3,
                !slow.contains(where: { $0.source == route.source || $0.destination == route.source }),
                let answers = counts.answers.all.joined(within: 2 * recent[recent.count - 1]).last,
                recent[recent.count - 2] - recent[recent.count / 4] < recent[recent.count / 2] / 8
            else { continue }
            intervals[roster[route.source]] = (recent[recent.count / 2], recent[0], answers)
        }
        let sorted = intervals.values.map(\.interval).sorted()
        guard sorted.count > 1 else { return [] }
        let expected = views.analysis.cluster?.token.map { $0 / 4 }
        let usual =
            sorted.count == 2
            ? sorted.min { abs($0 - (expected ?? 0)) < abs($1 - (expected ?? 0)) } ?? 0 : sorted[(sorted.count - 1) / 2]
        return intervals.compactMap { host, own in
            // Lost pings double or triple the interval, but not every time.
            let mayBeLoss = abs(own.shortest - usual) <= usual / 8 && own.interval / 7 < usual / 2
            guard max(own.interval, usual) / 7 > min(own.interval, usual) / 4, !mayBeLoss else { return nil }
            let text =
                "\(views.wording.host(host)) pings every \(Wording.duration(own.interval)), the others every \(Wording.duration(usual))"
            // Either of two intervals may be the usual one.
            let hosts = sorted.count == 2 && roster.members.count > 2 ? [] : [host]
            return Fact(.pingIntervalDiffers, hosts, from: own.answers.first, until: own.answers.last, text)
        }
    }

    /// The representative holds an idle token for a fifth of its own token timeout (totemconfig.c:347@cs3). If that
    /// outlasts the timeout of another node, the ring breaks whenever it is idle, and forms again at once.
    private var idleTimeouts: [Fact] {
        views.analysis.rotations.idleTimeouts.all.runs {
            $1.representative == $0[0].representative
                && $1.from.time - $0[$0.count - 1].to.time < views.timeouts.idleBreak
        }.filter { $0.count >= 3 }.map { run in
            let text =
                "the idle ring timed out \(run.count) times while its representative, "
                + "\(views.wording.node(run[0].representative)), was running, and no node failed"
            return Fact(.idleRingTimesOut, [], from: run[0].from, until: run[run.count - 1].to, text)
        }
    }
}
