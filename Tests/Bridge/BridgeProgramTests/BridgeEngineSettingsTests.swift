import BridgeConfiguration
import Configuration
import LinuxRuntime
import Sides
import TestSupport
import Testing

@testable import BridgeProgram

@Suite struct BridgeEngineSettingsTests {
    @Test(arguments: [("", false), ("obeyStrangers: false", false), ("obeyStrangers: true", true)])
    func strangersAreObeyedOnlyWhereThatIsWritten(_ line: String, _ obeys: Bool) throws {
        let folder = try TemporaryFolder()
        try folder.write(
            "cluster.conf",
            "<cluster name='a' config_version='1'><clusternodes><clusternode name='n'/></clusternodes></cluster>"
        )
        try folder.write(
            "corosync.conf",
            "totem {\nversion: 2\ntransport: udpu\n}\nnodelist {\nnode {\nnodeid: 1\nname: n\nring0_addr: 10.0.1.1\n}\n}\n"
        )
        let text = """
            cluster: a
            legacy:
              clusterConf: cluster.conf
              addresses: { n: 10.0.0.1 }
              \(line)
            totem: { corosyncConf: corosync.conf }
            """
        let settings = try BridgeSettings(contentsOf: try folder.write("bridge.yaml", text))
        let state = try StateFile(path: "\(folder.path)/state")
        #expect(settings.engineConfiguration(state: state).legacy.obeysStrangers == obeys)
    }
}
