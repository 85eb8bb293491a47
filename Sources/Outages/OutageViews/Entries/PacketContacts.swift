import Captures
import OutageLedger
import WireFormat

/// Who reached whom, by the captures.
package struct PacketContacts {
    let views: HostViews

    private var analysis: CaptureAnalysis { views.analysis }
    private var roster: Roster { views.roster }
    private var timeouts: Timeouts { views.timeouts }

    /// A packet is in both captures within this time, even after a step of one clock.
    private static let flight = 400 * Span.millisecond
    /// Unanswered pings are a failure if there are this many, over this long.
    package static let silentPings = 3
    private static let silence = 1400 * Span.millisecond
    /// The hosts of one gathering send their first joins within this time.
    private static let firstJoins = 500 * Span.millisecond

    package static func isFailure(_ pings: Period) -> Bool { pings.count >= silentPings && pings.duration >= silence }

    package var all: [Contact] {
        var contacts = pings + repeatedARP + accusations + rivalRings + deaths
        for view in views.all {
            for receiver in view.host.map({ [$0] }) ?? views.members {
                for sender in views.members where sender != receiver && view.sees(sender, receiver) {
                    contacts += self.contacts(from: sender, to: receiver, in: view)
                }
            }
        }
        return contacts + restingRings(beside: contacts)
    }

    // MARK: Arrivals

    private func contacts(from sender: Host, to receiver: Host, in view: HostView) -> [Contact] {
        let inbound = view.packets(from: sender, to: receiver)
        var contacts: [Contact] = []
        if view.host != nil {
            contacts += inbound.all.joined(within: views.longestPause - views.pulse).map {
                Contact(.arrived, from: sender, to: receiver, since: Sighting($0.first), until: $0.last.time)
            }
        }
        let links = Set((roster.addresses[receiver] ?? []).map(roster.link))
        if view.capture.isOfAllInterfaces || view.links.isSuperset(of: links) {
            contacts += failures(inbound, from: sender, to: receiver, link: nil, in: view)
        }
        for link in view.links.sorted() where links.union(view.links).count > 1 {
            let own = view.packets(from: sender, to: receiver, on: [link])
            contacts += failures(own, from: sender, to: receiver, link: link, in: view)
        }
        return views.hasHeartbeat ? contacts : contacts + unansweredJoins(from: sender, to: receiver, in: view)
    }

    private func failures(_ inbound: Spells, from sender: Host, to receiver: Host, link: Int?, in view: HostView)
        -> [Contact]
    {
        let gaps = inbound.gaps(of: Span.second, within: view.coverage)
        guard !gaps.isEmpty else { return [] }
        let links = link.map { [$0] } ?? view.links
        let source = view.host != nil && view.isAligned ? views.all.filter { $0.host == sender && $0.isAligned } : []
        let sent = Spells(merging: source.map { $0.packets(from: sender, to: receiver, on: links) })
        let unicast = Spells(merging: source.map { $0.packets(.unicast, from: sender, to: receiver, on: links) })
        let errors = link == nil && !views.hasHeartbeat ? self.errors(about: sender, sentBy: receiver) : Spells()
        var contacts: [Contact] = []
        for gap in gaps {
            func add(_ state: Contact.State, since: Moment, lastWorked: Int64?) {
                contacts.append(
                    Contact(
                        state,
                        from: sender,
                        to: receiver,
                        link: link,
                        since: Sighting(since),
                        until: gap.until.time,
                        lastWorked: lastWorked,
                        isOpen: gap.isOpen
                    )
                )
            }
            let (from, until) = (gap.from.time + Self.flight, gap.until.time - Self.flight)
            if let lost = sent.certain(from, until),
                lost.duration >= (views.hasHeartbeat ? 2 * views.pulse : Span.second),
                view.capture.frames.certain(lost.first.time, lost.last.time) != nil
            {
                // Until then, the sender may have had nothing to send.
                let isAtStart = gap.before == nil && lost.first.time - gap.from.time < views.longestPause
                let idle = isAtStart ? nil : max(gap.from.time, lost.first.time - timeouts.token - views.pulse)
                add(.lost, since: lost.first, lastWorked: views.hasHeartbeat ? gap.before?.time : idle)
                if views.transport == .udp, unicast.certain(from, until) == nil {
                    contacts[contacts.count - 1].packets = .multicast
                }
            }
            if let (since, lastWorked) = silence(gap, from: sender, to: receiver, link: link, errors, in: view) {
                add(.silent, since: since, lastWorked: lastWorked)
            }
        }
        return contacts
    }

    private func errors(about host: Host, sentBy sender: Host) -> Spells {
        let failures: [ICMPMessage.Failure] = [.unreachable, .portUnreachable]
        return Spells(failures.flatMap { views.errors($0, about: host, sentBy: sender) }, pause: HostTime.icmpSilence)
    }

    /// When a running sender would first have been heard in a gap; nil if it need not have been.
    private func silence(
        _ gap: Spells.Gap,
        from sender: Host,
        to receiver: Host,
        link: Int?,
        _ errors: Spells,
        in view: HostView
    ) -> (since: Moment, lastWorked: Int64?)? {
        // A capture of unknown place may be that of one host, which alone does not hear the sender.
        if view.host == nil, views.all.count > 1,
            views.sending[sender]?.certain(gap.from.time + views.pulse, gap.until.time - views.pulse) != nil
        {
            return nil
        }
        if views.hasHeartbeat {
            guard gap.duration >= views.longestPause else { return nil }
            // Kernel cman sends no HELLO during a transition.
            let isExcused = analysis.legacy.transitions.all.contains {
                let (begin, end) = ($0.begin.time, $0.end?.time ?? .max)
                return begin <= gap.from.time + views.longestPause && end >= gap.until.time - 2 * views.pulse
            }
            guard !isExcused, !mayBeRecordersLoss(gap) else { return nil }
            return (
                Moment(time: gap.from.time + (gap.before == nil ? 0 : views.pulse), frame: gap.from.frame),
                gap.before?.time
            )
        }
        if let link {
            // Redundant rings take turns, or carry every packet twice.
            let others = view.packets(from: sender, to: receiver, on: view.links.subtracting([link]))
            let busy = others.all.joined(within: timeouts.idleRotation).overlapping(gap.from.time, gap.until.time)
            let steady = busy.first {
                min($0.last.time, gap.until.time) - max($0.first.time, gap.from.time) >= 2 * timeouts.idleRotation
            }
            return steady.map {
                (Moment(time: max($0.first.time, gap.from.time), frame: gap.from.frame), gap.before?.time)
            }
        }
        // Every member answers a join. One that has answered may then wait for the commit token in silence.
        let missed = (views.gatherings[receiver] ?? []).overlapping(gap.from.time, gap.until.time).first {
            ($0.first.time - Self.firstJoins >= gap.from.time || gap.before == nil)
                && (gap.isOpen ? $0.last.time <= gap.until.time : $0.last.time + Self.firstJoins < gap.until.time)
                && $0.first.time >= gap.from.time
        }
        let refused = errors.certain(gap.from.time + HostTime.arpRetry, gap.until.time - Self.flight).flatMap {
            $0.duration >= HostTime.icmpInterval ? $0.first : nil
        }
        guard let since = [missed?.first, refused].compactMap({ $0 }).min(by: { $0.time < $1.time }) else { return nil }
        // A ring gathers when its token has been away for the timeout. An idle member is silent long before.
        let stall = max(gap.from.time, since.time - timeouts.token - views.pulse)
        return (since, gap.before != nil || stall > gap.from.time ? stall : nil)
    }

    /// In a capture that lacks other packets too, missing HELLOs show nothing unless the membership has changed.
    private func mayBeRecordersLoss(_ gap: Spells.Gap) -> Bool {
        let legacy = analysis.legacy
        guard views.transport == .cman, legacy.missedPackets.hasMissedAny, !gap.isOpen else { return false }
        let during = gap.from.time...gap.until.time + views.pulse
        return !legacy.transitions.all.contains { during.contains($0.begin.time) }
            && !legacy.departures.contains { during.contains($0.moment.time) }
    }

    /// A host that goes on announcing its ring, while another keeps asking it to join a new one.
    private func unansweredJoins(from asker: Host, to target: Host, in view: HostView) -> [Contact] {
        func isUnmoved(_ host: Host, by gathering: Period, _ calls: Spells) -> Bool {
            let (from, until) = (gathering.first.time, gathering.last.time)
            let joins = (roster.addresses[host] ?? []).flatMap { analysis.traffic[$0]?.gatherings.all ?? [] }
            return !joins.contains { $0.first.time <= until && $0.last.time >= from - Self.firstJoins }
                && calls.certain(from, until)?.duration ?? 0 >= gathering.duration / 2 && view.covers(from, until)
        }
        func contact(_ state: Contact.State, _ from: Host, _ to: Host, _ gathering: Period) -> Contact {
            let since = Sighting(gathering.first)
            let isOpen = gathering.last.time + timeouts.detection >= view.coverage.last?.last.time ?? 0
            return Contact(state, from: from, to: to, since: since, until: gathering.last.time, isOpen: isOpen)
        }
        // `asker` and `target` are named for the joins that arrive. The recorder's own joins go the other way.
        let incoming = view.packets(.withoutTokens, from: asker, to: target)
        let outgoing = view.packets(.withoutTokens, from: target, to: asker)
        let own = (views.gatherings[target] ?? []).filter { isUnmoved(asker, by: $0, incoming) }
        let others = (views.gatherings[asker] ?? []).filter {
            view.host != nil && isUnmoved(target, by: $0, outgoing)
                && incoming.certain($0.first.time, $0.last.time)?.duration ?? 0 >= $0.duration / 2
        }
        return own.map { contact(.unanswered, target, asker, $0) } + others.map { contact(.ignored, asker, target, $0) }
    }

    // MARK: Pings

    private var pings: [Contact] {
        var contacts: [Contact] = []
        let directions = Dictionary(grouping: views.pings) { [roster[$0.key.source], roster[$0.key.destination]] }
        for (hosts, routes) in directions where hosts[0] != hosts[1] && roster.members.isSuperset(of: hosts) {
            let own = routes.flatMap { pings(on: $0.key, $0.value) }
            let links = Set((roster.addresses[hosts[0]] ?? []).map(roster.link))
            contacts += own.filter { links.count > 1 || $0.link == nil || !$0.state.isFailure }
            let isWhole = views.all.contains { $0.capture.isOfAllInterfaces || $0.links.isSuperset(of: links) }
            for var failure in own where failure.state.isFailure && isWhole {
                let spare = own.filter { $0.state == .worked && $0.link != failure.link }
                    .sorted { $0.since.time < $1.since.time }
                failure.link = nil
                contacts += failure.outside(spare.map { ($0.since.time, $0.until) }).filter {
                    $0.until - $0.since.time >= (spare.isEmpty ? 0 : views.longestPause)
                }
            }
        }
        return contacts
    }

    private func pings(on route: TrafficWatch.Route, _ counts: LinkWatch.Counts) -> [Contact] {
        let (asker, target, link) = (roster[route.source], roster[route.destination], roster.link(of: route.source))
        var contacts: [Contact] = []
        func add(_ state: Contact.State, by counts: LinkWatch.Counts, in view: HostView?) {
            let holes = (view?.holes ?? []).map { (from: $0.from.time, until: $0.until.time) }
            for (pings, answer) in counts.silences
            where Self.isFailure(pings) && (counts.number != nil || answer == nil || views.hasRhythm(pings)) {
                // knet sends data only over links that are up. So these unreadable packets were taken for pings wrongly.
                let late = pings.last.time - min(Span.second, pings.duration / 4)
                let carriers = [route, route.reversed].count { analysis.traffic.lastData(of: $0) > late }
                let isMistaken = counts.number == nil && carriers >= (pings.duration > 2 * timeouts.token ? 1 : 2)
                guard answer != nil || !isMistaken else { continue }
                // A restart can be too quick to leave a gap in its packets.
                let refusals = views.errors(.portUnreachable, about: target).overlapping(
                    pings.first.time,
                    pings.last.time
                )
                if answer != nil, pings.duration < views.longestPause, !refusals.isEmpty { continue }
                let hadWorked = counts.firstPong.map { $0.time < pings.first.time } ?? false
                let failure = Contact(
                    state,
                    from: asker,
                    to: target,
                    link: link,
                    since: Sighting(pings.first),
                    until: (state == .ignored ? pings.last : answer ?? pings.last).time,
                    lastWorked: hadWorked ? pings.first.time - views.pulse : nil,
                    isOpen: answer == nil
                )
                // The answers may be in a file that is missing. After it, only further pings show a failure.
                contacts += failure.outside(holes).filter {
                    $0.since.time == pings.first.time || pings.last.time - $0.since.time >= Self.silence
                }
            }
        }
        add(.unanswered, by: counts, in: views.all.first { $0.input == counts.input })
        // Only the target's own capture shows that it has left a ping unanswered.
        for view in views.all where view.host == target {
            let own = [nil, route.destination].lazy.compactMap {
                analysis.links.links[
                    LinkWatch.Link(input: view.input, from: route.source, to: route.destination, viewer: $0)
                ]
            }
            if let counts = own.first { add(.ignored, by: counts, in: view) }
        }
        // Unreadable pings that happen to cross look like a ping and its answer.
        for answers in counts.answers.all.joined(within: 2 * views.pulse)
        where counts.number != nil || answers.count > 2 {
            let since = Sighting(answers.first)
            contacts.append(
                Contact(.arrived, from: asker, to: target, link: link, since: since, until: answers.last.time)
            )
            guard counts.isRoundTrip else { continue }
            contacts.append(
                Contact(.worked, from: asker, to: target, link: link, since: since, until: answers.last.time)
            )
        }
        return contacts
    }

    // MARK: Other witnesses

    /// A host that repeats a request which was answered has not received the answer.
    private var repeatedARP: [Contact] {
        analysis.network.arp.repeats.flatMap { route, periods -> [Contact] in
            let (asker, target) = (roster[route.source], roster[route.destination])
            guard asker != target, roster.members.isSuperset(of: [asker, target]) else { return [] }
            let link = roster.addresses[asker]?.count ?? 0 > 1 ? roster.link(of: route.source) : nil
            return periods.all.filter { $0.count >= 2 }.map { period in
                let isOpen = period.last.time + HostTime.arpRound >= views.coverage.last?.last.time ?? 0
                var contact = Contact(
                    .lost,
                    from: target,
                    to: asker,
                    link: link,
                    since: Sighting(period.first),
                    until: period.last.time,
                    isOpen: isOpen
                )
                contact.packets = .arpAnswers
                return contact
            }
        }
    }

    /// A node whose first failed list has all its peers has heard none of them throughout its gathering. Later lists
    /// only copy or return an accusation.
    private var accusations: [Contact] {
        guard !views.hasHeartbeat else { return [] }
        return analysis.membership.accusations.all.filter { $0.isOfAll && $0.failed.count > 1 }.flatMap {
            list -> [Contact] in
            let time = list.moment.time
            guard let gathering = views.gatherings[.node(list.by)]?.overlapping(time, time).first,
                time - gathering.first.time >= TrafficWatch.longGathering
            else { return [] }
            let since = Sighting(Moment(time: gathering.first.time, frame: list.moment.frame))
            let lastWorked = since.time - timeouts.token - views.pulse
            return list.failed.map {
                Contact(.silent, from: .node($0), to: .node(list.by), since: since, until: time, lastWorked: lastWorked)
            }
        }
    }

    /// Only a ring's representative sends merge detects, and a ring that accepts another's tries to merge at once.
    private var rivalRings: [Contact] {
        guard !views.hasHeartbeat, let end = analysis.recording.last else { return [] }
        let lengths = analysis.traffic.senders.compactMap(\.beacon).filter { $0.packets.isBeacon(until: end) }.map(
            \.length
        )
        var beacons: [(host: Host, packets: Period)] = []
        for sender in analysis.traffic.senders where roster.link(of: sender.address) == 0 {
            // Digests differ by less than any two kinds of message do.
            let own = sender.announcements(until: end).filter { rhythm in
                sender.profile?.protection != .unreadable || lengths.contains { abs($0 - rhythm.length) <= 16 }
            }
            if let packets = own.map(\.packets).max(by: { $0.count < $1.count }) {
                beacons.append((roster[sender.address], packets))
            }
        }
        var contacts: [Contact] = []
        for view in views.all {
            for (one, other) in beacons.prefix(16).flatMap({ one in beacons.prefix(16).map { (one, $0) } })
            where one.host != other.host && view.host ?? other.host == other.host
                && roster.members.isSuperset(of: [one.host, other.host])
            {
                let since = [one, other].map(\.packets.first).max { $0.time < $1.time } ?? end
                let isCalm = [one, other].allSatisfy { views.gatherings[$0.host]?.last?.last.time ?? 0 < since.time }
                let heard = view.packets(.withoutTokens, from: one.host, to: other.host).certain(since.time, end.time)
                let token =
                    view.packets(.tokens, from: one.host, to: other.host).all
                    + view.packets(.tokens, from: other.host, to: one.host).all
                guard isCalm, let heard, heard.duration >= DaemonTime.steadyTraffic,
                    end.time - heard.last.time < DaemonTime.beaconGap,
                    !token.contains(where: { $0.last.time > since.time + DaemonTime.reaction })
                else { continue }
                contacts.append(
                    Contact(
                        view.host == nil ? .unanswered : .ignored,
                        from: one.host,
                        to: other.host,
                        since: Sighting(since),
                        until: heard.last.time,
                        isOpen: true
                    )
                )
            }
        }
        return contacts
    }

    /// The member of kernel cman that first declares another dead has missed its HELLOs, or its acknowledgement.
    private var deaths: [Contact] {
        analysis.legacy.departures.filter { $0.isLoss && $0.by != $0.node }.map { death in
            let shared = analysis.legacy.views.filter {
                $0.isAgreed && $0.holders.isSuperset(of: [death.node, death.by])
            }.map(\.moment.time)
            let time = death.moment.time
            let lastWorked = max(time - 5 * views.pulse, shared.last { $0 <= time } ?? 0)
            return Contact(
                .silent,
                from: .node(death.node),
                to: .node(death.by),
                since: Sighting(death.moment),
                until: time,
                lastWorked: lastWorked,
                isOpen: shared.last ?? 0 <= time
            )
        }
    }

    /// A ring that still hears a node through any member cannot come to rest without it. So if one gathering is enough,
    /// the recorder's partners have lost that node too.
    private func restingRings(beside contacts: [Contact]) -> [Contact] {
        guard views.transport != .cman, views.members.count > 2 else { return [] }
        let failures = contacts.filter {
            $0.state == .silent && $0.link == nil || $0.state == .unanswered && $0.link == nil
        }
        let breaks = Dictionary(grouping: Break.all(of: contacts).filter { $0.link == nil }, by: \.pair)
        var result: [Contact] = []
        for view in views.all {
            guard let recorder = view.host else { continue }
            let rounds = views.gatherings[recorder] ?? []
            for failure in failures
            where failure.pair.has(recorder) && (failure.state == .silent) == (failure.to == recorder) {
                let lost = failure.from == recorder ? failure.to : failure.from
                let onset = failure.lastWorked ?? failure.since.time
                let next = Array(rounds.overlapping(onset, .max).prefix(2))
                guard let round = next.first, failure.lastWorked != nil, round.first.time >= onset,
                    round.first.time <= failure.since.time + timeouts.token + views.pulse,
                    round.duration < 2 * timeouts.token
                else { continue }
                let until = min(failure.until, next.count > 1 ? next[1].first.time : .max)
                let rest = round.last.time + DaemonTime.steadyTraffic
                guard until >= rest, view.covers(onset, rest) else { continue }
                for partner in views.members where partner != recorder && partner != lost {
                    func isBroken(_ pair: Pair) -> Bool {
                        breaks[pair]?.contains { $0.since <= rest && $0.until >= onset } ?? false
                    }
                    guard !isBroken(Pair(recorder, partner)),
                        !views.all.contains(where: { $0.host == partner && $0.covers(onset, rest) }),
                        view.packets(from: partner, to: recorder).certain(round.first.time, rest) != nil
                    else { continue }
                    result.append(
                        Contact(
                            .apart,
                            from: partner,
                            to: lost,
                            since: Sighting(round.last).dated(failure.since.time),
                            until: until,
                            lastWorked: onset,
                            isOpen: failure.isOpen && until == failure.until
                        )
                    )
                }
            }
        }
        return result
    }
}
