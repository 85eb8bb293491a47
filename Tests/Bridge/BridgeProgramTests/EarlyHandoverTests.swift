import BridgePreflight
import BridgeStatusAPI
import TestSupport
import Testing

@Suite struct EarlyHandoverTests {
    private func isReported(
        upgraded: [UInt32] = [3],
        down: [UInt32] = [],
        host: UInt32? = 3,
        role: String = "Started",
        isDriven: Bool = false
    ) throws -> Bool {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let legacy = [1, 2, 3].filter { !(upgraded + down).contains($0) }
        var status = StatusTests.document(legacy: legacy, totem: upgraded)
        status.hostNode = host
        status.isDriven = isDriven
        status.clusterConf = try folder.write(
            "cluster.conf",
            #"<cluster name="a" config_version="1"><clusternodes><clusternode name="node1"/></clusternodes></cluster>"#
        )
        let cib = """
            <cib><configuration><resources><primitive id="web" class="ocf" type="Dummy"><meta_attributes>
            <nvpair name="target-role" value="\(role)"/></meta_attributes></primitive></resources></configuration></cib>
            """
        try status.checkServices(cibFile: try folder.write("cib.xml", cib))
        try #require(status.services?.reason == nil)
        return status.problems.contains { $0.contains("may run web on node3, which nothing can fence") }
    }

    @Test func aServiceOnTheBridgesOnlyUpgradedNodeIsAProblem() throws {
        #expect(try isReported())
        #expect(try !isReported(role: "Stopped"))
        #expect(try !isReported(upgraded: [2, 3]))
        #expect(try !isReported(host: nil))
        #expect(try !isReported(down: [2]))
        #expect(try !isReported(isDriven: true))
    }
}
