import BridgeConfiguration
import Configuration
import EngineKit
import Reporting
import Testing

@Suite struct FencePlanTests {
    private func settings(_ fencing: String?, devices: String = #"<device name="apc"/>"#) throws -> BridgeSettings {
        try BridgeSettingsTests.read(
            yaml: BridgeSettingsTests.yaml + (fencing.map { "\nfencing: { \($0) }" } ?? ""),
            clusterConf: """
                <cluster name="alpha" config_version="1"><clusternodes>
                <clusternode name="node1" nodeid="1"><fence><method name="a">\(devices)</method></fence></clusternode>
                <clusternode name="node2" nodeid="2"><fence><method name="z"><device name="old"/></method>
                <method name="a"><device name="apc" port="2"/><device name="bmc"/></method></fence></clusternode>
                </clusternodes><fencedevices><fencedevice name="apc" agent="fence_apc" passwd="s3cret"/>
                <fencedevice name="human" agent="fence_manual"/><fencedevice name="ilo" agent="fence_ilo"/>
                <fencedevice name="bmc" agent="fence_ipmilan" ipaddr="192.0.2.2"/>
                </fencedevices><fence_devices><device name="old" agent="/opt/fence"/></fence_devices></cluster>
                """
        )
    }

    private func plan(_ devices: String) throws -> FencePlan {
        FencePlan(try settings("method: agents", devices: devices)) { !$0.hasSuffix("ilo") }
    }

    @Test func passesWhatFencedWould() throws {
        let plan = try plan(
            #"<device name="apc" port="1" option="Off"/><device name="apc" port="1" action="on" passwd="ignored"/>"#
        )
        let calls = ["Off", "on"].map { action -> FencePlan.Call in
            let input = "action=\(action)\nnodename=node1\npasswd=s3cret\nport=1\n"
            return .agent(path: "/usr/sbin/fence_apc", device: "apc", input: input)
        }
        #expect(plan.methods[1] == [calls])
        #expect(plan.methods[2]?.first == [.agent(path: "/opt/fence", device: "old", input: "nodename=node2\n")])
        #expect(plan.findings.map(\.severity) == [.passed])
    }

    @Test func givesTodaysAgentTheNamesThatItKnows() throws {
        let settings = try settings(
            "method: agents",
            devices: #"<device name="ilo" hostname="ilo1:8443" auth="" colour="red" power_wait="90"/>"#
        )
        let plan = FencePlan(settings) { _ in true }
        let input = "ipaddr=ilo1\nipport=8443\nnodename=node1\npower_wait=90\nssl_insecure=1\n"
        #expect(plan.methods[1] == [[.agent(path: "/usr/sbin/fence_ilo", device: "ilo", input: input)]])
        try #require(plan.findings.map(\.severity) == [.warning, .warning, .passed])
        #expect(plan.findings[0].summary.contains("colour") && plan.findings[1].summary.contains("fencing.timeout"))
    }

    @Test(arguments: [
        ("", 2, "none of its devices"),
        (#"<device name="apc" option="on"/>"#, 2, "none of its devices"),
        (#"<device name="apc"/><device name="typo"/>"#, 2, "no fence device typo"),
        (#"<device name="human"/>"#, 6, "only on a cluster node"),
        (#"<device name="ilo"/>"#, 6, "not installed"),
        (#"<device name="apc" login="s3cret&#10;action=status"/>"#, 2, "login contains a line break"),
    ])
    func refusesAMethodThatWouldNotFence(_ devices: String, _ line: Int, _ reason: String) throws {
        let plan = try plan(devices)
        #expect(plan.methods[1] == nil)
        try #require(plan.findings.map(\.severity) == [.warning, .critical])
        #expect(plan.findings[0].place?.line == line && plan.findings[0].summary.contains(reason))
        #expect(!"\(plan.findings)".contains("s3cret"))
    }

    @Test func twoNodesMustNotShareAControllerOrAPort() throws {
        for device in [#"<device name="bmc" delay="5"/>"#, #"<device name="apc" port="2"/>"#] {
            let plan = try plan(device)
            #expect(plan.methods[1] == nil && plan.methods[2]?.count == 1)
            #expect(plan.findings[0].summary.hasSuffix("would fence the same host as for node2"))
        }
        #expect(try plan(#"<device name="old"/>"#).findings.map(\.severity) == [.passed])
    }

    @Test func goingWithoutFencingMustBeChosen() throws {
        #expect(try settings(nil).missingFencing?.severity == .critical)
        #expect(try settings("method: manual").missingFencing == nil)
        #expect(FencePlan(try settings(nil)).methods.isEmpty)
        #expect(FencePlan(try settings("method: manual")).findings.map(\.severity) == [.notice])
        #expect(FencePlan(try settings("method: hook, hook: absent")).findings.map(\.severity) == [.critical])
    }

    @Test func theDelayCanOnlyBeRaised() throws {
        #expect(try settings("method: agents, delay: 1").fencingDelay == settings(nil).fencingDelay)
        #expect(try settings("method: agents, delay: 90 s").fencingDelay == .seconds(90))
    }

    @Test(arguments: ["", "method: yes", "method: hook", "method: agents, hook: x", "method: agents, timeout: 60"])
    func refusesACarelessSection(_ text: String) {
        #expect(throws: ConfigurationError.self) { try settings(text) }
    }
}
