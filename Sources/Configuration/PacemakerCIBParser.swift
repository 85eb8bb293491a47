import Reporting

/// Reads cib.xml.
final class PacemakerCIBParser: XMLElementHandler {
    private var cib: PacemakerCIB
    /// The elements that are open.
    private var path: [String] = []
    private var failure: ConfigurationError?
    /// The fencing device that is open.
    private var device: PacemakerCIB.FencingDevice?
    /// The id of the open set of properties.
    private var propertySet: String?

    /// The set that the tools write, which goes before all others.
    private static let firstPropertySet = "cib-bootstrap-options"

    init(file: String) { cib = PacemakerCIB(place: ConfigurationPlace(file: file)) }

    func parse(_ text: String) throws(ConfigurationError) -> PacemakerCIB {
        do throws(XMLProblem) {
            try XMLElements.read(text, self)
        } catch {
            throw ConfigurationError(
                ConfigurationPlace(file: cib.place.file, line: error.line),
                error.reason,
                remedy: "name Pacemaker's cib.xml, or what `cibadmin --query` prints"
            )
        }
        if let failure { throw failure }
        return cib
    }

    func begin(_ element: String, attributes: [String: String], line: Int) -> Bool {
        let place = ConfigurationPlace(file: cib.place.file, line: line)
        path.append(element)
        if path.count == 1 {
            guard element == "cib" else {
                failure = ConfigurationError(place, "the outermost element is <\(element)>", remedy: "name Pacemaker's cib.xml")
                return false
            }
            cib.featureSet = attributes["crm_feature_set"]
        }
        switch element {
        case "node" where path == ["cib", "configuration", "nodes", "node"]: beginNode(attributes, place)
        case "cluster_property_set": propertySet = attributes["id"]
        case "primitive" where path.contains("resources"), "template" where path.contains("resources"):
            let agent = ["class", "provider", "type"].compactMap { attributes[$0] }.joined(separator: ":")
            if cib.agents[agent] == nil { cib.agents[agent] = place }
            if element == "primitive", attributes["class"] == "stonith" {
                device = PacemakerCIB.FencingDevice(id: attributes["id"] ?? "", agent: attributes["type"] ?? "", place: place)
            }
        case "nvpair": if let name = attributes["name"], let value = attributes["value"] { set(name, value) }
        default: break
        }
        return true
    }

    func end() {
        if path.removeLast() == "primitive", let device {
            cib.fencingDevices.append(device)
            self.device = nil
        }
    }

    private func beginNode(_ attributes: [String: String], _ place: ConfigurationPlace) {
        // Clusters on heartbeat had other ids, and Pacemaker Remote nodes have their names for one.
        guard attributes["type"] != "remote", let id = attributes["id"].flatMap({ UInt32($0) }), let name = attributes["uname"] else {
            return
        }
        cib.nodes.append(PacemakerCIB.Node(id: id, name: name, place: place))
    }

    private func set(_ name: String, _ value: String) {
        if device != nil {
            switch path.suffix(3) {
            case ["primitive", "instance_attributes", "nvpair"]: device?.parameters[name] = value
            case ["primitive", "meta_attributes", "nvpair"] where name == "target-role": device?.isStopped = value.lowercased() == "stopped"
            default: break
            }
        } else if path.contains("crm_config") {
            if propertySet == Self.firstPropertySet || cib.properties[name] == nil { cib.properties[name] = value }
        } else if path.contains("rsc_defaults"), cib.resourceDefaults[name] == nil {
            cib.resourceDefaults[name] = value
        }
    }
}
