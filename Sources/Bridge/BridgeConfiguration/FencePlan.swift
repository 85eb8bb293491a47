import Configuration
import EngineKit
import LinuxRuntime
import Reporting

/// The programs that fence each node from this host, and what is wrong with them.
package struct FencePlan: Sendable {
    package enum Call: Sendable, Hashable {
        /// `input` holds passwords, and must reach nothing but the agent's standard input.
        case agent(path: String, device: String, input: String)
        case hook(path: String)
    }

    /// Each node's methods, by its id, in the order in which they are tried. All calls of a method must succeed.
    package private(set) var methods: [UInt32: [[Call]]] = [:]
    /// A critical finding means that a node cannot be fenced as configured.
    package private(set) var findings: [Finding] = []

    /// These agents need a cluster node's own daemons or storage registrations.
    package static let nodeAgents: Set = ["fence_manual", "fence_scsi", "fence_mpath", "fence_pcmk"]
    /// The actions that cut a node off. An agent's default is one of them.
    private static let fencingActions: Set = ["off", "reboot", "disable"]
    /// This much fits into any pipe, so writing it never blocks.
    private static let inputLimit = 4096

    package init(_ settings: BridgeSettings, isExecutable: (String) -> Bool = FilePaths.isExecutable) {
        let place = settings.fencing.place
        switch settings.fencing.method {
        case .manual where settings.missingFencing != nil: break
        case .manual:
            let remedy = "if such a node fails, power it off and confirm that"
            findings = [.note(place, FencingSettings.limitOfManual, remedy: remedy)]
        case .hook(let path) where !isExecutable(path):
            findings = [.fail(place, "fencing.hook: \(path) cannot be run", remedy: "give the path of an executable")]
        case .hook(let path):
            for node in settings.nodes { methods[node.id] = [[.hook(path: path)]] }
        case .agents(let directory):
            let users = Self.usersOfTargets(settings.clusterConf.fencing)
            for node in settings.nodes { addAgents(of: node, settings, users, directory, isExecutable) }
        }
        if let delay = settings.fencing.delay, delay < settings.fencingDelay {
            let summary = "fencing.delay has no effect, because the timers require \(settings.fencingDelay)"
            findings.append(.warn(place, summary, remedy: "remove it, or raise it"))
        }
        if methods.count == settings.nodes.count {
            findings.append(.ok("the bridge has a fence method for each node; the devices were not contacted"))
        }
        findings = findings.map { $0.about("bridge fencing") }
    }

    private mutating func addAgents(
        of node: BridgeSettings.Node,
        _ settings: BridgeSettings,
        _ users: [Target: Set<String>],
        _ directory: String,
        _ isExecutable: (String) -> Bool
    ) {
        let conf = settings.clusterConf
        for method in conf.fencing.methods[node.name] ?? [] {
            do throws(ConfigurationError) {
                let calls = try Self.calls(of: method, node: node.name, conf.fencing, directory, isExecutable)
                for call in method.calls {
                    let nodes = Self.target(of: call, conf.fencing).flatMap { users[$0] } ?? []
                    guard let other = nodes.subtracting([node.name]).min() else { continue }
                    throw ConfigurationError(
                        call.place,
                        "the device \(call.device) would fence the same host as for \(other)",
                        remedy: "give each node its own device or port"
                    )
                }
                methods[node.id, default: []].append(calls)
                findings += Self.remarks(on: method, conf.fencing, settings).filter { !findings.contains($0) }
            } catch {
                let summary = "the bridge skips fence method \(method.name) of \(node.name): \(error.problem)"
                findings.append(.warn(error.place, summary, remedy: error.remedy))
            }
        }
        guard methods[node.id] == nil else { return }
        findings.append(
            .fail(
                conf.nodes.first { $0.name == node.name }?.place,
                "\(node.name) has no fence method that the bridge can use",
                remedy: "add one, or set fencing.method to hook or manual"
            )
        )
    }

    private static func remarks(
        on method: ClusterConfFencing.Method,
        _ fencing: ClusterConfFencing,
        _ settings: BridgeSettings
    ) -> [Finding] {
        method.calls.flatMap { call -> [Finding] in
            guard let device = fencing.device(of: call) else { return [] }
            let translated = FenceParameters(call, of: device)
            var remarks = translated.notes.compactMap { note -> Finding? in
                guard case .unknown(let key) = note else { return nil }
                return .warn(
                    device.place,
                    "\(translated.agent) does not know \(key), so it is left out",
                    remedy: "check its name"
                )
            }
            if let seconds = translated.timeLimit, Interval.seconds(Int64(seconds)) > settings.fencing.timeout {
                let summary = "the device \(device.name) may take \(seconds) s, which is more than fencing.timeout"
                remarks.append(.warn(device.place, summary, remedy: "raise that"))
            }
            return remarks
        }
    }

    /// The agent and parameters that select a host.
    private typealias Target = [String: String]

    /// Nil if the agent may select the host by the node's name.
    private static func target(of call: ClusterConfFencing.Call, _ fencing: ClusterConfFencing) -> Target? {
        guard let device = fencing.device(of: call), let agent = device.agent else { return nil }
        let translated = FenceParameters(call, of: device)
        var target = translated.values
        target["delay"] = nil
        target["agent"] = agent
        target["port"] = translated.plug
        target["nodename"] = translated.nodeName
        return translated.namesTarget ? target : nil
    }

    private static func usersOfTargets(_ fencing: ClusterConfFencing) -> [Target: Set<String>] {
        var users: [Target: Set<String>] = [:]
        for (node, methods) in fencing.methods {
            for target in methods.flatMap(\.calls).compactMap({ target(of: $0, fencing) }) {
                users[target, default: []].insert(node)
            }
        }
        return users
    }

    private static func calls(
        of method: ClusterConfFencing.Method,
        node: String,
        _ fencing: ClusterConfFencing,
        _ directory: String,
        _ isExecutable: (String) -> Bool
    ) throws(ConfigurationError) -> [Call] {
        var calls: [Call] = []
        var fences = false
        for call in method.calls {
            guard let device = fencing.device(of: call), let agent = device.agent else {
                throw ConfigurationError(
                    call.place,
                    "there is no fence device \(call.device) with an agent",
                    remedy: "define it under <fencedevices>"
                )
            }
            guard !nodeAgents.contains(String(agent.split(separator: "/").last ?? "")) else {
                throw ConfigurationError(
                    device.place,
                    "\(agent) works only on a cluster node",
                    remedy: "use a power switch or a management controller"
                )
            }
            let translated = FenceParameters(call, of: device)
            let program = agent.prefix(agent.count - (agent.split(separator: "/").last?.count ?? 0)) + translated.agent
            let path = FilePaths.resolve(String(program), from: directory)
            guard isExecutable(path) else {
                throw ConfigurationError(
                    device.place,
                    "\(path) is not installed on this host",
                    remedy: "install the fence agent, or set fencing.agentDirectory"
                )
            }
            let parameters = translated.input(for: node)
            if parameters["action"].map({ fencingActions.contains($0.lowercased()) }) ?? true { fences = true }
            calls.append(.agent(path: path, device: device.name, input: try input(parameters, at: call.place)))
        }
        guard fences else {
            throw ConfigurationError(
                method.place,
                "none of its devices turns the node off",
                remedy: "add a device whose action is off or reboot"
            )
        }
        return calls
    }

    private static func input(_ parameters: [String: String], at place: ConfigurationPlace)
        throws(ConfigurationError) -> String
    {
        let sorted = parameters.sorted { $0.key < $1.key }
        if let broken = sorted.first(where: { $0.value.contains(where: \.isNewline) }) {
            throw ConfigurationError(place, "\(broken.key) contains a line break", remedy: "remove the line break")
        }
        let input = sorted.map { "\($0.key)=\($0.value)\n" }.joined()
        guard input.utf8.count <= inputLimit else {
            throw ConfigurationError(place, "the attributes exceed \(inputLimit) bytes", remedy: "shorten them")
        }
        return input
    }
}
