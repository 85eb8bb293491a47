import Configuration
import Reporting

/// Turns the fence methods of each node into devices and levels.
struct FencingTranslation {
    /// What the devices depend on besides the fencing of cluster.conf.
    struct Circumstances {
        var services: [RgmanagerService]
        /// A quorum disk of two nodes, whose part the fencing takes over.
        var lostTieBreaker: QuorumDisk?
    }

    /// The settings of a primitive. Nodes share one if they differ only in their plugs.
    private struct Device: Hashable {
        var name: String
        var agent: String
        var parameters: [String: String]
        var isMapped: Bool
        var unfences: Bool
        /// Tells apart the primitives for several plugs of one node.
        var ordinal = 0
    }

    private struct Outlet: Hashable {
        var device: String
        var plug: String?
        var selectors: [String: String]

        init(_ call: FenceCall) {
            device = call.device
            plug = call.plug
            selectors = call.selectors
        }
    }

    static let discontinuedAgents: Set = [
        "fence_baytech", "fence_bullpap", "fence_cpint", "fence_egenera", "fence_gnbd", "fence_mcdata",
        "fence_rackswitch", "fence_rib", "fence_rps10", "fence_vixel", "fence_xcat",
    ]
    /// By how many seconds the first of two nodes wins a fence race.
    private static let headStart = 5
    private static let monitor = PacemakerConfiguration.Operation(name: .monitor, interval: 60, timeout: 60)

    private let fencing: ClusterConfFencing
    private let definitions: [String: ClusterConfFencing.Device]
    private let circumstances: Circumstances
    /// Whether the devices are those of `--fencing`, which no cluster has used yet.
    private let isUntried: Bool
    private let log: ConversionLog
    private var cib: PacemakerConfiguration
    private var usedDefinitions: Set<ClusterConfFencing.Device> = []
    /// Indices into `cib.fenceDevices`.
    private var indices: [Device: Int] = [:]
    /// The plug of each node that a device fences, which is empty if the device is not mapped.
    private var targets: [Device: [String: String]] = [:]

    /// `conf` has the devices for the nodes of `original`, whose outermost element is `root`.
    static func add(
        _ conf: ClusterConf,
        replacing original: ClusterConf,
        root: ConfElement,
        _ circumstances: Circumstances,
        to cib: inout PacemakerConfiguration,
        log: ConversionLog
    ) {
        accept(root)
        if conf.place != original.place {
            log.note(.omitted, nil, "the fencing of this file, which that of \(conf.place.file) replaces")
        }
        let definitions = Dictionary(conf.fencing.devices.map { ($0.name, $0) }) { first, _ in first }
        var translation = FencingTranslation(
            fencing: conf.fencing,
            definitions: definitions,
            circumstances: circumstances,
            isUntried: conf.place != original.place,
            log: log,
            cib: cib
        )
        translation.translate(original.nodes)
        cib = translation.cib
    }

    /// Marks the elements that `ClusterConfFencing` has read.
    static func accept(_ root: ConfElement) {
        let methods = root.elements("clusternodes", "clusternode", "fence", "method")
        for method in methods { method.accept("name") }
        let devices = [
            methods.flatMap { $0.elements("device") },
            root.elements("clusternodes", "clusternode", "unfence", "device"),
            root.elements("fencedevices", "fencedevice"),
            root.elements("fence_devices", "device"),
        ]
        for device in devices.joined() { device.acceptAllAttributes() }
    }

    private mutating func translate(_ nodes: [ClusterConf.Node]) {
        cib.properties["stonith-enabled"] = "true"
        var levels = nodes.map { self.levels(of: $0) }
        checkTargets(of: zip(nodes, levels).flatMap { node, own in own.joined().map { (node.name, $0) } })
        if let disk = circumstances.lostTieBreaker,
            !levels.joined().joined().contains(where: { $0.parameters["pcmk_delay_base"] != nil })
        {
            for index in levels[0].indices { levels[0][index][0].parameters["pcmk_delay_base"] = "\(Self.headStart)s" }
            if !levels[0].isEmpty {
                log.note(
                    .changed,
                    disk.line,
                    "the fencing of \(nodes[0].name) waits \(Self.headStart) s, so that it wins a split"
                )
            }
        }
        for (node, own) in zip(nodes, levels) { add(own, of: node) }
        for (device, index) in indices {
            let plugs = targets[device, default: [:]].sortedByKey
            if device.isMapped {
                cib.fenceDevices[index].parameters["pcmk_host_map"] = plugs.map { "\($0):\($1)" }.joined(separator: ";")
            } else if device.parameters["pcmk_host_list"] == nil {
                cib.fenceDevices[index].parameters["pcmk_host_list"] = plugs.map(\.key).joined(separator: " ")
            }
        }
        for device in fencing.devices where !usedDefinitions.contains(device) {
            log.note(.omitted, at: device.place, "<fencedevice>, which no node uses")
        }
    }

    private func checkTargets(of calls: [(node: String, call: FenceCall)]) {
        var users: [[String: String]: String] = [:]
        let switches = Set(calls.filter { $0.call.plug != nil }.map(\.call.device))
        for (node, call) in calls {
            if isUntried, call.isKnown, call.plug == nil, switches.contains(call.device) {
                let problem = "\(call.device) has a port for other nodes, but none for \(node)"
                log.refuse(at: call.place, problem, remedy: "add it, or check the attribute's spelling")
            }
            guard let target = call.target, let other = users.updateValue(node, forKey: target), other != node else {
                continue
            }
            let problem =
                "\(call.device) switches the same outlet for \(node) as for \(other), so it fences a wrong node"
            if isUntried {
                log.refuse(at: call.place, problem, remedy: "give each node its own port or address")
            } else {
                log.note(.danger, at: call.place, "\(problem); correct that with --fencing")
            }
        }
    }

    /// The methods that can work.
    private mutating func levels(of node: ClusterConf.Node) -> [[FenceCall]] {
        let methods = fencing.methods[node.name, default: []].filter { !$0.calls.isEmpty }
        guard methods.count <= ConversionLimits.fencingLevels else {
            let remedy = "Pacemaker has \(ConversionLimits.fencingLevels) levels; remove the others"
            log.refuse(node.place.line, "\(node.name) has \(methods.count) fence methods", remedy: remedy)
            return []
        }
        if let method = methods.first(where: { $0.calls.count > ConversionLimits.devicesPerMethod }) {
            let problem = "<method> has more than \(ConversionLimits.devicesPerMethod) devices"
            log.refuse(at: method.place, problem, remedy: "remove what the node does not use")
            return []
        }
        return methods.compactMap { resolve($0.calls, node: node.name) }
    }

    private mutating func add(_ levels: [[FenceCall]], of node: ClusterConf.Node) {
        guard !levels.isEmpty else { return addConfirmation(of: node) }
        let unfencing = resolve(fencing.unfencing[node.name, default: []], node: node.name) ?? []
        let fenced = Set(levels.joined().map(Outlet.init))
        for call in unfencing where !fenced.contains(Outlet(call)) {
            log.refuse(
                at: call.place,
                "\(call.device) unfences \(node.name), but no method fences that node with the same device and port",
                remedy: "add it to a <method>, or remove it"
            )
        }
        let unfenced = Set(unfencing.map(Outlet.init))
        let test = circumstances.lostTieBreaker?.connectivity.map { [addTest(of: $0, before: node.name)] } ?? []
        for (index, calls) in zip(1..., levels) {
            let devices = test + addDevices(for: calls, node: node.name, unfenced: unfenced, hasCompany: !test.isEmpty)
            cib.fencingLevels.append(
                PacemakerConfiguration.FencingLevel(node: node.name, index: index, devices: devices)
            )
        }
    }

    private mutating func addConfirmation(of node: ClusterConf.Node) {
        log.note(
            .downtime,
            node.place.line,
            "without a usable fence device, a lost node's services wait until you switch it off and run "
                + "`pcs stonith confirm`; for automatic recovery, supply devices with --fencing"
        )
        let device = Device(
            name: "confirm",
            agent: AgentInstaller.confirmingAgent,
            parameters: [:],
            isMapped: false,
            unfences: false
        )
        let id = add(device, node: node.name, plug: nil)
        cib.fencingLevels.append(PacemakerConfiguration.FencingLevel(node: node.name, index: 1, devices: [id]))
    }

    /// A node that fails the disk's heuristics must not win a split, because it could not run the services.
    private mutating func addTest(of connectivity: QuorumDisk.Connectivity, before node: String) -> String {
        let parameters = [
            "ping_targets": connectivity.hosts.joined(separator: ","), "ping_count": "3", "ping_good_count": "1",
            "ping_maxfail": "\(connectivity.hosts.count - connectivity.needed)",
        ]
        let device = Device(
            name: "heuristic",
            agent: "fence_heuristics_ping",
            parameters: parameters,
            isMapped: false,
            unfences: false
        )
        return add(device, node: node, plug: nil)
    }

    /// Nil if one of the calls cannot work. A method succeeds only if all of them do.
    private mutating func resolve(_ calls: [ClusterConfFencing.Call], node: String) -> [FenceCall]? {
        usedDefinitions.formUnion(calls.compactMap { definitions[$0.device] })
        var isUsable = true
        for call in calls {
            guard let defect = defect(of: call) else { continue }
            if isUntried, definitions[call.device]?.agent?.hasSuffix("fence_manual") != true {
                let remedy = "name a <fencedevice> of this file that has a current agent"
                log.refuse(at: call.place, "\(call.device) cannot fence \(node), because \(defect)", remedy: remedy)
            }
            log.note(.omitted, at: call.place, "the method with \(call.device), because \(defect)")
            isUsable = false
        }
        guard isUsable else { return nil }
        return calls.compactMap { call in
            guard let device = definitions[call.device] else { return nil }
            var result = FenceCall(call, of: device, node: node, log: log)
            if result.agent == "fence_scsi" { completeReservations(&result, definedAt: device.place) }
            return result
        }
    }

    private func defect(of call: ClusterConfFencing.Call) -> String? {
        guard let device = definitions[call.device] else { return "there is no such <fencedevice>" }
        let agent = device.agent?.split(separator: "/").last.map(String.init) ?? ""
        guard Identifiers.isPlain(agent) else { return "that has no valid agent" }
        guard agent != "fence_manual" else { return "`pcs stonith confirm` replaces fence_manual" }
        return Self.discontinuedAgents.contains(agent) ? "\(agent) is no longer part of fence-agents" : nil
    }

    /// Without `devices`, the agent finds only the disks of shared volume groups.
    private func completeReservations(_ call: inout FenceCall, definedAt place: ConfigurationPlace) {
        // The default key is the node's position in corosync.conf, which changes while the ring grows.
        if call.parameters["key"] == nil, call.parameters["key_value"] == nil { call.parameters["key_value"] = "hash" }
        guard call.parameters["devices"] == nil else { return }
        var disks: Set<String> = []
        var hasOthers = false
        for storage in Set(circumstances.services.flatMap(\.storage)) where storage != .locks {
            if case .disk(let path) = storage, path.hasPrefix("/dev/"), !path.hasPrefix("/dev/disk/by-uuid"),
                !path.hasPrefix("/dev/disk/by-label")
            {
                disks.insert(path)
            } else {
                hasOthers = true
            }
        }
        if disks.isEmpty || hasOthers {
            let text =
                "fence_scsi finds only the disks of shared volume groups; "
                + "set its parameter `devices` to all shared disks"
            return log.note(.task, at: place, text)
        }
        call.parameters["devices"] = disks.sorted().joined(separator: ",")
        log.note(
            .task,
            at: place,
            "fence_scsi gets the services' disks as `devices`; prefer their names in /dev/disk/by-id"
        )
    }

    /// Lists each outlet once. To reboot a node, Pacemaker turns all devices of a level off, and then on.
    private mutating func addDevices(for calls: [FenceCall], node: String, unfenced: Set<Outlet>, hasCompany: Bool)
        -> [String]
    {
        var cuts: [FenceCall] = []
        var lastActions: [Outlet: FenceCall.Action] = [:]
        for call in calls where lastActions.updateValue(call.action, forKey: Outlet(call)) == nil {
            cuts.append(call)
            guard call.action == .on else { continue }
            log.refuse(
                at: call.place,
                "\(call.device) turns \(node) on without having turned it off",
                remedy: "add action=\"off\" before it"
            )
        }
        if cuts.count > 1, let reboot = cuts.first(where: { $0.action == .reboot }) {
            log.note(
                .changed,
                at: reboot.place,
                "the devices of this method are now all turned off before any is turned on"
            )
        }
        return cuts.map { call in
            let unfences = call.usesReservations || unfenced.contains(Outlet(call))
            var device = Device(
                name: call.device,
                agent: call.agent,
                parameters: call.parameters,
                isMapped: false,
                unfences: unfences
            )
            if lastActions[Outlet(call)] == .off {
                device.parameters["pcmk_reboot_action"] = "off"
                // Older versions of Pacemaker would reconnect the node in the second half of a reboot.
                if cuts.count > 1 || hasCompany, !unfences { device.parameters["pcmk_on_action"] = "off" }
            }
            return add(device, node: node, plug: call.plug, in: call.plugName)
        }
    }

    /// Returns the id of the primitive that fences `node` at `plug`.
    private mutating func add(_ settings: Device, node: String, plug: String?, in parameter: String = "plug") -> String
    {
        var device = settings
        device.isMapped = plug.map(Identifiers.isPlain) ?? false
        if let plug, !device.isMapped {
            // The escapes of a host map differ between versions of Pacemaker.
            device.parameters[parameter] = plug
            device.parameters["pcmk_host_argument"] = "none"
        }
        let target = device.isMapped ? plug ?? "" : ""
        while let other = targets[device]?[node], other != target { device.ordinal += 1 }
        targets[device, default: [:]][node] = target
        if let index = indices[device] { return cib.fenceDevices[index].id }

        // The default that holds the services would disable the device too.
        var meta = ["target-role": "Started"]
        if device.unfences { meta["provides"] = "unfencing" }
        let primitive = PacemakerConfiguration.Primitive(
            id: cib.identifiers.make("fence-\(device.name)"),
            agent: PacemakerConfiguration.Agent(standard: "stonith", type: device.agent),
            parameters: device.parameters,
            meta: meta,
            operations: [Self.monitor]
        )
        indices[device] = cib.fenceDevices.count
        cib.fenceDevices.append(primitive)
        return primitive.id
    }
}
