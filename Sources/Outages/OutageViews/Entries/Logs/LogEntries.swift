import ClusterLogs
import OutageLedger
import WireFormat

/// Writes the logs of all nodes into the ledger, with what only their comparison shows.
struct LogEntries {
    private let context: LogContext
    private let logs: [NodeLog]
    /// The settings in each host's corosync.conf, by the name of its `LogHost`.
    private let configured: [String: [String: String]]

    private var roster: Roster { context.roster }
    private var timeouts: Timeouts { context.timeouts }

    /// So many lines in a row are no chance.
    private static let series = 3
    /// A message that random loss has hit gets through in fewer attempts.
    private static let stuckAttempts = 18
    /// The hosts of a second cluster join within this time of each other.
    private static let sameMerge = 60 * Span.second

    init(_ analysis: CaptureAnalysis, _ roster: Roster, _ wording: Wording, _ timeouts: Timeouts) {
        let lines = analysis.log.events.filter(\.kind.isAboutRing)
        let context = LogContext(
            roster: roster,
            wording: wording,
            timeouts: timeouts,
            tokenLosses: lines.filter { $0.kind == .tokenLost }.map(\.time),
            hasLinks: lines.contains(where: \.kind.isAboutLink),
            hasRings: lines.contains { if case .membership = $0.kind { true } else { false } }
        )
        let writers = Dictionary(analysis.log.hosts.map { (roster[$0], $0) }) { $0.last > $1.last ? $0 : $1 }
        self.context = context
        configured = analysis.configured
        logs = Dictionary(grouping: lines) { roster[$0] }.sorted { $0.key < $1.key }.map {
            NodeLog($1, of: $0, writers[$0], context)
        }
    }

    var runs: [Host: [LoggedRun]] { Dictionary(uniqueKeysWithValues: logs.map { ($0.host, $0.runs) }) }

    var transport: Ledger.Transport? {
        context.hasLinks ? .knet : logs.lazy.compactMap { $0.settings[.transport].flatMap(Ledger.Transport.init) }.first
    }

    func add(to draft: inout Ledger.Draft) {
        var names = Set(draft.rings.map(\.name))
        for log in logs {
            draft.contacts += log.contacts
            draft.events += log.events
            draft.facts += log.facts + series(in: log)
            draft.rings += log.rings.filter { $0.name == Ring.unnumbered || names.insert($0.name).inserted }
            draft.activity[log.host, default: []] += log.activity.map { Period(Moment(time: $0)) }
        }
        let inquorate = Set(logs.flatMap(\.rings).filter(\.lacksQuorum).map(\.name)).subtracting([Ring.unnumbered])
        for index in draft.rings.indices where inquorate.contains(draft.rings[index].name) {
            draft.rings[index].lacksQuorum = true
        }
        draft.contacts += restingRings(beside: draft.contacts, end: draft.end.time) + outsiders(end: draft.end.time)
        draft.facts += repeatedIDs
        draft.agreed = LoggedSettings(wording: context.wording, states: logs, configured: configured).add(to: &draft)
        draft.facts += logs.compactMap(rejections)
    }

    // MARK: Contacts

    /// A ring that still hears a node through any member cannot come to rest without it.
    private func restingRings(beside known: [Contact], end: Int64) -> [Contact] {
        let direct = Dictionary(grouping: known.filter { $0.state != .arrived }, by: \.pair).mapValues {
            Intervals($0) { ($0.since.time, $0.until) }
        }
        var contacts: [Contact] = []
        var seen: Set<String> = []
        let attempts = logs.flatMap(\.rings).filter { $0.left.isEmpty && $0.joined.isEmpty }.map(\.moment.time).sorted()
        for log in logs {
            for (index, onset) in log.drops {
                let ring = log.rings[index]
                let time = ring.moment.time
                let next = [log.unrest, attempts].compactMap { $0.from(time + 1) { $0 }.first }.min()
                let run = log.runs.last { $0.first <= time }
                // The next attempt would be logged only after its timeouts.
                let quiet = min(next ?? .max, run?.isComplete == true ? run?.lastOfHost ?? end : end)
                let isLastLine = next == nil && run?.isComplete != true
                let isAlone = ring.members.count == 1 && roster.members.count <= 2
                // A ring that forms again without a change hears a node that it cannot admit.
                let isRetried = attempts.from(time + 1) { $0 }.first ?? .max <= time + timeouts.gathering
                guard !isRetried || isAlone,
                    quiet - time >= timeouts.detection || isLastLine && quiet - time >= timeouts.consensus || isAlone,
                    ring.name == Ring.unnumbered || seen.insert(ring.name).inserted
                else { continue }
                for lost in ring.dropped where !wasCutShort(lost, from: onset, before: time + timeouts.detection) {
                    let later = log.rings[(index + 1)...].prefix(256).first { $0.members.contains(lost) }?.moment.time
                    let until = min(later ?? .max, quiet)
                    for member in ring.members where member != lost && (!member.isName || ring.members.count == 1) {
                        guard direct[Pair(member, lost)]?.overlapping(time, time).isEmpty ?? true else { continue }
                        // knet would have logged the loss of its links, if the log goes back to before the fault.
                        if context.hasLinks,
                            logs.contains(where: { $0.host == member && $0.started?.time ?? .max < onset })
                        {
                            continue
                        }
                        // The ring had waited for the node during the consensus timeout.
                        let since = ring.sighting.dated(max(onset, time - timeouts.consensus))
                        contacts.append(
                            Contact(
                                .apart,
                                from: member,
                                to: lost,
                                since: since,
                                until: until,
                                lastWorked: onset - ClockTime.resolution,
                                isOpen: later == nil
                            )
                        )
                    }
                }
            }
        }
        return contacts
    }

    /// Whether a node's log ends while it gathers, as at a fence. The ring may then have come to rest for that reason.
    private func wasCutShort(_ host: Host, from onset: Int64, before end: Int64) -> Bool {
        guard let log = logs.first(where: { $0.host == host }),
            let run = log.runs.last(where: { $0.first <= onset + timeouts.detection })
        else { return false }
        return run.lastOfHost < end && run.lastOfDaemon.time > onset + DaemonTime.reaction && !run.endsCalmly
            && log.rings.from(onset, by: \.moment.time).first?.moment.time ?? .max > end
    }

    /// Nodes that run side by side, and have never met since the later one started.
    private func outsiders(end: Int64) -> [Contact] {
        // A rotated log may have nothing but rejections.
        let running = logs.filter { $0.isRunning ?? !$0.rejections.isEmpty }
        return running.flatMap { log -> [Contact] in
            guard let started = log.started, log.members?.isEmpty == false else { return [] }
            let since = Sighting(started, roster)
            let others = running.filter { other in
                // A log can end before its node joins.
                let hasJoined = other.rings.contains { $0.moment.time >= since.time && $0.members.contains(log.host) }
                return other.host != log.host && other.started?.time ?? .min <= started.time && !log.hasMet(other)
                    && !hasJoined
            }
            let last = running.flatMap(\.runs).map(\.lastOfHost).max() ?? end
            let isLasting = last - since.time > timeouts.linksUp || running.contains { $0.rejections.count >= 2 }
            return others.filter { _ in isLasting }.map {
                Contact(.apart, from: $0.host, to: log.host, since: since, until: last, isOpen: true)
            }
        }
    }

    // MARK: Facts

    private func series(in log: NodeLog) -> [Fact] {
        func periods(_ events: [LogEvent]) -> [[LogEvent]] {
            events.runs { $1.time &- $0[$0.count - 1].time < timeouts.pause }.filter { $0.count >= Self.series }
        }
        func fact(_ kind: Fact.Kind, _ period: [LogEvent]) -> Fact {
            context.fact(kind, period[0], until: period[period.count - 1].time).with {
                $0.text += ", \(period.reduce(0) { $0 + $1.count }) times"
            }
        }
        return periods(log.needlessRings).map { fact(.reformed, $0) }
            + periods(log.retransmits).map { period in
                var attempts: [Substring: Int] = [:]
                for event in period {
                    for number in event.text.drop(while: { $0 != ":" }).split(separator: " ").dropFirst() {
                        attempts[number, default: 0] += 1
                    }
                }
                return fact(
                    attempts.values.contains { $0 >= Self.stuckAttempts } ? .messagesStuck : .retransmissions,
                    period
                )
            }
    }

    /// A cloned node has one id, and a second cluster has its own set. Its hosts may join one by one.
    private var repeatedIDs: [Fact] {
        logs.flatMap(\.repeatedIDs).sorted { $0.event.time < $1.event.time }
            .runs { $1.event.time &- $0[$0.count - 1].event.time < Self.sameMerge }.map { run in
                let hosts = Set(run.flatMap(\.hosts))
                let until = run[run.count - 1].event.time + timeouts.onset
                return context.fact(
                    hosts.count > 1 ? .strangers : .sharedNodeID,
                    run[0].event,
                    about: hosts.count > 1 ? [] : Array(hosts),
                    until: until
                )
            }
    }

    /// Its hosts are the writer, and then the senders that the lines name.
    private func rejections(in log: NodeLog) -> Fact? {
        guard log.rejections.count >= 2, let last = log.rejections.last else { return nil }
        var counts: [LogEvent.Rejection: Int] = [:]
        var senders: Set<Host> = []
        for event in log.rejections {
            guard case .rejectedPacket(let reason, let address) = event.kind else { continue }
            counts[reason, default: 0] += 1
            if let address = address.flatMap({ IPAddress($0) }) { senders.insert(roster[address]) }
        }
        // corosync guesses a sender from the first bytes of a packet, which are random if it is encrypted. A reason
        // that is seldom logged therefore means nothing.
        func isCommon(_ reason: LogEvent.Rejection) -> Bool { counts[reason, default: 0] * 8 > log.rejections.count }
        let stated: [(LogEvent.Rejection, Setting)] = [
            (.version, .version), (.transport, .transport), (.notInNodelist, .nodelist),
            // The digest is checked first, so key and hash are right.
            (.decryption, .cipher),
        ]
        // knet checks the digest of anything, and a node without knet finds no magic number in knet's packets.
        let hasBadMagic = logs.contains { $0.rejections.contains { $0.text.contains("bad magic number") } }
        var settings =
            stated.first { isCommon($0.0) }.map { [$0.1] }
            ?? (isCommon(.authentication) && !hasBadMagic
                ? [.key, .hash, .crypto] : [.key, .cipher, .hash, .crypto, .transport, .version])
        if settings.count > 1 {
            // A node without encryption checks no digest.
            let checkers = logs.count {
                $0.rejections.contains { $0.kind == .rejectedPacket(.authentication, address: nil) }
            }
            if checkers > 1, checkers == logs.count { settings.removeAll { $0 == .crypto } }
            // A value with which a node was a member before its restart is that of its peers.
            if let restarted = logs.filter({ $0.former != nil }).max(by: {
                $0.started?.time ?? 0 < $1.started?.time ?? 0
            }), restarted.met.count <= 1 {
                settings.removeAll {
                    restarted.settings[$0] != nil && restarted.former?.settings[$0] == restarted.settings[$0]
                }
            }
        }
        return context.fact(.packetsRejected, log.rejections[0], about: [log.host] + senders.sorted(), until: last.time)
            .with { $0.settings = settings }
    }
}
