import CmanConversion
import CmanTools
import Reporting
import UpgradeDriver

/// rgmanager only tells 0 from any other exit status, so many a script says "stopped" with 1 or 2.
extension CmanPlanner {
    /// Pacemaker takes these for stopped too (lib/services/services_lsb.c:315 in 2.1.9).
    private static let unusualStatuses: [Int32] = [1, 2]

    func learnStoppedStatuses() {
        let legacy = Dictionary(document.services.map { ($0.name, $0) }) { first, _ in first }
        let files = legacy.mapValues(\.scriptFiles)
        // What one service shows holds for all that have the script.
        var statuses: [String: Int32] = [:]
        for service in cman.services {
            for (label, file) in files[service.name] ?? [:] where statuses[file] == nil {
                let owners = files.filter { $0.value.values.contains(file) }.keys.compactMap(owner)
                guard let probe = service.probes[label], !owners.isEmpty else { continue }
                statuses[file] = status(of: probe, runningOn: owners, among: service.nodes)
            }
        }
        for (file, status) in statuses.sorted(by: <) {
            planner.findings.append(.ok("`\(file) status` exits with \(status) where it is stopped", about: "services"))
        }
        for (index, handover) in cman.handovers.enumerated() {
            for (position, service) in handover.services.enumerated() {
                let own = statuses.filter { files[service.name]?.values.contains($0.key) == true }
                guard !own.isEmpty, let source = legacy[service.name] else { continue }
                cman.handovers[index].services[position].stoppedStatuses = own
                cman.handovers[index].services[position].probes = source.probes(
                    besides: hostStorage,
                    stoppedStatuses: own
                )
            }
        }
    }

    /// A script that cannot tell, or is broken, does not say "running" on its owners and the same on all other nodes.
    private func status(of probe: ShellProbe, runningOn owners: [String], among nodes: [String]) -> Int32? {
        func allSay(_ answer: ProbeAnswer, to probe: ShellProbe, on nodes: [String]) -> Bool {
            planner.site.ask(.probeByShell(["script": probe]), on: nodes, for: \.asAnswers).allSatisfy {
                (try? $0.result.get())?["script"] == answer
            }
        }
        let idle = nodes.filter { !owners.contains($0) }
        guard !idle.isEmpty, !allSay(.no, to: probe, on: idle), allSay(.yes, to: probe, on: Array(Set(owners))) else {
            return nil
        }
        return Self.unusualStatuses.first { allSay(.no, to: probe.taking($0), on: idle) }
    }
}
