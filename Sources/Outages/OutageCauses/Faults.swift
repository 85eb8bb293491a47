import OutageLedger

/// The faults that a ledger shows. Each failed contact, dropped member and stall ends up in exactly one of them: that
/// of a daemon's absence, of a witness, of a located break, or of its own.
package struct Faults {
    /// In order of time.
    package private(set) var all: [Fault] = []

    private let ledger: Ledger
    private let wording: Wording
    private var absences: [Host: [Absence]] = [:]

    private var timeouts: Timeouts { ledger.timeouts }

    /// Only so many neighbours in time are compared, which keeps the cost linear.
    private static let lookback = 256
    /// Pauses that keep coming are an overload.
    private static let overloadPauses = 3

    package init(in ledger: Ledger, _ wording: Wording) {
        self.ledger = ledger
        self.wording = wording
        for host in Set(ledger.events.map(\.host)) { absences[host] = Absence.all(of: host, in: ledger) }
        let witnesses = Witnesses(ledger: ledger, wording: wording)
        let strong = witnesses.strong
        // knet holds the token back while it probes a path on which large packets get lost.
        for fault in witnesses.stuckMessages where fault.causes == [.mtu] {
            for host in absences.keys {
                absences[host]?.removeAll {
                    $0.isPause && $0.since >= fault.from && $0.since <= fault.until
                        && $0.events.allSatisfy { $0.sighting.line == nil } && $0.length ?? .max < ledger.timeouts.token
                }
            }
        }
        var breaks = ledger.breaks.compactMap { unexplained($0) }
        noteDrops()
        all = strong + absenceFaults(beside: breaks.map(\.own), strong)
        breaks = withoutThose(explainedBy: all.filter { $0.nature != .absence && $0.nature != .fence }, breaks)
        let weak = witnesses.weak.filter { !isImitated($0, by: breaks.map(\.own)) }
        all += weak.filter { fault in
            fault.causes != [.nodeOverloaded]
                || !weak.contains { $0.causes == [.mtu] && $0.from <= fault.until && fault.from <= $0.until }
        }
        breaks = withoutThose(explainedBy: weak, breaks).map { (redated($0.own, after: weak), $0.restarted) }
        locate(breaks.filter { $0.own.link == nil })
        locate(linkBreaks(among: breaks))
        addRejections()
        // A node that is cut off or does not run loses the quorum server too.
        let separated = Intervals(all.filter { [.separation, .absence, .fence].contains($0.nature) && !$0.isPlanned }) {
            ($0.from, $0.until)
        }
        all.removeAll { [timeouts] fault in
            fault.causes == [.qdeviceLost]
                && fault.hosts.allSatisfy { host in
                    separated.overlapping(fault.from, fault.from + timeouts.onset).contains {
                        $0.involved.contains(host)
                            || $0.nature == .separation && $0.pairs.count == 1 && $0.pairs.contains { $0.has(host) }
                    }
                }
        }
        addDrops()
        addCarrierLosses()
        addSymptoms()
        all.sort { ($0.from, $0.summary) < ($1.from, $1.summary) }
    }

    // MARK: Absences

    /// A break, and the host whose start it has outlasted.
    private typealias Open = (own: Break, restarted: Host?)

    private func absences(of host: Host, before time: Int64) -> Range<Int> {
        let end = (absences[host] ?? []).from(time + 1, by: \.earliest).startIndex
        return max(0, end - Self.lookback)..<min(end + 4, absences[host]?.count ?? 0)
    }

    /// What is left of a break after the absences of its two hosts.
    private mutating func unexplained(_ whole: Break) -> Open? {
        var open: Open = (whole, nil)
        var used: Set<[AnyHashable]> = []
        while true {
            let (earliest, since) = (open.own.earliest, open.own.since)
            // After a start, the links take some time to come up.
            let latest = open.restarted == nil ? since : since + timeouts.rejoining
            let fitting = whole.pair.hosts.flatMap { host in absences(of: host, before: latest).map { (host, $0) } }
                .filter { host, index in
                    !used.contains([host, index])
                        && absences[host]?[index].explains(earliest, since, by: latest, timeouts) == true
                }
            guard !fitting.isEmpty else { return open }
            var end: (time: Int64, host: Host)?
            for (host, index) in fitting {
                used.insert([host, index])
                guard let absence = absences[host]?[index] else { continue }
                // Of two absences, only the one that began with the break was missed.
                if whole.link == nil, open.restarted == nil,
                    absence.since >= (earliest ?? 0) - ClockTime.slack || absence.isPause
                {
                    absences[host]?[index].isMissed = true
                    absences[host]?[index].firstMissed = min(absence.firstMissed, since)
                }
                if absence.until ?? .max > end?.time ?? .min { end = (absence.until ?? .max, host) }
            }
            guard let end, end.time < whole.until - timeouts.rejoining else { return nil }
            open.own.earliest = nil
            open.own.since = max(since, end.time)
            open.restarted = end.host
        }
    }

    private mutating func noteDrops() {
        for ring in ledger.rings {
            for host in ring.dropped {
                for index in absences(of: host, before: ring.moment.time) {
                    guard let absence = absences[host]?[index],
                        absence.earliest <= ring.moment.time - timeouts.token / 2,
                        absence.until ?? .max >= ring.moment.time - timeouts.consensus,
                        absence.since >= ring.moment.time - timeouts.gathering
                    else { continue }
                    absences[host]?[index].isMissed = true
                }
            }
        }
    }

    private func absenceFaults(beside breaks: [Break], _ strong: [Fault]) -> [Fault] {
        let ongoing = Intervals(breaks.filter { $0.link == nil }) { ($0.since, $0.isOpen ? .max : $0.until) }
        let clashes = strong.filter { $0.causes == [.duplicateNodeID] || $0.causes == [.foreignCluster] }
        var faults: [Fault] = []
        for (host, own) in absences {
            let series = own.filter { $0.isPause && $0.length ?? .max < 2 * timeouts.token }.runs {
                $1.since - $0[$0.count - 1].since < timeouts.onset
            }
            .filter { $0.count >= Self.overloadPauses }
            for run in series {
                var fault = Fault(
                    .disturbance,
                    [.nodeOverloaded],
                    of: [host],
                    from: run[0].since,
                    until: run[run.count - 1].until ?? 0,
                    wording.overload(of: [host])
                )
                for event in run.prefix(Self.overloadPauses).flatMap(\.events) { fault.cite(event) }
                fault.reasons = [Fault.Reason("witness", "it paused \(run.count) times in a row")]
                faults.append(fault)
            }
            let repeated = Set(series.joined().map(\.since))
            for absence in own where !absence.isPause || !repeated.contains(absence.since) {
                guard var fault = absence.fault(in: ledger, wording) else { continue }
                let isReset = fault.causes.contains(.hostDown) && absence.kind != .panicked
                // A node that is reset after it has lost its peers was fenced, or rebooted to end its trouble.
                let wasLost = ongoing.overlapping(absence.earliest - DaemonTime.reaction, absence.since).contains {
                    $0.pair.has(host) && $0.since < absence.earliest
                }
                let wasPaused = own.contains {
                    $0.isPause && $0.since <= absence.since && $0.until ?? .max >= absence.earliest && $0.length == nil
                }
                // Pacemaker's messages know a node by a name that the capture may not tie to its id.
                let isFencedByName =
                    isReset
                    && ledger.events.from(absence.earliest - ClockTime.slack, by: \.time).prefix {
                        $0.time <= absence.earliest + ClockTime.slack
                    }.contains { $0.kind == .fenced && $0.host.isName }
                if isReset, wasLost && !absence.isMissed || wasPaused || isFencedByName {
                    fault = Fault(.fence, [.symptom], of: [host], from: absence.since, until: fault.until, "")
                }
                // corosync aborts when its ring has a node id twice.
                if fault.causes == [.daemonDied],
                    let index = clashes.firstIndex(where: { abs($0.from - fault.from) <= timeouts.onset }),
                    !clashes[index].frames.isEmpty || absence.has(.crashed)
                {
                    fault = Fault(.fence, [.symptom], of: [host], from: absence.since, until: fault.until, "")
                }
                if absence.isMissed, !fault.isPlanned, !fault.mayBePlanned,
                    fault.until - fault.from > timeouts.detection
                {
                    fault.isGrave = true
                }
                faults.append(fault)
            }
        }
        return faults
    }

    private func nextAbsence(of host: Host, after time: Int64) -> Int64? {
        // The last line before a boot can be long before it.
        absences[host]?.from(time, by: \.since).first.map { $0.earliest > time ? $0.earliest : $0.since }
    }

    // MARK: Witnesses

    /// A break, a start or a pause also stalls the token, delays pongs and leaves messages stuck.
    private func isImitated(_ fault: Fault, by breaks: [Break]) -> Bool {
        guard fault.nature == .disturbance, fault.causes != [.diskSlow], fault.causes != [.linkDown] else {
            return false
        }
        let isMeasured = !fault.links.isEmpty || fault.causes == [.nodeOverloaded]
        let others = all.filter {
            $0.from <= fault.from + ClockTime.slack && fault.from <= $0.until + timeouts.rejoining
        }
        if others.contains(where: {
            $0.nature == .disturbance || $0.causes == [.duplicateAddress] || $0.causes == [.firewallReject]
        }) {
            // The same overload can be both logged and captured, and a network fault imitates none.
            return fault.causes != [.nodeOverloaded]
                || others.contains { $0.causes == fault.causes && $0.hosts == fault.hosts }
        }
        if isMeasured { return false }
        // The first messages of a new ring can overtake a link that is still coming up.
        let hasJoined = ledger.rings(fault.from - timeouts.rejoining, fault.from + ClockTime.slack).contains {
            !$0.joined.isEmpty
        }
        if hasJoined, fault.causes.count > 1, fault.until - fault.from < timeouts.rejoining { return true }
        // Messages are lost on a failing link until knet gives it up.
        let isBroken = breaks.contains {
            ($0.link != nil ? $0.onset - timeouts.onset : $0.onset - ClockTime.slack) <= fault.from
                && fault.from <= ($0.isOpen ? .max : $0.until) && !$0.contacts.allSatisfy({ $0.packets == .multicast })
        }
        let isBrief = fault.until - fault.from < timeouts.detection + timeouts.rejoining
        return isBroken
            || fault.causes.count > 1 && isBrief
                && others.contains {
                    $0.nature == .absence
                        && (abs($0.from - fault.from) <= timeouts.onset
                            || abs($0.until - fault.from) <= timeouts.rejoining && !$0.isOpen)
                }
    }

    private func withoutThose(explainedBy faults: [Fault], _ breaks: [Open]) -> [Open] {
        let index = Intervals(faults) { ($0.from, $0.until) }
        return breaks.filter { own, _ in
            !index.overlapping(own.onset - timeouts.detection - timeouts.together, own.since + timeouts.together)
                .contains { fault in
                    switch fault.nature {
                    case .separation: return fault.hosts.contains(where: own.pair.has)
                    case .disturbance: break
                    default: return false
                    }
                    let end =
                        (own.pair.hosts.compactMap { nextAbsence(of: $0, after: own.since) } + [
                            own.isOpen ? ledger.end.time : own.until
                        ]).min() ?? 0
                    let isNear = fault.involved.isEmpty || fault.involved.contains(where: own.pair.has)
                    guard Set(fault.causes).isDisjoint(with: [.packetLoss, .nodeOverloaded, .slowLink, .diskSlow])
                    else {
                        // Chance does not keep a path silent for long after the last packet that passed.
                        return isNear && fault.links.allSatisfy { own.link ?? $0 == $0 || own.link == nil }
                            && end <= max(fault.until, own.since) + timeouts.onset
                    }
                    // knet's pings need no ring, so the ring's trouble does not keep them from being answered.
                    return ledger.transport != .knet || fault.settings == [.nodelist] && isNear
                        || fault.settings == [.timeouts] && !own.isOpen || fault.causes == [.duplicateNodeID]
                }
        }
    }

    /// A path that loses packets can be given up before it is cut. The cut begins when nothing arrives any more.
    private func redated(_ own: Break, after faults: [Fault]) -> Break {
        let isLossy = faults.suffix(Self.lookback).contains {
            $0.causes == [.packetLoss] && $0.from - timeouts.onset <= own.since
                && own.since <= $0.until + timeouts.onset
                && $0.involved.contains(where: own.pair.has)
        }
        let cut = own.contacts.first { $0.state == .silent && $0.until - $0.since.time >= timeouts.onset }
        guard isLossy, let cut, let lastWorked = cut.lastWorked, lastWorked > own.since else { return own }
        var later = own
        (later.earliest, later.since) = (lastWorked, cut.since.time)
        return later
    }

    // MARK: Breaks

    /// The breaks of one link that are more than a part of a break of all.
    private func linkBreaks(among breaks: [Open]) -> [Open] {
        let total = Dictionary(grouping: ledger.breaks.filter { $0.link == nil }, by: \.pair).mapValues {
            Intervals($0) { ($0.onset, $0.until) }
        }
        return breaks.filter { own, _ in
            own.link != nil
                && total[own.pair]?.overlapping(own.onset, own.since + timeouts.together).contains {
                    $0.isOpen || own.until <= $0.until + timeouts.rejoining
                } != true
        }
    }

    private mutating func locate(_ breaks: [Open]) {
        for own in Dictionary(grouping: breaks, by: \.own.link).values {
            var waiting = own.sorted { ($0.own.since, $0.own.pair) < ($1.own.since, $1.own.pair) }[...]
            var recent: [Int] = []
            while let seed = waiting.first {
                // A fault that lasts also explains the pairs that it breaks later.
                if let index = recent.suffix(Self.lookback).last(where: { all[$0].continues(with: seed.own, timeouts) })
                {
                    all[index].until = max(all[index].until, seed.own.isOpen ? ledger.end.time : seed.own.until)
                    waiting.removeFirst()
                    continue
                }
                let near = waiting.prefix(4 * Self.lookback).prefix {
                    $0.own.since - seed.own.since <= timeouts.onset + timeouts.consensus
                }
                let together = near.indices.filter { began(near[$0].own, with: seed.own) }
                let location = locate(seed.own, with: together.map { near[$0].own })
                let chosen = together.filter { location.pairs.contains(near[$0].own.pair) }
                let separation = Separation(
                    chosen.map { near[$0].own },
                    location,
                    restarted: Set(chosen.compactMap { near[$0].restarted }).union(starters(at: seed.own)),
                    nextAbsence: { nextAbsence(of: $0, after: seed.own.since) },
                    ledger,
                    wording
                )
                let fault = separation.fault
                recent.append(all.count)
                all.append(fault)
                let rest = near.indices.filter { !chosen.contains($0) }.map { near[$0] }
                waiting = waiting.dropFirst(near.count - rest.count)
                waiting.replaceSubrange(waiting.startIndex..<waiting.startIndex + rest.count, with: rest)
            }
        }
    }

    private func starters(at own: Break) -> [Host] {
        own.pair.hosts.filter {
            own.earliest == nil
                && ledger.events(of: $0, own.since - timeouts.rejoining, own.since + DaemonTime.reaction).contains {
                    $0.kind == .started
                }
        }
    }

    /// Whether two breaks can have begun at the same moment. `seed` was noticed first.
    private func began(_ other: Break, with seed: Break) -> Bool {
        guard let earliest = other.earliest else { return other.since <= (seed.isOpen ? .max : seed.until) }
        return earliest <= seed.since + ClockTime.resolution
    }

    private func locate(_ seed: Break, with breaks: [Break]) -> Location {
        var failed = Set(breaks.map(\.pair))
        let from = seed.since + ClockTime.resolution
        let until = min(
            breaks.map { $0.isOpen ? .max : $0.until }.min() ?? 0,
            seed.since + 2 * timeouts.detection + timeouts.consensus
        )
        let hosts = ledger.members.union(failed.flatMap(\.hosts)).sorted().prefix(384)
        let pairs = hosts.flatMap { one in hosts.filter { one < $0 }.map { Pair(one, $0) } }
        var somePass = false
        for pair in ledger.pairs {
            let own = ledger.contacts(of: pair, from, max(from, until))
            somePass =
                somePass
                || own.contains { $0.state == .arrived && $0.link ?? seed.link == seed.link && $0.since.time <= from }
            // A pair that was broken already can lose its other direction now.
            if seed.earliest != nil,
                own.contains(where: {
                    $0.state == .lost && $0.link == seed.link
                        && abs(($0.lastWorked ?? 0) - seed.onset) <= ClockTime.resolution
                })
            {
                failed.insert(pair)
            }
        }
        let working = Set(pairs.filter { !failed.contains($0) && ledger.worked($0, on: seed.link, from, until) })
        return Location(
            of: seed.pair,
            failed: failed,
            working: working,
            somePass: somePass,
            among: ledger.members,
            areSimultaneous: ledger.transport == .knet
                || ledger.showsHellos(of: Set(failed.flatMap(\.hosts)), after: from)
        )
    }

    // MARK: The rest

    /// Rejected packets that keep no member out.
    private mutating func addRejections() {
        let facts = ledger.facts(.packetsRejected).filter { fact in
            !all.contains {
                $0.from <= fact.until && fact.from <= $0.until
                    && !Set($0.causes).isDisjoint(with: [.configMismatch, .foreignCluster]) && $0.causes.count <= 2
            }
        }
        guard let first = facts.first else { return }
        let senders = Set(facts.flatMap { $0.hosts.dropFirst() })
        let areAllMembers =
            ledger.rings.last.map { ledger.members.isSubset(of: $0.members) && $0.members.count > 1 } ?? false
        let isForeign = ledger.transport == .udp && areAllMembers
        // A node that rejects several hosts, and has met none, is the one that differs.
        let hosts =
            senders.count > 1 && facts.count == 1 && !areAllMembers && !isForeign
            ? [first.hosts[0]] : senders.count == 1 ? Array(senders) : []
        let summary =
            isForeign
            ? "another cluster uses the same multicast address and port"
            : wording.mismatch(of: hosts, in: first.settings)
        var fault = Fault(
            .bystander,
            isForeign
                ? [.foreignCluster]
                : ledger.transport == .udp ? [.configMismatch, .foreignCluster] : [.configMismatch],
            of: hosts,
            from: first.from,
            until: facts.map(\.until).max() ?? 0,
            summary
        )
        for fact in facts { fault.cite(fact) }
        fault.settings = isForeign ? [] : first.settings
        fault.isGrave = !isForeign
        fault.reasons = [Fault.Reason("witness", "packets arrive, and corosync rejects them")]
        all.append(fault)
    }

    /// A ring drops a node that any one member misses, so a drop alone has no place.
    private mutating func addDrops() {
        let known = Intervals(all.filter { $0.nature != .bystander }) { ($0.from, $0.until) }
        var unexplained: [(ring: Ring, hosts: [Host])] = []
        for ring in ledger.rings where !ring.dropped.isEmpty {
            let time = ring.moment.time
            let near = known.overlapping(time - timeouts.detection - timeouts.consensus, time + ClockTime.slack)
            let hosts = ring.dropped.filter { host in
                let isBack = ledger.rings(time + 1, time + timeouts.gathering).contains {
                    $0.members.contains(host) && !Set($0.members).isDisjoint(with: ring.members)
                }
                return !near.contains { fault in
                    let isOwn =
                        fault.involved.contains(host) || fault.hosts.count != 1 && fault.pairs.contains { $0.has(host) }
                    return switch fault.nature {
                    case .disturbance: true
                    case .separation: isOwn || isBack || fault.involved.contains(where: ring.members.contains)
                    case .link: false
                    // A node that wakes up or starts drops those that have not answered yet.
                    default:
                        isOwn && (fault.nature != .fence || fault.from < time - timeouts.token / 2)
                            || isBack && !fault.isOpen
                    }
                }
            }
            if !hosts.isEmpty { unexplained.append((ring, hosts)) }
        }
        for run in unexplained.runs({ $1.ring.moment.time - $0[$0.count - 1].ring.moment.time <= timeouts.nextRound }) {
            all.append(drop(run))
        }
        for fact in ledger.facts(.ringLacks)
        where !all.contains(where: { $0.involved.contains(where: fact.hosts.contains) }) {
            let summary = "the ring lacks \(fact.hosts.isEmpty ? "a node" : wording.hosts(fact.hosts))"
            let causes = Cause.silence.union([.plannedLeave, .configMismatch, .partition])
            all.append(
                Fault(.separation, causes, of: fact.hosts, from: fact.from, until: fact.until, summary).with {
                    $0.cite(fact)
                    // The ring in sight may be the part that is cut off.
                    if 2 * fact.hosts.count >= ledger.members.count { $0.hosts = [] }
                    $0.isOpen = true
                }
            )
        }
    }

    private func drop(_ run: [(ring: Ring, hosts: [Host])]) -> Fault {
        // Both sides drop each other. The larger one is the cluster.
        let main =
            run.max { ($0.ring.members.count, $1.ring.moment.time) < ($1.ring.members.count, $0.ring.moment.time) }
            ?? run[0]
        let (first, last) = (run[0].ring.moment.time, run[run.count - 1].ring.moment.time)
        let back = ledger.rings(last + 1, .max).prefix(Self.lookback).first {
            main.hosts.allSatisfy($0.joined.contains)
        }
        let stall = ledger.facts(.stalled, first - ClockTime.resolution, first).first
        let summary =
            "\(wording.hosts(main.hosts)) \(main.hosts.count == 1 ? "was" : "were") dropped by \(wording.hosts(main.ring.members))"
        var fault = Fault(
            .separation,
            anyCause.union([.partition]),
            of: [],
            from: stall?.from ?? first,
            until: back?.moment.time ?? ledger.end.time,
            summary
        )
        fault.involved = main.hosts
        fault.isOpen = back == nil
        fault.reasons = [
            Fault.Reason(
                "no place",
                "a ring drops a node that any one member misses, and no contact shows which one did"
            )
        ]
        // Its own log can show that the node ran.
        if main.hosts.count == 1, ledger.ran(main.hosts[0], first - timeouts.consensus, first + ClockTime.slack) {
            fault.causes.removeAll { $0 == .hostDown || $0 == .daemonDied }
        }
        fault.frames = run.prefix(4).map(\.ring.moment.frame).filter { $0 > 0 }
        return fault
    }

    /// A lost carrier is also the witness of a loss whose contacts the input does not show.
    private mutating func addCarrierLosses() {
        for event in ledger.events.filter({ $0.kind == .carrierLost }).suffix(Self.lookback) {
            let near = all.indices.filter {
                all[$0].from <= event.time + timeouts.onset && event.time <= all[$0].until + timeouts.onset
            }
            let open = near.first { index in
                let fault = all[index]
                return fault.nature == .separation && fault.causes.count > 1 && fault.pairs.count <= 1
                    && !ledger.sight.hasCaptures
                    && fault.from >= event.time - ClockTime.slack - timeouts.detection
                    && fault.pairs.allSatisfy { $0.has(event.host) }
                    && (fault.hosts.count != 2 || ledger.members.count <= 2)
                    && ledger.rings(event.time, event.time + timeouts.gathering).contains { $0.members == [event.host] }
            }
            guard open != nil || near.isEmpty && event.sighting.line == nil && ledger.members.count > 2 else {
                continue
            }
            let summary = "\(wording.host(event.host)) was cut off from the network"
            var fault = Fault(
                .separation,
                [.nodeIsolated],
                of: [event.host],
                from: event.time,
                until: open.map { all[$0].until } ?? ledger.end.time,
                summary
            )
            fault.cite(event)
            fault.reasons = [Fault.Reason("witness", "its interface lost the carrier")]
            fault.doubts = ["the failure of its peers"]
            if let open { all[open] = fault } else { all.append(fault) }
        }
    }

    private var anyCause: Set<Cause> {
        let multicast: Set<Cause> =
            ledger.transport ?? .udp == .udp ? [.multicastBlocked, .foreignCluster, .duplicateNodeID] : []
        return Cause.silence.union(Cause.poorService).union([
            .pairBlocked, .firewallReject, .duplicateAddress, .configMismatch, .mtu, .linkDown,
        ]).union(multicast)
    }

    /// Trouble of the ring that almost any fault causes.
    private mutating func addSymptoms() {
        let phrases: [(kind: Fact.Kind, summary: String)] = [
            (.reformed, "the ring is formed again and again"), (.probesFailed, "probes of the path MTU fail"),
            (.lateToken, "the token is often late"), (.stalled, "the ring stalled"),
            (.retransmissions, "messages are retransmitted again and again"),
        ]
        let known = Intervals(all.filter { $0.nature != .bystander }) { ($0.from, $0.until) }
        let joins = ledger.rings.filter { !$0.joined.isEmpty }.map(\.moment.time)
        let facts = phrases.flatMap { ledger.facts($0.kind) }.filter { fact in
            // The first messages of a new ring can overtake a link that is still coming up, and the ring waits for it.
            let join = joins.from(fact.until - timeouts.rejoining) { $0 }.first ?? .max
            if join <= fact.until + ClockTime.slack, fact.until - fact.from <= timeouts.rejoining + timeouts.detection {
                return false
            }
            return !known.overlapping(fact.from - timeouts.rejoining, fact.until + ClockTime.slack).contains { fault in
                guard fault.nature == .absence || fault.nature == .fence else { return true }
                // A node that stays away disturbs the ring only when it goes, and when it returns.
                let isAtReturn =
                    !fault.isOpen && fact.until >= fault.until - ClockTime.slack
                    && fact.from <= fault.until + timeouts.rejoining
                return isAtReturn
                    || fact.from <= fault.from
                        + (fault.isPlanned ? DaemonTime.stop : timeouts.onset + timeouts.detection)
            }
        }.sorted { $0.from < $1.from }
        for run in facts.runs({ $1.from - $0[$0.count - 1].until < timeouts.pause }) {
            guard let phrase = phrases.first(where: { phrase in run.contains { $0.kind == phrase.kind } }) else {
                continue
            }
            var fault = Fault(
                .symptom,
                anyCause.subtracting(phrase.kind == .stalled ? [] : [.hostDown, .daemonDied]),
                of: [],
                from: run[0].from,
                until: run.map(\.until).max() ?? 0,
                phrase.summary
            )
            // The causes that leave every member in the ring come first.
            let likely: [Cause] =
                phrase.kind == .probesFailed
                ? [.mtu, .packetLoss, .slowLink] : [.nodePaused, .nodeOverloaded, .packetLoss, .slowLink]
            fault.causes = likely + fault.causes.filter { !likely.contains($0) }
            for fact in run.prefix(Self.lookback) { fault.cite(fact) }
            fault.reasons = [Fault.Reason("no witness", "almost any fault disturbs the ring in this way")]
            all.append(fault)
        }
    }
}

extension Fault {
    fileprivate func continues(with other: Break, _ timeouts: Timeouts) -> Bool {
        let isOwn = hosts.count == 1 && other.pair.has(hosts[0]) || pairs.contains(other.pair)
        return isOwn
            && other.onset <= until
                + (pairs.contains(other.pair) && timeouts.detection > other.since - until ? timeouts.detection : 0)
    }
}
