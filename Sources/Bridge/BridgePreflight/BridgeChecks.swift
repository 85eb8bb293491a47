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
        self.init(results: results + UpgradeSchedule(bridge: settings).findings)
    }
}
