import BridgeConfiguration
import LaboratorySupport
import TestSupport
import Testing

/// Why the schedulers cannot run here, or nil.
private let missing = Requirements.missing ?? DebianRoot.missing

/// What the real cibadmin and crm_simulate make of the commands that `ringbridge status` prints for the legacy node1.
@Suite(.slow, Lanes(1), .enabled(if: missing == nil, Comment(rawValue: missing ?? "")))
struct BridgedSchedulerTests {
    private let node1 = PacemakerExclusion(id: 1, name: "node1")
    private let proxy = #"<node_state id="1" uname="node1" in_ccm="1700000000" crmd="offline" join="down"/>"#

    private func online(_ ids: Int...) -> String {
        ids.map {
            #"<node_state id="\#($0)" uname="node\#($0)" in_ccm="true" crmd="online" join="member" expected="member"/>"#
        }.joined()
    }

    /// The nodes that are fenced after `commands`, followed by `start` if the service starts.
    private func actions(_ root: DebianRoot, _ status: String, _ commands: [String]) throws -> [String] {
        let folder = try TemporaryFolder()
        // Pacemaker 2.1.5 has a flag where later versions have a time.
        let status = root == .bookworm ? status.replacing("1700000000", with: "true") : status
        try folder.write(
            "cib.xml",
            """
            <cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"
            have-quorum="1" dc-uuid="3"><configuration><crm_config/>
            <nodes><node id="1" uname="node1"/><node id="2" uname="node2"/><node id="3" uname="node3"/></nodes>
            <resources><primitive id="fence" class="stonith" type="fence_apc"/>
            <primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/></resources><constraints/>
            </configuration><status>\(status)</status></cib>
            """
        )
        let enter = #"mount --bind "$1" "$0/tmp" && exec chroot "$0" sh -ec "$2""#
        let environment = "export CIB_file=/tmp/cib.xml CIB_shadow_dir=/tmp TMPDIR=/tmp PATH=/usr/sbin:/usr/bin"
        let script = ([environment] + commands + ["crm_simulate -R -x /tmp/cib.xml"]).joined(separator: "\n")
        let output = try LaboratorySupport.run([
            "unshare", "--mount", "sh", "-c", enter, root.path, folder.path, script,
        ])
        return output.matches(of: /Fence \(reboot\) (\w+)/).map { String($0.1) }.sorted()
            + (output.contains(/Start +web/) && !output.contains("blocked") ? ["start"] : [])
    }

    @Test(arguments: DebianRoot.allCases) func aServiceStartsBesideAProxy(_ root: DebianRoot) throws {
        let status = proxy + online(2, 3)
        #expect(try actions(root, status, []) == [])
        #expect(try actions(root, status, [node1.addBan]) == ["start"])
        let pendingTimeout = "crm_attribute --name node-pending-timeout --update 60s"
        #expect(try actions(root, status, node1.addCommands + [pendingTimeout]) == ["start"])
    }

    @Test(arguments: DebianRoot.allCases) func aColdStartFencesOnlyUnseenUpgradedNodes(_ root: DebianRoot) throws {
        #expect(try actions(root, online(2, 3), [node1.addBan]) == ["node1", "start"])
        #expect(try actions(root, online(2, 3), node1.addCommands) == ["start"])
        #expect(try actions(root, proxy + online(3), node1.addCommands) == ["node2", "start"])
        #expect(try actions(root, online(2, 3), node1.addCommands + node1.removeCommands) == ["node1", "start"])
    }

    @Test(arguments: DebianRoot.allCases) func withoutStartupFencingAServiceCouldRunTwice(_ root: DebianRoot) throws {
        let commands = [node1.addBan, "crm_attribute --name startup-fencing --update false"]
        #expect(try actions(root, proxy + online(3), commands) == ["start"])
    }
}
