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
        let settings = LoggedSettings(wording: wording, courses: all, configured: configured).add(to: &evidence)
        agreed = settings.agreed
        if !settings.differs { LoggedOutsiders(roster: roster, wording: wording, courses: all, agreed: agreed).add(to: &evidence) }
    }

    /// Adds what the logs know to an observation about a break.
    func refined(_ observation: Observation) -> Observation {
        if observation.suggests.count > 1, !observation.settings.isEmpty, agreed.isSuperset(of: observation.settings) {
            return observation.with { $0.suggests.remove(.configMismatch) }
        }
        return roster.vantages.isEmpty ? LoggedBreaks(roster: roster, courses: courses).refined(observation) : observation
    }

    /// What a node's own log says about the time in which others missed it.
    private func addFates(to evidence: inout Evidence) {
        let ends = Dictionary(
            log.hosts.map { ($0.node.map(Host.node) ?? .name($0.name), Moment(time: $0.last).time) },
            uniquingKeysWith: max
        )
        var seen: Set<[Int64]> = []
        for gap in evidence.breaks where gap.link == nil {
            guard let course = courses[gap.target], let node = gap.target.node,
                seen.insert([Int64(node), gap.onset.time / (2 * Span.second)]).inserted
            else { continue }
            let name = wording.host(gap.target)
            func note(_ sign: Sign, _ text: String, _ change: (inout Observation) -> Void = { _ in }) {
                evidence.observations.append(Observation(sign, [gap.target], from: gap.onset, until: gap.until, text).with(change))
            }
            let activity = course.activity.from(gap.onset.time - Span.second, by: \.time).first
            if let activity, activity.time < gap.until.time - Span.second || gap.isOpen {
                note(.ranOn, "corosync on \(name) kept logging meanwhile")
            } else if gap.isOpen, course.isRunning != false, let last = course.last {
                note(.logEnds, "corosync on \(name) logged nothing after \(last.file.visible):\(last.line)")
                if ends[gap.target] ?? 0 > gap.onset.time + 3 * Span.second { note(.hostAnswers, "other programs on \(name) kept logging") }
            }
        }
    }
}
