import Configuration
import Reporting

/// One call of a fence agent, in the terms of today's agents.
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
    private static let discontinuedAgents: Set = [
        "fence_baytech", "fence_bullpap", "fence_cpint", "fence_egenera", "fence_gnbd", "fence_mcdata",
        "fence_rackswitch", "fence_rib", "fence_rps10", "fence_vixel", "fence_xcat",
    ]
    /// The names that agents have had for the outlet or machine to switch.
    private static let plugParameters = ["uuid", "plug", "port", "domain", "blade", "partition", "module_name"]

    let device: String
    let agent: String
    let line: Int?
    private(set) var action: Action
    private(set) var plug: String?
    private(set) var parameters: [String: String]

    /// Whether a node must register with the device before it can use its disks.
    var usesReservations: Bool { agent == "fence_scsi" || agent == "fence_mpath" }
    var isManual: Bool { agent == "fence_manual" }

    init(_ call: ClusterConfFencing.Call, of device: ClusterConfFencing.Device, node: String, log: ConversionLog) {
        self.device = device.name
        agent = device.agent?.split(separator: "/").last.map(String.init) ?? ""
        line = call.place.line
        action = Self.agentsWithoutReboot.contains(agent) ? .off : .reboot
        // fenced passes the device's attributes last, and an agent keeps the last value (libfence/agent.c, make_args).
        parameters = call.attributes.merging(device.attributes) { $1.isEmpty ? $0 : $1 }.filter { !$0.value.isEmpty }
        for (key, value) in call.attributes.sortedByKey where !value.isEmpty && parameters[key] != value {
            log.note(.omitted, line, "\(key) of <device>, which its <fencedevice> overrides")
        }
        for (key, value) in parameters.sortedByKey where value.contains(where: \.isNewline) {
            log.refuse(
                line,
                "\(key) of \(device.name) has a line break, which starts another parameter",
                remedy: "remove it"
            )
        }
        checkAgent(line: device.place.line, log: log)
        readAction(log: log)
        readTarget(node: node, log: log)
        readDelay(log: log)
        rename("udpport", to: "ipport")
        if agent.hasPrefix("fence_ilo") { rename("hostname", to: "ipaddr") }
    }

    private func checkAgent(line: Int?, log: ConversionLog) {
        if !Identifiers.isPlain(agent) {
            log.refuse(line, "the fence device \(device) has no valid agent", remedy: "name one, such as fence_ipmilan")
        } else if agent == "fence_pcmk" {
            log.refuse(
                line,
                "fence_pcmk means that Pacemaker already manages this cluster",
                remedy: "keep its CIB (`cibadmin --query`), and create corosync.conf with `pcs cluster setup`"
            )
        } else if Self.discontinuedAgents.contains(agent) {
            log.refuse(
                line,
                "\(agent) is no longer part of fence-agents",
                remedy: "use a device that `pcs stonith list` shows"
            )
        }
    }

    private mutating func readAction(log: ConversionLog) {
        guard let text = takeFirst(of: ["action", "option"], log: log) else { return }
        guard let known = Self.actions[text.lowercased()] else {
            return log.refuse(line, "the action of \(device) fences no node", remedy: "write reboot, off or on")
        }
        action = known
    }

    private mutating func readTarget(node: String, log: ConversionLog) {
        plug = takeFirst(of: agent == "fence_mpath" ? ["key"] : Self.plugParameters, log: log)
        // Pacemaker passes the name of the node itself.
        guard let name = takeFirst(of: usesReservations ? ["nodename", "node"] : ["nodename"], log: log), name != node
        else { return }
        if agent == "fence_kdump" {
            parameters["nodename"] = name
        } else {
            log.note(.changed, line, "\(agent) now gets the name of the <clusternode> as nodename")
        }
    }

    private mutating func readDelay(log: ConversionLog) {
        guard let text = parameters.removeValue(forKey: "delay") else { return }
        guard let seconds = UInt16(text) else {
            return log.refuse(line, "the delay of \(device) is not a number of seconds", remedy: "write 0 to 65535")
        }
        // Unlike the agent's own delay, this one extends the timeout, and does not apply to unfencing.
        if seconds > 0 { parameters["pcmk_delay_base"] = "\(seconds)s" }
    }

    private mutating func rename(_ old: String, to new: String) {
        guard parameters[new] == nil else { return }
        parameters[new] = parameters.removeValue(forKey: old)
    }

    /// Removes all `synonyms`, and returns the value of the first that is set.
    private mutating func takeFirst(of synonyms: [String], log: ConversionLog) -> String? {
        let found = synonyms.compactMap { key in parameters.removeValue(forKey: key).map { (key: key, value: $0) } }
        for other in found.dropFirst() where other.value != found[0].value {
            log.note(.omitted, line, "\(other.key) of <device>, because \(found[0].key) takes precedence")
        }
        return found.first?.value
    }
}
