import BridgeConfiguration
import Configuration
import Reporting

/// One call of a fence agent, with the parameters of a Pacemaker device.
struct FenceCall {
    enum Action {
        case reboot, off, on
    }

    private static let actions: [String: Action] = [
        "reboot": .reboot, "off": .off, "disable": .off, "on": .on, "enable": .on,
    ]
    /// Agents that do not switch power, and whose default action is therefore `off`.
    private static let agentsWithoutReboot: Set = [
        "fence_brocade", "fence_cisco_mds", "fence_ifmib", "fence_kdump", "fence_mpath", "fence_sanbox2", "fence_scsi",
    ]
    /// Chained power switches number their plugs separately, and so do the systems of a management console.
    private static let selectorNames: Set = [
        "ip", "ipaddr", "ipport", "switch", "managed", "suborg", "target", "nodename", "multicast_address",
        "vmware_datacenter",
    ]

    let device: String
    let agent: String
    let place: ConfigurationPlace
    private(set) var plug: String?
    /// The parameter in which the agent expects `plug`.
    let plugName: String
    let isKnown: Bool
    private let namesTarget: Bool
    private let mayGoByName: Bool
    /// Whether a node must register with the device before it can use its disks.
    let usesReservations: Bool
    private(set) var action: Action
    var parameters: [String: String]

    init(_ call: ClusterConfFencing.Call, of device: ClusterConfFencing.Device, node: String, log: ConversionLog) {
        let translated = FenceParameters(call, of: device)
        self.device = device.name
        agent = translated.agent
        place = call.place
        plug = translated.plug
        usesReservations = translated.usesReservations
        action = Self.agentsWithoutReboot.contains(agent) ? .off : .reboot
        isKnown = translated.isKnown
        plugName = isKnown ? translated.currentName(of: "port") : translated.plugName
        // A known agent gets its nodename from Pacemaker. Any other may go by that name alone, with a TCP port.
        mayGoByName = !isKnown && call.attributes.isEmpty && translated.plug != nil
        namesTarget = translated.namesTarget && (!isKnown || translated.nodeName == nil)
        parameters = [:]
        for (key, value) in translated.values {
            let name = translated.currentName(of: key)
            parameters[name] = translated.values[name] ?? value
        }
        for (key, value) in translated.input(for: "").sortedByKey where value.contains(where: \.isNewline) {
            log.refuse(
                at: place,
                "\(key) of \(device.name) has a line break, which starts another parameter",
                remedy: "remove it"
            )
        }
        report(translated, definedAt: device.place, log: log)
        readAction(translated.action, log: log)
        readNodeName(translated.nodeName, node: node, log: log)
        readDelay(log: log)
        if let seconds = translated.timeLimit {
            for action in ["off", "on", "reboot"] { parameters["pcmk_\(action)_timeout"] = "\(seconds)s" }
        }
        if !isKnown, namesTarget, translated.pacemakerOptions["pcmk_host_map"] == nil {
            parameters["pcmk_host_argument"] = plug == nil ? "none" : plugName
        }
        parameters.merge(translated.pacemakerOptions) { $1 }
        readHosts(node: node, log: log)
    }

    /// What the call switches, whichever device of the file it uses; nil if that may depend on the node's name.
    var target: [String: String]? {
        guard plug != nil || namesTarget, !mayGoByName else { return nil }
        var target = selectors
        target["agent"] = agent
        // A switch may take 01 for outlet 1.
        target[plugName] = plug.map { Int($0).map(String.init) ?? $0 } ?? target[plugName]
        return target
    }

    /// The parameters besides `plug` that select an outlet. For a site's own agent, any may.
    var selectors: [String: String] {
        parameters.filter { isKnown ? Self.selectorNames.contains($0.key) : !$0.key.hasPrefix("pcmk_") }
    }

    /// The map is written again from the plugs, because a device of the file can become several primitives.
    private mutating func readHosts(node: String, log: ConversionLog) {
        func refuse(_ option: String) {
            log.refuse(at: place, "\(option) of \(device) lacks \(node), which uses that device", remedy: "add it")
        }
        if let list = parameters["pcmk_host_list"], !list.split(whereSeparator: " ,;".contains).contains(node[...]) {
            refuse("pcmk_host_list")
        }
        guard let map = parameters.removeValue(forKey: "pcmk_host_map") else { return }
        let entries = map.split(whereSeparator: "; \t".contains).map { $0.split(maxSplits: 1) { ":=".contains($0) } }
        guard entries.allSatisfy({ $0.count == 2 }), !map.contains("\\") else {
            let remedy = "write NODE:PLUG;NODE:PLUG, or give each <device> a port instead"
            return log.refuse(at: place, "pcmk_host_map of \(device) cannot be read", remedy: remedy)
        }
        guard let mapped = entries.last(where: { $0[0] == node }).map({ String($0[1]) }) else {
            return refuse("pcmk_host_map")
        }
        if let plug, plug != mapped {
            log.refuse(
                at: place,
                "pcmk_host_map of \(device) gives \(node) another plug",
                remedy: "remove one of the two"
            )
        }
        plug = mapped
    }

    private func report(_ translated: FenceParameters, definedAt definition: ConfigurationPlace, log: ConversionLog) {
        if agent == "fence_pcmk" {
            log.refuse(
                at: definition,
                "fence_pcmk leaves the fencing to Pacemaker, but rgmanager has services too",
                remedy: "pass the real devices with --fencing, or remove the services if Pacemaker runs them"
            )
        } else if !translated.isKnown {
            let text =
                "\(agent) is unknown, so its parameters are passed on unchecked; "
                + "make sure that it answers action=monitor and action=metadata, and switches nothing for them"
            log.note(.task, at: definition, text, covering: .all)
        }
        for note in translated.notes {
            switch note {
            case .overridden(let key):
                log.note(.omitted, at: place, "\(key) of <device>, which its <fencedevice> overrides")
            case .superseded(let key, let other):
                log.note(.omitted, at: place, "\(key) of <device>, because \(other) takes precedence")
            case .unknown(let key):
                log.note(.omitted, at: definition, "\(key) of \(device), which \(agent) does not know")
            case .replacedAgent(let former):
                log.note(.changed, at: definition, "\(agent) replaces \(former), which can no longer select a blade")
            case .unverifiedCertificate:
                log.note(
                    .changed,
                    at: definition,
                    "ssl_insecure=1 keeps the device's certificate unverified; remove it once the nodes trust that"
                )
            }
        }
    }

    private mutating func readAction(_ text: String?, log: ConversionLog) {
        guard let text else { return }
        guard let known = Self.actions[text.lowercased()] else {
            return log.refuse(at: place, "the action of \(device) fences no node", remedy: "write reboot, off or on")
        }
        action = known
    }

    /// Pacemaker passes the name of the node itself.
    private mutating func readNodeName(_ name: String?, node: String, log: ConversionLog) {
        guard let name, name != node || !isKnown else { return }
        if agent == "fence_kdump" || !isKnown {
            parameters["nodename"] = name
        } else {
            log.note(.changed, at: place, "\(agent) now gets the name of the <clusternode> as nodename")
        }
    }

    private mutating func readDelay(log: ConversionLog) {
        guard let text = parameters.removeValue(forKey: "delay") else { return }
        guard let seconds = UInt16(text) else {
            return log.refuse(
                at: place,
                "the delay of \(device) is not a number of seconds",
                remedy: "write 0 to 65535"
            )
        }
        // Unlike the agent's own delay, this one extends the timeout, and does not apply to unfencing.
        if seconds > 0 { parameters["pcmk_delay_base"] = "\(seconds)s" }
    }
}
