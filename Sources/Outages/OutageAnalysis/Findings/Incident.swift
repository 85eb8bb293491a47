import OutageCauses
import OutageLedger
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
    /// Advice on what to capture in order to decide between the candidates.
    var next: String?
    /// The resource whose failure or move it is.
    var resource: String?
    /// The hosts that it is about, also where they are not known to be at fault.
    var involved: [Host]
    /// The hosts whose corosync crashed, as its cause or as a result.
    var crashed: [Host] = []
    /// When its last sign was seen.
    var until: Int64
    /// Whether a node was missed, as opposed to a ring that works badly.
    var isLoss = false
    /// How long a pause lasted. Of a series, the longest leads.
    var magnitude: Int64 = 0
    /// Printed by `--explain`: why it has its cause, and why later events belong to it.
    var reasons: [Fault.Reason] = []
    var ties: [Fault.Reason] = []
    /// Whether the ledger gave it its cause, and not a line of the resource manager or of the host.
    var isOfRing = false
    /// How often it happened, and when it first and last began. `time` is that of the worst.
    var count = 1
    /// The node that its summary names, if that is not among the blamed `hosts`.
    var namedNode: UInt32?
    var firstTime: Int64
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
        self.time = time
        firstTime = time
        lastTime = time
        until = time
        self.candidates = candidates
        self.hosts = hosts
        involved = hosts
        self.frames = Set(frames.compactMap { $0 }).filter { $0 > 0 }.sorted()
    }

    /// The incident for a consequence that no known fault explains; nil if that is harmless.
    init?(_ consequence: Consequence) {
        guard consequence.kind == .quorumLost || consequence.kind == .splitBrain else { return nil }
        self.init(
            .critical,
            consequence.kind.rawValue,
            [.recording],
            of: consequence.hosts,
            at: consequence.moment.time,
            consequence.text,
            frames: [consequence.moment.frame],
            advice: "add logs or captures from before this time, which show the cause"
        )
        consequences = [consequence]
    }

    func has(_ kinds: Consequence.Kind...) -> Bool { consequences.contains { kinds.contains($0.kind) } }

    /// Adds steps to its chain. A fault that cost a node, quorum or a service is critical.
    mutating func add(_ steps: [Consequence]) {
        consequences += steps
        let harms: [Consequence.Kind] = [
            .nodeFenced, .fencingFailed, .fenceRace, .quorumLost, .splitBrain, .resourceDown, .nodeDown,
        ]
        if rank == 0, steps.contains(where: { harms.contains($0.kind) }) { finding.severity = .critical }
    }

    /// Takes the cause and the headline of an incident that explains this one.
    mutating func restate(as other: Incident) {
        candidates = other.candidates
        hosts = other.hosts
        involved = Set(involved + other.hosts).sorted()
        finding.subject = other.finding.subject
        finding.summary = other.finding.summary
        finding.remedy = other.finding.remedy
        finding.severity = min(finding.severity, other.finding.severity)
        next = other.next
        confidence = other.confidence
        isIndirect = false
        reasons = other.reasons
        isOfRing = false
        frames = Set(frames + other.frames).sorted()
        add(other.consequences)
    }

    /// Whether Pacemaker has something to recover from.
    var isDisruptive: Bool {
        let disruptions: [Consequence.Kind] = [
            .membershipChanged, .quorumLost, .nodeFenced, .fenceDecided, .daemonDied, .operationFailed,
            .attributeChanged,
        ]
        let isFault = rank == 0 && finding.severity != .notice
        return isFault
            && (candidates == [.nodePaused]
                || consequences.prefix(Self.chainLimit).contains { disruptions.contains($0.kind) })
    }

    /// The hosts that a ring was formed without.
    var dropped: [Host] {
        consequences.prefix(Self.chainLimit).filter { $0.kind == .membershipChanged }.flatMap(\.hosts)
    }

    /// When the cluster last reacted to it. The return of a node, hours later, is no part of that.
    var lastStep: Int64 {
        let returns: [Consequence.Kind] = [.nodeRejoined, .hostBooted, .quorumRegained]
        return consequences.suffix(Self.chainLimit).reduce(time) {
            returns.contains($1.kind) ? $0 : max($0, $1.moment.time)
        }
    }

    /// The number of steps that are searched. The limit keeps the cost of a long chain linear.
    private static let chainLimit = 64

    /// Among incidents of one severity, faults come before planned changes, and those before remarks about the input.
    var rank: Int { candidates == [.recording] ? 2 : candidates.allSatisfy(\.isPlanned) ? 1 : 0 }

    /// Whether it reports nothing that happened to the cluster.
    var isOnlyAboutInput: Bool { candidates == [.recording] && consequences.isEmpty }

    var severity: Finding.Severity { finding.severity }

    /// Folds incidents with the same cause and hosts into the worst of them. A lesser incident with an undecided cause
    /// joins one whose cause is decided. Each fence stays a separate incident.
    static func folded(_ incidents: [Incident]) -> [Incident] {
        var result: [Incident] = []
        var byHosts: [[Host]: [Int]] = [:]
        func order(_ one: Incident) -> (Int, Finding.Severity, Confidence, Int64, Int64) {
            (one.candidates.count, one.finding.severity, one.confidence, -one.magnitude, one.time)
        }
        for incident in incidents.sorted(by: { order($0) < order($1) }) {
            let staysSeparate = incident.has(.nodeFenced, .fencingFailed, .fenceRace)
            guard !staysSeparate,
                let same = byHosts[incident.hosts]?.suffix(chainLimit).first(where: {
                    result[$0].includes(incident) && result[$0].namedNode == incident.namedNode
                })
            else {
                if !staysSeparate { byHosts[incident.hosts, default: []].append(result.count) }
                result.append(incident)
                continue
            }
            result[same].count += incident.count
            result[same].confidence = min(result[same].confidence, max(incident.confidence, .probable))
            result[same].firstTime = min(result[same].firstTime, incident.firstTime)
            result[same].lastTime = max(result[same].lastTime, incident.lastTime)
            // The steps of several recoveries would read as one.
            result[same].consequences += incident.consequences.filter { $0.resource == nil }
            if result[same].frames.count < listLimit {
                result[same].frames = Set(result[same].frames + incident.frames.prefix(1)).sorted()
            }
        }
        for index in result.indices { result[index].foldConsequences() }
        return result
    }

    private func includes(_ other: Incident) -> Bool {
        guard links == other.links, settings == other.settings, resource == other.resource else { return false }
        // A planned restart is no repetition of the bridge's failure, and a lossless handover none of one with losses.
        if other.candidates.contains(.bridgeHandedOver) {
            return finding.summary == other.finding.summary && finding.details.isEmpty == other.finding.details.isEmpty
        }
        if candidates == other.candidates {
            return finding.subject == other.finding.subject || rank == 0 && resource == nil
        }
        return rank == 0 && finding.severity <= other.finding.severity
            && candidates.allSatisfy(other.candidates.contains)
    }

    private mutating func foldConsequences() {
        struct Key: Hashable {
            var kind: Consequence.Kind
            var hosts: [Host]
            var text: String
        }
        var folded: [Consequence] = []
        var known: [Key: (index: Int, time: Int64)] = [:]
        for consequence in consequences.sorted(by: { $0.moment.time < $1.moment.time }) {
            let key = Key(
                kind: consequence.kind,
                hosts: consequence.hosts,
                text: consequence.resource == nil && consequence.kind != .versionChanged ? "" : consequence.text
            )
            // Several nodes and the packets report the same event.
            if let (index, time) = known[key] {
                if consequence.moment.time - time > Threshold.sameConsequence { folded[index].count += 1 }
                folded[index].count += consequence.count - 1
            } else {
                folded.append(consequence)
            }
            known[key] = (known[key]?.index ?? folded.count - 1, consequence.moment.time)
        }
        consequences = folded
    }
}

/// How well the evidence supports a diagnosis, best first.
enum Confidence: Comparable {
    case shown
    /// Something else would look the same in this input.
    case probable
}

private enum Threshold {
    /// The nodes report one consequence within this time. A later report is a repeat.
    static let sameConsequence = 4 * Span.second
}
