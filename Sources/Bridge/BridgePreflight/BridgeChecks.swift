import BridgeConfiguration
import Configuration
import PreflightKit
import Reporting
import UpgradeModel

extension UpgradeReport {
    /// Checks the files of a bridge. Their consistency was already verified when they were read.
    public init(bridge settings: BridgeSettings) {
        var results: [Finding] = [
            .ok("\(settings.nodes.count) in both files, with the same ids, and an address on each side", about: "nodes")
        ]
        let cautions =
            UpgradeCautions.all(settings.clusterConf, settings.corosyncConf) + [UpgradeCautions.viewSize(of: settings)]
        let reported = Set(cautions.map(UpgradeCautions.warning))
        results +=
            cautions
            + settings.warnings.filter { !reported.contains($0) }.map {
                Finding(.warning, about: "files", at: $0.place, $0.message)
            }
        if let caution = UpgradeCautions.pathDiscovery(in: settings.corosyncConf) { results.append(caution) }
        results += [settings.lowQuorum, settings.threatToCheckpoints, settings.missingFencing].compactMap(\.self)
        self.init(results: results + FencePlan(settings).findings + UpgradeSchedule(bridge: settings).findings)
    }

    /// The names of the nodes in the order of their upgrade.
    package static func order(of settings: BridgeSettings, first: String?) -> [String] {
        let schedule = UpgradeSchedule(bridge: settings)
        let names =
            [first].compactMap(\.self) + schedule.steps.map { schedule.nodes[$0.node].name }
            + settings.nodes.map(\.name)
        var seen: Set<String> = []
        return names.filter { seen.insert($0).inserted }
    }

    /// Checks `cib` against the files. Nodes whose Pacemaker is online in it count as upgraded. If there are none, the
    /// CIB is meant for the node named `first`, or else the first of the schedule.
    package mutating func addServices(of settings: BridgeSettings, cib: BridgedCIB?, first: String? = nil) {
        let services = settings.clusterConf.services
        guard let cib else {
            let names = services.all.isEmpty ? "no service" : Phrase.shortList(services.all.map(\.name))
            let summary = "not checked against Pacemaker; rgmanager has \(names)"
            // The bridge starts before Pacemaker does, and does not depend on it.
            goal = "the start of the bridge"
            let finding = Finding(.notice, about: "services", summary, remedy: "pass Pacemaker's CIB with --cib")
            return results.append(finding.omitting(.leftOut("Pacemaker's CIB")))
        }
        var upgraded = settings.nodes.filter { cib.isOnline($0.id) }
        if upgraded.isEmpty {
            let schedule = UpgradeSchedule(bridge: settings)
            let name = first ?? schedule.steps.first.map { schedule.nodes[$0.node].name } ?? ""
            upgraded = settings.nodes.filter { $0.name == name }
            let remedy = first == nil ? "name another node with --first" : nil
            let summary = "the CIB is checked for \(name) as the only upgraded node"
            results.append(.note(nil, summary, remedy: remedy).about("services"))
        }
        func exclusion(_ node: BridgeSettings.Node) -> PacemakerExclusion {
            PacemakerExclusion(id: node.id, name: settings.ringName(of: node))
        }
        let legacy = settings.nodes.filter { !upgraded.contains($0) }.map(exclusion)
        results += ServiceChecks(cib, services: services, legacy: legacy, upgraded: upgraded.map(exclusion)).findings
    }
}
