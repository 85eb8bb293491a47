import UpgradeDriver

extension SystemService {
    private static let requirementKeys: [Substring] = ["Requires", "BindsTo", "PartOf"]
    private static let keys = ["Id", "LoadState", "SubState", "UnitFileState", "Type", "TriggeredBy"] + requirementKeys

    /// The services `names`, or else all that systemd has loaded. It answers for an alias under the real name.
    static func read(_ names: [String]?) throws -> [SystemService] {
        let options = ["show", "--all", "--property=\(keys.joined(separator: ","))", "--"]
        let text = try Tool.run("systemctl", options + (names ?? ["*.service"]), isParsed: true, seconds: 20)
        let services = list(properties: text)
        guard services.count == names?.count ?? max(services.count, 1) else {
            throw Tool.unreadable("systemctl show")
        }
        return services
    }

    /// From the output of `systemctl show`.
    public static func list(properties text: String) -> [SystemService] {
        text.split(separator: "\n\n").compactMap { block in
            var values: [Substring: Substring] = [:]
            for line in block.split(separator: "\n") {
                let parts = line.split(separator: "=", maxSplits: 1)
                if parts.count == 2 { values[parts[0]] = parts[1] }
            }
            guard let name = values["Id"], let subState = values["SubState"] else { return nil }
            let state: State =
                switch subState {
                case "running", "reload": .running
                case "failed", "auto-restart", "auto-restart-queued": .failed
                default: values["LoadState"] == "loaded" ? .stopped : .missing
                }
            var service = SystemService(String(name), state)
            service.isEnabled = values["UnitFileState"]?.hasPrefix("enabled") == true
            service.startsOnDemand = values["TriggeredBy"] != nil || values["Type"] == "dbus"
            service.requirements = requirementKeys.flatMap { values[$0]?.split(separator: " ") ?? [] }.map(String.init)
            return service
        }
    }
}
