import Reporting

/// One fault with its cause, the evidence for it, and what followed.
public struct Incident: Sendable {
    /// What happened. Its subject is the kind, for programs: `node-lost`, `token-lost`, ...
    public var finding: Finding
    /// When it began, in nanoseconds since 1970-01-01 00:00 UTC.
    public var time: Int64
    /// Numbers of frames to look at, in order.
    public var frames: [Int]
    /// The causes that fit the evidence, the most common first.
    var candidates: [Cause]
    var hosts: [Host]
    var links: [Int] = []
    var settings: [Setting] = []
    var consequences: [Consequence] = []
    /// What to record in order to decide between the candidates.
    var next: String?
    /// How often it happened, and when it last began.
    var count = 1
    var lastTime: Int64
    /// Whether only symptoms of the whole ring show it.
    var isIndirect = false
    var confidence = Confidence.shown

    /// How many details and frames an incident lists.
    static let listLimit = 10

    init(
        _ severity: Finding.Severity,
        _ kind: String,
        _ candidates: [Cause],
        of hosts: [Host] = [],
        at time: Int64,
        _ summary: String,
        details: [String] = [],
        frames: [Int?],
        advice: String? = nil
    ) {
        finding = Finding(severity, about: kind, summary, remedy: advice ?? candidates.first?.advice, details: details)
        (self.time, lastTime, self.candidates, self.hosts) = (time, time, candidates, hosts)
        self.frames = Set(frames.compactMap { $0 }).filter { $0 > 0 }.sorted()
    }

    /// The incident for a consequence that no known fault explains; nil if that is harmless.
    init?(_ consequence: Consequence) {
        let (severity, cause, advice): (Finding.Severity, Cause, String)
        switch consequence.kind {
        case .nodeFenced:
            (severity, cause, advice) = (
                .warning, .nodeKilled, "the node was a member, so look in the log of the fencer for who asked and why"
            )
        case .fencingFailed:
            (severity, cause, advice) = (
                .critical, .nodeKilled, "test the fencing device: until it works, the node's resources are not recovered"
            )
        case .quorumLost, .splitBrain:
            (severity, cause, advice) = (.critical, .recording, "add logs or captures from before this time, which show the cause")
        default: return nil
        }
        let moment = consequence.moment
        self.init(
            severity,
            consequence.kind.rawValue,
            [cause],
            of: consequence.hosts,
            at: moment.time,
            consequence.text,
            frames: [moment.frame],
            advice: advice
        )
        consequences = [consequence]
    }

    /// Among incidents of one severity, faults come before planned changes, and those before remarks about the input.
    var rank: Int { candidates == [.recording] ? 2 : candidates.allSatisfy(\.isPlanned) ? 1 : 0 }

    /// The severity to report. An unconfirmed fault is not critical, unless data is at stake whatever the cause.
    var severity: Finding.Severity {
        let isDataAtStake = consequences.contains { $0.kind == .splitBrain || $0.kind == .fencingFailed }
        return confidence == .unconfirmed && !isDataAtStake ? max(finding.severity, .warning) : finding.severity
    }

    /// Folds incidents with the same cause and hosts into the first of them. One whose cause is open joins one that has decided it.
    static func folded(_ incidents: [Incident]) -> [Incident] {
        var result: [Incident] = []
        var byHosts: [[Host]: [Int]] = [:]
        func order(_ incident: Incident) -> (Int, Confidence, Int64) { (incident.candidates.count, incident.confidence, incident.time) }
        for incident in incidents.sorted(by: { order($0) < order($1) }) {
            let same = byHosts[incident.hosts]?.first { index in
                let known = result[index]
                let isAlike =
                    known.candidates == incident.candidates && (known.finding.subject == incident.finding.subject || known.rank == 0)
                let isDecided =
                    known.rank == 0 && incident.candidates.count > 1 && known.candidates.allSatisfy(incident.candidates.contains)
                return (isAlike || isDecided) && known.links == incident.links && known.settings == incident.settings
            }
            guard let same else {
                byHosts[incident.hosts, default: []].append(result.count)
                result.append(incident)
                continue
            }
            result[same].count += incident.count
            result[same].confidence = min(result[same].confidence, max(incident.confidence, .probable))
            result[same].finding.severity = min(result[same].finding.severity, incident.finding.severity)
            (result[same].time, result[same].lastTime) = (
                min(result[same].time, incident.time), max(result[same].lastTime, incident.lastTime)
            )
            result[same].consequences += incident.consequences
            if result[same].frames.count < listLimit { result[same].frames = Set(result[same].frames + incident.frames.prefix(1)).sorted() }
        }
        for index in result.indices { result[index].foldConsequences() }
        return result
    }

    private mutating func foldConsequences() {
        struct Key: Hashable {
            var kind: Consequence.Kind
            var hosts: [Host]
        }
        var folded: [Consequence] = []
        var known: [Key: (index: Int, time: Int64)] = [:]
        for consequence in consequences.sorted(by: { $0.moment.time < $1.moment.time }) {
            let key = Key(kind: consequence.kind, hosts: consequence.hosts)
            // Several nodes and the packets report the same event.
            if let (index, time) = known[key] {
                if consequence.moment.time - time > 2 * Episode.slack { folded[index].count += 1 }
                folded[index].count += consequence.count - 1
            } else {
                folded.append(consequence)
            }
            known[key] = (known[key]?.index ?? folded.count - 1, consequence.moment.time)
        }
        consequences = folded
    }
}
