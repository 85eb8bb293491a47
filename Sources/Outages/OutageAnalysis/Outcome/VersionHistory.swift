import ClusterLogs
import Reporting

/// The versions that changed, by the daemons' first lines and the logs of the package managers.
struct VersionHistory {
    /// In order of time.
    private(set) var changes: [Consequence] = []

    /// A change this long before a fault is shown with it.
    private static let relevance = 24 * 3600 * Span.second

    init(_ log: ClusterLog, _ roster: Roster, _ wording: Wording) {
        for (events, isInstalled) in [(log.events, false), (log.packages, true)] {
            var known: [[String]: String] = [:]
            for event in events {
                guard let (name, new, stated) = event.kind.version else { continue }
                let previous = known.updateValue(new, forKey: [event.host, name])
                let old = stated ?? previous
                guard old != new, old != nil || isInstalled else { continue }
                let text =
                    "\(name) \(new.visible) was \(isInstalled ? "installed" : "started") "
                    + "on \(wording.host(roster[event]))"
                    + (old.map { ", in place of \($0.visible)" } ?? "")
                changes.append(
                    Consequence(
                        kind: .versionChanged,
                        moment: Moment(time: event.time),
                        hosts: [roster[event]],
                        text: text,
                        line: Citation(event)
                    )
                )
            }
        }
        changes.sort { $0.moment.time < $1.moment.time }
    }

    /// The recent changes on the hosts of a fault, or on all if it has none.
    func changes(before incident: Incident) -> [Consequence] {
        guard incident.finding.severity != .notice else { return [] }
        let end = changes.from(incident.time + Episode.slack, by: \.moment.time).startIndex
        return changes[..<end].suffix(Incident.listLimit).filter {
            incident.time - $0.moment.time < Self.relevance
                && (incident.hosts.isEmpty || incident.hosts.contains($0.hosts[0]))
        }
    }
}

extension LogEvent.Kind {
    fileprivate var version: (name: String, new: String, old: String?)? {
        switch self {
        case .started(let version?): ("corosync", version, nil)
        case .version(let name, let new, let old): (name, new, old)
        default: nil
        }
    }
}
