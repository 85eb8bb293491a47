import ClusterLogs
import Reporting

/// Turns logs into the same observations and breaks that packets give. Each log is one more vantage point.
struct LogEvidence {
    private let log: ClusterLog
    private let roster: Roster
    private let wording: Wording
    private let timeouts: Timeouts
    /// The settings in each host's corosync.conf, by the name of its `LogHost`.
    private let configured: [String: [String: String]]
    /// For each host, the log that reaches furthest.
    private let writers: [Host: LogHost]
    private var states: [Host: NodeLogState] = [:]
    private var eventsOfHost: [Host: [LogEvent]] = [:]
    /// The settings that are the same on all nodes.
    private var agreed: Set<Setting> = []

    init(
        _ log: ClusterLog,
        configured: [String: [String: String]],
        _ roster: Roster,
        _ wording: Wording,
        _ timeouts: Timeouts
    ) {
        self.timeouts = timeouts
        self.log = log
        self.configured = configured
        self.roster = roster
        self.wording = wording
        writers = Dictionary(log.hosts.map { (roster[$0], $0) }) { $0.last > $1.last ? $0 : $1 }
    }

    mutating func add(to evidence: inout Evidence) {
        let reader = NodeLogReader(log, roster, wording, timeouts)
        var rings = Set(evidence.views.compactMap(\.ring))
        var inquorate: Set<String> = []
        var all: [NodeLogState] = []
        eventsOfHost = Dictionary(grouping: log.events) { roster[$0] }
        for (host, events) in eventsOfHost.sorted(by: { $0.key < $1.key }) {
            let state = reader.read(events, of: host, into: &evidence)
            all.append(state)
            states[host] = state
            if state.members?.isEmpty == false {
                // A log that ends while its node gathers does not show whom the node still reached.
                let end = max(writers[host]?.last ?? 0, events.last?.time ?? 0)
                evidence.witnesses[host] = state.tokenLost?.time ?? end
            }
            evidence.views += state.views.filter { $0.ring == View.unnumbered || rings.insert($0.ring ?? "").inserted }
            inquorate.formUnion(state.views.filter(\.lacksQuorum).compactMap(\.ring))
        }
        inquorate.remove(View.unnumbered)
        for index in evidence.views.indices where inquorate.contains(evidence.views[index].ring ?? "") {
            evidence.views[index].lacksQuorum = true
        }
        discountTimeouts(after: evidence.observations.filter { $0.sign == .crashed })
        let lost = LogsOfLostNodes(
            log: log,
            roster: roster,
            wording: wording,
            timeouts: timeouts,
            writers: writers,
            states: states,
            eventsOfHost: eventsOfHost,
            breaks: evidence.breaks
        )
        evidence.observations += lost.observations
        separateLaterEnds(in: &evidence)
        evidence.refine(.restarted, .booted) { seen in
            seen.apply(
                .restartMayBeFencing,
                when: seen.frames.isEmpty && !log.showsFences(of: seen.hosts, roster),
                .admits(Cause.network.union([.nodePaused])),
                "without the resource manager's lines, a restart may have been a fence"
            )
        }
        addLoneTimeouts(to: &evidence)
        addRepeatedIDs(of: all, to: &evidence)
        addFailedProbes(of: all, to: &evidence)
        let settings = LoggedSettings(wording: wording, states: all, configured: configured).add(to: &evidence)
        agreed = settings.agreed
        if !settings.differs {
            let end = (log.hosts.map(\.last) + log.events.suffix(1).map(\.time)).max() ?? 0
            LoggedOutsiders(roster: roster, wording: wording, states: all, agreed: agreed, timeouts: timeouts, end: end)
                .add(to: &evidence)
        }
    }

    func agreement(on observation: Observation) -> Rule {
        Rule(
            .settingsAgree,
            when: observation.suggests.count > 1 && !observation.settings.isEmpty
                && agreed.isSuperset(of: observation.settings),
            .removes([.configMismatch]),
            "all nodes have the same values for the settings in question"
        )
    }

    /// Refines an observation about a break with evidence from the logs.
    func refined(_ observation: Observation) -> Observation {
        let agreement = agreement(on: observation)
        if agreement.holds { return observation.applying(agreement) }
        let logged = LoggedBreaks(roster: roster, states: states, timeouts: timeouts).refined(observation)
        guard !observation.isOnlyLogged else { return logged }
        // Packets show more of a break, except whether the silent side still heard anything.
        let isOneWay = logged.has(.heardButNotHearing, .hearingButNotHeard)
        return observation.with {
            $0.apply(
                .logsShowOneDirection,
                when: isOneWay,
                .removes([.nodeIsolated]),
                "the logs show that one side still heard the other"
            )
            $0.apply(
                .arpOutlastsTheGathering,
                when: logged.has(.arpOutlastsTheGathering),
                .removes([.oneWay]),
                "the logs show that neither side heard the other's joins"
            )
        }
    }

    /// If one member keeps timing out before any other has done so, or has even warned, its timeout is shorter.
    private func addLoneTimeouts(to evidence: inout Evidence) {
        let warnings = log.events.filter { if case .tokenLate = $0.kind { true } else { $0.kind == .tokenLost } }
        for run in warnings.runs({ $1.time - $0[$0.count - 1].time < timeouts.pause }) {
            let own = run.prefix { $0.host == run[0].host }
            let length = own[own.count - 1].time - own[0].time
            func repeats(_ moments: [Moment]) -> Bool {
                let last = moments.from(own[0].time, by: \.time).dropFirst(Threshold.loneTimeouts - 1).first
                return last?.time ?? .max <= own[0].time + length
            }
            guard let state = states[roster[own[0]]], repeats(state.timeouts), state.pauses.isEmpty,
                states.values.count(where: { repeats($0.reformations) }) > 2
            else { continue }
            var early = LogQuotes(roster: roster, wording: wording).observation(.timersDiffer, own[0], after: length)
            early.text += " again and again, and no other node did"
            early.settings = [.timeouts]
            evidence.observations.append(early.inferred)
        }
    }

    /// A log can end with a timeout that the crash of another node explains. That does not show that its writer still
    /// ran when it was missed too.
    private mutating func discountTimeouts(after crashes: [Observation]) {
        for (host, state) in states where !state.usesKnet {
            guard let since = state.tokenLost?.time,
                crashes.contains(where: { $0.hosts != [host] && abs($0.from - since) <= timeouts.onset })
            else { continue }
            states[host]?.activity.removeAll { $0.time >= since }
        }
    }

    /// A cloned node has one id, and a second cluster has its own set. Its hosts may join one by one.
    private func addRepeatedIDs(of states: [NodeLogState], to evidence: inout Evidence) {
        let quotes = LogQuotes(roster: roster, wording: wording)
        let lists = states.flatMap(\.repeatedIDs).sorted { $0.event.time < $1.event.time }
        for run in lists.runs({ $1.event.time &- $0[$0.count - 1].event.time < Threshold.sameMerge }) {
            let hosts = Set(run.flatMap(\.hosts))
            let (sign, about): (Sign, [Host]) = hosts.count > 1 ? (.foreignRing, []) : (.sharedNodeID, Array(hosts))
            evidence.observations += run.map {
                quotes.observation(sign, $0.event, about: about, after: Threshold.mixedRing)
            }
        }
    }

    /// knet's probes of the path MTU also fail on a path that is slow or loses packets. Only messages that stay stuck
    /// rule that out.
    private func addFailedProbes(of states: [NodeLogState], to evidence: inout Evidence) {
        let quotes = LogQuotes(roster: roster, wording: wording)
        let linkLosses = evidence.breaks.filter { $0.manner == .logged }.map(\.onset.time).sorted()
        let stuck = evidence.observations.filter { $0.sign == .messagesStuck || $0.sign == .largeMessagesStuck }.map(
            \.from
        ).sorted()
        for event in states.flatMap(\.failedProbes) {
            let time = Moment(time: event.time).time
            func isNear(_ times: [Int64]) -> Bool {
                times.from(time - Threshold.sameTrouble) { $0 }.first ?? .max < time + Threshold.sameTrouble
            }
            guard !isNear(linkLosses) else { continue }
            var peers: [Host] = []
            if case .mtuProblem(let peer?) = event.kind { peers = [.node(peer)] }
            evidence.observations.append(
                quotes.observation(.tooBig, event, about: peers, before: Threshold.probing).with {
                    $0.apply(
                        .probesFailOnPoorPaths,
                        when: !isNear(stuck),
                        .adds(Cause.poorService),
                        "knet's probes of the path MTU also fail on a slow or lossy path, and no message was stuck"
                    )
                }
            )
        }
    }

    /// That a node ran on when a lasting split began says nothing about its later loss.
    private func separateLaterEnds(in evidence: inout Evidence) {
        let ends = evidence.observations.filter { $0.sign == .logEnds || $0.sign == .crashed }
        let times = Dictionary(grouping: ends, by: \.hosts).mapValues { $0.map(\.from).sorted() }
        evidence.refine(.ranOn) { seen in
            let end = times[seen.hosts]?.from(seen.from + timeouts.together, by: \.self).first
            if end ?? .max < seen.until { seen.until = seen.from }
        }
    }
}

private enum Threshold {
    /// So many timeouts of one node alone are no chance.
    static let loneTimeouts = 3
    /// The hosts of a second cluster join within this time of each other.
    static let sameMerge = 60 * Span.second
    /// The trouble of a ring with repeated ids follows within this time.
    static let mixedRing = 10 * Span.second
    /// A failed probe of the path MTU this close to other trouble has the same cause.
    static let sameTrouble = 60 * Span.second
    /// knet has probed for about this long when it logs a smaller path MTU.
    static let probing = 10 * Span.second
}
