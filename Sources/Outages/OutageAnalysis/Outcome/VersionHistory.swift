import ClusterLogs
import OutageCauses
import OutageLedger
import OutageViews
import Reporting

extension ClusterLog {
    /// The versions that changed, by the daemons' first lines and the logs of the package managers, in order of time.
    func versionChanges(_ roster: Roster, _ wording: Wording) -> [(event: LogEvent, text: String)] {
        var changes: [(event: LogEvent, text: String)] = []
        for (events, isInstalled) in [(events, false), (packages, true)] {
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
                changes.append((event, text))
            }
        }
        return changes.sorted { $0.event.time < $1.event.time }
    }
}

extension Incident {
    /// A change this long before a failed upgrade is shown with it.
    private static let versionRelevance = 24 * 3600 * Span.second

    /// Adds the recent changes on its hosts, or on all if it has none, if a new version can cause such a fault.
    mutating func addVersions(_ changes: [(event: LogEvent, text: String)], _ roster: Roster) {
        let upgradeFaults: Set<Cause> = [.configRejected, .versionLockout, .electionLoop, .agentMissing]
        guard upgradeFaults.isSuperset(of: candidates) || settings.contains(.version) else { return }
        let end = changes.from(time + ClockTime.slack, by: \.event.time).startIndex
        for (event, text) in changes[..<end].suffix(Self.listLimit) {
            let host = roster[event]
            guard time - event.time < Self.versionRelevance, hosts.isEmpty || hosts.contains(host) else { continue }
            let moment = Moment(time: event.time)
            add([Consequence(kind: .versionChanged, moment: moment, hosts: [host], text: text, line: Citation(event))])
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
