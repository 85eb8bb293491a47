import DaemonQueries
import EngineKit
import Testing
import UpgradeDriver
import UpgradeModel

@testable import UpgradeAgent

/// What the agent reads from the nodes' tools.
@Suite struct ToolOutputTests {
    private static let crmMon = """
        <pacemaker-result><resources>
        <resource id="fence" resource_agent="stonith:fence_sbd" role="Started"><node name="a"/></resource>
        <group id="g"><resource id="ip" role="Started" pending="Starting"><node name="b"/></resource>
        <resource id="web" role="Stopped"/></group>
        <clone id="c"><resource id="db:0" role="Master"><node name="a"/></resource>
        <resource id="db:1" role="Unpromoted" failed="true"><node name="b"/></resource></clone>
        </resources><node_history><node name="a">
        <resource id="x" role="Started"><node name="a"/></resource></node></node_history></pacemaker-result>
        """

    @Test(arguments: ["", "bridge.yaml: /usr/sbin/fence_site is not installed on this host\n"])
    func aFailedStartQuotesTheUnitIfItHasLogged(_ log: String) {
        let journal: ([String]) -> String = { $0.contains("_SYSTEMD_UNIT=a.service") ? log : "" }
        let failure = #expect(throws: Tool.Failure.self) {
            try Systemd.quotingLog(of: "a.service", journalctl: journal) {
                throw Tool.Failure(command: "systemctl start a.service", status: 1, output: "Job failed.")
            }
        }
        #expect(failure?.output == (log.isEmpty ? "Job failed." : "it has logged: \(log.dropLast())"))
    }

    @Test func instancesHaveTheirNodeAndRole() throws {
        let found = try ToolOutput.instances(crmMon: Self.crmMon)
        #expect(found.map { "\($0.resource)@\($0.node)" } == ["fence@a", "ip@b", "db@a", "db@b"])
        #expect(
            found.map(\.isRunning) == [true, false, true, false] && found.map(\.isClone) == [false, false, true, true]
        )
        #expect(
            found.map(\.isPromoted) == [false, false, true, false]
                && found.map(\.isFenceDevice) == [true, false, false, false]
        )
    }

    @Test func aPendingActionIsARoleOrAnAttribute() throws {
        let text = Self.crmMon.replacing("Master", with: "Demoting")
        let expected = [PendingAction(.starting, "ip", on: "b"), PendingAction(.demoting, "db", on: "a")]
        #expect(try PendingAction.list(in: CIBElement(text)) == expected)
    }

    @Test func theDCsVersionLacksItsBuild() throws {
        let text = "<crm_mon><summary><current_dc version='2.1.7+20231219.0f7f88312-1.1'/></summary></crm_mon>"
        #expect(try NodeObserver.dcVersion(in: CIBElement(text)) == "2.1.7")
    }

    @Test func versionsLinksAndRings() {
        let corosync = ToolOutput.corosyncVersion(
            "Corosync Cluster Engine, version '3.1.9'\n\nBuilt-in features: dbus without_udpu\n"
        )
        #expect(corosync == ("3.1.9", ["dbus", "without_udpu"]))
        #expect(
            ToolOutput.pacemakerVersion("Pacemaker 1.1.24-1.el7 (Build: 7)\n Supporting v3.0.14: a b") == (
                "1.1.24", "3.0.14"
            )
        )
        #expect(ToolOutput.pacemakerVersion("") == (nil, nil))
        let links = ["node1.link0": 1, "node2.link0": 1, "node2.link1": 0].map {
            "stats.knet.\($0).connected (u8) = \($1)\n"
        }.joined()
        #expect(ToolOutput.links(statistics: links, besides: 1) == [0: [2]])
        #expect(ToolOutput.ringID(quorumtool: "Node ID: 1\nRing ID:          1.2c\n") == "1.2c")
    }

    @Test func unitsThatStartOrStopCountAsActive() throws {
        let blocks = ServiceUnit.allCases.map { unit in
            unit == .corosync
                ? "LoadState=loaded\nActiveState=deactivating\nUnitFileState=enabled"
                : "LoadState=not-found\nActiveState=inactive"
        }
        let states = try Systemd.states(from: blocks.joined(separator: "\n\n") + "\n")
        #expect(
            states.filter { $0.value.isActive && $0.value.isEnabled && $0.value.isInstalled }.map(\.key) == [.corosync]
        )
        #expect(states[.sbd]?.isInstalled == false)
        #expect(throws: DriverFinding.self) { try Systemd.states(from: blocks[0]) }
        let cut = (blocks.dropLast() + ["LoadState=loaded"]).joined(separator: "\n\n")
        #expect(throws: DriverFinding.self) { try Systemd.states(from: cut) }
    }

    @Test func aSettingIsTheObjectsOwn() throws {
        let resources = try CIBElement(
            """
            <resources><group id="g"><meta_attributes><nvpair name="target-role" value="Started"/></meta_attributes>
            <primitive id="r"><instance_attributes><nvpair name="delay" value="5"/></instance_attributes>
            </primitive></group></resources>
            """
        )
        #expect(CIBTools.value(of: .parameter(resource: "r", name: "delay"), in: resources) == "5")
        #expect(CIBTools.value(of: .meta(resource: "r", name: "target-role"), in: resources) == nil)
        #expect(CIBTools.value(of: .parameter(resource: "g", name: "delay"), in: resources) == nil)
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func anyAttributeSurvivesTheWayThroughXML(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let alphabet = Array("a<>&\"' \t\n\r;#é\u{301}".unicodeScalars)
        for _ in 0..<100 {
            let value = String(
                String.UnicodeScalarView((0..<12).compactMap { _ in alphabet.randomElement(using: &random) })
            )
            let element = CIBElement(
                name: "node",
                attributes: ["uname": value],
                children: [CIBElement(name: "x", attributes: ["v": value])]
            )
            #expect(try CIBElement(element.text) == element)
            // A cut answer is refused, and never taken for a cluster with fewer resources.
            let cut = String(Self.crmMon.prefix(Int.random(in: 0..<Self.crmMon.count, using: &random)))
            #expect(throws: UnreadableOutput.self) { try ToolOutput.instances(crmMon: cut) }
        }
    }

    /// The refusal is that of corosync 3.1.7 in seed 4024 of the driver's campaign.
    @Test(arguments: [("CS_ERR_TRY_AGAIN", 3, 4), ("CS_ERR_TRY_AGAIN", 1000, 121), ("CS_ERR_INVALID_PARAM", 3, 1)])
    func aReloadIsRepeatedOnlyWhileTheRingChanges(error: String, refusals: Int, expected: Int) {
        var calls = 0
        let result = Result {
            try Tool.repeatWhileRingChanges(pause: 0) {
                calls += 1
                if calls <= refusals {
                    throw Tool.Failure(command: "", status: 1, output: "Could not reload configuration. Error \(error)")
                }
            }
        }
        #expect(calls == expected && ((try? result.get()) != nil) == (expected > refusals))
    }
}
