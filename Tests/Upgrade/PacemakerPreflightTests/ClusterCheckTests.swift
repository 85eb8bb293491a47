import Reporting
import Testing

@testable import PacemakerPreflight

@Suite struct ClusterCheckTests {
    static let dlm = "<clone id='c'>\(primitive("dlm", "ocf:pacemaker:controld"))</clone>"

    @Test func aHealthyClusterGetsNoWarning() throws {
        let pair = Cluster(
            size: 2,
            properties: ["have-watchdog": "true"],
            devices: FencingTests.sbd,
            resources: Self.dlm
        )
        for cluster in [Cluster(), Cluster(status: ""), pair] {
            for version in [nil, "2.1", "3"] { #expect(try cluster.findings(to: version).problems == []) }
        }
        #expect(try pair.findings().worst("sbd") == .notice && pair.findings().worst("dlm") == .notice)
        #expect(try Cluster().findings().worst("sbd") == nil && Cluster().findings().worst("dlm") == nil)
    }

    @Test(
        arguments: [
            ("1.1.10", nil, .critical), ("1.1.24", nil, .warning), ("2.0.3", nil, .passed), ("2.1.5", "2.1.5", .passed),
            ("1.1.24", "3", .critical), ("1.1.24", "2.1.5", .passed), ("1.1.10", "2", .critical),
            ("2.0.0", "3.0.1", .passed),
            ("2.1.5", "2.1", .passed), ("2.1.5", "2.0", .critical), ("soon", "3", .warning),
        ] as [(String, String?, Finding.Severity)]
    )
    func knowsWhichVersionsShareACluster(_ running: String, _ target: String?, _ severity: Finding.Severity) throws {
        #expect(try Cluster(version: running).findings(to: target).worst("pacemaker") == severity)
    }

    @Test(
        arguments: [
            ("pacemaker-1.1", nil, .critical), ("pacemaker-0.7", "2", .critical), ("transitional-0.6", "3", .critical),
            ("pacemaker-next", "3", .critical), ("pacemaker-next", nil, .warning), ("pacemaker-next", "2.1", .passed),
            (nil, "3", .critical), ("None", "3", .critical), ("none", "3", .passed), ("pacemaker-1.2", "3", .passed),
            ("pacemaker-2.10", "3", .passed),
        ] as [(String?, String?, Finding.Severity)]
    )
    func knowsTheSchemas(_ schema: String?, _ target: String?, _ severity: Finding.Severity) throws {
        #expect(try Cluster(schema: schema).findings(to: target).worst("schema") == severity)
    }

    static func clone(_ pairs: [String: String]) -> String { "<clone id='it'>\(primitive("db"))\(meta(pairs))</clone>" }

    @Test(arguments: [
        primitive("it", "upstart:smbd"), "<group id='g'>\(primitive("it", "nagios:check_http"))</group>",
        "<bundle id='it'><rkt/></bundle>",
        primitive("it", "ocf:pacemaker:o2cb"),
        "<template id='t' class='upstart' type='x'/><primitive id='it' template='t'/>",
        clone(["clone-node-max": "2"]),
    ])
    func namesWhatPacemaker3DropsOrRestarts(_ resource: String) throws {
        let cluster = Cluster(resources: resource)
        #expect(
            try cluster.findings(to: "3").worst("resources") == .critical
                && cluster.findings().worst("resources") == .warning
        )
        #expect(
            try cluster.findings().text("resources").contains(" it ")
                && cluster.findings(to: "2.1").worst("resources") == nil
        )
    }

    @Test func acceptsACloneThatSaysWhetherItIsUnique() throws {
        #expect(
            try Cluster(resources: Self.clone(["clone-node-max": "2", "globally-unique": "false"])).findings(to: "3")
                .problems == []
        )
    }

    static let down = "in_ccm='false' crmd='offline' join='down'"
    static let online = "in_ccm='1700000000' crmd='1700000001' join='member'"
    static let (one, three) = (nodeState(1), nodeState(3))

    static let states: [(cluster: Cluster, subject: String, severity: Finding.Severity, text: String)] = [
        (Cluster(status: one + nodeState(2, down) + three), "cluster state", .critical, "node2 is not online"),
        (Cluster(status: one + three), "cluster state", .critical, "node2 is not online"),
        (Cluster(status: one + nodeState(2, online) + three), "cluster state", .passed, "all nodes are online"),
        (
            Cluster(status: one + nodeState(2, "in_ccm='17' crmd='0' join='member'") + three), "cluster state",
            .critical, "node2"
        ),
        (Cluster(status: ""), "cluster state", .notice, "no status section"),
        (
            Cluster(status: one + nodeState(2, online, ["fail-count-web#start_0": "INFINITY"]) + three),
            "cluster state", .warning,
            "web on node2"
        ),
        (
            Cluster(status: one + nodeState(2, online, ["standby": "on"]) + three), "cluster state", .warning,
            "--lifetime reboot"
        ),
        (Cluster(properties: ["maintenance-mode": "true"]), "cluster state", .critical, "maintenance-mode is true"),
        (Cluster(nodeAttributes: [2: ["maintenance": "on"]]), "cluster state", .critical, "node2 is in maintenance"),
        (Cluster(defaults: ["is-managed": "false"]), "cluster state", .warning, "upgraded: web"),
        (
            Cluster(resources: primitive("web", "lsb:w", meta(["is-managed": "false"], rule: true))), "cluster state",
            .notice,
            "rules decide"
        ),
        (
            Cluster(size: 2, nodeAttributes: [1: ["standby": "on"]]), "cluster state", .critical,
            "while node2 is upgraded"
        ),
        (Cluster(size: 2, nodeAttributes: [2: ["standby": "on"]]), "cluster state", .warning, "node2 is in standby"),
        (
            Cluster(size: 2, constraints: location("web", 1, id: "cli-ban-web")), "constraints", .critical,
            "web can run only on node2"
        ),
        (Cluster(constraints: location("web", 1, id: "cli-ban-web")), "constraints", .warning, "cli-ban-web"),
        (Cluster(size: 2, constraints: location("web", 1)), "constraints", .notice, "web can run only on node2"),
        (Cluster(defaults: [:]), "stickiness", .warning, "not above 0 for web"),
        (Cluster(defaults: ["resource-stickiness": "-1"]), "stickiness", .warning, "web"),
        (
            Cluster(resources: primitive("web", "lsb:w", meta(["resource-stickiness": "0"]))), "stickiness", .warning,
            "web"
        ),
        (Cluster(resources: dlm, defaults: [:]), "stickiness", .passed, ""),
        (
            Cluster(version: "1.1.24", properties: ["default-resource-stickiness": "5"], defaults: [:]), "stickiness",
            .passed, ""
        ),
        (Cluster(constraints: location("web", 1, "INFINITY")), "stickiness", .notice, "may move back"),
        (
            Cluster(resources: primitive("web", "lsb:w", meta(["resource-stickiness": "0"], rule: true))), "stickiness",
            .notice, "rules"
        ),
        (Cluster(properties: ["cluster-name": "billing"]), "names", .warning, "cluster-name is billing"),
        (
            Cluster(resources: "<bundle id='b'><docker/>\(primitive("db"))</bundle>"), "not tried", .notice,
            "bundles has not been tested: b"
        ),
        (Cluster(constraints: "<rsc_ticket id='t' rsc='web' ticket='site-a'/>"), "not tried", .notice, "site-a"),
    ]

    @Test(arguments: states.indices) func findsWhatIsNotReady(_ index: Int) throws {
        let (cluster, subject, severity, text) = Self.states[index]
        let findings = try cluster.findings()
        #expect(
            findings.worst(subject) == severity && (text.isEmpty || findings.text(subject).contains(text)),
            "\(findings.text(subject))"
        )
    }

    @Test func failsWithoutQuorum() throws {
        #expect(
            try check(Cluster().text.replacing("have-quorum='1'", with: "have-quorum='0'")).problems == [
                "cluster state"
            ]
        )
    }

    @Test func noticesTheCIBOfAnotherCluster() throws {
        let otherIDs = Cluster().text.replacing("<node id='", with: "<node id='1")
        let other = try check(otherIDs.replacing("uname='node", with: "uname='bill"))
        #expect(other.map(\.subject) == ["cib", "names"] && other.worst("names") == .critical)
        #expect(try check(otherIDs).text("names").contains("node1 has id 11 in the CIB, but nodeid 1"))
        #expect(
            try check(Cluster().text.replacing("uname='node1'", with: "uname='one'")).text("names").contains(
                "as one, not as node1"
            )
        )
        #expect(try check(Cluster(size: 2).text).text("names").contains("node 3 (node3) is not in the CIB"))
        #expect(try check(Cluster(size: 4).text).worst("names") == .warning)
    }

    @Test func namesWhatSLES16Lacks() throws {
        let resources =
            primitive("ip", "ocf:heartbeat:IPaddr") + primitive("app", "lsb:app")
            + primitive("hana", "ocf:suse:SAPHana")
            + primitive("fs", "ocf:heartbeat:Filesystem", parameters(["fstype": "ocfs2"]))
        var cluster = Cluster(devices: primitive("sbd", "stonith:external/sbd"), resources: resources)
        #expect(try cluster.findings().worst("agents") == nil)
        cluster.version = "2.1.7+20231219.0f7f88312-150600.6.3.1"
        let text = try cluster.findings().text("agents")
        #expect(
            text.contains("lsb:app, ocf:heartbeat:IPaddr, ocf:suse:SAPHana, ocfs2 and")
                && text.contains("use fence_sbd")
                && text.contains("crm cluster health sles16")
        )
    }
}
