import BridgeConfiguration
import BridgePreflight
import Configuration
import EngineKit
import Reporting
import Testing

/// node1 runs cman with the service `web`, and node2 is upgraded.
@Suite struct ServiceChecksTests {
    private static let clusterConf = """
        <cluster name="alpha" config_version="1"><clusternodes><clusternode name="node1"/></clusternodes><rm>
        <service name="web" autostart="0"><fs ref="data"><ip address="192.0.2.9/24"/></fs>
        <script name="s" file="/etc/init.d/httpd"/><lvm name="l" vg_name="shared"/></service>
        <resources><fs name="data" device="/dev/sdb1"/><ip address="192.0.2.10"/></resources></rm></cluster>
        """
    private static let cib = """
        <cib><configuration><crm_config><cluster_property_set id="p"><!--p--></cluster_property_set></crm_config>
        <nodes><node id="1" uname="node1" type="remote"/><node id="2" uname="node2"/></nodes>
        <resources><primitive id="f" class="stonith" type="fence_apc">\(role("Started"))</primitive>
        <primitive id="other" class="ocf" type="Dummy"/><!--r--></resources><constraints>
        <rsc_location id="l" rsc-pattern=".*" node="node1" score="-INFINITY" resource-discovery="never"/>
        </constraints><rsc_defaults><!--d--></rsc_defaults></configuration>
        <status><node_state id="2" crmd="1790000000"/></status></cib>
        """

    private static func role(_ role: String?, rule: String = "") -> String {
        role.map { #"<meta_attributes>\#(rule)<nvpair name="target-role" value="\#($0)"/></meta_attributes>"# } ?? ""
    }

    private static func primitive(_ name: String, _ value: String, in set: String = "instance_attributes") -> String {
        #"<primitive id="x"><\#(set)><nvpair name="\#(name)" value="\#(value)"/></\#(set)></primitive>"#
    }

    private func failures(_ edits: [String: String], clusterConf: String = clusterConf) throws -> [String] {
        let text = edits.reduce(Self.cib) { $0.replacing($1.key, with: $1.value) }
        let checks = ServiceChecks(
            try BridgedCIB(text: text, source: "cib.xml"),
            services: try ClusterConf(text: clusterConf, file: "cluster.conf").services,
            legacy: [PacemakerExclusion(id: 1, name: "node1")],
            upgraded: [PacemakerExclusion(id: 2, name: "node2")]
        )
        return checks.findings.filter { $0.severity != .passed }.map(\.sentence)
    }

    @Test func acceptsASafeCIB() throws {
        #expect(try failures([:]) == [])
        #expect(try failures(["<!--r-->": Self.primitive("ip", "192.0.2.10"), "1790000000": "online"]) == [])
    }

    @Test(arguments: [
        ("never", "always", "no constraint keeps"),
        (".*", "^web", "no constraint keeps"),
        (#"id="l""#, #"id="l" role="Promoted""#, "no constraint keeps"),
        (#"node="node1""#, #"node="node2""#, "the constraint l keeps all resources off"),
        ("remote", "member", "Pacemaker fences the legacy node node1"),
        (#"uname="node2""#, #"uname="node2" type="remote""#, "neither uses nor fences"),
        ("1790000000", "0", "node2 runs corosync without Pacemaker"),
        ("Started", "Stopped", "no enabled fence device"),
        ("<!--p-->", #"<nvpair name="startup-fencing" value="No"/>"#, "startup-fencing=no"),
        ("<!--p-->", #"<nvpair name="stonith-enabled" value="false"/>"#, "stonith-enabled=false"),
        ("<!--p-->", #"<nvpair name="no-quorum-policy" value="ignore"/>"#, "no-quorum-policy=ignore"),
    ])
    func findsAnUnsafeSetting(_ old: String, _ new: String, _ expected: String) throws {
        #expect(try failures([old: new]).last?.contains(expected) == true)
    }

    @Test(arguments: [
        primitive("ip", "192.0.2.9"), primitive("device", "/dev/sdb1"), primitive("vgname", "shared"),
        primitive("rgmanager-name", "service:web", in: "meta_attributes"),
        #"<template id="t" class="systemd" type="httpd.service"/><primitive id="x" template="t"/>"#,
        #"<primitive id="web">\#(role("Stopped", rule: "<rule/>"))</primitive>"#,
        ##"<primitive id="web">\##(role("#default"))\##(role("Stopped"))</primitive>"##,
        ##"<primitive id="web">\##(role("Stopped"))\##(role("#default"))</primitive>"##,
    ])
    func findsAServiceWithTwoOwners(_ resource: String) throws {
        let found = try failures(["<!--r-->": resource])
        #expect(found.count == 1 && found[0].hasPrefix("cluster.conf:2: both rgmanager and Pacemaker can start web"))
    }

    @Test(arguments: [
        ["</resources>": #"<fs name="data" device="/dev/sdc1"/></resources>"#],
        [#"ref="data""#: #"ref="/srv/db""#, "device=": #"mountpoint="/srv/db" device="#],
        [#"ref="data""#: #"ref="/dev/sdb1""#],
        [#"ref="data""#: #"ref="/dev/sdb1""#, "<fs": "<clusterfs", "</fs": "</clusterfs"],
        ["<service": "<resourcegroup", "</service": "</resourcegroup"],
        ["<resources>": #"<resources><fs name="first" device="/dev/sdb1"/>"#],
    ])
    func findsADoubleMountHoweverTheServiceNamesIt(_ edits: [String: String]) throws {
        let conf = edits.reduce(Self.clusterConf) { $0.replacing($1.key, with: $1.value) }
        let found = try failures(["<!--r-->": Self.primitive("device", "/dev/sdb1")], clusterConf: conf)
        #expect(found.count == 1 && found[0].contains("has the device /dev/sdb1"))
    }

    @Test func theInnermostTargetRoleDecides() throws {
        var random = RandomSource(seed: 1)
        let choices: [String?] = [nil, "Stopped", "stopped", "Started"]
        for _ in 0..<100 {
            let roles = (0..<4).map { _ in choices[Int.random(in: choices.indices, using: &random)] }
            let sets = roles.map { Self.role($0) }
            let group = #"<group id="web"><primitive id="x">\#(sets[0])</primitive>\#(sets[1])</group>"#
            let found = try failures(["<!--r-->": #"<clone id="c">\#(group)\#(sets[2])</clone>"#, "<!--d-->": sets[3]])
            #expect(found.isEmpty == (roles.compactMap { $0 }.first?.lowercased() == "stopped"), "\(roles)")
        }
    }

    /// As `cibadmin --query --scope configuration` prints it, and inside another tool's XML.
    @Test(arguments: [("", ""), ("<result><cib>", "</cib></result>")])
    func readsAConfigurationWithoutItsRoot(_ before: String, _ after: String) throws {
        let end = #"<status><node_state id="2" crmd="1790000000"/></status></cib>"#
        let found = try failures(["<cib>": before, end: after, "<!--r-->": Self.primitive("ip", "192.0.2.9")])
        #expect(found.count == 1 && found[0].contains("has the address 192.0.2.9"))
    }

    /// Each address has a rule of its own, and only one of them is the service's.
    private static func addresses(_ count: Int, clashingAt clash: Int) -> String {
        let sets = (0..<count).map { index in
            let address = index == clash ? "192.0.2.9" : "10.0.\(index / 250).\(index % 250)"
            return #"<instance_attributes><rule/><nvpair name="ip" value="\#(address)"/></instance_attributes>"#
        }
        return #"<primitive id="x">\#(sets.joined())</primitive>"#
    }

    @Test(arguments: [0, 100, 255]) func countsEveryValueThatARuleCouldGive(_ clash: Int) throws {
        let found = try failures(["<!--r-->": Self.addresses(256, clashingAt: clash)])
        #expect(found.count == 1 && found[0].contains("has the address 192.0.2.9"))
    }

    @Test func refusesMoreValuesThanItCanCount() {
        let error = #expect(throws: ConfigurationError.self) {
            try failures(["<!--r-->": Self.addresses(257, clashingAt: 256)])
        }
        #expect(error?.problem == "gives ip more than 256 values in one place")
    }

    @Test(arguments: [("Stopped", 0), ("Started", 1)])
    func aRuleDoesNotHideAnInheritedRole(_ inherited: String, _ count: Int) throws {
        let primitive = #"<primitive id="web">\#(Self.role("Stopped", rule: "<rule/>"))</primitive>"#
        #expect(try failures(["<!--r-->": primitive, "<!--d-->": Self.role(inherited)]).count == count)
    }

    @Test(arguments: ["", "node 1: node1", clusterConf, String(cib.dropLast(3))])
    func refusesWhatIsNotACIB(_ text: String) {
        #expect(throws: ConfigurationError.self) { try BridgedCIB(text: text, source: "cib.xml") }
    }

    @Test func aNameStaysTextInACommand() {
        let command = PacemakerExclusion(id: 7, name: #"a'; b"<"#).addBan
        #expect(command.contains(#"id="legacy-7" rsc-pattern=".*" node="a&#39;; b&quot;&lt;""#))
    }
}
