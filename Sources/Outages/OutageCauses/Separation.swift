import OutageLedger

/// Breaks that began together, and that no absence of a daemon explains. Their cause needs a witness: a lost carrier,
/// rejected packets, a log that falls silent, or the directions in which packets still passed.
struct Separation {
    private enum Passage: Equatable {
        case neitherWay
        /// `isDroppedThere` if the packets reach the receiver's interface.
        case oneWay(blockedFrom: Host, to: Host, isDroppedThere: Bool)
        /// The packets of both arrive, and neither end accepts them.
        case ignored
    }

    private let ledger: Ledger
    private let wording: Wording
    private let breaks: [Break]
    private let location: Location
    /// When the first break was noticed, and until when nothing else had happened to their hosts.
    private let since: Int64
    private let end: Int64
    /// When each end of a break next stopped running, even if it is not at fault.
    private let absences: [Host: Int64]
    /// The hosts whose start the breaks follow.
    private let restarted: Set<Host>

    private var timeouts: Timeouts { ledger.timeouts }
    private var link: Int? { breaks[0].link }
    private var onset: Int64 { breaks.map(\.onset).max().map { min($0, since) } ?? since }
    private var hadWorked: Bool { breaks.contains { $0.earliest != nil } }
    private var isOnlyLogged: Bool { breaks.allSatisfy { $0.contacts.allSatisfy { $0.since.line != nil } } }

    /// `nextAbsence` gives the time at which a host next stopped running.
    init(
        _ breaks: [Break],
        _ location: Location,
        restarted: Set<Host>,
        nextAbsence: (Host) -> Int64?,
        _ ledger: Ledger,
        _ wording: Wording
    ) {
        self.ledger = ledger
        self.wording = wording
        self.breaks = breaks
        self.location = location
        self.restarted = restarted
        since = breaks.map(\.since).min() ?? 0
        let last = breaks.map { $0.isOpen ? ledger.end.time : $0.until }.max() ?? 0
        end = max(since, (location.involved.compactMap(nextAbsence) + [last]).min() ?? last)
        absences = Set(breaks.flatMap(\.pair.hosts)).reduce(into: [:]) { $0[$1] = nextAbsence($1) }
    }

    private var isLossy: Bool {
        ledger.facts(.lossy, since - timeouts.onset, since + timeouts.onset).contains { fact in
            fact.link != nil && location.pairs.contains { fact.hosts.contains(where: $0.has) }
        }
    }

    /// The logs report that a link is up some seconds after its packets pass again.
    private func healing(of own: Break) -> Int64 {
        let captured = own.contacts.filter { $0.since.line == nil && $0.since.time <= own.since + timeouts.together }
        return captured.map { $0.isOpen ? .max : $0.until }.max() ?? (own.isOpen ? .max : own.until)
    }

    /// Whether the captures of both ends show a loss.
    private var isMeasured: Bool {
        breaks.contains { $0.contacts.contains { $0.state == .lost && $0.packets == .any } }
    }

    /// Heavy loss, a delay or a pause that corosync does not log can imitate a break for this long.
    private var isPassing: Bool {
        let limit = !isMeasured || isLossy ? timeouts.onset : max(5 * Span.second, timeouts.token)
        // Without pings, a capture shows a break only while the ring gathers.
        return breaks.allSatisfy {
            (ledger.transport == .knet ? healing(of: $0) : $0.isOpen ? .max : $0.until) < $0.since + limit
        }
    }

    var fault: Fault {
        var fault = link != nil && hasSpareLink ? linkFault : (nodeFault ?? rejection ?? measured ?? undecided)
        fault.reasons.insert(wording.reason(for: location), at: 0)
        fault.pairs = location.pairs
        fault.isOpen = breaks.contains(where: \.isOpen)
        fault.involved = fault.hosts.isEmpty ? suspects : fault.hosts
        // One contact of each kind says more than many of one.
        var counts: [Contact.State: Int] = [:]
        let own = fault.evidence
        fault.evidence = []
        for contact in breaks.flatMap(\.contacts).sorted(by: { $0.since.time < $1.since.time }) {
            counts[contact.state, default: 0] += 1
            if counts[contact.state] ?? 0 <= 3 {
                fault.cite(wording.sentence(contact), frames: [contact.since.moment.frame])
            }
        }
        fault.evidence += own
        return fault
    }

    /// Of a pair, the end that only the other one misses.
    private var suspects: [Host] {
        let involved = location.involved
        let missed = involved.filter { !ledger.sight.recorders.contains($0) && !ledger.sight.writers.contains($0) }
        return involved.count == 2 && missed.count == 1 ? missed : involved
    }

    private func fault(
        _ causes: Set<Cause>,
        of hosts: [Host],
        _ summary: String,
        _ reason: String,
        nature: Fault.Nature = .separation
    ) -> Fault {
        var fault = Fault(
            nature,
            causes,
            of: hosts,
            from: onset,
            until: breaks.map { $0.isOpen ? ledger.end.time : $0.until }.max() ?? end,
            summary
        )
        fault.reasons = [Fault.Reason(causes.count == 1 ? "witness" : "no witness", reason)]
        fault.isGrave = nature == .separation && hadWorked && end - onset > timeouts.detection
        return fault
    }

    /// The hosts that a witness of their own may single out.
    private var candidates: [Host] {
        location.places.flatMap { place -> [Host] in
            switch place {
            case .node(let host): [host]
            case .pair(let pair) where location.places.count == 1 && ledger.members.count(where: { !$0.isName }) <= 2:
                pair.hosts
            default: []
            }
        }
    }

    private func carrierLoss(of host: Host) -> NodeEvent? {
        ledger.events(of: host, (breaks.map(\.onset).min() ?? onset) - ClockTime.slack, since + ClockTime.slack).first {
            $0.kind == .carrierLost
        }
    }

    // MARK: One of several links

    /// knet logs when it has no link left.
    private var hasSpareLink: Bool {
        isOnlyLogged
            || breaks.allSatisfy { own in
                own.contacts.contains { $0.state == .linkDown }
                    || ledger.contacts(of: own.pair, since + DaemonTime.reaction, end).contains {
                        ($0.state == .worked || $0.state == .arrived) && $0.link != link
                    }
            }
    }

    private var linkFault: Fault {
        let unplugged = candidates.first { carrierLoss(of: $0) != nil }
        let hosts = unplugged.map { [$0] } ?? (isPassing ? [] : location.place?.hosts ?? [])
        let place =
            hosts.count == 1 ? "to and from \(wording.hosts(hosts))" : "between \(wording.ends(of: location.pairs))"
        let name = "link \(link ?? 0) \(place)"
        // A log does not show why the pongs are missing.
        let isShown =
            unplugged != nil || !isOnlyLogged && !isPassing
            || isOnlyLogged && breaks.allSatisfy { $0.isOpen && $0.until - $0.since > timeouts.onset }
        var fault =
            isShown
            ? fault(
                [.linkDown],
                of: hosts,
                "\(name) was down, which leaves no redundancy",
                "it carried no answers while another link did",
                nature: .link
            )
            : fault(
                Cause.poorService.union([.linkDown]),
                of: hosts,
                "\(name) \(breaks.contains(where: \.isOpen) ? "went down" : "was down for a while")",
                "knet also gives up a link whose pongs are late or get lost",
                nature: .link
            )
        if isShown, isOnlyLogged, unplugged == nil { fault.doubts = ["a very slow link"] }
        fault.links = link.map { [$0] } ?? []
        return fault
    }

    // MARK: Witnesses on a node

    private var nodeFault: Fault? {
        for host in candidates {
            guard let run = ledger.run(of: host, at: onset), run.endsCalmly, run.lastOfDaemon.time < since, hadWorked,
                !ledger.ran(host, since, end - ClockTime.slack), !isPassing
            else { continue }
            // corosync 2 logs nothing while it waits for nodes that do not hear it.
            let wouldLog =
                ledger.transport == .knet || end - onset > timeouts.detection + timeouts.consensus
                || run.lastOfDaemon.time < since
                    && ledger.facts(.stalled, onset, end).contains {
                        $0.since.line != nil && $0.until - $0.from > timeouts.detection - ClockTime.resolution
                    }
            let goesOn = run.lastOfHost > since + timeouts.together
            // A log that merely ends may have been cut short.
            guard wouldLog, goesOn || run.isComplete || run.hasSystemdLines && run.lastOfHost >= onset - timeouts.onset
            else { continue }
            let name = wording.host(host)
            var causes: Set<Cause> = goesOn ? [.nodePaused] : [.hostDown, .nodePaused]
            if !run.hasSystemdLines { causes.insert(.daemonDied) }
            let source = run.lastOfDaemon.source.map { " after \($0.text)" } ?? ""
            let text =
                "corosync on \(name) logged nothing\(source)"
                + (goesOn ? ", while other programs there kept logging" : "")
            let summary = causes.count == 1 ? "corosync on \(name) hangs; the host is up" : "\(name) fell silent"
            return fault(
                causes,
                of: [host],
                summary,
                "a daemon that runs logs the loss of its peers, and systemd logs one that dies"
            ).with { $0.cite(text, frames: []) }
        }
        for host in candidates {
            guard let event = carrierLoss(of: host) else { continue }
            return fault(
                [.nodeIsolated],
                of: [host],
                "\(wording.host(host)) was cut off from the network",
                "its interface lost the carrier"
            ).with {
                $0.cite(event)
                // A direct cable also loses its carrier when the peer loses power.
                if location.pairs.count == 1, !location.involved.allSatisfy({ ledger.ran($0, since, end) }) {
                    $0.doubts = ["the failure of its peer"]
                }
            }
        }
        return nil
    }

    /// A configuration changes at a start.
    private var changed: [Host] {
        let started = location.involved.filter(restarted.contains)
        return started.count == 1 ? started : location.place?.hosts ?? []
    }

    private var rejection: Fault? {
        let facts = ledger.facts(.packetsRejected, onset - timeouts.onset, end).filter { fact in
            location.pairs.contains { $0.has(fact.hosts[0]) }
        }
        guard !facts.isEmpty, !hadWorked else { return nil }
        let settings = (facts.map(\.settings).min { $0.count < $1.count } ?? []).filter { !ledger.agreed.contains($0) }
        return fault(
            [.configMismatch],
            of: changed,
            wording.mismatch(of: changed, in: settings),
            "packets arrive, and corosync rejects them"
        ).with {
            $0.settings = settings
            $0.isGrave = true
            for fact in facts { $0.cite(fact) }
        }
    }

    // MARK: Directions

    private func passage(of own: Break) -> Passage? {
        // A host whose daemon has ended answers nothing, even once the network is repaired.
        let end = max(own.since, (own.pair.hosts.compactMap { absences[$0] } + [self.end]).min() ?? self.end)
        let contacts = ledger.contacts(of: own.pair, own.since, end)
        func has(_ state: Contact.State, from host: Host) -> Bool {
            // A host whose packets get lost soon lacks the hardware address for its answers.
            if state == .ignored, contacts.contains(where: { $0.state == .lost && $0.to == host }) { return false }
            return contacts.contains {
                $0.state == state && $0.from == host && $0.link == nil && $0.packets != .multicast
            }
        }
        // A packet that was under way says nothing, and chance can leave the first pings unanswered.
        let margin = isMeasured || ledger.transport != .knet ? DaemonTime.reaction / 2 : 3 * DaemonTime.reaction
        let after = max(own.onset + DaemonTime.reaction, own.since + margin)
        func arrives(from host: Host) -> Bool {
            let before = min(end, healing(of: own)) - timeouts.linksUp / 2
            return contacts.contains {
                ($0.state == .arrived && $0.from == host || $0.packets == .arpAnswers && $0.to == host)
                    && $0.until > after && $0.since.time < max(before, after)
            }
        }
        func isLost(from host: Host) -> Bool {
            has(.lost, from: host)
                || has(.silent, from: host) && ledger.transport != .udp
                    && ledger.ran(host, after, end - ClockTime.resolution)
        }
        for (one, other) in [(own.pair.low, own.pair.high), (own.pair.high, own.pair.low)] {
            if has(.ignored, from: one), has(.ignored, from: other) || has(.unanswered, from: other) { return .ignored }
        }
        let open = own.pair.hosts.filter { arrives(from: $0) && !has(.ignored, from: $0) }
        for sender in own.pair.hosts {
            let receiver = sender == own.pair.low ? own.pair.high : own.pair.low
            // Heavy loss interrupts the other direction too, now and then.
            let resumes = contacts.contains {
                $0.state == .arrived && $0.from == receiver && $0.link == nil && $0.since.time > after
                    && $0.since.time < min(end, healing(of: own)) - 2 * DaemonTime.reaction
            }
            guard open.contains(receiver), isMeasured || !resumes || ledger.transport != .knet else { continue }
            if has(.ignored, from: sender) { return .oneWay(blockedFrom: sender, to: receiver, isDroppedThere: true) }
            if !open.contains(sender), isLost(from: sender) || has(.unanswered, from: sender) {
                return .oneWay(blockedFrom: sender, to: receiver, isDroppedThere: false)
            }
        }
        // ARP ends the direction that works within seconds, so only the beginning shows that both failed.
        return open.isEmpty && own.earliest != nil && own.pair.hosts.allSatisfy(isLost) ? .neitherWay : nil
    }

    private var measured: Fault? {
        guard !isPassing, link == nil else { return nil }
        let passages = breaks.compactMap(passage)
        let place = location.place
        if passages.contains(.ignored) {
            guard !hadWorked, ledger.transport != .udp else { return nil }
            let settings = [.key, .cipher, .hash] + (ledger.transport == .knet ? [] : [Setting.nodelist])
            return fault(
                [.configMismatch],
                of: changed,
                wording.mismatch(of: changed, in: settings),
                "the packets of both ends arrive, and neither accepts them"
            ).with {
                $0.settings = settings
                $0.isGrave = true
            }
        }
        let blocked = passages.compactMap {
            if case .oneWay(let from, let to, let there) = $0 { (from: from, to: to, there: there) } else { nil }
        }
        if !blocked.isEmpty {
            // A node with other settings also takes no notice of its peers, and a lossy one answers only some.
            guard !isLossy, hadWorked || ledger.transport == .knet && !ledger.sight.isUnreadable && restarted.isEmpty,
                Set(blocked.map(\.from)).isDisjoint(with: blocked.map(\.to))
            else { return nil }
            let (senders, receivers) = (Set(blocked.map(\.from)).sorted(), Set(blocked.map(\.to)).sorted())
            let dropping = Set(blocked.filter(\.there).map(\.to))
            let hosts =
                dropping.count == 1 && candidates.contains(where: dropping.contains)
                ? Array(dropping) : place?.hosts ?? []
            let summary =
                "packets pass in one direction only: those of \(wording.hosts(senders)) do not reach "
                + (dropping.isEmpty ? "" : "corosync on ") + wording.hosts(receivers)
            return fault(
                [.oneWay],
                of: hosts,
                summary,
                "packets arrived in one direction, and were lost or unanswered in the other"
            )
        }
        if case .side(let side)? = place, wentOn(side), wentOn(ledger.members.subtracting(side)) {
            let rest = ledger.members.subtracting(side).compactMap(\.node).sorted()
            let summary =
                ledger.transport == .cman
                ? "the cluster broke in two: \(wording.set(rest)) and \(wording.set(side.compactMap(\.node).sorted())) took each other for dead, and both went on"
                : "the network split: \(wording.hosts(side.sorted())) lost contact with the other nodes"
            return fault([.partition], of: side.sorted(), summary, "both sides went on without the other").with {
                $0.isGrave = true
            }
        }
        guard let place, !passages.isEmpty else { return nil }
        let reason = "both ends were running, and no packet arrived in either direction"
        let name = wording.hosts(place.hosts)
        return switch place {
        case .node: fault([.nodeIsolated], of: place.hosts, "\(name) was cut off from the network", reason)
        case .pair where ledger.members.count <= 2:
            fault([.partition], of: place.hosts, "no packet passed between \(name), which both ran", reason)
        case .pair:
            fault([.pairBlocked], of: place.hosts, "\(name) cannot reach each other, but reach the other nodes", reason)
        case .side:
            fault([.partition], of: place.hosts, "the network split: \(name) lost contact with the other nodes", reason)
        case .network:
            fault([.partition], of: [], "the network failed: every node lost contact with all others", reason)
        }
    }

    /// Whether the hosts of one side worked with each other.
    private func wentOn(_ side: Set<Host>) -> Bool {
        let hosts = side.sorted()
        return ledger.showsHellos(of: side, after: since)
            || hosts.contains { one in
                hosts.contains {
                    one < $0
                        && ledger.worked(
                            Pair(one, $0),
                            on: nil,
                            since + DaemonTime.reaction,
                            min(end, since + timeouts.gathering)
                        )
                }
            }
    }

    // MARK: No witness

    private var undecided: Fault {
        let place = isPassing && location.places.count == 1 && location.place?.hosts.count != 1 ? nil : location.place
        let suspects = place?.hosts.isEmpty == false && place?.hosts.count != 2 ? place?.hosts ?? [] : location.involved
        let after = since + DaemonTime.reaction / 2
        let unseen = (place == nil || place == .network ? Set(location.pairs.flatMap(\.hosts)).sorted() : suspects)
            .filter { host in
                !ledger.ran(host, after, breaks.contains(where: \.isOpen) || isOnlyLogged ? end : end - ClockTime.slack)
                    && !breaks.contains { $0.contacts.contains { $0.state == .linkDown && $0.from == host } }
            }
        var causes: Set<Cause> = [.oneWay]
        let places =
            place.map { [$0] }
            ?? (location.places.count > 1
                ? location.places : [.pair(breaks[0].pair), .node(breaks[0].pair.low), .network])
        for each in places {
            switch each {
            case .node: causes.insert(.nodeIsolated)
            case .pair: causes.insert(ledger.members.count <= 2 ? .nodeIsolated : .pairBlocked)
            case .side: causes.insert(.partition)
            case .network: causes.formUnion([.partition, .nodeIsolated])
            }
        }
        let isPair = place.map { if case .pair = $0 { ledger.members.count > 2 } else { false } } ?? false
        if !unseen.isEmpty, !isPair {
            causes.formUnion([.hostDown, .nodePaused, .daemonDied] + (hadWorked ? [] : [.plannedLeave]))
            // knet's pings would have drawn an error.
            if ledger.sight.showsICMP, !isOnlyLogged, ledger.transport == .knet {
                causes.subtract([.daemonDied, .plannedLeave])
            }
            if unseen.allSatisfy({ host in ledger.facts(.hostAnswered, onset, end).contains { $0.hosts == [host] } }) {
                causes.remove(.hostDown)
            }
        }
        if isOnlyLogged || unseen.isEmpty || ledger.transport != .knet {
            causes.formUnion(
                [.duplicateAddress]
                    + (isOnlyLogged || !ledger.sight.showsICMP || ledger.transport == .udp ? [.firewallReject] : [])
            )
        }
        if isPassing || isLossy || isOnlyLogged || ledger.transport != .knet { causes.formUnion(Cause.poorService) }
        if isPassing { causes.insert(.nodePaused) }
        if !hadWorked || ledger.transport != .knet && ledger.transport != .cman { causes.insert(.configMismatch) }
        if ledger.transport == .udp { causes.formUnion([.multicastBlocked, .foreignCluster, .duplicateNodeID]) }
        if link != nil { causes.insert(.linkDown) }
        // Without the key, a capture may not show all members.
        if ledger.sight.isUnreadable, ledger.transport != .knet { causes.insert(.partition) }
        let summary =
            switch place {
            case .node(let host)? where !hadWorked: "\(wording.host(host)) stayed outside the ring"
            case .node(let host)?:
                "\(wording.host(host)) \(unseen.isEmpty ? "lost contact with the other nodes" : "fell silent")"
            case .side(let side)?: "\(wording.hosts(side.sorted())) lost contact with the other nodes"
            case .network?: "every node lost contact with all others"
            case .pair(let pair)? where hadWorked && !isPair && unseen.count == 1:
                "\(wording.hosts(unseen)) fell silent, or \(wording.hosts(pair.hosts.filter { $0 != unseen[0] })) was cut off"
            case .pair?, nil:
                "\(hadWorked ? "contact was lost" : "there was no contact") between \(wording.ends(of: location.pairs))"
            }
        return fault(
            causes,
            of: place?.hosts ?? [],
            summary,
            "no closed port, logged pause or measured direction shows the cause"
        )
    }
}

extension Ledger {
    /// A capture on a switch has the broadcasts of kernel cman's members even while they do not reach each other.
    func showsHellos(of hosts: Set<Host>, after time: Int64) -> Bool {
        transport == .cman && sight.recorders.isEmpty
            && hosts.allSatisfy { ran($0, time + timeouts.token / 2, time + timeouts.gathering) }
    }

    /// Whether two hosts worked together at some time of this period.
    package func worked(_ pair: Pair, on link: Int?, _ from: Int64, _ until: Int64) -> Bool {
        guard from <= until else { return false }
        let own = contacts(of: pair, from, until)
        if own.contains(where: {
            $0.state == .worked
                && (link ?? $0.link == $0.link || $0.link == nil && sight.writers.isSuperset(of: pair.hosts))
        }) {
            return link == nil || !own.contains { $0.state.isFailure && $0.link == link }
        }
        guard link == nil else { return false }
        // To form a ring, each member needs the joins of every other.
        if rings(from - (transport == .cman ? ClockTime.resolution : 0), until).contains(where: {
            $0.isAgreed && $0.members.contains(pair.low) && $0.members.contains(pair.high)
        }) {
            return true
        }
        // A firewall drops packets after they have arrived, and would do so for all peers.
        let isIgnoring = pairs.contains { other in
            pair.hosts.contains(where: other.has)
                && contacts(of: other, from, until).contains { $0.state == .ignored && pair.has($0.to) }
        }
        return transport != .knet && !isIgnoring
            && pair.hosts.allSatisfy { host in own.contains { $0.state == .arrived && $0.from == host } }
    }
}
