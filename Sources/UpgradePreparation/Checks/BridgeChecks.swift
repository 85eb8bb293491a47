import Configuration

extension UpgradeReport {
    /// What the files of a bridge say against an upgrade. That they go together was seen to when they were read.
    public init(bridge settings: BridgeSettings) {
        results = [.ok("\(settings.nodes.count) in both files, with the same ids, and an address on each side", about: "nodes")]
        let cautions = UpgradeCaution.all(settings.clusterConf, settings.corosyncConf)
        results += cautions.map {
            CheckResult(verdict: $0.isGrave ? .fail : .warn, subject: $0.subject, place: $0.place, finding: $0.finding, remedy: $0.remedy)
        }
        let told = Set(cautions.map(\.warning))
        results += settings.warnings.filter { !told.contains($0) }.map {
            CheckResult(verdict: .warn, subject: "files", place: $0.place, finding: $0.message, remedy: nil)
        }
    }
}
