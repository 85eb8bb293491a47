import Configuration

/// One call of a fence agent in cluster.conf, in the terms of today's agents. `convert` and the bridge both use it.
package struct FenceParameters: Sendable {
    /// What the administrator should know about the translation. No value is named, because it may be a password.
    package enum Note: Sendable, Hashable {
        /// The `<fencedevice>` has another value than the `<device>`.
        case overridden(String)
        case superseded(String, by: String)
        /// The agent has no such parameter, so it is left out.
        case unknown(String)
        case replacedAgent(String)
        case unverifiedCertificate
    }

    /// The names that agents have had for the outlet or machine to switch
    /// (fence/agents/lib/fencing.py.py:578@cluster3).
    private static let plugNames = [
        "uuid", "plug", "port", "domain", "blade", "partition", "module_name", "modulename", "fm",
    ]
    /// The defaults of the agents, in seconds, and the time that Pacemaker gives one.
    private static let defaultWaits = ["login_timeout": 5, "power_timeout": 20, "power_wait": 0, "shell_timeout": 3]
    private static let defaultDumpWait = 60
    private static let margin = 60

    /// The name of the program, without its directory.
    package private(set) var agent: String
    /// As the file has it; nil for the agent's default.
    package private(set) var action: String?
    package private(set) var plug: String?
    /// The name under which the agent knows the node, if the file gives one.
    package private(set) var nodeName: String?
    /// All other parameters.
    package private(set) var values: [String: String]
    package private(set) var notes: [Note] = []
    /// The name of `plug` in the file, which a site's own agent needs.
    package private(set) var plugName = "port"
    /// Those that begin with `pcmk_`, which are not for the agent.
    package let pacemakerOptions: [String: String]

    package init(_ call: ClusterConfFencing.Call, of device: ClusterConfFencing.Device) {
        agent = device.agent?.split(separator: "/").last.map(String.init) ?? ""
        // fenced passes the device's attributes last, and an agent keeps the last value (libfence/agent.c, make_args).
        values = call.attributes.merging(device.attributes) { $1.isEmpty ? $0 : $1 }.filter { !$0.value.isEmpty }
        for (key, value) in call.attributes.sorted(by: { $0.key < $1.key }) where !value.isEmpty && values[key] != value
        {
            notes.append(.overridden(key))
        }
        pacemakerOptions = values.filter { $0.key.hasPrefix("pcmk_") }
        for key in pacemakerOptions.keys { values[key] = nil }
        // Current agents ignore `option`, and would reboot where the file says on or off.
        action = take(["action", "option"])?.value
        readTarget()
        guard isKnown else { return }
        renameParameters()
        keepCertificateUnverified()
        for key in values.keys.sorted() where FenceAgents.parameters[agent]?.contains(key) == false {
            notes.append(.unknown(key))
            values[key] = nil
        }
    }

    /// Whether its parameters were checked. Those of any other agent are passed on as they are.
    package var isKnown: Bool { FenceAgents.isKnown(agent) }

    /// Whether the parameters select the host. Otherwise the agent may go by the node's name.
    package var namesTarget: Bool {
        plug != nil || nodeName != nil || Self.plugNames.contains { values[$0] != nil }
            || FenceAgents.controllers.contains { agent.hasPrefix("fence_\($0)") }
    }

    /// The name that today's agent prefers for `parameter`.
    package func currentName(of parameter: String) -> String {
        guard let name = FenceAgents.successors[parameter] else { return parameter }
        return FenceAgents.parameters[agent]?.contains(name) == true ? name : parameter
    }

    /// Whether a node must register with the device before it can use its disks.
    package var usesReservations: Bool { agent == "fence_scsi" || agent == "fence_mpath" }

    /// For how many seconds the agent may run, if the file lets it wait longer than usual. fenced had no limit.
    package var timeLimit: Int? {
        func number(_ key: String) -> Int? { values[key].flatMap { UInt16($0) }.map(Int.init) }
        func wait(_ key: String) -> Int { number(key) ?? Self.defaultWaits[key, default: 0] }
        if agent == "fence_kdump" { return Self.margin + (number("timeout") ?? Self.defaultDumpWait) }
        if let timeout = number("timeout") { return Self.margin + timeout }
        guard Self.defaultWaits.contains(where: { wait($0.key) > $0.value }) else { return nil }
        // One switch turns the node off, and each further one tries to turn it on.
        let switches = 1 + max(number("retry_on") ?? 1, 1)
        return Self.margin + wait("login_timeout")
            + switches * (wait("shell_timeout") + wait("power_timeout") + wait("power_wait"))
    }

    /// What the agent reads from its standard input to fence `node`.
    package func input(for node: String) -> [String: String] {
        var input = values
        input["action"] = action
        input["nodename"] = nodeName ?? node
        if let plug { input[isKnown ? "port" : plugName] = plug }
        return input
    }

    private mutating func readTarget() {
        // Beside a domain, this was the port of the host's daemon.
        if FenceAgents.virtual.contains(agent), values["domain"] != nil { rename("port", to: "ipport") }
        // To a site's own agent, these names are no synonyms.
        let isAmbiguous = !isKnown && Self.plugNames.count(where: values.keys.contains) > 1
        if !isAmbiguous, let found = take(agent == "fence_mpath" ? ["key"] : Self.plugNames) {
            plug = found.value
            plugName = found.key
        }
        nodeName = take(usesReservations ? ["nodename", "node"] : ["nodename"])?.value
        // Today's fence_drac cannot select a blade.
        if agent == "fence_drac", plug != nil {
            notes.append(.replacedAgent(agent))
            agent = "fence_drac5"
        }
    }

    private mutating func renameParameters() {
        rename("udpport", to: "ipport")
        rename("hostname", to: "ipaddr")
        // RHEL 4's fence_ilo takes HOST:PORT.
        if let parts = values["ipaddr"]?.split(separator: ":"), parts.count == 2, UInt16(parts[1]) != nil,
            values["ipaddr"]?.count(where: { $0 == ":" }) == 1
        {
            values["ipaddr"] = String(parts[0])
            values["ipport"] = values["ipport"] ?? String(parts[1])
        }
        if FenceAgents.ipmi.contains(agent), let timeout = values.removeValue(forKey: "timeout") {
            for key in ["login_timeout", "power_timeout", "shell_timeout"] { values[key] = values[key] ?? timeout }
        }
    }

    /// The old agents encrypted without a check, and a controller's own certificate would not pass today's.
    private mutating func keepCertificateUnverified() {
        func isOn(_ key: String) -> Bool { RgmanagerValue.isOn(values[key]?.lowercased()) }
        let encrypts = isOn("ssl") || agent == "fence_ilo" || agent == "fence_ilo2"
        guard encrypts, FenceAgents.parameters[agent]?.contains("ssl") == true, !isOn("ssl_secure"),
            !isOn("ssl_insecure")
        else { return }
        values["ssl_insecure"] = "1"
        notes.append(.unverifiedCertificate)
    }

    private mutating func rename(_ old: String, to new: String) {
        if let found = take([new, old]) { values[new] = found.value }
    }

    /// Removes all `synonyms`, and returns the first that is set.
    private mutating func take(_ synonyms: [String]) -> (key: String, value: String)? {
        let found = synonyms.compactMap { key in values.removeValue(forKey: key).map { (key: key, value: $0) } }
        for other in found.dropFirst() where other.value != found[0].value {
            notes.append(.superseded(other.key, by: found[0].key))
        }
        return found.first
    }
}
