import ClusterLogs
import Reporting

/// What logs show, as the same observations and breaks that packets give. Each log is one more vantage point.
struct LogEvidence {
    private let log: ClusterLog
    private let roster: Roster
    private let wording: Wording
    /// What each host's corosync.conf sets, by the name of its `LogHost`.
    private let configured: [String: [String: String]]
    private var courses: [Host: NodeCourse] = [:]
    /// The settings that are the same on all nodes.
    private var agreed: Set<Setting> = []

    init(_ log: ClusterLog, configured: [String: [String: String]], _ roster: Roster, _ wording: Wording) {
        (self.log, self.configured, self.roster, self.wording) = (log, configured, roster, wording)
    }

    mutating func add(to evidence: inout Evidence) {
        let reader = CourseReader(log, roster, wording)
        var rings = Set(evidence.views.compactMap(\.ring))
        var all: [NodeCourse] = []
        for (host, events) in Dictionary(grouping: log.events, by: { roster[$0] }).sorted(by: { $0.key < $1.key }) {
            let course = reader.read(events, of: host, into: &evidence)
            all.append(course)
            courses[host] = course
            if course.members != nil { evidence.visiblePairs.formUnion(roster.members.subtracting([host]).map { Pair(host, $0) }) }
            evidence.views += course.views.filter { rings.insert($0.ring ?? "").inserted }
        }
        addFates(to: &evidence)
        addRepeatedIDs(of: all, to: &evidence)
        addFailedProbes(of: all, to: &evidence)
        let settings = LoggedSettings(wording: wording, courses: all, configured: configured).add(to: &evidence)
        agreed = settings.agreed
        if !settings.differs { LoggedOutsiders(roster: roster, wording: wording, courses: all, agreed: agreed).add(to: &evidence) }
    }

    /// Adds what the logs know to an observation about a break.
    func refined(_ observation: Observation) -> Observation {
        if observation.suggests.count > 1, !observation.settings.isEmpty, agreed.isSuperset(of: observation.settings) {
            return observation.with { $0.suggests.remove(.configMismatch) }
        }
        return observation.isOnlyLogged ? LoggedBreaks(roster: roster, courses: courses).refined(observation) : observation
    }

    /// A cloned node has one id, and a second cluster has its own set. Its hosts may join one by one.
    private func addRepeatedIDs(of courses: [NodeCourse], to evidence: inout Evidence) {
        let quotes = LogQuotes(roster: roster, wording: wording)
        let lists = courses.flatMap(\.repeatedIDs).sorted { $0.event.time < $1.event.time }
        for run in lists.runs({ $1.event.time &- $0[$0.count - 1].event.time < 60 * Span.second }) {
            let hosts = Set(run.flatMap(\.hosts))
            let (sign, about): (Sign, [Host]) = hosts.count > 1 ? (.foreignRing, []) : (.sharedNodeID, Array(hosts))
            evidence.observations += run.map {
                quotes.observation(sign, $0.event, about: about, after: 10 * Span.second)
            }
        }
    }

    /// knet's probes of the path MTU also fail on a path that is slow or loses packets. Only messages that stay stuck rule that out.
    private func addFailedProbes(of courses: [NodeCourse], to evidence: inout Evidence) {
        let quotes = LogQuotes(roster: roster, wording: wording)
        let linkLosses = evidence.breaks.filter { $0.manner == .logged }.map(\.onset.time).sorted()
        let stuck = evidence.observations.filter { $0.sign == .messagesStuck || $0.sign == .largeMessagesStuck }.map(\.from).sorted()
        for event in courses.flatMap(\.failedProbes) {
            let time = Moment(time: event.time).time
            func isNear(_ times: [Int64]) -> Bool { times.from(time - 60 * Span.second) { $0 }.first ?? .max < time + 60 * Span.second }
            guard !isNear(linkLosses) else { continue }
            var peers: [Host] = []
            if case .mtuProblem(let peer?) = event.kind { peers = [.node(peer)] }
            evidence.observations.append(
                quotes.observation(.tooBig, event, about: peers, before: 10 * Span.second).with {
                    if !isNear(stuck) { $0.suggests.formUnion(Cause.poorService) }
                }
            )
        }
    }

    /// What a node's own log says about the time in which others missed it.
    private func addFates(to evidence: inout Evidence) {
        let ends = Dictionary(
            log.hosts.map { ($0.node.map(Host.node) ?? .name($0.name), Moment(time: $0.last).time) },
            uniquingKeysWith: max
        )
        // Logs are compared with each other where possible, because a capture may have another clock.
        let missed = Set(evidence.breaks.filter { $0.manner == .logged }.map(\.target))
        let givenUp = Dictionary(grouping: evidence.breaks.filter { $0.manner == .logged && $0.isOpen && $0.link == nil }) {
            Pair($0.asker, $0.target)
        }.mapValues { $0.map(\.asker) }
        var seen: Set<[Int64]> = []
        for gap in evidence.breaks where gap.link == nil && (gap.manner == .logged || !missed.contains(gap.target)) {
            guard let course = courses[gap.target], let node = gap.target.node,
                seen.insert([Int64(node), gap.onset.time / (2 * Span.second)]).inserted
            else { continue }
            let name = wording.host(gap.target)
            func note(_ sign: Sign, _ text: String) {
                evidence.observations.append(Observation(sign, [gap.target], from: gap.onset, until: gap.until, text))
            }
            let activity = course.activity.from(gap.onset.time - Span.second, by: \.time).first
            // A log can go on long after a capture has ended, and says nothing then about a silence in it.
            if let activity, activity.time < gap.until.time + (gap.isOpen ? 30 * Span.second : -Span.second) {
                note(.ranOn, "corosync on \(name) kept logging meanwhile")
            } else if gap.isOpen, gap.manner == .logged, course.isRunning != false, let last = course.last {
                // A node that has given the other one up has nothing more to log about it.
                if givenUp[Pair(gap.asker, gap.target)]?.contains(gap.target) == true {
                    note(.ranOn, "\(name) had logged the loss of \(wording.host(gap.asker)) too")
                    continue
                }
                // A healthy corosync logs nothing either, so this counts only if another node has logged the loss.
                note(.logEnds, "corosync on \(name) logged nothing after \(last.file.visible):\(last.line)")
                // corosync 2 logs nothing while it waits for nodes that it hears, and that do not hear it.
                if !course.usesKnet, course.settings[.version] != "3" {
                    evidence.observations[evidence.observations.count - 1].admits.insert(.oneWay)
                }
                if ends[gap.target] ?? 0 > gap.onset.time + 3 * Span.second { note(.hostAnswers, "other programs on \(name) kept logging") }
            }
        }
    }
}
