import DaemonQueries
import EngineKit
import LinuxRuntime
import Masking
import UpgradeDriver

/// Asks one device about the plugs of nodes. Nothing is switched. The cited files are those of Pacemaker 2.1.5.
struct FenceDevice {
    enum Verdict: Equatable {
        case reached
        /// It has passed all that can be asked, which does not include the plug.
        case unproven
        case notCovered
        case fails(String)
        /// The fencing would succeed, and leave the node running.
        case wrongPlug(String)

        var fault: String? {
            switch self {
            case .fails(let text), .wrongPlug(let text): text
            case .reached, .unproven, .notCovered: nil
            }
        }
    }

    struct Target {
        var name: String
        var id: String?
        /// Whether this node's corosync runs, and knows it.
        var isInRing: Bool
    }

    private struct Fault: Error { var text: String }

    /// Runs the plugins of cluster-glue (lib/fencing/st_client.c:307).
    private static let glueAgent = "/usr/sbin/fence_legacy"
    private static let harmlessActions: Set = ["status", "monitor", "list", "list-status", "metadata", "validate-all"]
    /// The exit status of `status` for a plug that is off.
    private static let off: Int32 = 2
    /// A device that takes longer to fail is not asked about further plugs.
    private static let slowFailure = Interval.seconds(10)
    private static let longestQuote = 200

    private let resource: ConfiguredResource
    private let host: FenceHost
    private let agent: String
    private var input: [String: String] = [:]
    private var secrets: [String] = []
    private var actions: Set<String> = []
    private var parameters: Set<String> = []
    /// By input.
    private var answers: [[String]: FenceHost.Answer] = [:]

    private var isGlue: Bool { agent == Self.glueAgent }

    /// By the name of the target.
    static func verdicts(of resource: ConfiguredResource, on targets: [Target], host: FenceHost) -> [String: Verdict] {
        let path = "/usr/sbin/\(resource.type)"
        let isNative = !resource.type.contains("/") && (resource.type.hasPrefix("fence_") || host.isInstalled(path))
        var device = FenceDevice(resource, host: host, agent: isNative ? path : glueAgent)
        var lastingFault: Verdict?
        do { try device.prepare() } catch { lastingFault = .fails(error.text) }
        var verdicts: [String: Verdict] = [:]
        for target in targets {
            verdicts[target.name] = lastingFault
            guard lastingFault == nil else { continue }
            let start = MonotonicClock.now()
            do { verdicts[target.name] = try device.verdict(on: target) } catch {
                verdicts[target.name] = .fails(error.text)
                if MonotonicClock.now() - start > slowFailure { lastingFault = .fails(error.text) }
            }
        }
        return verdicts
    }

    private init(_ resource: ConfiguredResource, host: FenceHost, agent: String) {
        self.resource = resource
        self.host = host
        self.agent = agent
    }

    private mutating func prepare() throws(Fault) {
        let subject = "\(agent), the agent of \(resource.id),"
        guard host.isInstalled(agent) else { throw Fault(text: "\(subject) is not installed") }
        let output = try ask("metadata", [:], about: subject).output
        // Warnings may surround it.
        guard let start = output.firstRange(of: "<resource-agent")?.lowerBound,
            let end = output[start...].firstRange(of: "</resource-agent>")?.upperBound,
            let metadata = try? CIBElement(String(output[start..<end]))
        else { throw Fault(text: "\(subject) gives no metadata\(reason(in: output))") }
        actions = Set(metadata.descendants("action").compactMap { $0["name"] })
        parameters = Set(metadata.descendants("parameter").compactMap { $0["name"] })
        // `option` is the old name of `action`.
        input = resource.parameters.filter {
            !$0.key.hasPrefix("pcmk_")
                && !["action", "option", "provides", "stonith-timeout"].contains($0.key.lowercased())
        }
        if isGlue {
            input["plugin"] = input["plugin"] ?? resource.type
            // Its metadata leaves that out.
            actions.insert("monitor")
        }
        let secretNames = ["passw", "community", "_kg", "secret", "token", "apikey"]
        secrets = input.filter { name, _ in secretNames.contains { name.contains($0) } }.map(\.value)
        for name in input.keys.sorted() where input[name] == "lrm://" {
            guard let secret = host.secret(name, of: resource.id) else {
                throw Fault(
                    text: "\(FenceHost.secrets)/\(resource.id)/\(name) is missing or damaged (see `cibsecret sync`)"
                )
            }
            input[name] = secret
            secrets.append(secret)
        }
    }

    private mutating func verdict(on target: Target) throws(Fault) -> Verdict {
        let alias = Self.aliases(in: resource["pcmk_host_map"] ?? "")[target.name.lowercased()]
        guard try covers(target.name, alias: alias) else { return .notCovered }
        let own = input(for: target, plug: alias ?? target.name)
        // fence_scsi takes its keys from the ring, and the `status` of cluster-glue is its monitor.
        let lacksKey = resource.type == "fence_scsi" && !target.isInRing && input["key_value"] != "hash"
        guard action("status") == "status", !lacksKey, !isGlue else {
            if let monitor = action("monitor") {
                try ask(monitor, input, about: "the monitor of \(resource.id)")
            } else if actions.contains("validate-all") {
                try ask("validate-all", own, about: "the validation of \(resource.id)")
            }
            return .unproven
        }
        let subject = "the plug of \(target.name) on \(resource.id)"
        let answer = try ask("status", own, about: subject, accepting: [0, Self.off])
        guard answer.status == Self.off else { return .reached }
        // The agents exit with the same status for a wrong argument.
        guard
            answer.output.lowercased().split(whereSeparator: { !$0.isLetter }).contains("off") || answer.output.isEmpty
        else { throw Fault(text: "\(subject) fails\(reason(in: answer.output))") }
        // A node can run while it is cut off from its storage, or has an old message in its slot.
        let switchesPower = actions.contains("reboot") && resource.type != "fence_sbd"
        return switchesPower ? .wrongPlug("\(subject) is off, although that node runs") : .reached
    }

    /// `can_fence_host_with_device` (daemons/fenced/fenced_commands.c:2123).
    private mutating func covers(_ node: String, alias: String?) throws(Fault) -> Bool {
        func words(_ text: String) -> [Substring] { text.lowercased().split { $0.isWhitespace || ",;".contains($0) } }
        let check = resource["pcmk_host_check"]?.lowercased()
        let hasList = resource["pcmk_host_list"] != nil || resource["pcmk_host_map"] != nil
        switch check ?? (hasList ? "static-list" : "dynamic-list") {
        case "none", "status": return true
        case "static-list":
            return alias != nil || words(resource["pcmk_host_list"] ?? "").contains(node.lowercased()[...])
        case "dynamic-list":
            guard let list = action("list") else { return check == nil }
            do {
                let output = try ask(list, input, about: "the list of \(resource.id)").output
                return words(output).contains((alias ?? node).lowercased()[...])
            } catch {
                // The fencer then goes by `status`.
                guard check == nil else { throw error }
                return true
            }
        default: throw Fault(text: "\(resource.id) has an invalid pcmk_host_check")
        }
    }

    /// `make_args` (lib/fencing/st_actions.c:123).
    private func input(for target: Target, plug: String) -> [String: String] {
        var own = input
        own["nodename"] = input["nodename"] ?? target.name
        if parameters.contains("nodeid") { own["nodeid"] = input["nodeid"] ?? target.id }
        // The two are the same to an agent, so a configured one counts.
        let names = ["port", "plug"]
        let usual = names.first { input[$0] != nil } ?? names.first(where: parameters.contains)
        if let argument = resource["pcmk_host_argument"] ?? usual, argument.lowercased() != "none",
            input[argument] ?? "dynamic" == "dynamic"
        {
            own[argument] = plug
        }
        return own
    }

    /// `build_port_aliases` (daemons/fenced/fenced_commands.c:767). The nodes' names are in lower case.
    static func aliases(in map: String) -> [String: String] {
        var aliases: [String: String] = [:]
        var name: String?
        var word = ""
        var isEscaped = false
        for character in map + ";" {
            defer { isEscaped = !isEscaped && character == "\\" }
            switch character {
            case "\\": break
            case _ where isEscaped: word.append(character)
            case ":", "=":
                if !word.isEmpty { name = word.lowercased() }
                word = ""
            case ";", " ", "\t":
                if let name { aliases[name] = word }
                name = nil
                word = ""
            default: word.append(character)
            }
        }
        return aliases
    }

    /// What the fencer runs for `name`; nil if the agent lacks it, or if its substitute might switch something.
    private func action(_ name: String) -> String? {
        guard let substitute = resource["pcmk_\(name)_action"] else { return actions.contains(name) ? name : nil }
        return Self.harmlessActions.contains(substitute) ? substitute : nil
    }

    @discardableResult
    private mutating func ask(
        _ action: String,
        _ input: [String: String],
        about subject: String,
        accepting statuses: Set<Int32> = [0]
    ) throws(Fault) -> FenceHost.Answer {
        // The last action counts, whatever a value of several lines may contain.
        let lines = input.map { "\($0.key)=\($0.value)" }.sorted() + ["action=\(action)"]
        guard let answer = answers[lines] ?? host.run(agent, lines, host.environment) else {
            throw Fault(text: "\(subject) gives no answer")
        }
        answers[lines] = answer
        guard statuses.contains(answer.status) else {
            throw Fault(text: "\(subject) fails\(reason(in: answer.output))")
        }
        return answer
    }

    /// The last line that names a cause.
    private func reason(in output: String) -> String {
        let lines = output.split(whereSeparator: \.isNewline).filter { line in
            !["for usage", "validate-all failed", "BEGIN failed"].contains { line.contains($0) }
                && !(isGlue && ["Performing: ", "failed: ", "logd is not running"].contains(where: line.hasPrefix))
        }
        guard var line = lines.last.map(String.init) else { return "" }
        // The time before it would make each repetition a new finding.
        if let level = line.firstRange(of: " ERROR: ") { line = String(line[level.upperBound...]) }
        for secret in secrets where !secret.isEmpty { line = line.replacing(secret, with: "...") }
        return " (\(Secrets.masked(String(line.prefix(Self.longestQuote)))))"
    }
}
