import Reporting

/// The fence devices of cluster.conf, and the methods that fence each node.
///
/// Nothing is validated here, because cman runs with a broken fencing section too. Attributes may hold passwords, so
/// never print their values.
package struct ClusterConfFencing: Sendable, Hashable {
    /// A `<fencedevice>`, or a `<device>` of the older `<fence_devices>`.
    package struct Device: Sendable, Hashable {
        package var name: String
        package var agent: String?
        /// All attributes except `name` and `agent`.
        package var attributes: [String: String]
        package var place: ConfigurationPlace
    }

    /// A `<device>` of a node: one call of a device's agent.
    package struct Call: Sendable, Hashable {
        /// The name of a `Device`, which may not exist.
        package var device: String
        /// All attributes except `name`. `fenced` passes them first, so the device's override them.
        package var attributes: [String: String]
        package var place: ConfigurationPlace
    }

    /// A `<method>`, which Pacemaker calls a level. It succeeds if all of its calls do.
    package struct Method: Sendable, Hashable {
        package var name: String
        package var calls: [Call] = []
        package var place: ConfigurationPlace
    }

    /// In the file's order.
    package var devices: [Device] = []
    /// The methods of each node, by its name, in the order in which they are tried.
    package var methods: [String: [Method]] = [:]
    /// The calls of each node's `<unfence>`, by its name.
    package var unfencing: [String: [Call]] = [:]

    /// The device that `call` refers to.
    package func device(of call: Call) -> Device? { devices.first { $0.name == call.device } }

    /// Reads the element at `path`, which starts below `<cluster>`. `node` names the enclosing `<clusternode>`.
    mutating func read(
        _ path: ArraySlice<String>,
        _ attributes: [String: String],
        node: String?,
        at place: ConfigurationPlace
    ) {
        var rest = attributes
        let name = rest.removeValue(forKey: "name") ?? ""
        switch (path, node) {
        case (["fencedevices", "fencedevice"], _), (["fence_devices", "device"], _):
            let agent = rest.removeValue(forKey: "agent")
            devices.append(Device(name: name, agent: agent, attributes: rest, place: place))
        case (["clusternodes", "clusternode", "fence", "method"], let node?):
            methods[node, default: []].append(Method(name: name, place: place))
        case (["clusternodes", "clusternode", "fence", "method", "device"], let node?):
            guard let last = methods[node]?.indices.last else { return }
            methods[node]?[last].calls.append(Call(device: name, attributes: rest, place: place))
        case (["clusternodes", "clusternode", "unfence", "device"], let node?):
            unfencing[node, default: []].append(Call(device: name, attributes: rest, place: place))
        default: break
        }
    }
}
