import ClusterLogs
import Dissection
import OutageCauses
import OutageLedger
import OutageViews
import Reporting

extension AnalysisReport {
    public enum Verdict: String, Encodable, Sendable {
        /// The logs of all members show that each node and service runs, or was stopped on purpose.
        case good
        case bad, unknown
    }

    /// A node or a service at the end of the input.
    public struct State: Encodable, Sendable {
        public var name: String
        public var node: UInt32?
        /// `running`, `stopped`, `down` or `unknown`.
        public var state: String
        public var summary: String
        /// When and where the input shows it.
        public var time: String?
        public var localTime: String?
        public var source: String?
    }

    public struct Ending: Encodable, Sendable {
        public var verdict: Verdict
        public var nodes: [State]
        public var services: [State]
        /// The versions that changed, and the feature sets in a capture if they differ.
        public var versions: [String]
        /// The distinct errors and warnings, unless a finding lists them.
        public var errors: [String]
        /// The logs that a good verdict would need.
        public var missing: [String]
        /// Whether the captures of all nodes show a ring that worked throughout. That says nothing about services.
        public var isRingSound: Bool
    }

    /// The text lists no more services than this, those that are down first.
    private static let serviceLimit = 20

    var endTable: TitledTable? {
        guard !end.nodes.isEmpty || !end.services.isEmpty else { return nil }
        var table = TextTable(["node or service", "state", "since", "evidence"], numbers: [])
        for entry in end.nodes + end.services.prefix(Self.serviceLimit) {
            let since = (entry.localTime ?? entry.time).map { Self.clock($0, withDate: true) } ?? ""
            let source = entry.source.map { " (\(Self.short($0)))" } ?? ""
            table.add([entry.name, entry.state, since, entry.summary + source])
        }
        let omitted = end.services.count - Self.serviceLimit
        return TitledTable(
            title: "At the end of the input",
            table: table,
            remark: omitted > 0 ? "and \(omitted) more services (`--json` has all)" : nil
        )
    }

    /// The lists that follow the findings.
    var endLists: [(title: String, lines: [String])] {
        [("Versions", Array(end.versions.suffix(Self.serviceLimit))), (Self.errorsTitle, end.errors)]
            .filter { !$0.1.isEmpty }
    }
}

extension CaptureAnalysis {
    /// Errors within this time of the start or the stop of a daemon are part of it.
    private static let settling = 60 * Span.second

    func ending(_ diagnosis: Diagnosis) -> AnalysisReport.Ending {
        let outcome = diagnosis.outcome
        let faults = diagnosis.incidents.filter { $0.severity != .notice }
        let fates = Array(outcome.nodes.values) + outcome.services.values
        let gaps = Coverage(self, diagnosis).gaps
        let isShown = gaps.isEmpty && !outcome.services.isEmpty && fates.allSatisfy { $0.state != .unknown }
        let isBad = faults.contains { $0.rank < 2 || $0.severity == .critical }
        let services = outcome.services.sorted { ($0.value.state, $0.key) < ($1.value.state, $1.key) }
        return AnalysisReport.Ending(
            verdict: isBad ? .bad : isShown && faults.isEmpty && !hasUnexplainedError ? .good : .unknown,
            nodes: outcome.nodes.sorted { $0.key < $1.key }.map {
                state(diagnosis.wording.host($0), $1, node: $0.node)
            },
            services: services.map { state($0.visible, $1, node: nil) },
            versions: log.versionChanges(diagnosis.roster, diagnosis.wording).map(sentence)
                + featureSets(diagnosis.wording),
            errors: faults.contains { $0.candidates == [.unknown] }
                ? [] : ErrorDigest(log.events, diagnosis.roster, around: faults.first?.time).lines,
            missing: gaps,
            isRingSound: faults.isEmpty && isRingSound(diagnosis)
        )
    }

    private func isRingSound(_ diagnosis: Diagnosis) -> Bool {
        let members = diagnosis.roster.members
        let transits = diagnosis.transits
        let receivers = Set(transits.filter { $0.delays != nil }.compactMap { diagnosis.roster.vantages[$0.to] })
        let hasStalled = !rotations.stalls.isEmpty || rotations.delays.all.contains(where: \.endedByResend)
        let periods = Dictionary(grouping: places.periods.indices) { diagnosis.roster.vantages[$0] }
            .mapValues { $0.compactMap { places.periods[$0] } }
        let spans: [Int64] = members.map { host in
            let own = periods[host] ?? []
            return (own.map(\.last.time).max() ?? 0) - (own.map(\.first.time).min() ?? 0)
        }
        // A capture that covers less than half of the time does not show what its host received throughout.
        guard 2 * (spans.min() ?? 0) >= spans.max() ?? 0 else { return false }
        return members.count > 1 && receivers == members && rotations.ringSize == members.count
            && transits.allSatisfy { $0.lost == 0 } && membership.changes.all.isEmpty && !hasStalled
            && recording.lastCutToken == nil && diagnosis.outcome.nodes.values.allSatisfy { $0.state == .running }
    }

    private var hasUnexplainedError: Bool {
        let ends: [LogEvent.Kind] = [.stopping, .pacemaker(.started), .pacemaker(.stopping), .pacemaker(.stopped)]
        let changes = log.events.filter { $0.kind.isStart || ends.contains($0.kind) }.map(\.time)
        return log.events.contains { event in
            guard event.level == .error else { return false }
            guard let change = changes.from(event.time - Self.settling, by: \.self).first else { return true }
            return change > event.time + Self.settling
        }
    }

    private func state(_ name: String, _ fate: Fate, node: UInt32?) -> AnalysisReport.State {
        let source = fate.sighting?.source
        return AnalysisReport.State(
            name: name,
            node: node,
            state: "\(fate.state)",
            summary: fate.text,
            time: fate.sighting.map { utc($0.time) },
            localTime: fate.sighting.flatMap { local($0.time) },
            source: source?.text
        )
    }

    private func sentence(_ event: LogEvent, _ text: String) -> String {
        let time = AnalysisReport.clock(local(event.time) ?? utc(event.time), withDate: true)
        return AnalysisReport.words(time, text, "(\(Citation(event).text))")
    }

    private func featureSets(_ wording: Wording) -> [String] {
        let watch = fencing.controllers
        guard Set(watch.controllers.values.map(\.featureSet)).count > 1 else { return [] }
        return watch.controllers.sorted { $0.key < $1.key }.map {
            "\(wording.node($0)) has the feature set \($1.featureSet.visible)"
                + ($0 == watch.coordinator ? ", and is the DC" : "")
        }
    }
}
