import Captures
import Dissection
import OutageLedger
import TotemWire
import WireFormat

/// What the captures show of the ring's work: stalls, delays, stuck messages, missing members, and ICMP errors.
struct RingFacts {
    let views: HostViews

    private var analysis: CaptureAnalysis { views.analysis }
    private var roster: Roster { views.roster }
    private var wording: Wording { views.wording }
    private var timeouts: Timeouts { views.timeouts }

    var all: [Fact] { stalls + holds + rotations + stuckMessages + longTokens + missingMembers + rejections + quorum }

    private var stalls: [Fact] {
        let isReadable = analysis.tokens.count > 0
        let gatherings = Array(views.gatherings.values.joined()).joined(within: 0).map { (from: $0.first, to: $0.last) }
        return (isReadable ? analysis.rotations.stalls : gatherings).filter {
            $0.to.time - $0.from.time >= DaemonTime.longStall
                && views.coverage.overlapping($0.from.time, $0.to.time).count == 1
        }.map {
            let text =
                "the ring stalled for \(isReadable ? "" : "at least ")\(Wording.duration($0.to.time - $0.from.time))"
            return Fact(.stalled, [], from: $0.from, until: $0.to, text)
        }
    }

    private var holds: [Fact] {
        var facts: [Fact] = []
        for (node, pauses) in Dictionary(grouping: views.tokenPauses, by: \.node) {
            for period in pauses.runs({ $1.from.time - $0[$0.count - 1].to.time < timeouts.pause }) {
                let times = period.map { $0.to.time - $0.from.time }
                // The representative holds the token for the same time in each rotation without new messages.
                guard times.count(where: { $0 >= PathFacts.longDelay }) >= 4, !PathFacts.areSteady(times) else {
                    continue
                }
                let text =
                    "\(wording.node(node)) kept the token \(times.count) times, for up to \(Wording.duration(times.max() ?? 0))"
                facts.append(
                    Fact(.heldToken, [.node(node)], from: period[0].from, until: period[period.count - 1].to, text)
                )
            }
        }
        for commit in analysis.membership.interruptedCommits.all
        where roster.recorders.isEmpty || roster.recorders.contains(.node(commit.node)) {
            let text =
                "\(wording.node(commit.node)) kept the commit token for "
                + "\(Wording.duration(commit.to.time - commit.from.time)), at the step where it writes the ring id to disk"
            facts.append(Fact(.heldCommitToken, [.node(commit.node)], from: commit.from, until: commit.to, text))
        }
        return facts
    }

    private var rotations: [Fact] {
        let retransmissions = analysis.messages.retransmissions
        let periods = analysis.rotations.delays.all.runs { $1.from.time - $0[$0.count - 1].to.time < timeouts.pause }
        let delays = periods.compactMap { period -> Fact? in
            let (first, last) = (period[0], period[period.count - 1])
            let times = period.map(\.duration)
            let long = period.filter { $0.duration >= PathFacts.longDelay }
            let resent = long.count(where: \.endedByResend)
            func fact(_ kind: Fact.Kind, _ text: String) -> Fact {
                Fact(kind, [], from: first.from, until: last.to, text)
            }
            // An idle token is held for most of the retransmit timeout, so that a short delay has it resent by chance.
            if resent >= (retransmissions > 0 ? 2 : 3), resent * 3 >= long.count {
                return fact(.lossy, "\(resent) times the token went on only after it had been sent again")
            }
            if retransmissions < 5, period.count >= 6, period.count * 10 >= (last.place - first.place) * 7,
                PathFacts.areSteady(times)
            {
                // A token that is first sent on a dead redundant ring is just as steadily late.
                let isRedundant = !analysis.usesKnet && roster.addresses.values.contains { $0.count > 1 }
                return fact(
                    isRedundant ? .lateToken : .slow,
                    "\(period.count) rotations of the token in a row took a steady \(PathFacts.median(times))"
                )
            }
            guard long.count >= 5 else { return nil }
            return fact(
                .lateToken,
                "\(long.count) rotations of the token took up to \(Wording.duration(times.max() ?? 0))"
            )
        }
        // Retransmissions that end sooner stem from one loss.
        return delays
            + analysis.messages.repeats.all.filter { $0.count >= 5 && $0.duration >= Span.second / 2 }.map {
                Fact(
                    .retransmissions,
                    [],
                    from: $0.first,
                    until: $0.last,
                    "messages were retransmitted \($0.count) times"
                )
            }
    }

    private var stuckMessages: [Fact] {
        let messages = analysis.messages
        let periods = analysis.rotations.stuck.all.runs {
            $1.requests.first.time - $0[$0.count - 1].requests.last.time < timeouts.pause
        }
        return periods.flatMap { period -> [Fact] in
            let (first, last) = (period[0].requests.first, period[period.count - 1].requests.last)
            var text =
                "message \(period[0].sequence) was still missing after \(period[0].requests.count) passes of the token"
            var kind = Fact.Kind.messagesStuck
            if let length = messages.shortestStuck {
                let isLarge = length > 900 || (length > 200 && messages.areMostShorter(than: length))
                kind = isLarge ? .largeMessagesStuck : analysis.usesMulticast ? .multicastStuck : .messagesStuck
                text += "; the shortest message that did not arrive has \(length) bytes"
            }
            let stuck = Fact(kind, [], from: first, until: last, text)
            let lacking = Set(period.map(\.lacking)).subtracting([0])
            guard lacking.count == 1, let node = lacking.first else { return [stuck] }
            // Every member that has the message sends it again.
            let repeaters = Set(messages.repeaters.map { roster[$0] }).subtracting([.node(node)]).sorted()
            return repeaters.isEmpty
                ? [stuck] : repeaters.map { sender in stuck.with { $0.path = (sender, .node(node)) } }
        }
    }

    /// Without the key, a retransmit list shows in the length of the token.
    private var longTokens: [Fact] {
        guard let tokens = analysis.traffic.flows.compactMap(\.longTokens).min(by: { $0.first.frame < $1.first.frame }),
            tokens.duration >= 2 * Span.second,
            // A ring that lacks a message passes the token without holding it.
            tokens.duration < Int64(tokens.count) * PathFacts.longDelay
        else { return [] }
        let text = "\(tokens.count) tokens in a row were longer than usual, as they are while a node asks for messages"
        return [Fact(.messagesStuck, [], from: tokens.first, until: tokens.last, text)]
    }

    /// A readable token counts its hops. An unreadable one of corosync 2 visits the members in the order of their
    /// addresses, and is known by its socket.
    private var missingMembers: [Fact] {
        guard !views.hasHeartbeat, analysis.membership.changes.all.isEmpty,
            views.gatherings.values.allSatisfy(\.isEmpty),
            let start = analysis.recording.first, let end = analysis.recording.last
        else { return [] }
        let routes = analysis.traffic.routes.keys.filter {
            roster.isVisible($0) && analysis.traffic.lastData(of: $0) > end.time - timeouts.idleRotation
        }
        let quiet = views.members.filter { host in
            views.sending[host]?.all.isEmpty ?? true && !routes.contains { roster[$0.destination] == host }
        }
        var order = views.members
        if analysis.dialect != .corosync3 {
            order = order.compactMap { roster.addresses[$0]?.first }.sorted().map { roster[$0] }
        }
        var skipped: Set<Host> = []
        for route in routes where order.count == views.members.count {
            guard let from = order.firstIndex(of: roster[route.source]),
                let to = order.firstIndex(of: roster[route.destination])
            else { continue }
            skipped.formUnion(from < to ? order[(from + 1)..<to] : order[(from + 1)...] + order[..<to])
        }
        let passedOver = quiet.filter(skipped.contains)
        guard let size = analysis.rotations.ringSize, size > 0 else {
            guard analysis.dialect == .corosync2, analysis.tokens.count == 0, !passedOver.isEmpty else { return [] }
            return [
                Fact(
                    .ringLacks,
                    passedOver,
                    from: start,
                    until: end,
                    "the token passes over \(wording.hosts(passedOver))"
                )
            ]
        }
        let missing = views.members.count - size
        guard missing > 0, quiet.count >= missing else { return [] }
        let text =
            "the token visits \(size) of \(views.members.count) nodes; nothing was heard from \(wording.hosts(quiet))"
        return [
            Fact(.ringLacks, [quiet, passedOver].first { $0.count == missing } ?? [], from: start, until: end, text)
        ]
    }

    private var rejections: [Fact] {
        analysis.network.icmpErrors.flatMap { error, periods -> [Fact] in
            let path = "from \(error.source) to \(error.destination):\(error.port)"
            let (kind, text): (Fact.Kind, String)
            if error.failure == .prohibited {
                (kind, text) = (
                    .prohibited, "\(error.reporter) rejected packets \(path) as administratively prohibited"
                )
            } else if error.failure == .tooBig, !analysis.usesKnet {
                // knet discovers the path MTU, and triggers such errors on purpose.
                let limit = analysis.network.pathMTUs[error].map { " for an MTU of \($0)" } ?? ""
                (kind, text) = (.tooBig, "packets \(path) are too big\(limit)")
            } else {
                return []
            }
            return periods.all.map { Fact(kind, [roster[error.destination]], from: $0.first, until: $0.last, text) }
        }
    }

    private var quorum: [Fact] {
        var facts: [Fact] = []
        for (address, client) in analysis.network.quorumClients {
            for (attempts, answer) in client.outages.all + (client.openOutage.map { [($0, nil)] } ?? []) {
                let until = answer ?? analysis.recording.last ?? attempts.last
                let text =
                    "\(wording.host(roster[address])) got no answer from the quorum server \(client.server) for "
                    + Wording.duration(until.time - attempts.first.time)
                facts.append(Fact(.quorumServerSilent, [roster[address]], from: attempts.first, until: until, text))
            }
        }
        // Each HELLO of kernel cman says whether its sender has quorum.
        var quorate: Set<UInt32> = []
        for change in analysis.quorum.changes.all where views.transport == .cman {
            if change.state.isQuorate { quorate.insert(change.node) }
            guard !change.state.isQuorate, quorate.remove(change.node) != nil else { continue }
            facts.append(
                Fact(.quorumLost, [.node(change.node)], from: change.moment, "\(wording.node(change.node)) lost quorum")
            )
        }
        return facts
    }
}
