import UpgradeModel

/// Parses the tool output that `ringbridge upgrade` needs beyond the cluster state.
public enum ToolOutput {
    /// Where each resource is active, from the XML of crm_mon.
    public static func instances(crmMon text: String) throws(UnreadableOutput) -> [ResourceInstance] {
        var instances: [ResourceInstance] = []
        func collect(_ element: CIBElement, isClone: Bool, bundle: String?) {
            guard element.name == "resource" else {
                let bundle = element.name == "bundle" ? element["id"] : bundle
                for child in element.children {
                    collect(child, isClone: isClone || ["clone", "bundle"].contains(element.name), bundle: bundle)
                }
                return
            }
            let role = element["role"] ?? ""
            for node in element.children.filter({ $0.name == "node" }).compactMap({ $0["name"] }) {
                // Pacemaker 1.1 numbers the instances of anonymous clones, and renumbers them at will.
                var instance = ResourceInstance(String((element["id"] ?? "").prefix { $0 != ":" }), on: node)
                instance.isPromoted = ["Promoted", "Master"].contains(role)
                let isUp = instance.isPromoted || ["Started", "Unpromoted", "Slave"].contains(role)
                let hasPendingAction = (element["pending"] ?? "Monitoring") != "Monitoring"
                instance.isRunning = isUp && element["failed"] != "true" && !hasPendingAction
                instance.isClone = isClone
                // Pacemaker 2.1 has changed ocf::heartbeat:podman to ocf:heartbeat:podman.
                let type = element["resource_agent"]?.split(separator: ":").last ?? ""
                instance.bundlePart = bundle.map { "\($0) \(type)" }
                instance.isFenceDevice = element["resource_agent"]?.hasPrefix("stonith:") == true
                instances.append(instance)
            }
        }
        for section in try CIBElement(text).children where section.name == "resources" {
            collect(section, isClone: false, bundle: nil)
        }
        return instances
    }

    /// From `corosync-quorumtool -s`.
    public static func ringID(quorumtool text: String) -> String? {
        text.split(separator: "\n").first { $0.hasPrefix("Ring ID:") }?.split(whereSeparator: \.isWhitespace).last.map(
            String.init
        )
    }

    /// The nodes that each link is connected to, from lines such as `stats.knet.node2.link0.connected (u8) = 1`.
    public static func links(statistics text: String, besides own: UInt32) -> [Int: [UInt32]] {
        var links: [Int: [UInt32]] = [:]
        for line in text.split(separator: "\n") where line.hasSuffix(".connected (u8) = 1") {
            let parts = line.split(separator: ".")
            guard parts.count == 5, let node = UInt32(parts[2].dropFirst(4)), let link = Int(parts[3].dropFirst(4)),
                node != own
            else {
                continue
            }
            links[link, default: []].append(node)
        }
        return links
    }

    /// From `corosync -v`.
    public static func corosyncVersion(_ text: String) -> (version: String?, features: [String]) {
        let features =
            text.split(separator: "\n").first { $0.hasPrefix("Built-in features:") }?.split(separator: " ").dropFirst(2)
            ?? []
        return (number(in: text, after: "version '"), features.map(String.init))
    }

    /// From `pacemakerd --features`.
    public static func pacemakerVersion(_ text: String) -> (version: String?, featureSet: String?) {
        (number(in: text, after: "Pacemaker "), number(in: text, after: "Supporting v"))
    }

    private static func number(in text: String, after label: String) -> String? {
        let digits = text.firstRange(of: label).map { text[$0.upperBound...].prefix { "0123456789.".contains($0) } }
        return digits.flatMap { $0.isEmpty ? nil : String($0) }
    }
}
