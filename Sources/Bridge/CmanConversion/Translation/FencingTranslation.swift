import Configuration
import Reporting

/// Turns the fence methods of each node into devices and levels.
struct FencingTranslation {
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
        /// Chained power switches number their plugs separately.
        var unit: String?
        var address: String?

        init(_ call: FenceCall) {
            device = call.device
            plug = call.plug
            unit = call.parameters["switch"]
            address = call.parameters["ipaddr"]
        }
    }

    private static let monitor = PacemakerConfiguration.Operation(name: .monitor, interval: 60, timeout: 60)

    private let fencing: ClusterConfFencing
    private let definitions: [String: ClusterConfFencing.Device]
    private let log: ConversionLog
    private var cib: PacemakerConfiguration
    private var usedDefinitions: Set<ClusterConfFencing.Device> = []
    /// Indices into `cib.fenceDevices`.
    private var indices: [Device: Int] = [:]
    /// The plug of each node that a device fences, which is empty if the device is not mapped.
    private var targets: [Device: [String: String]] = [:]

    /// `hasSharedData` forbids a cluster without fencing.
    static func add(
        _ conf: ClusterConf,
        root: ConfElement,
        hasSharedData: Bool,
        to cib: inout PacemakerConfiguration,
        log: ConversionLog
    ) {
        accept(root)
        let definitions = Dictionary(conf.fencing.devices.map { ($0.name, $0) }) { first, _ in first }
        var translation = FencingTranslation(fencing: conf.fencing, definitions: definitions, log: log, cib: cib)
        translation.translate(conf, isEnabled: conf.hasFencing || hasSharedData)
        cib = translation.cib
    }

    /// Marks the elements that `ClusterConfFencing` has read.
    private static func accept(_ root: ConfElement) {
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

    private mutating func translate(_ conf: ClusterConf, isEnabled: Bool) {
        cib.properties["stonith-enabled"] = "\(isEnabled)"
        if isEnabled {
            for node in conf.nodes { addLevels(of: node) }
        } else {
            log.note(
                .task,
                nil,
                "fencing is off, because no node has a fence device, so a network partition can start a service twice; "
                    + "add fence devices and set stonith-enabled=true before you start one"
            )
        }
        for (device, index) in indices {
            let plugs = targets[device, default: [:]].sortedByKey
            if device.isMapped {
                cib.fenceDevices[index].parameters["pcmk_host_map"] = plugs.map { "\($0):\($1)" }.joined(separator: ";")
            } else {
                cib.fenceDevices[index].parameters["pcmk_host_list"] = plugs.map(\.key).joined(separator: " ")
            }
        }
        for device in fencing.devices where !usedDefinitions.contains(device) {
            log.note(.omitted, device.place.line, "<fencedevice>, which no node uses")
        }
    }

    private mutating func addLevels(of node: ClusterConf.Node) {
        let methods = fencing.methods[node.name, default: []].filter { !$0.calls.isEmpty }
        guard !methods.isEmpty else {
            return log.refuse(
                node.place.line,
                "\(node.name) has no fence device, so Pacemaker could not recover its services safely",
                remedy: "give it a <fence> with a <method> and a <device>"
            )
        }
        guard methods.count <= ConversionLimits.fencingLevels else {
            let remedy = "Pacemaker has \(ConversionLimits.fencingLevels) levels; remove the others"
            return log.refuse(node.place.line, "\(node.name) has \(methods.count) fence methods", remedy: remedy)
        }
        if let method = methods.first(where: { $0.calls.count > ConversionLimits.devicesPerMethod }) {
            let problem = "<method> has more than \(ConversionLimits.devicesPerMethod) devices"
            return log.refuse(method.place.line, problem, remedy: "remove what the node does not use")
        }
        let levels = withoutManualFencing(methods.map { resolve($0.calls, node: node.name) })
        let unfencing = resolve(fencing.unfencing[node.name, default: []], node: node.name)
        let fenced = Set(levels.joined().map(Outlet.init))
        for call in unfencing where !fenced.contains(Outlet(call)) {
            log.refuse(
                call.line,
                "\(call.device) unfences \(node.name), but no method fences that node with the same device and port",
                remedy: "add it to a <method>, or remove it"
            )
        }
        let unfenced = Set(unfencing.map(Outlet.init))
        for (index, calls) in zip(1..., levels) {
            let devices = addDevices(for: calls, node: node.name, unfenced: unfenced)
            cib.fencingLevels.append(
                PacemakerConfiguration.FencingLevel(node: node.name, index: index, devices: devices)
            )
        }
    }

    private mutating func resolve(_ calls: [ClusterConfFencing.Call], node: String) -> [FenceCall] {
        calls.compactMap { call in
            guard let device = definitions[call.device] else {
                let problem = "<device name=\"\(call.device)\"> matches no <fencedevice>"
                log.refuse(call.place.line, problem, remedy: "correct the name, or remove it")
                return nil
            }
            usedDefinitions.insert(device)
            return FenceCall(call, of: device, node: node, log: log)
        }
    }

    /// A last method of fence_manual needs no level, because Pacemaker always accepts a confirmation.
    private func withoutManualFencing(_ methods: [[FenceCall]]) -> [[FenceCall]] {
        var levels = methods
        if levels.count > 1, let last = levels.last, last.allSatisfy(\.isManual) {
            log.note(
                .changed,
                last.first?.line,
                "fence_manual is gone; if all levels fail, power the node off and run `pcs stonith confirm`"
            )
            levels.removeLast()
        }
        for call in levels.joined() where call.isManual {
            log.refuse(
                definitions[call.device]?.place.line,
                "Pacemaker has no fence_manual",
                remedy: "replace \(call.device) with a real fence device, such as fence_ipmilan"
            )
        }
        return levels
    }

    /// Lists each outlet once. To reboot a node, Pacemaker turns all devices of a level off, and then on.
    private mutating func addDevices(for calls: [FenceCall], node: String, unfenced: Set<Outlet>) -> [String] {
        var cuts: [FenceCall] = []
        var lastActions: [Outlet: FenceCall.Action] = [:]
        for call in calls where lastActions.updateValue(call.action, forKey: Outlet(call)) == nil {
            cuts.append(call)
            guard call.action == .on else { continue }
            log.refuse(
                call.line,
                "\(call.device) turns \(node) on without having turned it off",
                remedy: "add action=\"off\" before it"
            )
        }
        if cuts.count > 1, let reboot = cuts.first(where: { $0.action == .reboot }) {
            log.note(.changed, reboot.line, "the devices of this method are now all turned off before any is turned on")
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
                if cuts.count > 1, !unfences { device.parameters["pcmk_on_action"] = "off" }
            }
            return add(device, node: node, plug: call.plug)
        }
    }

    /// Returns the id of the primitive that fences `node` at `plug`.
    private mutating func add(_ settings: Device, node: String, plug: String?) -> String {
        var device = settings
        device.isMapped = plug.map(Identifiers.isPlain) ?? false
        if let plug, !device.isMapped {
            // The escapes of a host map differ between versions of Pacemaker.
            device.parameters["port"] = plug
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
