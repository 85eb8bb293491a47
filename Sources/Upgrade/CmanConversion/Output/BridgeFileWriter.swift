import BridgeConfiguration
import Configuration
import Reporting

/// Writes bridge.yaml.
package enum BridgeFileWriter {
    private static let fewestNodes = 3
    /// The default of `fencing.timeout`, in seconds.
    private static let usualTimeout = 120
    private static let installedClusterConf = "/etc/cluster/cluster.conf"
    private static let installedCorosyncConf = "/etc/corosync/corosync.conf"

    /// Why the bridge cannot join the cluster that `root` describes, or nil.
    static func obstacle(in root: SourceElement, file: String) -> String? {
        // Read as the bridge reads it, which is stricter only about two_node.
        guard let conf = try? ClusterConf(root, file: file), conf.nodes.count >= fewestNodes else {
            return "the bridge needs at least \(fewestNodes) nodes"
        }
        return conf.signsOfTotem.isEmpty
            ? nil : "the file has settings of RHEL 5 or 6, and the bridge joins only kernel cman"
    }

    /// `path` is the absolute path of cluster.conf. The result works where it is written, and also in /etc/ringbridge
    /// on a node. The converted file comes first, because a workstation may have another cluster's in /etc.
    static func text(of conf: ClusterConf, at path: String, bridge: BridgeRequest) -> String {
        let clusterConf = path == installedClusterConf ? path : "[\(quoted(path)), \(installedClusterConf)]"
        let corosyncConf = "[\(ClusterConversion.File.corosyncConf.rawValue), \(installedCorosyncConf)]"
        var lines = ["# Of a list of paths, the bridge reads the first that exists."]
        lines += ["cluster: \(quoted(conf.name))", "legacy:", "  clusterConf: \(clusterConf)"]
        if !bridge.oldAddresses.isEmpty { lines.append("  addresses:") }
        for node in conf.nodes {
            if let address = bridge.oldAddresses[node.name] { lines.append("    \(quoted(node.name)): \"\(address)\"") }
        }
        lines += ["totem:", "  corosyncConf: \(corosyncConf)"]
        lines += ["fencing:", "  method: \(canFence(conf) ? "agents" : "manual")"]
        let calls = conf.fencing.methods.values.joined().flatMap(\.calls)
        let limits = calls.compactMap { call in
            conf.fencing.device(of: call).flatMap { FenceParameters(call, of: $0).timeLimit }
        }
        if canFence(conf), let seconds = limits.max(), seconds > usualTimeout {
            lines.append("  timeout: \(seconds) s")
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// Whether each node has a method that works from the bridge's host.
    static func canFence(_ conf: ClusterConf) -> Bool {
        let unusable = FencePlan.nodeAgents.union(FencingTranslation.discontinuedAgents)
        let usable = conf.fencing.devices.filter { device in
            device.agent?.split(separator: "/").last.map { !unusable.contains(String($0)) } == true
        }
        let names = Set(usable.map(\.name))
        return conf.nodes.allSatisfy { node in
            conf.fencing.methods[node.name, default: []].contains { method in
                !method.calls.isEmpty && method.calls.allSatisfy { names.contains($0.device) }
            }
        }
    }

    package static func quoted(_ text: String) -> String { YAMLText.quoted(text) }
}
