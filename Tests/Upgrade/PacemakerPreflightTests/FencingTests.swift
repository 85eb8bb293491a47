import Reporting
import Testing

@testable import PacemakerPreflight

@Suite struct FencingTests {
    static let all = (1...3).map { device($0) }.joined()
    static let stopped = meta(["target-role": "Stopped"])
    static let kdump = primitive("kdump", "stonith:fence_kdump", parameters(["pcmk_host_list": "node1 node2 node3"]))
    static let watchdog = ["stonith-watchdog-timeout": "10", "have-watchdog": "true"]

    static func shared(_ pairs: [String: String], rule: Bool = false) -> String {
        primitive("fence", "stonith:fence_x", parameters(pairs, rule: rule))
    }

    static func levels(_ target: String, _ devices: String...) -> String {
        let levels = devices.enumerated().map {
            "<fencing-level \(target) index='\($0.offset + 1)' devices='\($0.element)'/>"
        }
        return "<fencing-topology>\(levels.joined())</fencing-topology>"
    }

    static func ban(_ subject: String, _ condition: String) -> String {
        "<rsc_location id='l' \(subject)><rule score='-INFINITY'>\(condition)</rule></rsc_location>"
    }

    static let notNode1 = "<expression attribute='#uname' operation='ne' value='node1'/>"

    static let cases: [(cluster: Cluster, severity: Finding.Severity, text: String)] = [
        (Cluster(), .passed, "fence1, fence2 and fence3"),
        (Cluster(devices: ""), .critical, "the CIB has no fence device"),
        (Cluster(devices: device(1)), .critical, "covers node3 and node2"),
        (Cluster(devices: "<group id='g'>\(stopped)\(all)</group>"), .critical, "fence1 is stopped"),
        (
            Cluster(devices: "<clone id='c'><group id='g'>\(all)</group>\(stopped)</clone>"), .critical,
            "fence1 is stopped"
        ),
        (Cluster(defaults: ["target-role": "stopped"]), .critical, "is stopped"),
        (Cluster(devices: primitive("kdump", "stonith:fence_kdump")), .critical, "cannot power off"),
        (
            Cluster(properties: ["stonith-watchdog-timeout": "10", "have-watchdog": "false"], devices: ""), .critical,
            "SBD does not run"
        ),
        (Cluster(properties: watchdog, devices: ""), .passed, "watchdog"),
        (
            Cluster(properties: ["stonith-watchdog-timeout": "-1", "have-watchdog": "true"], devices: ""), .passed,
            "watchdog"
        ),
        (
            Cluster(properties: ["stonith-watchdog-timeout": "0s", "have-watchdog": "true"], devices: ""), .critical,
            "is not set"
        ),
        (
            Cluster(properties: ["fencing-watchdog-timeout": "10", "have-watchdog": "true"], devices: ""), .critical,
            "stonith-watchdog-timeout"
        ),
        (
            Cluster(
                properties: watchdog,
                devices: primitive("watchdog", "stonith:fence_watchdog", parameters(["pcmk_host_list": "node1"]))
            ),
            .critical, "covers node3 and node2"
        ),
        (Cluster(properties: ["stonith-enabled": "No"]), .critical, "stonith-enabled is false"),
        (Cluster(properties: ["fencing-enabled": "false"]), .critical, "fencing-enabled is false"),
        (
            Cluster(properties: ["stonith-enabled": "false", "fencing-enabled": "true"]), .critical,
            "stonith-enabled is false"
        ),
        (
            Cluster(version: "3.0.2", properties: ["stonith-enabled": "false", "fencing-enabled": "true"]), .passed,
            "every node"
        ),
        (Cluster(version: "1.1.24", properties: ["stonith_enabled": "false"]), .critical, "stonith_enabled is false"),
        (Cluster(devices: shared(["pcmk_host_map": "NODE1:1,2;node2=3 node3:4"])), .passed, "fence"),
        (Cluster(devices: shared(["pcmk_host_list": "node1,node2,node30"])), .critical, "covers node3;"),
        (Cluster(devices: shared(["pcmk_host_check": "none"])), .passed, "fence"),
        (Cluster(devices: shared([:])), .notice, "asks its agent"),
        (Cluster(devices: shared(["pcmk_host_list": "node1"], rule: true)), .notice, "a set with a rule"),
        (Cluster(constraints: location("fence1", 1)), .passed, "every node"),
        (
            Cluster(constraints: location("fence1", 2) + location("fence1", 3, "-1")), .critical,
            "fence1 is not allowed to run"
        ),
        (Cluster(constraints: ban("rsc='fence1'", notNode1)), .critical, "covers node1;"),
        (Cluster(constraints: ban("rsc-pattern='^fence[12]'", notNode1)), .critical, "covers node1;"),
        (
            Cluster(
                constraints: ban("rsc='t'", notNode1),
                sections: "<tags><tag id='t'><obj_ref id='fence1'/></tag></tags>"
            ), .critical,
            "node1"
        ),
        (Cluster(constraints: ban("rsc='fence1'", "<date_expression/>")), .notice, "rules decide where fence1"),
        (
            Cluster(properties: ["symmetric-cluster": "false"], constraints: location("fence1", 2, "0")), .critical,
            "covers node3 and node2"
        ),
        (Cluster(devices: all + kdump, sections: levels("target='node1'", "kdump", "fence1")), .passed, "every node"),
        (
            Cluster(devices: all + kdump, sections: levels("target-pattern='node[12]'", "kdump")), .critical,
            "covers node2 and node1"
        ),
        (Cluster(sections: levels("target='node1'", "fence1,gone")), .critical, "needs gone, which does not exist"),
        (
            Cluster(
                nodeAttributes: [2: ["rack": "a"]],
                sections: levels("target-attribute='rack' target-value='a'", "fence1")
            ), .critical,
            "node2: fencing level 1 needs fence1, which does not list this node"
        ),
        (
            Cluster(
                devices: "<template id='t' class='stonith' type='fence_ipmilan'/>"
                    + (1...3).map {
                        "<primitive id='f\($0)' template='t'>\(parameters(["pcmk_host_list": "node\($0)"]))</primitive>"
                    }
                    .joined()
            ), .passed, "f1, f2 and f3"
        ),
    ]

    @Test(arguments: cases.indices) func findsTheFencingOfEachNode(_ index: Int) throws {
        let (cluster, severity, text) = Self.cases[index]
        let findings = try cluster.findings()
        #expect(
            findings.worst("fencing") == severity && findings.text("fencing").contains(text),
            "\(findings.text("fencing"))"
        )
    }

    @Test func ignoresANewNameThatNoNodeReads() throws {
        #expect(try Cluster(properties: ["fencing-enabled": "false"]).findings(to: "3.0.1").worst("fencing") == .passed)
    }

    static func pair(_ first: [String: String], _ second: [String: String] = [:]) -> Cluster {
        Cluster(size: 2, devices: device(1, first) + device(2, second))
    }

    static let base = ["pcmk_delay_base": "5s"]
    static let delayed = device(1, base) + device(2)
    static let sbd = primitive("sbd", "stonith:fence_sbd", parameters(["pcmk_delay_base": "node1:5s"]))
    static let important = primitive("web", "lsb:web", meta(["priority": "10"]))

    static let races: [(cluster: Cluster, severity: Finding.Severity, text: String)] = [
        (pair(base), .passed, "node1 is fenced after 5 s and node2 after 0 s"),
        (pair([:]), .warning, "set pcmk_delay_base=5s on fence1"),
        (pair(base, ["delay": "15"]), .warning, "fence2 has delay=15"),
        (pair(base, ["delay": "15"]), .warning, "rejoin; remove the delays against node2"),
        (pair(base, ["pcmk_delay_max": "30"]), .warning, "node2 after 0 to 30 s"),
        (
            pair(["pcmk_delay_base": "40", "pcmk_delay_max": "2"], ["delay": "3"]), .warning,
            "node1 is fenced after 2 s"
        ),
        (pair(["delay": "15"]), .passed, "after 15 s"),
        (pair(["pcmk_delay_base": "500ms"]), .warning, "node1 is fenced after 0 s"),
        (pair(["pcmk_delay_base": "9223372036854775807m"]), .warning, "more than 3600 s"),
        (pair(["pcmk_delay_base": "soon"]), .warning, "is not a duration"),
        (
            Cluster(size: 2, properties: ["priority-fencing-delay": "30"], devices: delayed, resources: important),
            .warning,
            "priority-fencing"
        ),
        (Cluster(size: 2, properties: ["priority-fencing-delay": "30"], devices: delayed), .passed, "wins"),
        (Cluster(size: 2, devices: sbd), .passed, "wins"),
        (Cluster(size: 2, devices: shared([:])), .warning, "pcmk_delay_base=\"node1:5s\" on fence"),
        (Cluster(size: 2, version: "1.1.23-1.el7", devices: sbd), .warning, "a fence device of its own"),
        (Cluster(size: 2, devices: delayed + shared([:])), .warning, "node1 is fenced after 0 to 5 s"),
        (
            Cluster(size: 2, devices: delayed + kdump, sections: levels("target='node2'", "kdump", "fence2")), .warning,
            "node2 after 60 s"
        ),
        (Cluster(size: 2, devices: shared(base, rule: true)), .warning, "a rule decides pcmk_delay_base"),
        (Cluster(size: 2, properties: watchdog, devices: ""), .notice, "watchdogs only"),
    ]

    @Test(arguments: races.indices) func findsWhoWinsAFenceRace(_ index: Int) throws {
        let (cluster, severity, text) = Self.races[index]
        let findings = try cluster.findings()
        let found = findings.text("two nodes: delay")
        #expect(findings.worst("two nodes: delay") == severity && found.contains(text), "\(found)")
    }

    @Test func warnsOfDelaysThatOutlastTheFenceTimeout() throws {
        func verdict(_ properties: [String: String], _ parameters: [String: String], version: String = "2.1.5") throws
            -> String
        {
            let devices = device(1, parameters) + device(2)
            let cluster = Cluster(
                size: 2,
                version: version,
                properties: properties,
                devices: devices,
                resources: Self.important
            )
            let findings = try cluster.findings()
            return findings.worst("two nodes: fencing") == .passed ? "passed" : findings.text("two nodes: fencing")
        }
        let (priority, random) = (["priority-fencing-delay": "30"], ["pcmk_delay_max": "30s"])
        let found = try verdict(priority, random)
        #expect(
            found.contains("node1 is fenced after 0 to 60 s") && found.contains("stonith-timeout is 60 s"),
            "\(found)"
        )
        #expect(!found.contains("node2 is fenced"))
        #expect(try verdict(priority, [:]) == "passed")
        #expect(try verdict(priority, random, version: "2.1.6") == "passed")
        #expect(try verdict(["priority-fencing-delay": "30", "stonith-timeout": "2min"], random) == "passed")
        #expect(try verdict(priority, ["pcmk_delay_max": "30s", "pcmk_reboot_timeout": "90"]) == "passed")
        #expect(
            try verdict([:], ["pcmk_delay_base": "20", "pcmk_reboot_timeout": "20"]).contains(
                "pcmk_reboot_timeout is 20 s"
            )
        )
    }

    @Test func namesTheChangesThatWinAFenceRace() throws {
        func changes(_ cluster: Cluster) throws -> [String] {
            let cib = try cluster.cib
            let members = cib.nodes.reversed().map {
                PacemakerUpgrade.Member(id: $0.id, name: $0.name, place: $0.place)
            }
            let upgrade = PacemakerUpgrade(cib: cib, members: members, clusterName: nil, target: PacemakerTarget())
            return upgrade.fenceDelayChanges.map { "\($0.device ?? "cluster") \($0.name)=\($0.value ?? "")" }
        }
        let devices = device(1) + device(2, ["pcmk_delay_max": "30"])
        #expect(
            try changes(Cluster(size: 2, properties: ["priority-fencing-delay": "30"], devices: devices))
                == ["fence2 pcmk_delay_max=", "fence1 pcmk_delay_base=5s", "cluster priority-fencing-delay="]
        )
        #expect(
            try changes(Self.pair([:], ["pcmk_delay_base": "20s"]))
                == ["fence2 pcmk_delay_base=", "fence1 pcmk_delay_base=20s"]
        )
        #expect(try changes(Cluster(size: 2, devices: Self.shared([:]))) == ["fence pcmk_delay_base=node1:5s"])
        #expect(try changes(Cluster(size: 2, version: "1.1.23-1.el7", devices: Self.shared([:]))).isEmpty)
    }

    @Test func twoNodesHaveTheirOwnSubject() throws {
        let findings = try Cluster(size: 2, properties: ["stonith-enabled": "false"]).findings()
        #expect(findings.problems == ["two nodes: fencing"])
    }
}
