import DaemonQueries
import EngineKit
import FoundationEssentials
import LinuxRuntime
import UpgradeDriver

/// Probes and validates the resources as Pacemaker would, but while it cannot react to the answers.
struct ResourceProbes {
    enum Method: Equatable {
        case agent(path: String)
        /// `crm_resource` cannot probe a unit in every version.
        case unit(String)
    }

    private static let actionTimeout = Interval.seconds(60)
    /// The driver waits ten minutes for a reply.
    private static let totalTimeout = Interval.seconds(450)

    private let cibPath: String

    static func run(cib text: String, on node: String) throws -> [String: ProbeResult] {
        let directory = try NodeFiles.privateDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let probes = ResourceProbes(cibPath: "\(directory)/cib.xml")
        try SmallFile.replace(probes.cibPath, with: Array(text.utf8))
        let deadline = MonotonicClock.now() + totalTimeout
        var results: [String: ProbeResult] = [:]
        for (resource, method) in methods(in: try CIBElement(text), on: node).sorted(by: { $0.key < $1.key }) {
            guard MonotonicClock.now() < deadline else {
                throw Obstacle(.stepFailed, "the time for the probes ran out at \(resource)")
            }
            results[resource] = probes.result(of: resource, method)
        }
        return results
    }

    /// The members of a group in the live CIB. A script or a unit has nothing to validate.
    static func run(group id: String) throws -> [String: ProbeResult] {
        let text = try CIBTools.query()
        let cib = try CIBElement(text)
        guard var group = cib.first(where: { $0.name == "group" && $0["id"] == id }) else { return [:] }
        group.children += cib.descendants("template")
        let directory = try NodeFiles.privateDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let probes = ResourceProbes(cibPath: "\(directory)/cib.xml")
        try SmallFile.replace(probes.cibPath, with: Array(text.utf8))
        var results: [String: ProbeResult] = [:]
        for (resource, method) in methods(in: group, on: "") {
            let standard = group.children.first { $0["id"] == resource }?["class"]
            switch method {
            case .agent(let path) where standard == "lsb": results[resource] = probes.result(ofScript: path)
            case .agent: results[resource] = probes.result(of: resource, method)
            // Like Pacemaker, this prefers the script, and systemd does not know whether that has been started.
            case .unit(let name) where standard == "service" && FilePaths.isExecutable("/etc/init.d/\(name)"):
                results[resource] = probes.result(ofScript: "/etc/init.d/\(name)")
            case .unit:
                results[resource] = probes.result(of: resource, method)
                results[resource]?.validation = ProbeResult.success
            }
        }
        return results
    }

    private func result(ofScript path: String) -> ProbeResult {
        let lsbStopped: ClosedRange<Int32> = 1...3
        let monitor = status(of: [path, "status"]).map {
            lsbStopped.contains($0) ? ProbeResult.notRunning : min($0, 1)
        }
        return ProbeResult(monitor: monitor, validation: ProbeResult.success, isInstalled: FilePaths.isExecutable(path))
    }

    /// Pacemaker's history shows which resources `resource-discovery` lets it probe on `node`. Without a history, that
    /// is unknown for any resource if the option is in use.
    static func methods(in cib: CIBElement, on node: String) -> [String: Method] {
        let history = cib.first { $0.name == "node_state" && $0["uname"] == node }?.descendants("lrm_resource") ?? []
        let probed = Set(history.compactMap { $0["id"]?.prefix { $0 != ":" } })
        let isRestricted = cib.descendants("rsc_location").contains { $0["resource-discovery"] ?? "always" != "always" }
        let contained = Set(cib.descendants("bundle").flatMap { $0.descendants("primitive") }.compactMap { $0["id"] })
        let templates = Dictionary(grouping: cib.descendants("template")) { $0["id"] }
        var methods: [String: Method] = [:]
        for primitive in cib.descendants("primitive") {
            let agent = templates[primitive["template"]]?.first ?? primitive
            guard let id = primitive["id"], let type = agent["type"], !contained.contains(id),
                !isRestricted || probed.contains(id[...])
            else { continue }
            switch agent["class"] {
            case "ocf" where type != "remote":
                methods[id] = .agent(path: "/usr/lib/ocf/resource.d/\(agent["provider"] ?? "")/\(type)")
            case "lsb": methods[id] = .agent(path: type.hasPrefix("/") ? type : "/etc/init.d/\(type)")
            case "systemd", "service": methods[id] = .unit(type)
            default: break
            }
        }
        return methods
    }

    private func result(of resource: String, _ method: Method) -> ProbeResult {
        switch method {
        case .agent(let path):
            // PAF refuses to answer without this attribute, which only the scheduler derives.
            let implied = path.hasSuffix("/pgsqlms") ? ["OCF_RESKEY_CRM_meta_master_max=1"] : []
            let tool = ClusterTool.path(of: "crm_resource") ?? "crm_resource"
            let command = implied + ["CIB_file=\(cibPath)", tool, "--resource=\(resource)"]
            let monitor = status(of: command + ["--force-check"])
            return ProbeResult(
                monitor: monitor,
                validation: status(of: command + ["--validate"]),
                isInstalled: monitor != ProbeResult.notInstalled || FilePaths.isExecutable(path)
            )
        case .unit(let name):
            let state = try? Tool.run("systemctl", ["show", "--property=LoadState,ActiveState", "--", name])
            return Self.result(ofUnit: state ?? "")
        }
    }

    /// From the output of `systemctl show`.
    static func result(ofUnit text: String) -> ProbeResult {
        guard let load = NodeFiles.variable("LoadState", in: text),
            let state = NodeFiles.variable("ActiveState", in: text)
        else { return ProbeResult(monitor: nil, validation: nil) }
        let stopped = load == "loaded" ? ProbeResult.notRunning : ProbeResult.notInstalled
        return ProbeResult(
            monitor: ["inactive", "failed"].contains(state) ? stopped : ProbeResult.success,
            validation: nil,
            isInstalled: load != "not-found"
        )
    }

    private func status(of arguments: [String]) -> Int32? {
        try? ClusterTool.run("env", arguments, withErrors: true, until: MonotonicClock.now() + Self.actionTimeout)
            .status
    }
}
