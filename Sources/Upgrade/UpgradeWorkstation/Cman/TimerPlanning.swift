import CmanConversion
import CmanTools
import Configuration
import Reporting
import UpgradeDriver

/// The timers with which the old cluster really runs.
extension CmanPlanner {
    /// Not every cman_tool passes the timers of cluster.conf on, and a script may have changed them, so /proc wins.
    func readTimers() {
        guard first.generation == .kernel else { return }
        var byNode: [String: CmanTimerSettings] = [:]
        for name in plan.order {
            do throws(DriverFinding) {
                let shell = planner.site.shellAgent(on: name).shell
                let listing = try shell.read("its timers", [CmanHost.timerQuery]) { try $0[0].listing() }
                var own = conf.timers
                let invalid = CmanHost.read(timers: listing, into: &own)
                byNode[name] = own
                guard !invalid.isEmpty || own.isSelfDefeating else { continue }
                let fault =
                    invalid.isEmpty ? "a deadnode_timeout that is no longer than hello_timer" : Phrase.list(invalid)
                planner.fail("timers", "\(name) has \(fault)", remedy: "correct that in \(CmanHost.timerDirectory)")
            } catch {
                planner.findings.append(Finding(.critical, about: "timers", "\(name): \(error.text)"))
            }
        }
        // Without a bridge, only the tolerance matters, and the longest takes nothing away from any node.
        for own in byNode.values { timers.values.merge(own.values, uniquingKeysWith: max) }
        guard plan.method == .bridge else { return }
        planner.findings += Self.disagreements(among: byNode)
    }

    /// The proxies can follow only one set of timers.
    static func disagreements(among byNode: [String: CmanTimerSettings]) -> [Finding] {
        CmanTimerSettings.Name.allCases.compactMap { name in
            let groups = Dictionary(grouping: byNode.keys.sorted()) { byNode[$0]?.values[name] }
            guard groups.count > 1 else { return nil }
            let values = groups.map { "\($0.map(String.init) ?? "the default") on \(Phrase.shortList($1))" }.sorted()
            let remedy = "write one value to \(CmanHost.timerDirectory)/\(name.rawValue) on all nodes"
            return .fail("\(name.rawValue) is \(values.joined(separator: ", but "))", remedy: remedy, about: "timers")
        }
    }

    /// For the corosync.conf of `--converted`, whose conversion has not seen /proc.
    func checkTolerance(ofToken milliseconds: Int) {
        guard let seconds = timers.longTolerance, milliseconds < seconds * 1000 else { return }
        let summary =
            "an old node may be silent for \(seconds) s, but an upgraded one is fenced after \(milliseconds / 1000) s"
        let remedy = "to keep that tolerance, set token: \(seconds * 1000) in \(path(of: .corosyncConf))"
        planner.findings.append(.warn(summary, remedy: remedy, about: "timers"))
    }
}
