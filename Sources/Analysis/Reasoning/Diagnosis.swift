import ClusterLogs
import Reporting

/// From evidence to incidents: observations become episodes, episodes get their consequences, and repeats are folded.
struct Diagnosis {
    let roster: Roster
    let wording: Wording
    private(set) var evidence = Evidence()
    /// Worst first.
    private(set) var incidents: [Incident] = []
    /// Whether each host had quorum in the end, where that could be worked out.
    private(set) var quorumVerdicts: [Host: Bool] = [:]

    init(_ analysis: CaptureAnalysis) {
        roster = Roster(analysis)
        wording = Wording(dialect: analysis.dialect, roster: roster)
        collect(analysis)
        var episodes = Episode.all(of: evidence.observations)
        inferViews(episodes, analysis)
        let orphans = attachConsequences(to: &episodes, analysis)
        // Folding in portions bounds the memory that repeats take.
        var found: [Incident] = []
        let assessor = Assessor(episodes, roster, since: min(evidence.start.time, analysis.log.events.first?.time ?? .max))
        while !episodes.isEmpty {
            found += Incident.folded(
                episodes.suffix(256).map {
                    IncidentWriter(
                        episode: $0,
                        confidence: assessor.confidence(in: $0),
                        hasLogs: !analysis.log.events.isEmpty,
                        roster: roster,
                        wording: wording
                    ).incident
                }
            )
            episodes.removeLast(min(256, episodes.count))
        }
        found += orphans.compactMap { Incident($0) }
        found += LegacyFindings(analysis: analysis, wording: wording).findings()
        incidents = Incident.folded(found) + RecordingFindings(analysis: analysis).findings()
        func order(_ one: Incident) -> (Finding.Severity, Finding.Severity, Int, Int, Int64, String) {
            (one.severity, one.finding.severity, one.rank, one.isIndirect ? 1 : 0, one.time, one.finding.summary)
        }
        incidents.sort { order($0) < order($1) }
        for index in incidents.indices { incidents[index].finding.severity = incidents[index].severity }
    }

    private mutating func collect(_ analysis: CaptureAnalysis) {
        let logTimes =
            analysis.log.hosts.map(\.last) + analysis.log.events.suffix(1).map(\.time) + analysis.log.events.prefix(1).map(\.time)
        evidence.start = analysis.recording.first ?? Moment(time: analysis.log.events.first?.time ?? 0)
        evidence.end = analysis.recording.last ?? evidence.start
        RingEvidence(analysis: analysis, roster: roster, wording: wording).add(to: &evidence)
        PresenceEvidence(analysis, roster, wording).add(to: &evidence)
        SettingsEvidence(analysis: analysis, roster: roster, wording: wording).add(to: &evidence)
        TimerEvidence(analysis: analysis, roster: roster, wording: wording).add(to: &evidence)
        IdentityEvidence(analysis: analysis, roster: roster, wording: wording).add(to: &evidence)
        QualityEvidence(analysis: analysis, roster: roster, wording: wording).add(to: &evidence)
        let captured = evidence
        if let last = logTimes.max(), last > evidence.end.time { evidence.end = Moment(time: last) }
        var logs = LogEvidence(analysis.log, configured: analysis.configured, roster, wording)
        logs.add(to: &evidence)
        evidence.views.sort { $0.moment.time < $1.moment.time }
        // Without readable rings, the clocks of logs and packets may differ. A break in one is then no sign of a working path in the other.
        var parts = [evidence]
        if analysis.tokens.count == 0, !analysis.usesKnet, !captured.breaks.isEmpty,
            evidence.breaks.contains(where: { $0.manner == .logged })
        {
            parts = [evidence, evidence]
            (parts[0].breaks, parts[0].visiblePairs) = (captured.breaks, captured.visiblePairs)
            parts[1].breaks.removeAll { $0.manner != .logged }
        }
        for part in parts {
            let connectivity = Connectivity(part, roster, wording, usesMulticast: analysis.usesMulticast, usesKnet: analysis.usesKnet)
            evidence.observations += connectivity.observations().map(logs.refined)
        }
        CrossCheck(analysis: analysis, roster: roster).apply(to: &evidence)
        CaptureComparison(analysis: analysis, roster: roster, wording: wording).apply(to: &evidence)
    }

    /// Adds the membership changes that must have happened, but are unreadable or were never sent: a node that is alone sends no
    /// Totem packets over knet.
    private mutating func inferViews(_ episodes: [Episode], _ analysis: CaptureAnalysis) {
        // Logs state every change.
        guard !roster.vantages.isEmpty else { return }
        // The token timeout, and the consensus timeout of 1.2 times that.
        let detection = (analysis.cluster?.token ?? 3 * Span.second) / 10 * 22
        let seen = evidence.views
        var absences: [(hosts: [Host], until: Int64)] = []
        for episode in episodes where episode.topic == .presence && !episode.hosts.isEmpty && episode.candidates != [.nodeJoined] {
            absences.removeAll { $0.until < episode.from }
            let silence = episode.observations.first {
                ($0.sign == .lostOnTheWay || $0.sign >= .halfConnected) && $0.sign <= .absent && !$0.suggests.isEmpty
                    && $0.sign != .keepsReforming
                    && $0.sign != .unmissed
            }
            guard let silence, episode.candidates.isDisjoint(with: [.pairBlocked, .foreignCluster, .duplicateNodeID]) else { continue }
            let away = Set(absences.flatMap(\.hosts) + episode.hosts)
            absences.append((episode.hosts, silence.until))
            let isOld = silence.from <= evidence.start.time + Episode.slack && silence.isOpen
            let time = episode.isOrderly || isOld ? silence.from : silence.from + detection
            let isShown = seen.from(episode.from - Episode.slack, by: \.moment.time).prefix { $0.moment.time <= episode.until }.contains {
                $0.left.contains(where: episode.hosts.contains) || (!$0.left.isEmpty && $0.members.allSatisfy(episode.hosts.contains))
            }
            let rest = roster.members.subtracting(away).sorted()
            guard !isShown, time < silence.until, !rest.isEmpty, episode.hosts.allSatisfy(roster.members.contains) else { continue }
            evidence.views.append(View(moment: Moment(time: time), members: rest, left: episode.hosts))
            if !silence.isOpen, analysis.tokens.count == 0 {
                evidence.views.append(
                    View(moment: Moment(time: silence.until), members: (rest + episode.hosts).sorted(), joined: episode.hosts)
                )
            }
            if !episode.isOrderly, !isOld, !episode.explained.contains(where: { $0.sign >= .stalled }) {
                evidence.consequences.append(
                    Consequence(
                        kind: .ringStalled,
                        moment: Moment(time: silence.from),
                        text: "the ring stalled until its timeouts expired"
                    )
                )
            }
        }
        evidence.views.sort { $0.moment.time < $1.moment.time }
    }

    /// Gives each consequence to the episode that was going on at its time, and returns those for which there is none.
    private mutating func attachConsequences(to episodes: inout [Episode], _ analysis: CaptureAnalysis) -> [Consequence] {
        var reckoning = QuorumReckoning(analysis, roster, wording, episodes, evidence)
        var finder = EpisodeFinder(episodes)
        var consequences = evidence.consequences
        for (index, view) in evidence.views.enumerated() {
            let episode = finder.episode(at: view.moment.time, of: view.left + view.joined).map { episodes[$0] }
            let ring = view.ring.map { "ring \($0)" } ?? "by inference, a ring"
            let members = wording.hosts(view.members)
            if !view.left.isEmpty {
                let text = "\(ring) of \(members) was formed without \(wording.hosts(view.left))"
                consequences.append(Consequence(kind: .membershipChanged, moment: view.moment, hosts: view.left, text: text))
            } else if !view.joined.isEmpty {
                consequences.append(
                    Consequence(kind: .nodeRejoined, moment: view.moment, hosts: view.joined, text: "\(ring) of \(members) was formed")
                )
            }
            consequences += reckoning.take(viewAt: index, in: episode)
        }
        quorumVerdicts = reckoning.verdicts
        finder = EpisodeFinder(episodes)
        var orphans: [Consequence] = []
        for consequence in consequences.sorted(by: { ($0.moment.time, $0.text) < ($1.moment.time, $1.text) }) {
            let isFencing = consequence.kind == .nodeFenced || consequence.kind == .fencingFailed
            let index = finder.episode(
                at: consequence.moment.time,
                of: consequence.hosts,
                isOwn: isFencing,
                needsVotes: consequence.kind == .quorumLost
            )
            if let index { episodes[index].consequences.append(consequence) } else { orphans.append(consequence) }
        }
        return orphans
    }
}

/// Finds the episode behind an event. Events have to be asked for in order of time.
private struct EpisodeFinder {
    private let episodes: [(from: Int64, until: Int64, hosts: [Host], isPlanned: Bool, isJoin: Bool, topic: Sign.Topic)]
    private var next = 0
    private var current: [Int] = []

    /// Fencing can take this long after the fault has passed.
    private static let aftermath = 120 * Span.second

    init(_ episodes: [Episode]) {
        self.episodes = episodes.map { ($0.from, $0.until, $0.hosts, $0.isPlanned, $0.candidates == [.nodeJoined], $0.topic) }
    }

    /// With `isOwn`, only a fault of one of `hosts` will do. With `needsVotes`, a lost quorum device comes before a planned stop.
    mutating func episode(at time: Int64, of hosts: [Host], isOwn: Bool = false, needsVotes: Bool = false) -> Int? {
        while next < episodes.count, episodes[next].from <= time + 2 * Episode.slack {
            current.append(next)
            next += 1
        }
        current = current.filter { episodes[$0].until + Self.aftermath >= time }.suffix(256)
        func isOfHosts(_ index: Int) -> Bool { episodes[index].hosts.contains(where: hosts.contains) }
        if isOwn { return current.last { !episodes[$0].isPlanned && (isOfHosts($0) || episodes[$0].hosts.count != 1) } }
        func weight(_ index: Int) -> (Int, Int, Int, Int, Int) {
            let episode = episodes[index]
            let isCurrent = episode.from <= time + Episode.slack / 4 && time <= episode.until + Episode.slack
            let topic = needsVotes && episode.topic == .quorumDevice ? 2 : episode.topic == .presence ? 1 : 0
            return (isCurrent ? 1 : 0, topic, !needsVotes && isOfHosts(index) ? 1 : 0, episode.isPlanned ? 0 : 1, index)
        }
        // A join costs no quorum.
        return current.filter { time <= episodes[$0].until + 5 * Episode.slack && !(needsVotes && episodes[$0].isJoin) }.max {
            weight($0) < weight($1)
        }
    }
}
