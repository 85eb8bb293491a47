import CmanTools
import DaemonQueries
import EngineKit
import FoundationEssentials
import LinuxRuntime
import Masking
import UpgradeDriver

/// Probes and validates the resources as Pacemaker would, but while it cannot react to the answers.
struct ResourceProbes {
    enum Method: Equatable {
        case agent(path: String)
        /// `crm_resource` cannot probe a unit in every version.
        case unit(String)
    }

    /// The driver waits ten minutes for a reply.
    private static let totalTimeout = Interval.seconds(450)
    /// Without this level, their validation does not even look for their programs.
    private static let deeplyValidated: Set = ["pgsql", "mysql"]

    private let system = NodeSystem()
    private let cib: CIBElement
    private let cibPath: String
    private let scriptPath: String
    private let resources: [ConfiguredResource]
    private let boot: BootStart
    private let deadline = MonotonicClock.now() + totalTimeout

    /// `directory` gets the CIB as it applies to `node`.
    private init(cib text: String, on node: String, in directory: String) throws {
        let original = try CIBElement(text)
        cib = NodeRules(for: node, in: original).applied(to: original)
        cibPath = "\(directory)/cib.xml"
        scriptPath = "\(directory)/probe.sh"
        resources = ConfiguredResource.all(in: original, on: node)
        boot = BootStart(system: system, sharedGroups: Set(resources.compactMap(\.volumeGroup)))
        try SmallFile.replace(cibPath, with: Array((cib == original ? text : cib.text).utf8))
    }

    /// Every resource that Pacemaker would probe on `node`, and every alert whose script is missing there.
    static func run(cib text: String, on node: String) throws -> [String: ProbeResult] {
        let directory = try NodeFiles.privateDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let probes = try ResourceProbes(cib: text, on: node, in: directory)
        let methods = methods(in: probes.cib, on: node)
        var results: [String: ProbeResult] = [:]
        for resource in probes.resources {
            guard let method = methods[resource.id] else { continue }
            var result = try probes.probe(resource, method)
            if case .agent = method { probes.validate(resource, deeply: false, into: &result) }
            result.bootStarts = probes.boot.causes(for: resource)
            result.failedTools = probes.system.takeFailures()
            results[resource.id] = result
        }
        return results.merging(missingScripts(in: probes.cib)) { resource, _ in resource }
    }

    /// By alert. The check `agents` demands only those scripts that the node had before.
    static func missingScripts(in cib: CIBElement) -> [String: ProbeResult] {
        let alerts = cib.descendants("alert").filter { !FilePaths.isExecutable($0["path"] ?? "") }
        let missing = ProbeResult(monitor: nil, validation: nil, isInstalled: false)
        return Dictionary(alerts.map { ($0["id"] ?? "", missing) }) { first, _ in first }
    }

    /// `contents` are the files that came with the request.
    static func run(_ request: GroupProbe, on node: String, contents: [String: [UInt8]]) throws -> [String: ProbeResult]
    {
        let text = try request.source.cib(among: contents)
        let directory = try NodeFiles.privateDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let probes = try ResourceProbes(cib: text, on: node, in: directory)
        let results = try request.groups.flatMap { try probes.results(of: $0, depth: request.depth) }
        return Dictionary(results) { first, _ in first }
    }

    private func results(of request: GroupProbe.Group, depth: GroupProbe.Depth) throws -> [(String, ProbeResult)] {
        guard var group = cib.first(where: { $0.name == "group" && $0["id"] == request.id }) else { return [] }
        group.children += cib.descendants("template")
        let methods = Self.methods(in: group, on: "")
        let members = resources.filter { methods[$0.id] != nil }
        let storage = AbsentStorage(of: resources, on: system)
        let fitness = ResourceFitness(
            system: system,
            storage: storage,
            facts: request.facts ?? ServiceFacts(),
            members: members
        )
        return try members.compactMap { resource in
            guard let method = methods[resource.id] else { return nil }
            let script = Self.script(of: resource, method)
            let stopped = request.stoppedStatus(of: script ?? resource["file"])
            var result = try script.map { try probe(script: $0, stopped: stopped) } ?? probe(resource, method)
            if result.monitor == ProbeResult.notRunning, resource["rgmanager_type"] != nil {
                try lookBehindWrapper(of: resource, hasRun: depth == .state, stopped: stopped, into: &result)
            }
            if depth >= .boot { result.bootStarts = boot.causes(for: resource) }
            result.failedTools = system.takeFailures()
            guard depth >= .fitness else { return (resource.id, result) }
            // A script or a unit has nothing to validate.
            result.validation = ProbeResult.success
            if resource.standard == "ocf" {
                validate(resource, deeply: Self.deeplyValidated.contains(resource.type), into: &result)
            }
            result.lacksOnlyStorage = result.reason.map(storage.isMentioned)
            result.mismatches = fitness.mismatches(of: resource)
            if let more = system.takeFailures() { result.failedTools = (result.failedTools ?? []) + more }
            return (resource.id, result)
        }
    }

    static func script(of resource: ConfiguredResource, _ method: Method) -> String? {
        switch method {
        case .agent(let path): resource.standard == "lsb" ? path : nil
        // Like Pacemaker, this prefers the script, and systemd does not know whether that has been started.
        case .unit(let name):
            resource.standard == "service" && FilePaths.isExecutable("/etc/init.d/\(name)")
                ? "/etc/init.d/\(name)" : nil
        }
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

    /// `stopped` is the exit status that the script has on an idle old node.
    private func probe(script path: String, stopped: Int32?) throws -> ProbeResult {
        // A script that fails exits with 1 or 2 too.
        let lsbStopped: Int32 = 3
        var answer = system.run(["env", path, "status"], true)
        if let stopped, answer?.status == stopped,
            try ask(ShellProbe(ofResource: ["rgmanager_type": "script", "file": path])?.taking(stopped)) == .no
        {
            answer?.status = lsbStopped
        }
        let monitor = answer.map { $0.status == lsbStopped ? ProbeResult.notRunning : min(abs($0.status), 1) }
        var result = ProbeResult(monitor: monitor, validation: nil, isInstalled: FilePaths.isExecutable(path))
        if let answer, answer.status != 0, answer.status != lsbStopped {
            result.reason = Self.failure(of: "\(path) status", answer)
        }
        return result
    }

    /// The wrapper's monitor knows only what Pacemaker has started, so this asks as on an old node.
    private func lookBehindWrapper(
        of resource: ConfiguredResource,
        hasRun: Bool,
        stopped: Int32?,
        into result: inout ProbeResult
    ) throws {
        // A script that is missing has started nothing, and the validation names it.
        if !hasRun, resource["rgmanager_type"] == "script", let file = resource["file"],
            system.paths(String(file.prefix { $0 != " " })).isEmpty
        {
            return
        }
        switch try ask(ShellProbe(ofResource: resource.parameters)?.taking(stopped)) {
        case .no: break
        case .yes: if !isKeptActive(resource) { result.monitor = ProbeResult.success }
        case .unknown(let cause): result.doubt = Secrets.masked(cause)
        }
    }

    /// Without a probe, there is nothing to find.
    private func ask(_ probe: ShellProbe?) throws -> ProbeAnswer {
        guard let command = probe?.command(text: "a probe") else { return .no }
        // In a file, because the parameters may have passwords.
        let script = "\(NodeScript.library(of: command.libraries))\n\(command.script)\n"
        try SmallFile.replace(scriptPath, with: Array(script.utf8))
        let answer = system.run(["sh", scriptPath], false).map {
            ShellAnswer(status: $0.status, output: $0.output.utf8.dropLast())
        }
        return answer?.verdict ?? .absent
    }

    /// Whether Pacemaker runs the same share, script or program here for another service.
    private func isKeptActive(_ resource: ConfiguredResource) -> Bool {
        func subject(_ wrapped: ConfiguredResource) -> String? {
            (wrapped["mountpoint"] ?? wrapped["file"]).map(system.resolving) ?? wrapped["name"]
        }
        return resources.contains { other in
            other.id != resource.id && other["rgmanager_type"] == resource["rgmanager_type"]
                && subject(other) != nil && subject(other) == subject(resource)
                && ask(other, "--force-check")?.status == ProbeResult.success
        }
    }

    private static func failure(of command: String, _ answer: (status: Int32, output: String)) -> String {
        let words = Secrets.masked(ShellAnswer(status: answer.status, output: answer.output).lastLines)
        return "`\(command)` exits with \(answer.status)\(words.isEmpty ? "" : ": \(words)")"
    }

    private func probe(_ resource: ConfiguredResource, _ method: Method) throws -> ProbeResult {
        guard MonotonicClock.now() < deadline else {
            throw DriverFinding(.stepFailed, "the time for the probes ran out at \(resource.id)")
        }
        switch method {
        case .agent(let path):
            guard ClusterTool.path(of: "crm_resource") != nil else {
                throw DriverFinding(.stepFailed, "\(MissingProgram.cause("crm_resource")): install it")
            }
            let answer = ask(resource, "--force-check")
            let isInstalled = ![nil, ProbeResult.notInstalled].contains(answer?.status) || FilePaths.isExecutable(path)
            var result = ProbeResult(monitor: answer?.status, validation: nil, isInstalled: isInstalled)
            if answer?.status != ProbeResult.notRunning { result.reason = answer?.reason }
            return result
        case .unit(let name):
            let state = try? Tool.run("systemctl", ["show", "--property=LoadState,ActiveState,SourcePath", "--", name])
            return Self.result(ofUnit: state ?? "")
        }
    }

    private func validate(_ resource: ConfiguredResource, deeply: Bool, into result: inout ProbeResult) {
        let answer = ask(resource, "--validate", variables: deeply ? ["OCF_CHECK_LEVEL=10"] : [])
        result.validation = answer?.status
        if answer?.status != ProbeResult.success { result.reason = answer?.reason ?? result.reason }
    }

    private func ask(_ resource: ConfiguredResource, _ action: String, variables: [String] = []) -> (
        status: Int32?, reason: String?
    )? {
        // PAF refuses to answer without this attribute, which only the scheduler derives.
        let implied = resource.type == "pgsqlms" ? ["OCF_RESKEY_CRM_meta_master_max=1"] : []
        let tool = ClusterTool.path(of: "crm_resource") ?? "crm_resource"
        let command =
            ["env", "CIB_file=\(cibPath)"] + implied + variables + [tool, "--resource=\(resource.id)", action]
        guard let answer = system.run(command, true) else { return nil }
        if let reason = AgentMessages.exitReason(in: answer.output) { return (answer.status, Secrets.masked(reason)) }
        // Each version prints "Operation ... returned" once it has run the agent.
        if answer.output.contains(" returned") { return (answer.status, nil) }
        return (nil, Self.failure(of: "crm_resource \(action)", answer))
    }

    /// From the output of `systemctl show`.
    static func result(ofUnit text: String) -> ProbeResult {
        guard let load = NodeFiles.variable("LoadState", in: text),
            let state = NodeFiles.variable("ActiveState", in: text)
        else { return ProbeResult(monitor: nil, validation: nil) }
        // Pacemaker runs an init script itself, so the unit that systemd has generated from it knows nothing.
        if let script = NodeFiles.variable("SourcePath", in: text), script.contains("/init.d/"),
            !FilePaths.isExecutable(script)
        {
            var result = ProbeResult(monitor: nil, validation: nil, isInstalled: false)
            result.reason = "\(script) cannot be run"
            return result
        }
        let stopped = load == "loaded" ? ProbeResult.notRunning : ProbeResult.notInstalled
        return ProbeResult(
            monitor: ["inactive", "failed"].contains(state) ? stopped : ProbeResult.success,
            validation: nil,
            isInstalled: load != "not-found"
        )
    }
}

extension GroupProbe.Group {
    /// RHEL's /etc/rc.d/init.d is the new system's /etc/init.d.
    fileprivate func stoppedStatus(of file: String?) -> Int32? {
        file.flatMap {
            stoppedStatuses?[$0] ?? stoppedStatuses?[$0.replacing("/etc/init.d/", with: "/etc/rc.d/init.d/")]
        }
    }
}

extension GroupProbe.Source {
    /// `contents` are the files that came with the request.
    func cib(among contents: [String: [UInt8]]) throws -> String {
        switch self {
        case .live: try CIBTools.query()
        case .text(let text): text
        case .planned(let file): String(decoding: contents[file.name] ?? [], as: UTF8.self)
        }
    }
}
