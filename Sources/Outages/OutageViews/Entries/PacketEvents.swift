import Captures
import CmanWire
import OutageLedger
import TotemWire
import WireFormat

/// The rings, and what happened to each node, by the captures.
struct PacketEvents {
    let views: HostViews

    private var analysis: CaptureAnalysis { views.analysis }
    private var roster: Roster { views.roster }
    private var wording: Wording { views.wording }
    private var timeouts: Timeouts { views.timeouts }

    /// corosync 2 closes its port for less than this when it rebinds it after a lost token (totemudpu.c:697).
    private static let rebinding = 20 * Span.millisecond
    /// The rate limit of ICMP does not hold back an error for this long.
    private static let lateRefusal = 2500 * Span.millisecond
    /// The packets of a new ring are this close to the last packet of a node that leaves.
    private static let leaveToRing = 1500 * Span.millisecond
    /// A ring that ends sooner than this may not have counted its votes.
    private static let briefRing = 200 * Span.millisecond

    /// The contacts, and the runs of the logs, must be in the draft already.
    func add(to draft: inout Ledger.Draft) {
        addStatements(to: &draft)
        let failures = draft.contacts.filter { $0.state.isFailure && $0.link == nil }
        for host in views.members {
            let sent = views.sending[host] ?? Spells()
            // What a host sends while ARP fails never leaves it.
            let unsent = views.members.flatMap { views.errors(.unreachable, about: $0, sentBy: host) }
            let attempts = Spells(merging: [sent, Spells(unsent, pause: HostTime.icmpSilence)])
            draft.activity[host, default: []] += sent.all
            let own = failures.filter { $0.pair.has(host) }
            let pauses = pauses(of: host)
            var events = silences(of: host, sent) + pauses + ownSilences(of: host, attempts, beside: pauses)
            // A ring also forms without a node that had stopped answering before.
            events.removeAll { event in
                event.kind == .left
                    && own.contains {
                        $0.to == host && $0.state == .unanswered && $0.since.time < event.time - DaemonTime.reaction
                            && $0.until >= event.time
                    }
            }
            events += carrierLosses(of: host, unsent.joined(within: 0))
            events += recordingEnds(of: host, sent, own, draft.runs[host] ?? [])
            draft.events += events
            draft.facts += answers(of: host, sent, during: own)
        }
    }

    // MARK: What the packets say

    func addStatements(to draft: inout Ledger.Draft) {
        func add(_ kind: NodeEvent.Kind, _ node: UInt32, _ moment: Moment, _ text: String) {
            draft.events.append(NodeEvent(kind, of: .node(node), Sighting(moment), text))
        }
        for change in analysis.membership.changes.all {
            var ring = Ring(
                wording.ring(change.ring),
                Sighting(change.moment),
                members: change.members.map(Host.node),
                joined: change.joined.map(Host.node),
                left: change.departures.map { .node($0.node) }
            )
            ring.id = change.ring
            ring.dropped = change.departures.filter { $0.leave == nil }.map { .node($0.node) }
            ring.isBrief = analysis.membership.rings[change.ring].map { $0.packets.duration < Self.briefRing } ?? false
            draft.rings.append(ring)
            for node in change.joined where change.previous != nil {
                add(.joined, node, change.moment, "\(wording.node(node)) joined ring \(ring.name)")
            }
        }
        for (node, moment) in analysis.membership.leaves.all {
            add(.stopped, node, moment, "\(wording.node(node)) sent a leave message")
        }
        for (node, moment) in analysis.membership.starts.all {
            add(.started, node, moment, "\(wording.node(node)) sent the first join of a start")
            let before = views.sending[.node(node)]?.certain(0, moment.time - DaemonTime.reaction)?.last.time
            if let before { draft.events[draft.events.count - 1].earliest = before }
        }
        for kill in analysis.quorum.kills.all {
            add(.killed, kill.node, kill.moment, "\(wording.node(kill.by)) told \(wording.node(kill.node)) to exit")
        }
        let departures = analysis.legacy.departures
        for departure in departures where !departure.isLoss {
            let name = wording.node(departure.node)
            let message = "\(departure.by == departure.node ? "LEAVE" : "NODEDOWN"), \(departure.reasonName)"
            if departure.killer != nil || departure.reasonName == "killed" {
                let killer = departure.killer.map { " by \(wording.node($0))" } ?? ""
                add(.killed, departure.node, departure.moment, "\(name) was killed\(killer) (\(message))")
            } else if departure.reasonName.hasPrefix("down") || departure.reasonName.hasPrefix("removed") {
                add(
                    .stopped,
                    departure.node,
                    departure.moment,
                    "\(wording.node(departure.by)) announced it (\(message))"
                )
            } else {
                add(.gaveUp, departure.node, departure.moment, "cman on \(name) gave up its membership (\(message))")
            }
        }
        for view in analysis.legacy.views {
            let (members, before) = (Set(view.members), Set(view.previous))
            let left = before.subtracting(members).sorted()
            var ring = Ring(
                Ring.unnumbered,
                Sighting(view.moment),
                members: view.members.map(Host.node),
                joined: members.subtracting(before).sorted().map(Host.node),
                left: left.map(Host.node)
            )
            ring.isAgreed = view.isAgreed || members.count > 1 && view.holders == members
            ring.dropped = left.filter { node in
                departures.last { $0.node == node && $0.moment.time <= view.moment.time }?.isLoss ?? true
            }.map(Host.node)
            draft.rings.append(ring)
            if let node = view.newcomer { add(.started, node, view.moment, "\(wording.node(node)) was admitted") }
        }
    }

    // MARK: Ends of a daemon

    private func silences(of host: Host, _ sent: Spells) -> [NodeEvent] {
        let name = wording.host(host)
        let addresses = roster.addresses[host] ?? []
        // A second host with the same address has no corosync.
        let isShared = analysis.network.stations.contains {
            addresses.contains($0.key.address)
                && ($0.value.foreignRefusals.all + ($0.value.hasMovedInARP ? $0.value.moves.all : [])).contains {
                    $0.count >= 2
                }
        }
        let refusals = Spells(isShared ? [] : views.errors(.portUnreachable, about: host), pause: HostTime.icmpSilence)
        let asked = Spells(
            merging: views.all.flatMap { view in
                view.hosts.subtracting([host]).map { view.packets(.unicast, from: $0, to: host) }
            }
        )
        let tokens = Spells(
            merging: views.all.flatMap { view in
                view.hosts.subtracting([host]).map { view.packets(.tokens, from: $0, to: host) }
            }
        )
        var events: [NodeEvent] = []
        for gap in sent.gaps(of: 0, within: views.coverage) {
            let refusal = refusals.all.overlapping(gap.from.time, gap.until.time - (gap.isOpen ? 0 : Self.rebinding))
                .first { $0.first.time >= gap.from.time && ($0.first.time > gap.from.time || gap.before == nil) }?.first
            let isLong = views.hasHeartbeat && gap.duration >= views.longestPause
            guard refusal != nil || isLong else { continue }
            let gathering = views.gatherings.filter { $0.key != host }.values.compactMap {
                $0.overlapping(gap.from.time, gap.until.time).first { $0.first.time >= gap.from.time }?.first
            }.min { $0.time < $1.time }
            let lastSign = lastSign(before: gap, refusal: refusal, gathering: gathering)
            // A ring resends the token to a node that has not said that it leaves, and then gathers for long.
            let isAwaited = lastSign.map { sign in
                gathering.map { $0.time <= sign + timeouts.token + 2 * views.pulse } == true
                    || tokens.certain(sign + DaemonTime.reaction / 2, min(gap.until.time, sign + timeouts.token)) != nil
            }
            if !views.isReadable, isAwaited == false, let before = gap.before, let burst = burst(around: before),
                burst.time <= (refusal ?? burst).time + Self.briefRing
            {
                let text = "packet sizes show a new ring right after the last packet of \(name), without a timeout"
                events.append(NodeEvent(.left, of: host, Sighting(burst), text).after(before.time))
            }
            if let refusal {
                var event = closedPort(of: host, at: refusal, lastSign: lastSign, in: gap, asked)
                event.isAbrupt = isAwaited == true
                events.append(event)
            }
            if !gap.isOpen, refusal != nil {
                let text = gap.before == nil ? "\(name) began to send" : "\(name) sent again"
                events.append(NodeEvent(.started, of: host, Sighting(gap.until), text))
            } else if !gap.isOpen,
                gap.before == nil || events.last?.kind == .left && events.last?.earliest == gap.from.time
            {
                events.append(NodeEvent(.joined, of: host, Sighting(gap.until), "\(name) began to send"))
            }
        }
        return events
    }

    /// Without heartbeats, a member of a working ring can be silent at the recorder for as long as it likes.
    private func lastSign(before gap: Spells.Gap, refusal: Moment?, gathering: Moment?) -> Int64? {
        guard !views.hasHeartbeat, views.members.count > 2, let refusal else { return gap.before?.time }
        let stall = gathering.flatMap { $0.time < refusal.time ? $0.time - timeouts.token : nil }
        let sign = stall ?? refusal.time - views.pulse
        return sign > gap.from.time ? sign : gap.before?.time
    }

    private func closedPort(of host: Host, at refusal: Moment, lastSign: Int64?, in gap: Spells.Gap, _ asked: Spells)
        -> NodeEvent
    {
        let since = lastSign ?? gap.from.time
        let isWatched = views.all.contains { $0.host == host && $0.covers(since, refusal.time) }
        let hadNoAnswer =
            asked.certain(since + DaemonTime.reaction / 2, refusal.time - Self.lateRefusal) != nil
            || !views.errors(.unreachable, about: host).overlapping(since, refusal.time).isEmpty
        let (kind, sequel): (NodeEvent.Kind, String) =
            if lastSign == nil {
                (.portFoundClosed, "and its last packet is not in the capture")
            } else if isWatched
                || !hadNoAnswer && refusal.time - (views.isReadable ? since : gap.from.time) < HostTime.shortestBoot
            {
                (.portClosed, "so the host was up")
            } else if hadNoAnswer {
                (.portClosedLate, "but only after a time without any answer")
            } else {
                (.portFoundClosed, "\(Wording.duration(refusal.time - since)) after its last sign")
            }
        let text = "\(wording.host(host)) reported the cluster's port as closed, \(sequel)"
        return NodeEvent(kind, of: host, Sighting(refusal), text).after(lastSign)
    }

    private func burst(around moment: Moment) -> Moment? {
        analysis.traffic.senders.lazy.compactMap {
            $0.bursts.all.overlapping(moment.time - Self.leaveToRing, moment.time + Self.leaveToRing).first?.first
        }.first
    }

    /// A capture of all interfaces goes on when a cable is pulled, and a log reports the lost peers.
    private func recordingEnds(of host: Host, _ sent: Spells, _ failures: [Contact], _ runs: [LoggedRun]) -> [NodeEvent]
    {
        let own = views.all.filter { $0.host == host && $0.isAligned }
        return own.flatMap(\.coverage).joined(within: 0).map(\.last).compactMap { end in
            let isLostThen = failures.contains {
                $0.from == host && $0.state == .silent && $0.until > end.time + views.longestPause - views.pulse
                    && ($0.lastWorked ?? .max) <= end.time + ClockTime.resolution
                    && end.time <= $0.since.time + ClockTime.resolution / 2
            }
            let run = runs.last { $0.first <= end.time }
            let isLogged = run.map { $0.lastOfDaemon.time > end.time + ClockTime.slack } ?? false
            let isSeam = own.contains { $0.seams.contains(end.time) }
            // Without a carrier, corosync draws errors from its own kernel within seconds. Kernel cman only broadcasts.
            let isFinal =
                own.allSatisfy { $0.coverage.last?.last.time ?? 0 <= end.time }
                && views.coverage.last?.last.time ?? 0 > end.time + timeouts.token + HostTime.arpRound
            let wouldGoOn =
                views.transport != .cman && own.contains { $0.capture.isOfAllInterfaces && $0.capture.isUnfiltered }
            let isTelling =
                isSeam
                || isFinal
                    && (wouldGoOn
                        || run.map { $0.endsCalmly && $0.lastOfHost <= end.time + ClockTime.resolution } == true)
            guard isLostThen, isTelling, !isLogged,
                sent.certain(end.time + DaemonTime.reaction / 2, end.time + views.longestPause) == nil
            else { return nil }
            let text = "the capture on \(wording.host(host)) ends just as the other nodes lose it"
            return NodeEvent(.recordingEnded, of: host, Sighting(end), text)
        }
    }

    /// A host that is cut off elsewhere goes on sending until ARP fails, which takes seconds.
    private func carrierLosses(of host: Host, _ unsent: [Period]) -> [NodeEvent] {
        views.all.filter { $0.host == host && !unsent.isEmpty }.flatMap { view -> [NodeEvent] in
            let peers = view.hosts.subtracting([host])
            let inbound = Spells(merging: peers.map { view.packets(from: $0, to: host) })
            let outbound = Spells(merging: peers.map { view.packets(from: host, to: $0) })
            return inbound.gaps(of: HostTime.arpRetry * 2, within: view.coverage).compactMap { gap in
                guard let before = gap.before, let error = unsent.from(before.time + 1, by: \.last.time).first,
                    error.first.time <= min(gap.until.time, before.time + timeouts.token + HostTime.arpRound),
                    outbound.certain(before.time - views.pulse, before.time + views.pulse) != nil,
                    unsent.overlapping(before.time - HostTime.arpRound, before.time).isEmpty,
                    outbound.all.overlapping(
                        before.time + min(views.pulse, Span.second / 2),
                        max(error.first.time, before.time + HostTime.arpRetry * 2)
                    ).isEmpty,
                    views.pulse <= HostTime.arpRound
                else { return nil }
                let text =
                    "packets stopped leaving \(wording.host(host)) as they stopped arriving there, and its kernel found no neighbour"
                return NodeEvent(.carrierLost, of: host, Sighting(before), text)
            }
        }
    }

    // MARK: Pauses

    /// The host's own capture shows that it sends nothing, although it is asked.
    private func ownSilences(of host: Host, _ attempts: Spells, beside pauses: [NodeEvent]) -> [NodeEvent] {
        let refusals = views.errors(.portUnreachable, about: host)
        return views.all.filter { $0.host == host }.flatMap { view -> [NodeEvent] in
            let peers = view.hosts.subtracting([host])
            let asked = Spells(
                merging: peers.map { view.packets(views.hasHeartbeat ? .all : .tokens, from: $0, to: host) }
            )
            // A node ignores the copies of a token until it resends its own, after a quarter of the timeout.
            let shortest = views.hasHeartbeat ? views.longestPause : max(1500 * Span.millisecond, timeouts.token / 3)
            return attempts.gaps(of: shortest, within: view.coverage).compactMap { gap in
                let (from, until) = (gap.from.time, gap.until.time)
                let isCalled = peers.contains { peer in
                    (views.gatherings[peer] ?? []).overlapping(from, until).contains {
                        let joins = view.packets(from: peer, to: host).certain(
                            max(from, $0.first.time),
                            min(until, $0.last.time)
                        )
                        return joins?.duration ?? 0 >= TrafficWatch.longGathering
                    }
                }
                guard let before = gap.before, refusals.overlapping(from, until).isEmpty,
                    isCalled || asked.certain(from, until)?.duration ?? 0 >= max(Span.second, views.pulse)
                else { return nil }
                // Kernel cman leaves the cluster when it hears of its own death.
                if let death = analysis.legacy.departures.first(where: {
                    Host.node($0.node) == host && $0.isLoss && abs($0.moment.time - from) <= views.pulse
                }), death.moment.time >= from - DaemonTime.reaction {
                    let text =
                        "\(wording.host(host)) was declared dead by \(wording.node(death.by)), and stopped sending"
                    return NodeEvent(.killed, of: host, Sighting(death.moment), text).after(from)
                }
                let wouldRefuse =
                    view.capture.isUnfiltered && views.transport != .cman
                    && peers.contains {
                        view.packets(.unicast, from: $0, to: host).certain(from + views.pulse / 2, until) != nil
                    }
                let text =
                    "\(wording.host(host)), where this was recorded, sent nothing for \(Wording.duration(gap.duration)), "
                    + "while packets for it arrived" + (wouldRefuse ? " and its port stayed open" : "")
                // A firewall that drops both directions looks the same, but leaves no queue of pings to answer.
                let lacksQueue =
                    views.transport == .knet && !gap.isOpen
                    && !pauses.contains { $0.kind == .paused && $0.time < until && $0.until ?? .max > from }
                return NodeEvent(wouldRefuse && !lacksQueue ? .paused : .fellSilent, of: host, Sighting(before), text)
                    .after(from, until: gap.isOpen ? nil : until)
            }
        }
    }

    /// What a host does on its return shows whether it had been running.
    private func pauses(of host: Host) -> [NodeEvent] {
        let name = wording.host(host)
        var events: [NodeEvent] = []
        for sender in (roster.addresses[host] ?? []).compactMap({ analysis.traffic[$0] }) {
            for gap in sender.closedGaps.all {
                guard let before = gap.before, let after = gap.after,
                    views.coverage.overlapping(before.time, after.time).count == 1
                else { continue }
                func add(since: Int64, _ text: String) {
                    let sighting = Sighting(Moment(time: since, frame: after.frame))
                    events.append(NodeEvent(.paused, of: host, sighting, text).after(before.time, until: after.time))
                }
                // Without the key, a host's own pings to several peers look like answers.
                let hasQueue =
                    views.transport == .knet && gap.queuedAnswers >= max(2, (gap.pings?.count ?? 0) / 2)
                    && (sender.profile?.protection != .unreadable || gap.pings?.duration ?? 0 >= Span.second / 2)
                let missed = views.gatherings.filter { $0.key != host }.values.joined().filter {
                    $0.first.time > before.time + Span.second / 2 && $0.last.time < after.time
                }.map(\.first.time).min()
                guard let first = gap.ringBefore, let next = gap.ringAfter else {
                    if hasQueue {
                        add(since: before.time, "on its return \(name) answered the pings that had queued up for it")
                    }
                    continue
                }
                if hasQueue {
                    add(since: before.time, "on its return \(name) answered the pings that had queued up for it")
                } else if first == next, let missed {
                    // A node that had been running would have formed a ring of its own.
                    add(since: max(before.time, missed - timeouts.token), "\(name) came back still in its old ring")
                } else if next < first || (next - first) % 4 != 0, missed != nil,
                    !hasAnotherStarted(than: host, before.time, after.time)
                {
                    // A ring's number grows by 4 with each ring, and by 1 at a start (totemsrp.c:5132@cs3).
                    let text = "\(name) came back with the ring number of a fresh start"
                    events.append(NodeEvent(.started, of: host, Sighting(after), text).after(before.time))
                }
            }
        }
        for pause in views.tokenPauses
        where Host.node(pause.node) == host && pause.to.time - pause.from.time >= DaemonTime.longStall {
            let text =
                "\(name) kept the token for \(Wording.duration(pause.to.time - pause.from.time)), and then passed it on"
            events.append(
                NodeEvent(.paused, of: host, Sighting(pause.from), text).after(pause.from.time, until: pause.to.time)
            )
        }
        return events
    }

    /// The other nodes adopt the ring number of a node that has just started.
    private func hasAnotherStarted(than host: Host, _ from: Int64, _ until: Int64) -> Bool {
        let since = from - timeouts.unrestAfterStart
        let others = views.members.filter { $0 != host }
        return analysis.membership.starts.all.contains {
            Host.node($0.node) != host && (since...until).contains($0.moment.time)
        }
            || others.contains { !views.errors(.portUnreachable, about: $0).overlapping(since, until).isEmpty }
            || views.hasHeartbeat
                && others.contains {
                    views.sending[$0]?.gaps(of: views.longestPause, within: views.coverage).contains {
                        (since...until + timeouts.linksUp).contains($0.until.time) && !$0.isOpen
                    } ?? false
                }
    }

    /// ARP or another program's packets, before the host could have booted.
    private func answers(of host: Host, _ sent: Spells, during failures: [Contact]) -> [Fact] {
        let others = Spells(
            analysis.network.stations.filter { roster[$0.key.address] == host && roster.vantages[$0.key.input] != host }
                .flatMap(\.value.otherTraffic.all),
            pause: HostTime.arpRetry
        )
        return Set(failures.filter { $0.state == .silent && $0.from == host }.map(\.since.time)).sorted().compactMap {
            since in
            others.certain(since + DaemonTime.reaction, since + HostTime.shortestBoot).map {
                Fact(.hostAnswered, [host], from: $0.first, "\(wording.host(host)) still sent ARP or other traffic")
            }
        }
    }
}

extension HostViews {
    /// Whether unreadable packets are as far apart as pings. Messages of the same size come in bursts.
    func hasRhythm(_ pings: Period) -> Bool { pings.duration >= Int64(pings.count - 1) * pulse / 4 * 3 }

    /// The time between two tokens is a node's own only if both were recorded there, or on a switch. knet holds a token
    /// back while a link is down, and the kernel while it waits for ARP.
    var tokenPauses: [TokenWatch.Pause] {
        guard !roster.recorders.isEmpty || roster.members.count > 2 else { return [] }
        return analysis.tokenPauses(roster).filter { pause in
            let (from, until) = (pause.from.time - ClockTime.slack, pause.to.time + ClockTime.slack)
            let lacksPongs = pings.contains { route, counts in
                roster[route.source] == .node(pause.node)
                    && counts.closedSilences.all.from(from, by: \.pings.last.time).first?.pings.first.time ?? .max
                        < until
            }
            let isLong = pause.to.time - pause.from.time >= DaemonTime.longStall
            let lacksRoute = members.contains {
                !errors(.unreachable, about: $0, sentBy: .node(pause.node)).overlapping(from, until).isEmpty
            }
            return !(isLong && lacksPongs) && !lacksRoute
                && coverage.overlapping(pause.from.time, pause.to.time).count == 1
        }
    }
}
