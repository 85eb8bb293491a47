import Foundation
import LaboratorySupport
import TestSupport
import Testing

/// Why the schedulers cannot run here, or nil.
private let missing = Requirements.missing ?? DebianRoot.missing

@Test func pacemakerIsNotSkippedInCI() {
    #expect(!Requirements.mustRun || missing == nil)
}

/// `ringbridge check` with the real crm_simulate of Pacemaker 2.1.5 and 3.0.0.
@Suite(.slow, Lanes(2), .enabled(if: missing == nil, Comment(rawValue: missing ?? "")))
struct SchedulerInteropTests {
    /// The lines of the report for a cluster of three with `resources`, with single spaces.
    private func check(_ resources: String, schema: String = "pacemaker-3.7") throws -> [String] {
        let folder = try TemporaryFolder()
        let nodes = (1...3).map { "node {\nring0_addr: 192.0.2.\($0)\nnodeid: \($0)\nname: node\($0)\n}\n" }.joined()
        let old = try folder.write(
            "old.conf",
            "totem {\nversion: 2\nsecauth: off\ntransport: udpu\n}\nnodelist {\n\(nodes)}\n"
        )
        let cib = try folder.write(
            "cib.xml",
            """
            <cib crm_feature_set="3.16.1" validate-with="\(schema)" epoch="1" num_updates="0" admin_epoch="0"><configuration>
            <crm_config><cluster_property_set id="p"><nvpair id="v" name="dc-version" value="2.1.5"/></cluster_property_set></crm_config>
            <nodes>\((1...3).map { "<node id=\"\($0)\" uname=\"node\($0)\"/>" }.joined())</nodes>
            <resources><primitive id="fence" class="stonith" type="external/ssh"/>\(resources)</resources>
            <constraints/></configuration></cib>
            """
        )
        let new = "\(folder.path)/new.conf"
        _ = try Ringbridge.run(["convert", old, "--udpu", "--cib", cib, "--output", new])
        let roots = ["--old-root", DebianRoot.bookworm.path, "--new-root", DebianRoot.trixie.path]
        let report = try LaboratorySupport.run(
            [Ringbridge.program, "check", "--old", old, "--new", new, "--cib", cib] + roots,
            mayFail: true
        )
        return report.split(separator: "\n").map { $0.split(separator: " ").joined(separator: " ") }
    }

    private func clone(_ more: String = "") -> String {
        """
        <clone id="db-clone"><primitive id="db" class="ocf" provider="pacemaker" type="Dummy"/>
        <meta_attributes id="m"><nvpair id="max" name="clone-node-max" value="2"/>\(more)</meta_attributes></clone>
        """
    }

    @Test func findsTheCloneThatPacemaker3Restarts() throws {
        let lines = try check(clone())
        #expect(
            lines.contains { $0.hasPrefix("fail scheduler") } && lines.contains { $0.hasPrefix("Stop db ( node1 )") },
            "\(lines)"
        )
        let cured = try check(clone("<nvpair id=\"unique\" name=\"globally-unique\" value=\"false\"/>"))
        #expect(
            cured.contains { $0.hasPrefix("ok scheduler") } && cured.contains { $0.hasPrefix("ok agents") },
            "\(cured)"
        )
    }

    @Test func findsDroppedResourcesAndMissingAgents() throws {
        let lines = try check(
            "<primitive id=\"smbd\" class=\"upstart\" type=\"smbd\"/><primitive id=\"own\" class=\"ocf\" provider=\"shop\" type=\"till\"/>"
        )
        #expect(lines.contains("Drop smbd (upstart:smbd)"), "\(lines)")
        #expect(lines.contains { $0.hasPrefix("warn agents") && $0.contains("ocf:shop:till") }, "\(lines)")
    }

    @Test func failsWhenTheNewSchedulerRejectsTheCIB() throws {
        let lines = try check("", schema: "pacemaker-next")
        #expect(
            lines.contains { $0.hasPrefix("fail scheduler") && $0.contains("3.0.0") && $0.contains("rejects the CIB") },
            "\(lines)"
        )
    }
}
