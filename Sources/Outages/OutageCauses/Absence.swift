import OutageLedger

/// A time in which a node's daemon did not run. It explains the contacts that failed because of it.
struct Absence {
    let host: Host
    /// The first one shows how it began. There is none if the daemon had not been started yet.
    var events: [NodeEvent]
    /// It began between these two times.
    var earliest: Int64
    var since: Int64
    /// Nil if it outlasts the input.
    var until: Int64?
    var comeback: NodeEvent?
    /// Whether a contact failed, or a ring dropped the node, because of it.
    var isMissed = false
    /// When the first of those contacts failed.
    var firstMissed = Int64.max

    var kind: NodeEvent.Kind? { events.first?.kind }

    func has(_ kinds: NodeEvent.Kind...) -> Bool { events.contains { kinds.contains($0.kind) } }

    fileprivate init(of host: Host, _ event: NodeEvent?) {
        self.host = host
        events = event.map { [$0] } ?? []
        earliest = event?.earliest ?? 0
        since = event?.time ?? 0
        until = nil
    }

    /// The absences of one host, in order.
    static func all(of host: Host, in ledger: Ledger) -> [Absence] {
        var absences: [Absence] = []
        var open: Absence?
        let events = ledger.events(of: host)
        let ends = events.filter { $0.kind == .started || $0.kind == .joined }
        func close(by event: NodeEvent?, at time: Int64) {
            guard var absence = open else { return }
            (absence.until, absence.comeback) = (time, event)
            absences.append(absence)
            open = nil
        }
        for event in events {
            switch event.kind {
            case .carrierLost, .paused, .fellSilent: continue
            case .started, .joined:
                if let absence = open {
                    // A node that is told to go, or begins to stop, is still seen for a moment.
                    let isFarewell =
                        event.kind == .joined && event.time - absence.since < DaemonTime.reaction
                        && absence.has(.stopped, .killed, .fenced)
                    if !isFarewell { close(by: event, at: event.time) }
                } else if let earliest = event.earliest, earliest < event.time, earliest > absences.last?.until ?? .min
                {
                    open = Absence(of: host, event)
                    close(by: event, at: event.time)
                } else if absences.isEmpty, !ledger.ran(host, .min, event.time - DaemonTime.reaction),
                    !ledger.wasDropped(host, .min, event.time)
                {
                    open = Absence(of: host, nil)
                    close(by: event, at: event.time)
                }
            case .fenced
            where open.map({ $0.has(.recordingEnded) && $0.since >= (event.earliest ?? 0) - DaemonTime.reaction })
                == true:
                // The power can go a moment before the logs' clocks date the request.
                open?.events.insert(event, at: 0)
            default:
                if open != nil {
                    open?.events.append(event)
                } else if let last = absences.last, let end = last.until,
                    (event.earliest ?? 0) < end - DaemonTime.reaction,
                    event.kind != .fenced, event.time - end < DaemonTime.stop
                {
                    // Another source reports the same absence a little later.
                    absences[absences.count - 1].events.append(event)
                } else {
                    open = Absence(of: host, event)
                }
            }
        }
        if let absence = open {
            // An input may lack the start, and have only the contacts after it.
            let next = ledger.pairs.filter { $0.has(host) }.flatMap {
                ledger.contacts(of: $0, absence.since + DaemonTime.stop, .max)
            }
            .filter { $0.state == .worked && $0.since.time > absence.since + DaemonTime.stop }.map(\.since.time).min()
            if let next { close(by: nil, at: next) } else { absences.append(absence) }
        }
        return (absences + pauses(among: events, ends: ends, beside: absences, in: ledger)).sorted {
            $0.since < $1.since
        }
    }

    private static func pauses(
        among events: ArraySlice<NodeEvent>,
        ends: [NodeEvent],
        beside others: [Absence],
        in ledger: Ledger
    ) -> [Absence] {
        let known = Intervals(others) { ($0.earliest, $0.until ?? .max) }
        var pauses: [Absence] = []
        for event in events where event.kind == .paused || event.kind == .fellSilent {
            // A firewall can drop what a running daemon sends before tcpdump sees it, and a daemon that has ended is silent too.
            let end = event.until ?? ledger.end.time
            let isCaptured = event.sighting.line == nil
            let next = known.overlapping(event.time - DaemonTime.reaction, end).first {
                $0.since >= event.time - DaemonTime.stop
            }
            if isCaptured,
                ledger.ran(event.host, event.time + ClockTime.slack, min(end, next?.since ?? .max) - ClockTime.slack)
            {
                continue
            }
            if isCaptured, let next, next.earliest <= event.time + DaemonTime.reaction, next.kind != .fenced,
                next.kind != .booted
            {
                continue
            }
            if let last = pauses.last, event.time < last.until ?? .max {
                pauses[pauses.count - 1].events.append(event)
                pauses[pauses.count - 1].until = last.until.flatMap { known in event.until.map { max(known, $0) } }
            } else {
                pauses.append(Absence(of: event.host, event))
                // A host that was fenced meanwhile did not resume.
                pauses[pauses.count - 1].until = event.until ?? next?.until
            }
        }
        return pauses
    }

    /// Whether it accounts for a break that began between `earliest` and `since`. It must itself have begun by `latest`.
    func explains(_ earliest: Int64?, _ since: Int64, by latest: Int64, _ timeouts: Timeouts) -> Bool {
        // A fence follows a loss so closely that no allowance can be made for the clocks.
        let lead = kind == .fenced ? 0 : ClockTime.resolution
        return self.earliest <= latest + lead
            && until.map {
                (earliest ?? since) <= $0 + (isPause || earliest != nil ? DaemonTime.reaction : timeouts.rejoining)
            } ?? true
    }

    var isPause: Bool { kind == .paused || kind == .fellSilent }
}

extension Ledger {
    func wasDropped(_ host: Host, _ from: Int64, _ until: Int64) -> Bool {
        rings(from, until).contains { $0.dropped.contains(host) }
    }
}

extension Absence {
    /// Its cause, by its first witness. Nil if it is no news.
    func fault(in ledger: Ledger, _ wording: Wording) -> Fault? {
        let name = wording.host(host)
        func fault(_ causes: Set<Cause>, _ summary: String, _ witness: String, nature: Fault.Nature = .absence) -> Fault
        {
            let begin =
                kind == nil
                ? until ?? since
                : isMissed && earliest > 0 && since - earliest < ledger.timeouts.pause || isPause
                    ? earliest : min(since, firstMissed)
            var fault = Fault(nature, causes, of: [host], from: begin, until: until ?? ledger.end.time, summary)
            fault.isOpen = until == nil
            for event in events.filter({ $0.kind != .fenced }) + [comeback].compactMap({ $0 }) { fault.cite(event) }
            fault.reasons = [Fault.Reason("witness", witness)]
            return fault
        }
        let daemon = wording.isOfCman ? "cman" : "corosync"
        let stop = until == nil ? "stopped" : "restarted"
        // A fence is a loss of power, and hides what it was the answer to.
        let mayBeFence = !ledger.sight.showsFence(of: host)
        let beforeAFence = mayBeFence && isMissed ? Cause.silence.subtracting([.daemonDied]) : []
        let early = events.filter { $0.time <= since + DaemonTime.stop }
        guard let first = events.first else {
            return start(fault([.nodeJoined], "\(name) joined", "it was not running before"), name)
        }
        if first.kind == .fenced { return fault([.symptom], first.text, "", nature: .fence) }
        if let kill = early.first(where: { $0.kind == .killed }) {
            return fault([.nodeKilled], kill.text, "another node told it to exit").with { $0.isGrave = true }
        }
        if early.contains(where: { $0.kind == .stopped }), first.kind != .crashed {
            return fault([.plannedLeave], "\(name) was \(stop) cleanly", "a line or a message says that it was stopped")
        }
        if early.contains(where: { $0.kind == .crashed }) {
            return fault(
                [.daemonDied],
                "\(daemon) on \(name) ended, and the input shows no clean stop",
                "its log has the end of the daemon"
            )
        }
        if early.contains(where: { $0.kind == .left }) {
            return fault(
                [.plannedLeave],
                "\(name) left the ring, and may have been \(stop)",
                "the ring did not wait for it"
            )
            .with { $0.doubts = [""] }
        }
        var down = fault(
            [.hostDown],
            "the host of \(name) went down" + (until == nil ? "" : ", and was restarted"),
            first.text
        )
        if mayBeFence, first.kind != .panicked { down.doubts = ["a fence"] }
        switch first.kind {
        case .gaveUp: return fault([.daemonDied], first.text, "it said so").with { $0.isGrave = true }
        case .paused, .fellSilent: return pause(fault, name, daemon)
        case .portClosed
        where first.isAbrupt || ledger.wasDropped(host, earliest, min(until ?? .max, since + ledger.timeouts.gathering)):
            return fault(
                [.daemonDied],
                "\(daemon) on \(name) ended, and the input shows no clean stop",
                "its port was closed at once, and it had sent no leave message"
            )
        case .portClosed:
            return fault(
                [.daemonDied, .plannedLeave],
                "\(daemon) on \(name) ended",
                "its port was closed at once, and a leave message would be unreadable"
            )
            .with { $0.mayBePlanned = true }
        case .portFoundClosed where first.earliest == nil && !ledger.wasDropped(host, .min, until ?? .max):
            guard until == nil else {
                return start(
                    fault([.nodeJoined], "\(name) joined", "its port had been closed before").with {
                        $0.from = $0.until
                    },
                    name
                )
            }
            return fault(
                [.hostDown, .daemonDied, .plannedLeave, .configMismatch],
                "\(daemon) did not listen on \(name)",
                "its port was closed"
            )
        case .portFoundClosed:
            let isAbrupt = first.isAbrupt || ledger.wasDropped(host, earliest, until ?? .max)
            let causes = beforeAFence.union([.hostDown, .daemonDied] + (isAbrupt ? [] : [.plannedLeave]))
            return fault(causes, "\(daemon) on \(name) ended", "its port was found closed after time enough for a boot")
                .with { $0.mayBePlanned = !isAbrupt }
        case .started:
            guard isMissed || first.sighting.line != nil else { return nil }
            return fault(
                beforeAFence.union([.hostDown, .daemonDied]),
                "\(name) was restarted, and the input shows no clean stop",
                "it started again"
            )
        case .portClosedLate, .booted:
            guard first.kind != .booted || first.earliest != nil else { return nil }
            // Fencing begins only when the ring has dropped the node.
            guard !beforeAFence.isEmpty, since - earliest > ledger.timeouts.detection else { return down }
            return fault(
                beforeAFence,
                "\(name) fell silent, and its host was restarted",
                "the restart may have been a fence"
            )
            .with { $0.doubts = ["a fence"] }
        default: return down
        }
    }

    private func start(_ fault: Fault, _ name: String) -> Fault? {
        guard let comeback, comeback.kind == .started || comeback.sighting.line == nil else {
            // A node that starts logs all others as joined.
            return nil
        }
        return fault.with { if comeback.sighting.line != nil { $0.summary = "\(name) started" } }
    }

    /// How long a pause lasted: as corosync logged it, or else by the middle one of the witnesses.
    var length: Int64? {
        let logged = events.filter { $0.sighting.line != nil }
        let lengths = (logged.isEmpty ? events : logged).compactMap { event in event.until.map { $0 - event.time } }
        return logged.isEmpty ? lengths.sorted().dropFirst((lengths.count - 1) / 2).first : lengths.max()
    }

    private func pause(_ fault: (Set<Cause>, String, String, Fault.Nature) -> Fault, _ name: String, _ daemon: String)
        -> Fault
    {
        guard let witness = events.first(where: { $0.kind == .paused }) else {
            return fault(
                [.daemonDied, .nodePaused, .plannedLeave, .oneWay, .nodeIsolated],
                "\(name) fell silent",
                "its own capture shows neither a closed port nor a pause",
                .absence
            )
        }
        guard let length else {
            return fault([.nodePaused], "\(daemon) on \(name) hangs; the host is up", witness.text, .absence)
                .with { $0.doubts = ["a firewall that drops its outgoing packets"] }
        }
        return fault(
            [.nodePaused],
            "\(name) paused for \(Wording.duration(length)), then resumed",
            witness.text,
            .absence
        )
    }
}

extension Fault {
    package func with(_ change: (inout Fault) -> Void) -> Fault {
        var changed = self
        change(&changed)
        return changed
    }
}
