import BridgeConfiguration
import BridgePreflight
import Configuration
import PreflightKit
import Reporting
import TestSupport
import Testing

/// `check` reports, before the bridge starts, whether the node list can crash a kernel.
@Suite struct UnsafeSizeTests {
    /// A cluster whose names have 20 bytes, so that each node takes 49 in a view.
    private func settings(nodes count: Int, option: String = "") throws -> BridgeSettings {
        let folder = try TemporaryFolder()
        let nodes = (1...count).map { (id: $0, name: "node\($0 + 10).alpha.example") }
        let members = nodes.map { "<clusternode name=\"\($0.name)\" nodeid=\"\($0.id)\"/>" }.joined()
        try folder.write(
            "cluster.conf",
            "<cluster name=\"alpha\" config_version=\"1\"><clusternodes>\(members)</clusternodes></cluster>"
        )
        let list = nodes.map { "node {\nnodeid: \($0.id)\nname: \($0.name)\nring0_addr: 10.0.1.\($0.id)\n}\n" }.joined()
        try folder.write(
            "corosync.conf",
            "totem {\nversion: 2\ncluster_name: alpha\ntransport: udpu\n}\nnodelist {\n\(list)}\nquorum {\nprovider: corosync_votequorum\n}\n"
        )
        let addresses = nodes.map { "\($0.name): 10.0.0.\($0.id)" }.joined(separator: ", ")
        let yaml = """
            cluster: alpha
            legacy:
              clusterConf: cluster.conf
              addresses: { \(addresses) }
              \(option)
            totem:
              corosyncConf: corosync.conf
            """
        return try withExtendedLifetime(folder) {
            try BridgeSettings(contentsOf: try folder.write("bridge.yaml", yaml))
        }
    }

    @Test(arguments: [(14, "", 688, false), (15, "", 737, true), (15, "allowUnsafeSizes: true", 737, false)])
    func aLongListOfNodesFails(count: Int, option: String, size: Int, fails: Bool) throws {
        let settings = try settings(nodes: count, option: option)
        let findings = UpgradeReport(bridge: settings).results.filter { $0.summary.contains("takes \(size) bytes") }
        #expect(findings.map(\.severity) == [fails ? .critical : .passed])
        #expect(settings.warnings.contains { $0.message.contains("takes \(size) bytes") } == fails)
    }
}
