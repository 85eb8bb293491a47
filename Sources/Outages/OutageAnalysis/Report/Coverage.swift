import ClusterLogs
import OutageLedger
import OutageViews
import Reporting

/// What the input lacks for a good verdict. That no rule fired shows nothing about a node whose log is missing.
struct Coverage {
    /// The members that wrote no log.
    let unlogged: [Host]
    /// The logs to add, in words.
    private(set) var gaps: [String] = []

    init(_ analysis: CaptureAnalysis, _ diagnosis: Diagnosis) {
        let log = analysis.log
        let roster = diagnosis.roster
        let writers = Set(log.hosts.map { roster[$0] })
        let others = roster.members.union(diagnosis.outcome.nodes.keys).subtracting(writers)
        // A writer whose id is unknown is one of the numbered members.
        let areAllWriters = others.allSatisfy { !$0.isName } && others.count <= writers.count(where: \.isName)
        unlogged = areAllWriters ? [] : others.sorted()

        func names(_ hosts: [Host]) -> String { Phrase.list(hosts.map { roster.shortName(of: $0).visible }) }
        func require(_ lines: String, in has: (LogHost) -> Bool) {
            let lacking = log.hosts.filter { !has($0) }.map { roster[$0] }.sorted()
            if !lacking.isEmpty { gaps.append("\(lines) from \(names(lacking))") }
        }
        let listsMembers = log.events.contains { if case .members = $0.kind { true } else { false } }
        let knowsMembers = analysis.cluster != nil || writers.count > 1 && (listsMembers || diagnosis.wording.isOfCman)
        if log.hosts.isEmpty {
            gaps.append("the log of every node")
        } else if !unlogged.isEmpty, !writers.contains(where: \.isName) {
            gaps.append("the log of \(names(unlogged))")
        } else if !unlogged.isEmpty || writers.count == 1 && !knowsMembers {
            gaps.append("the log of every node other than \(names(writers.sorted()))")
        } else if !knowsMembers {
            gaps.append("corosync.conf (with --config)")
        }
        let isOfCman = diagnosis.wording.isOfCman
        require(isOfCman ? "cman's lines" : "corosync's lines", in: \.hasRingLines)
        // Proxmox VE has a manager of its own, whose lines no rule reads.
        if log.hosts.contains(where: \.hasManagerLines) || !log.hosts.contains(where: \.hasProxmoxLines) {
            require(isOfCman ? "rgmanager's lines" : "the lines of Pacemaker's controller", in: \.hasManagerLines)
        }
        let eventsOfHost = Dictionary(grouping: log.events, by: \.host)
        require("earlier lines") { !Self.beginsWithReturn(eventsOfHost[$0.name] ?? []) }
        if log.isUndated { gaps.append("the same lines with their times") }
    }

    /// Whether a node joins before the log has shown a start or a departure. It may have been away for any reason.
    private static func beginsWithReturn(_ events: [LogEvent]) -> Bool {
        for event in events {
            switch event.kind {
            case .started, .booted, .pacemaker(.started): return false
            case .membership(_, _, let joined, let left) where !(joined + left).isEmpty: return left.isEmpty
            case .pacemaker(.peer(_, let isMember)): return isMember
            default: continue
            }
        }
        return false
    }
}
