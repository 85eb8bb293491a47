import Captures
import Dissection
import TotemWire
import WireFormat

/// What packets show of hosts that stop sending or answering, and of how they come back.
///
/// A silence counts only where the vantage point would have seen an answer: the host was pinged, ICMP complained about it, or the ring
/// was gathering, when every member sends to every other.
struct PresenceEvidence {
    private let analysis: CaptureAnalysis
    private let roster: Roster
    private let wording: Wording
    private let end: Moment
    private let gaps: [IPAddress: [TrafficWatch.Gap]]
    private let complaints: [IPAddress: [(key: NetworkWatch.Complaint, value: Bounded<Spell>)]]
    private let gatherings: [(host: Host, spells: [Spell])]
    private let stalls: [(from: Moment, to: Moment)]
    /// The hosts that each host exchanges packets with.
    private var partners: [Host: Set<Host>] = [:]

    /// Unanswered pings make a break if there are this many, over this long.
    static let silentPings = 3
    private static let silence = 1400 * Span.millisecond

    init(_ analysis: CaptureAnalysis, _ roster: Roster, _ wording: Wording) {
        (self.analysis, self.roster, self.wording) = (analysis, roster, wording)
        end = analysis.recording.last ?? Moment(time: 0)
        gaps = Dictionary(uniqueKeysWithValues: analysis.traffic.senders.map { ($0.address, $0.gaps) })
        complaints = Dictionary(grouping: analysis.network.complaints, by: \.key.destination)
        gatherings = analysis.traffic.senders.map {
            (host: roster[$0.address], spells: $0.gatherings.all.filter { $0.duration >= TrafficWatch.longGathering })
        }.filter { !$0.spells.isEmpty }
        stalls = analysis.rotations.stalls
        var pairs = analysis.traffic.routes.keys.filter { !$0.destination.isForMany && roster.isVisible($0) }.map {
            (roster[$0.source], roster[$0.destination])
        }
        if analysis.usesMulticast {
            let all = roster.members.union(analysis.traffic.senders.map { roster[$0.address] }).sorted().prefix(384)
            pairs += (roster.recorders.isEmpty ? Array(all) : Array(roster.recorders)).flatMap { one in all.map { (one, $0) } }
        }
        for (one, other) in pairs where one != other {
            partners[one, default: []].insert(other)
            partners[other, default: []].insert(one)
        }
    }

    func add(to evidence: inout Evidence) {
        for (host, others) in partners { evidence.visiblePairs.formUnion(others.map { Pair(host, $0) }) }
        let hasPings = analysis.traffic.lockedIsKnet || analysis.recording.encrypted == 0
        for sender in analysis.traffic.senders {
            for gap in gaps[sender.address] ?? [] { add(gap, of: sender, hasPings: hasPings, to: &evidence) }
        }
        addUnansweredPings(to: &evidence)
        addBriefVisits(to: &evidence)
        addUnseenMembers(to: &evidence)
        addRejections(to: &evidence)
    }

    // MARK: Silence

    private func errors(_ failure: ICMPMessage.Failure, about address: IPAddress, _ from: Int64, _ until: Int64) -> [Spell] {
        (complaints[address] ?? []).filter { $0.key.failure == failure }.flatMap { $0.value.all.overlapping(from, until) }
            .sorted { $0.first.frame < $1.first.frame }
    }

    /// The long gatherings in which `host` would have been seen. From one node, only that node's view of the others is complete.
    private func gatherings(missing host: Host, _ from: Int64, _ until: Int64) -> [Spell] {
        gatherings.filter { $0.host != host && (roster.recorders.isEmpty || !roster.recorders.isDisjoint(with: [host, $0.host])) }
            .flatMap { $0.spells.overlapping(from, until) }
            .filter { min($0.last.time, until) - max($0.first.time, from) >= TrafficWatch.longGathering + 400 * Span.millisecond }
            .sorted { $0.first.frame < $1.first.frame }
    }

    private func add(_ gap: TrafficWatch.Gap, of sender: TrafficWatch.Sender, hasPings: Bool, to evidence: inout Evidence) {
        let (host, from, until) = (roster[sender.address], gap.before ?? evidence.start, gap.after ?? end)
        let pings = gap.pings.flatMap { hasPings && $0.count >= Self.silentPings && $0.duration >= Self.silence ? $0 : nil }
        let refusals = errors(.portUnreachable, about: sender.address, from.time + 1, until.time - 1)
        let unreachable = errors(.unreachable, about: sender.address, from.time + Span.second, until.time - 1)
        let missed = gatherings(missing: host, from.time, until.time)
        let hasQueue = hasPings && until.time - from.time >= Span.second && gap.queuedAnswers >= max(2, (gap.pings?.count ?? 0) / 2)
        let signs: [Moment?] = [
            pings?.first, refusals.first?.first, unreachable.first?.first, missed.first?.first, hasQueue ? gap.pings?.first : nil,
        ]
        guard var onset = signs.compactMap({ $0 }).min(by: { $0.time < $1.time }) else { return addIdleRing(gap, sender, to: &evidence) }
        if onset.time < from.time { onset = from }
        let others = (roster.addresses[host] ?? []).filter { $0 != sender.address && gaps[$0] != nil }
        let margin = min(4 * Span.second, (until.time - onset.time) / 2)
        let isTotal = others.allSatisfy { isSilent($0, from: onset.time + margin, until: until.time - margin) }
        // Without pings, an idle node can be silent for long before it fails.
        let stall = stalls.from(onset.time, by: \.to.time).first.flatMap { $0.from.time <= onset.time ? $0.from : nil }
        let contact = gap.before.map { before in pings == nil ? stall.flatMap { $0.time > before.time ? $0 : nil } ?? before : before }
        for asker in (partners[host] ?? []).sorted() {
            evidence.breaks.append(
                Break(
                    asker: asker,
                    target: host,
                    manner: .silent,
                    link: isTotal ? nil : roster.link(of: sender.address),
                    lastContact: contact ?? (pings == nil ? stall : nil),
                    onset: onset,
                    until: until,
                    isOpen: gap.after == nil
                )
            )
        }
        guard isTotal else { return }
        func note(_ sign: Sign, _ moment: Moment?, _ text: String) {
            let observation = Observation(sign, [host], from: onset, until: until, text)
            evidence.observations.append(observation.with { $0.frames = moment.map { [$0.frame] } ?? [] })
        }
        let name = wording.host(host)
        let firstAsk = gap.pings?.first ?? missed.first?.first ?? onset
        var hasClosedAtOnce = false
        if let refusal = refusals.first?.first {
            // Linux sends such errors once a second at most.
            let isLate =
                refusal.time - firstAsk.time > 2500 * Span.millisecond || unreachable.first.map { $0.first.time < refusal.time } == true
            hasClosedAtOnce = !isLate
            let text = "\(sender.address) reported corosync's port as closed"
            note(
                isLate ? .portClosedLater : .portClosed,
                refusal,
                isLate ? "\(text), but only after a time without any answer" : "\(text), so the host was up"
            )
        } else if (complaints[sender.address] ?? []).allSatisfy({ $0.key.failure != .prohibited }), isAskedByUnicast(pings, missed) {
            note(
                .noPortError,
                nil,
                "no ICMP error reported a closed port, as one would if only corosync had ended (unless ICMP is filtered)"
            )
        }
        if refusals.isEmpty,
            let sign = signOfLife(of: sender.address, onset.time + Span.second, until.time - 4 * Span.second * (gap.after == nil ? 0 : 1))
        {
            note(.hostAnswers, sign, "\(sender.address) still sent ARP or other traffic")
        }
        if hasQueue {
            note(.resumed, gap.after, "on its return \(name) answered the pings that had queued up for it")
        } else if let (sign, text) = comeback(gap, sender, hasOutlasted: missed.first.map { $0.last.time < until.time } ?? false) {
            note(sign, gap.after, "\(name) \(text)")
        } else if pings != nil, gap.after != nil {
            note(.noQueuedAnswers, gap.after, "on its return \(name) had no pings queued up")
        }
        // A burst can be chance. It needs the closed port to confirm it, or the absence of a gathering that would have been seen.
        let mayHaveLeft = missed.isEmpty && (hasClosedAtOnce || (refusals.isEmpty && wouldSeeGathering(for: host)))
        if sender.profile?.protection == .locked, let before = gap.before, mayHaveLeft, let burst = reconfiguration(around: before) {
            note(.saidGoodbye, burst, "packet sizes show a new ring right after the last packet of \(name), without a timeout")
        } else if sender.profile?.protection == .locked, gap.before != nil, hasClosedAtOnce, missed.isEmpty {
            if wouldSeeGathering(for: host) {
                note(.unmissed, nil, "the ring did not gather for long, as it does to wait for a node that has crashed")
            } else {
                let text = "without the key, a leave message of \(name) may have gone unnoticed"
                evidence.observations.append(
                    Observation(.portClosed, [host], from: onset, until: until, text).with { $0.suggests = [.plannedLeave] }
                )
            }
        } else if refusals.isEmpty, let text = reachesOthers(host, gap, pings: pings, missed: missed) {
            let pair = roster.recorders.union([host]).sorted()
            evidence.observations.append(Observation(.pairApart, pair, from: onset, until: until, text))
        } else if gap.after == nil, unreachable.isEmpty, let closed = refusals.last?.last,
            pings?.last.time ?? 0 > closed.time + 4 * Span.second
        {
            addReopenedPort(of: host, after: closed, to: &evidence)
        }
    }

    /// The port is open again and the other nodes keep trying to take the host in, but it has nothing to say to the recorder.
    private func addReopenedPort(of host: Host, after closed: Moment, to evidence: inout Evidence) {
        guard let recorder = roster.recorders.first, recorder != host else { return }
        let rounds = gatherings.filter { $0.host == recorder }.flatMap(\.spells).filter { $0.first.time > closed.time }
        guard rounds.count >= 2 || rounds.contains(where: { $0.duration >= 8 * Span.second }) else { return }
        let text =
            "\(wording.host(host)) opened its port and keeps the ring gathering, but sends nothing to \(wording.host(recorder))"
        evidence.observations.append(
            Observation(.settingDiffers, [host], from: closed, until: end, text).with { $0.settings = [.nodelist] }
        )
    }

    /// A node with an old `config_version` joins, learns that, and leaves. Without the key, only its haste tells that from a stop.
    private func addBriefVisits(to evidence: inout Evidence) {
        for sender in analysis.traffic.senders where sender.profile?.protection == .locked && roster.link(of: sender.address) == 0 {
            let host = roster[sender.address]
            guard let last = sender.last, end.time - last.time >= TrafficWatch.longGap,
                roster.recorders.contains(host) || !errors(.portUnreachable, about: sender.address, last.time, end.time).isEmpty
            else { continue }
            let gap = sender.closedGaps.all.last {
                !errors(.portUnreachable, about: sender.address, $0.before?.time ?? 0, $0.after?.time ?? 0).isEmpty
            }
            guard let started = [gap?.after?.time, sender.lastOwnToken].compactMap({ $0 }).max(), last.time - started < 15 * Span.second,
                let joined = analysis.traffic.senders.compactMap({ $0.bursts.all.overlapping(started, last.time).first }).min(by: {
                    $0.first.frame < $1.first.frame
                }), last.time - joined.first.time < 5 * Span.second
            else { continue }
            let text = "\(wording.host(host)) started, joined the ring by the sizes of its packets, and ended at once"
            evidence.observations.append(
                Observation(.saidGoodbye, [host], from: joined.first, until: last, text).with {
                    $0.suggests.insert(.configMismatch)
                    $0.settings = [.configVersion]
                }
            )
        }
    }

    /// knet sends no joins to a node that answers no pings, and multicast may not reach a host that has left the group.
    private func wouldSeeGathering(for host: Host) -> Bool {
        let isRemote = !roster.recorders.contains(host)
        return analysis.usesKnet ? isRemote && roster.members.count > 2 : isRemote || !analysis.usesMulticast
    }

    /// Why other nodes must still be hearing a host that is silent here; nil if nothing says so.
    private func reachesOthers(_ host: Host, _ gap: TrafficWatch.Gap, pings: Spell?, missed: [Spell]) -> String? {
        guard roster.members.count > 2, let recorder = roster.recorders.first, recorder != host else { return nil }
        // Once a node has been dropped, only its own packets make the ring gather again.
        let own = (roster.addresses[recorder] ?? []).compactMap { analysis.traffic[$0]?.gatherings.all }.first ?? []
        let rounds = own.overlapping(gap.before?.time ?? 0, (gap.after ?? end).time - 2 * Span.second)
        let partnersLeft = (partners[recorder] ?? []).filter { other in
            other != host && (roster.addresses[other] ?? []).contains { analysis.traffic[$0]?.last?.time ?? 0 > end.time - 5 * Span.second }
        }
        guard !partnersLeft.isEmpty, gap.after == nil else { return nil }
        let long = rounds.filter { $0.duration >= TrafficWatch.longGathering }
        if let first = long.first,
            long.count > 2 || long.count == 2 && long[1].first.time - first.last.time < Span.second && long[1].duration > 2 * Span.second
        {
            return "the ring gathered \(long.count) times, so other nodes still hear \(wording.host(host))"
        }
        // Dropping a node takes the consensus timeout, which is 1.2 token timeouts. The token timed out after the node's last packet.
        if let first = long.first, let token = analysis.cluster?.token ?? gap.before.map({ first.first.time - $0.time }),
            token >= Span.second,
            first.duration > 3 * token
        {
            return "the ring gathered for \(Wording.duration(first.duration)), so other nodes still hear \(wording.host(host))"
        }
        if let node = host.node, let change = analysis.membership.changes.all.last, !change.members.contains(node),
            analysis.membership.standings.values.contains(where: {
                $0.joins?.first.time ?? 0 > change.moment.time && $0.proposal.contains(node)
            })
        {
            return "after the ring had dropped \(wording.host(host)), joins proposed it again, so other nodes still hear it"
        }
        let others = gatherings.filter {
            partnersLeft.contains($0.host) && $0.spells.overlapping(gap.before?.time ?? 0, end.time).count > 1
        }
        if others.count == roster.members.count - 2, long.reduce(0, { $0 + $1.duration }) * 2 > end.time - (gap.before?.time ?? 0) {
            return "the other nodes gathered again and again, so they still hear \(wording.host(host))"
        }
        guard missed.isEmpty, let pings, pings.duration >= 6 * Span.second else { return nil }
        let isInRing = analysis.tokens.count > 0 ? analysis.rotations.ringSize == roster.members.count : gap.before != nil
        return isInRing && stalls.last?.to.time ?? 0 < end.time - 3 * Span.second
            ? "the ring went on without dropping \(wording.host(host))" : nil
    }

    /// Only a packet to the host's own address draws an ICMP error. With multicast that is the token, which one neighbour sends.
    private func isAskedByUnicast(_ pings: Spell?, _ gatherings: [Spell]) -> Bool {
        pings != nil || (!gatherings.isEmpty && !analysis.usesMulticast)
    }

    private func isSilent(_ address: IPAddress, from: Int64, until: Int64) -> Bool {
        gaps[address]?.from(until) { $0.after?.time ?? .max }.first.map { $0.before?.time ?? 0 <= from } ?? false
    }

    private func signOfLife(of address: IPAddress, _ from: Int64, _ until: Int64) -> Moment? {
        guard from < until else { return nil }
        return analysis.inputs.indices.lazy.compactMap {
            analysis.network.stations[NetworkWatch.Place(input: $0, address: address)]?.signsOfLife.all.overlapping(from, until).first?.last
        }.first
    }

    /// A ring's sequence number grows by 4 with each ring, and by 1 when corosync starts (totemsrp.c:5132@cs3).
    private func comeback(_ gap: TrafficWatch.Gap, _ sender: TrafficWatch.Sender, hasOutlasted: Bool) -> (Sign, String)? {
        guard gap.after != nil else { return nil }
        let known =
            gap.ringBefore
            ?? analysis.membership.first.flatMap { first in
                roster[sender.address].node.map(first.members.contains) == true ? first.id.sequence : nil
            }
        guard let before = known, let after = gap.ringAfter else {
            return hasOutlasted && isBackWithoutStart(gap, sender) ? (.resumed, "came back without the first join of a start") : nil
        }
        if after == before { return hasOutlasted ? (.resumed, "came back still in its old ring") : nil }
        if after < before || (after - before) % 4 != 0 { return (.restarted, "came back with the ring number of a fresh start") }
        let countsStarts = sender.profile?.dialect == .corosync3 || sender.profile?.dialect == .corosync2
        return countsStarts ? (.ranOn, "came back from a ring of its own") : nil
    }

    /// Only on the node itself is that join sure to be seen, and over knet it is never sent.
    private func isBackWithoutStart(_ gap: TrafficWatch.Gap, _ sender: TrafficWatch.Sender) -> Bool {
        let host = roster[sender.address]
        guard let after = gap.after, gap.ringAfter != nil, roster.recorders.contains(host), !analysis.usesKnet else { return false }
        return !analysis.membership.starts.all.from(after.time - Span.second, by: \.moment.time).prefix {
            $0.moment.time < after.time + Span.second
        }
        .contains { $0.node == host.node }
    }

    private func reconfiguration(around moment: Moment) -> Moment? {
        analysis.traffic.senders.lazy.compactMap {
            $0.bursts.all.overlapping(moment.time - 1500 * Span.millisecond, moment.time + 1500 * Span.millisecond).first?.first
        }.first
    }

    /// Redundant rings have no pings. A ring is down if a host sends on another one all the time, and not on this one.
    private func addIdleRing(_ gap: TrafficWatch.Gap, _ sender: TrafficWatch.Sender, to evidence: inout Evidence) {
        let (from, until) = (gap.before ?? evidence.start, gap.after ?? end)
        guard until.time - from.time >= TrafficWatch.longGap + Span.second, !analysis.usesKnet else { return }
        let host = roster[sender.address]
        let isBusyElsewhere = (roster.addresses[host] ?? []).contains { other in
            guard other != sender.address, let gaps = gaps[other] else { return false }
            return !gaps.from(from.time + 1, by: { $0.after?.time ?? .max }).prefix { $0.before?.time ?? 0 < until.time }.contains {
                ($0.after ?? end).time - ($0.before ?? evidence.start).time >= TrafficWatch.longGap
            }
        }
        guard isBusyElsewhere else { return }
        let link = roster.link(of: sender.address)
        // Once corosync has marked a ring as faulty, nobody sends on it, wherever the fault is.
        let witness = roster.recorders.sorted().first { recorder in
            recorder != host
                && (roster.addresses[recorder] ?? []).contains {
                    roster.link(of: $0) == link && analysis.traffic[$0]?.last?.time ?? 0 > from.time + 3 * Span.second
                }
        }
        if let witness {
            return evidence.breaks.append(
                Break(
                    asker: witness,
                    target: host,
                    manner: .silent,
                    link: link,
                    lastContact: gap.before,
                    onset: from,
                    until: until,
                    isOpen: gap.after == nil
                )
            )
        }
        let text = "ring \(link) carried nothing from \(wording.host(host)) for \(Wording.duration(until.time - from.time))"
        evidence.observations.append(Observation(.linkSilent, [], from: from, until: until, text).with { $0.links = [link] })
    }

    // MARK: Hosts that are heard

    private func addUnansweredPings(to evidence: inout Evidence) {
        let links = analysis.usableLinks(roster)
        let silences = links.mapValues { $0.silences.filter { $0.pings.count >= Self.silentPings && $0.pings.duration >= Self.silence } }
        func isUnanswered(_ route: TrafficWatch.Route, at time: Int64) -> Bool {
            silences[route]?.from(time) { $0.end?.time ?? .max }.first.map { $0.pings.first.time <= time } ?? false
        }
        let byHosts = Dictionary(grouping: links.keys) { [roster[$0.source], roster[$0.destination]] }
        for (route, list) in silences.sorted(by: { ($0.key.source, $0.key.destination) < ($1.key.source, $1.key.destination) }) {
            let (asker, target) = (roster[route.source], roster[route.destination])
            let reverse = TrafficWatch.Route(source: route.destination, destination: route.source)
            for (pings, answer) in list {
                let middle = pings.first.time + pings.duration / 2
                let late = pings.last.time - min(Span.second, pings.duration / 4)
                // That the target sent nothing at all has been noted already.
                guard !isSilent(route.destination, from: late, until: late) || !isSilent(route.destination, from: middle, until: middle),
                    answer == nil || !isSilent(route.destination, from: middle, until: middle)
                else { continue }
                // knet sends data only over links that are up. So these pings were guessed wrongly.
                let carriesData = [route, reverse].allSatisfy {
                    analysis.traffic.routes[$0].map { analysis.traffic.flows[$0].lastData > late } ?? false
                }
                if answer == nil, links[route]?.number == nil, carriesData { continue }
                let isTotal = (byHosts[[asker, target]] ?? []).allSatisfy { $0 == route || isUnanswered($0, at: late) }
                // The pings of a node's downtime are explained. Those that go unanswered after its start are another fault.
                let restart = [route.source, route.destination].compactMap { address in
                    gaps[address]?.from(pings.first.time - Span.second) { $0.after?.time ?? .max }.prefix(16).last { gap in
                        guard let after = gap.after, after.time < pings.last.time - 4 * Span.second else { return false }
                        return !errors(.portUnreachable, about: address, gap.before?.time ?? 0, after.time).isEmpty
                    }?.after
                }.max { $0.time < $1.time }
                let hasWorked = restart == nil && links[route]?.firstPong.map { $0.time < pings.first.time } ?? false
                evidence.breaks.append(
                    Break(
                        asker: asker,
                        target: target,
                        manner: isUnanswered(reverse, at: late) || links[reverse] == nil ? .mutual : .oneWay,
                        link: isTotal ? nil : roster.link(of: route.destination),
                        lastContact: hasWorked ? pings.first : nil,
                        onset: restart.map { Moment(time: $0.time + 3 * Span.second / 2, frame: $0.frame) } ?? pings.first,
                        until: answer ?? end,
                        isOpen: answer == nil
                    )
                )
            }
        }
    }

    /// Over multicast a member may never be seen, so that only the others' joins, or the nodelist and the token, show that it is missing.
    private func addUnseenMembers(to evidence: inout Evidence) {
        func isUnseen(_ host: Host) -> Bool { !(roster.addresses[host] ?? []).contains { gaps[$0] != nil } }
        func add(_ host: Host, contact: Moment?, onset: Moment) {
            for asker in roster.recorders.isEmpty ? roster.members.filter({ !isUnseen($0) }) : roster.recorders {
                evidence.visiblePairs.insert(Pair(asker, host))
                evidence.breaks.append(
                    Break(asker: asker, target: host, manner: .silent, lastContact: contact, onset: onset, until: end, isOpen: true)
                )
            }
        }
        var missed: Set<Host> = []
        for change in analysis.membership.changes.all {
            for departure in change.departures where departure.leave == nil && isUnseen(.node(departure.node)) {
                let onset = change.gathering ?? change.moment
                let contact = stalls.from(onset.time, by: \.to.time).first?.from ?? onset
                if missed.insert(.node(departure.node)).inserted { add(.node(departure.node), contact: contact, onset: onset) }
            }
        }
        guard analysis.membership.changes.all.isEmpty, !analysis.usesKnet, let size = analysis.rotations.ringSize, size > 0,
            size < roster.members.count
        else { return }
        let visited = Set((analysis.rotations.hops?.routes ?? []).map { roster[$0.destination] })
        let quiet = roster.members.subtracting(visited).filter { host in
            !(roster.addresses[host] ?? []).contains { analysis.traffic[$0]?.first != nil }
        }.sorted()
        let reported = Set(evidence.breaks.map(\.target))
        let missing = roster.members.count - size
        guard reported.count < missing, quiet.count >= missing else { return }
        let text = "the token visits \(size) of \(roster.members.count) nodes; nothing was heard from \(wording.hosts(quiet))"
        let absent = [quiet, passedOver()].first { $0.count == missing } ?? []
        let absence = Observation(.absent, absent, from: evidence.start, until: end, text)
        evidence.observations.append(
            absence.with {
                $0.isOpen = true
                if missing > 1 { $0.suggests = [.partition, .hostDown] }
                if !analysis.usesMulticast { $0.suggests.subtract([.daemonDied, .plannedLeave]) }
            }
        )
    }

    /// The token begins at the representative and visits the members in order: by node id since corosync 3, and by address before.
    private func passedOver() -> [Host] {
        guard let (ring, routes) = analysis.rotations.hops else { return [] }
        var order = roster.members.sorted()
        if analysis.dialect != .corosync3 {
            order = order.compactMap { roster.addresses[$0]?.first }.sorted().map { roster[$0] }
            guard order.count == roster.members.count else { return [] }
        }
        var skipped = Set(order.prefix(order.firstIndex(of: .node(ring.representative)) ?? 0))
        for route in routes {
            guard let from = order.firstIndex(of: roster[route.source]), let to = order.firstIndex(of: roster[route.destination]) else {
                continue
            }
            skipped.formUnion(from < to ? order[(from + 1)..<to] : order[(from + 1)...] + order[..<to])
        }
        return skipped.sorted()
    }

    private func addRejections(to evidence: inout Evidence) {
        for (complaint, spells) in complaints.values.joined() {
            let path = "from \(complaint.source) to \(complaint.destination):\(complaint.port)"
            let hosts = [roster[complaint.destination]]
            for spell in spells.all {
                if complaint.failure == .prohibited {
                    let text = "\(complaint.reporter) rejected packets \(path) as administratively prohibited"
                    evidence.observations.append(Observation(.rejectedByFirewall, hosts, from: spell.first, until: spell.last, text))
                } else if complaint.failure == .tooBig, !analysis.usesKnet {
                    // knet finds the path MTU by itself, and draws such errors on purpose.
                    let text = "packets \(path) are too big" + (analysis.network.pathMTUs[complaint].map { " for an MTU of \($0)" } ?? "")
                    evidence.observations.append(Observation(.tooBig, hosts, from: spell.first, until: spell.last, text))
                }
            }
        }
    }
}

extension CaptureAnalysis {
    var usesMulticast: Bool { traffic.senders.contains { $0.profile?.transport == .udp } }

    var usesKnet: Bool {
        traffic.senders.contains { $0.profile?.transport == .knet && ($0.profile?.protection != .locked || traffic.lockedIsKnet) }
    }

    /// The pings that are readable, and otherwise those guessed from the end of the link at which they were recorded.
    func usableLinks(_ roster: Roster) -> [TrafficWatch.Route: LinkWatch.Counts] {
        let allowsGuesses = traffic.lockedIsKnet
        func trust(_ link: LinkWatch.Link) -> Int {
            guard let viewer = link.viewer else { return 3 }
            return !allowsGuesses ? 0 : roster.recorders.contains(roster[viewer]) ? 2 : viewer == min(link.from, link.to) ? 1 : 0
        }
        var result: [TrafficWatch.Route: LinkWatch.Counts] = [:]
        for (link, counts) in links.links.filter({ trust($0.key) > 0 }).sorted(by: { trust($0.key) < trust($1.key) }) {
            let route = TrafficWatch.Route(source: link.from, destination: link.to)
            if roster.isVisible(route) { result[route] = counts }
        }
        return result
    }
}
