import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import Reporting
import Testing

@testable import PacemakerPreflight

/// With stand-ins for the tools. SchedulerInteropTests runs the real ones.
@Suite struct SchedulerTests {
    /// Tools whose crm_simulate is `simulate`, and which have the agents of a plain `Cluster`.
    static func tools(
        _ version: String,
        root: String? = "/new",
        simulate: @escaping @Sendable (_ options: [String], _ cib: String) -> PacemakerTools.Result = { plan([], $1) }
    ) throws -> PacemakerTools {
        try PacemakerTools(root: root) { (command, input) throws(ClusterTool.Failure) in
            if command.contains("--version") { return .init(status: 0, output: "Pacemaker \(version)\nWritten by") }
            if command[0] == "crm_simulate" { return simulate(command, input) }
            let agents = [
                "stonith": "fence_ipmilan\n", "ocf:heartbeat": "Dummy\nIPaddr2\npodman\n", "systemd": "nginx\ngetty@\n",
            ][command[2]]
            return agents.map { .init(status: 0, output: $0) }
                ?? .init(status: 1, errors: "No agents found for standard")
        }
    }

    static func plan(_ actions: [String], _ cib: String, graph: String = "<transition_graph/>") -> PacemakerTools.Result
    {
        let summary = actions.map { "  * \($0)\n" }.joined()
        return .init(
            status: 0,
            output: "Current cluster status:\n  * Stop\n\nTransition Summary:\n\(summary)\nRevised:\n  * Stop x\n",
            saved: cib,
            graph: graph
        )
    }

    private func findings(_ cluster: Cluster = Cluster(), old: PacemakerTools? = nil, new: PacemakerTools) throws
        -> [Finding]
    {
        try cluster.findings(
            try PacemakerTarget(version: nil, running: PacemakerVersion("2.1.5"), old: old, new: new, host: nil)
        )
    }

    @Test func notesThatNothingWasCompared() throws {
        #expect(try Cluster().findings(to: "3").worst("scheduler") == .notice)
        #expect(try Cluster().findings(to: "2.1.5").worst("scheduler") == .passed)
    }

    @Test func listsOnlyWhatTheOldSchedulerDoesNotPlan() throws {
        let old = try Self.tools("2.1.5") {
            Self.plan(["Demote  db:0  ( Master -> Slave node1 )  due to a reason", "Stop  a:0 ( node1 )"], $1)
        }
        let new = try Self.tools("3.0.0") {
            Self.plan(
                [
                    "Demote db:1 (   Promoted -> Unpromoted node1 )", "Stop a:0 ( node1 )", "Stop a:1 ( node1 )",
                    "Move web ( node1 -> node2 )",
                    "Fence (reboot) node3 'node is unclean'", "Start b ( node1 )",
                    "Stop c ( node2 )  due to unrunnable d (blocked)",
                ],
                $1
            )
        }
        let found = try #require(try findings(old: old, new: new).first { $0.subject == "scheduler" })
        #expect(found.severity == .critical)
        #expect(
            found.details == [
                "Stop a:1 ( node1 )", "Move web ( node1 -> node2 )", "Fence (reboot) node3 'node is unclean'",
            ]
        )
    }

    @Test func acceptsAMoveOfWhatTheOldSchedulerStops() throws {
        let old = try Self.tools("2.1.5") { Self.plan(["Stop web ( node3 )"], $1) }
        for (node, severity) in [("node3", Finding.Severity.passed), ("node2", .critical)] {
            let new = try Self.tools("3.0.0") { Self.plan(["Move web ( \(node) -> node1 )"], $1) }
            #expect(try findings(old: old, new: new).worst("scheduler") == severity)
        }
    }

    @Test(arguments: [
        ("Fence (off) vm (resource: r) 'guest is unclean'", "Fence (reboot) vm (resource: r) 'guest is unclean'", 0),
        ("Stop db:1 ( Promoted vm )", "Recover db:0 ( Promoted -> Unpromoted vm )", 0),
        ("Move web ( node1 -> node2 )", "Stop web ( node1 )", 1),
        ("Demote db:0 ( Promoted -> Unpromoted vm )", "Restart db:0 ( Promoted vm )", 1),
    ])
    func countsAnotherRecoveryOnlyIfItIsWorse(_ old: String, _ new: String, _ count: Int) throws {
        let plans = [old, new].compactMap { Transition(output: Self.plan([$0], "").output, graph: "<g/>") }
        #expect(plans[1].actions(beyond: plans[0]).count == count)
    }

    @Test func listsAStopThatOnlyTheGraphHas() throws {
        let stops = ["web", "far"].map {
            "<action_set><rsc_op operation='stop' on_node='node1'><primitive id='\($0)'/></rsc_op></action_set>"
        }
        let graph =
            "<g>\(stops.joined())<inputs><trigger><rsc_op operation='stop' on_node='node2'/></trigger></inputs></g>"
        let new = try Self.tools("3.0.0") { Self.plan(["Move web ( node1 -> node2 )"], $1, graph: graph) }
        #expect(
            try findings(new: new).first { $0.subject == "scheduler" }?.details == [
                "Move web ( node1 -> node2 )", "Stop far ( node1 )",
            ]
        )
    }

    @Test func startsAllNodesOfACIBWithoutStatus() throws {
        let old = try Self.tools("2.1.5") { options, cib in
            options.contains("--node-up=node2")
                ? Self.plan(["Start web ( node1 )"], cib + "<!-- running -->") : Self.plan([], cib)
        }
        let new = try Self.tools("3.0.0") {
            Self.plan($1.hasSuffix("running -->") ? ["Restart web ( node1 )"] : ["Fence (reboot) node1"], $1)
        }
        #expect(
            try findings(Cluster(status: ""), old: old, new: new).first { $0.subject == "scheduler" }?.details == [
                "Restart web ( node1 )"
            ]
        )
        #expect(try findings(Cluster(status: ""), new: new).worst("scheduler") == .notice)
    }

    @Test func comparesWithAClusterAtRestWithoutOldTools() throws {
        #expect(try findings(new: Self.tools("3.0.0")).worst("scheduler") == .passed)
        #expect(
            try findings(new: Self.tools("3.0.0") { Self.plan(["Move web ( node1 -> node2 )"], $1) }).problems == [
                "scheduler"
            ]
        )
        #expect(
            try findings(new: Self.tools("3.0.0") { Self.plan(["Reload web ( node1 )"], $1) }).worst("scheduler")
                == .notice
        )
    }

    @Test func listsDroppedResources() throws {
        let new = try Self.tools("3.0.0") { Self.plan([], $1.replacing(primitive("web"), with: "")) }
        #expect(
            try findings(new: new).first { $0.subject == "scheduler" }?.details == ["Drop web (ocf:heartbeat:Dummy)"]
        )
    }

    @Test func tellsARejectedCIBFromABrokenTool() throws {
        let errors =
            "<nvpair name='passwd' value='secret'/>\nline 3: Relax-NG validity error : Invalid attribute bogus\n"
        let rejecting = try Self.tools("3.0.0") {
            $1.contains("web") ? .init(status: 78, errors: errors) : Self.plan([], $1)
        }
        let text = try findings(new: rejecting).text("scheduler")
        #expect(
            text.contains("rejects the CIB") && text.contains("Invalid attribute bogus") && !text.contains("secret")
        )
        for result in [PacemakerTools.Result(status: 1), PacemakerTools.Result(status: 0, output: "nothing")] {
            let broken = try findings(new: Self.tools("3.0.0") { _, _ in result })
            #expect(broken.worst("scheduler") == .critical && broken.text("scheduler").contains("gave no result"))
        }
    }

    @Test func asksTheNewSystemForItsAgents() throws {
        let units = primitive("a", "systemd:nginx.service") + primitive("b", "systemd:getty@tty1")
        let bundle = "<bundle id='u'><podman/>\(primitive("inside", "ocf:heartbeat:galera"))</bundle>"
        let (root, host) = (try Self.tools("3.0.0"), try Self.tools("3.0.0", root: nil))
        #expect(try findings(Cluster(resources: units + bundle), new: host).worst("agents") == .passed)
        #expect(try findings(Cluster(resources: units), new: root).worst("agents") == .notice)
        let cluster = Cluster(
            resources: primitive("ip", "ocf:heartbeat:IPaddr") + primitive("hana", "ocf:suse:SAPHana")
        )
        #expect(
            try findings(cluster, new: root).text("agents").contains(
                "missing in /new: ocf:heartbeat:IPaddr and ocf:suse:SAPHana"
            )
        )
        #expect(
            try findings(cluster, new: root).worst("agents") == .warning
                && findings(cluster, new: host).worst("agents") == .critical
        )
    }

    @Test(arguments: [("node1", Finding.Severity.passed), ("node2", .critical), ("unknown", .critical)])
    func aNodeNeedsTheAgentsThatMayRunOnIt(node: String, expected: Finding.Severity) throws {
        var cluster = Cluster(resources: primitive("power", "stonith:fence_apc"))
        cluster.constraints = location("power", 1)
        let cib = try PacemakerCIB(text: cluster.text, file: "cib.xml")
        let members = cib.nodes.map { PacemakerUpgrade.Member(id: $0.id, name: $0.name, place: $0.place) }
        let tools = try Self.tools("3.0.0", root: nil)
        let target = try PacemakerTarget(version: nil, running: nil, old: nil, new: tools, host: nil)
        var upgrade = PacemakerUpgrade(cib: cib, members: members, clusterName: nil, target: target)
        upgrade.examinedNode = node
        #expect(upgrade.findings().worst("agents") == expected)
    }

    @Test(
        arguments: [
            ("/bin/sh", "node1", [], .passed), ("/nonexistent", "node1", [], .critical),
            ("/nonexistent", "node1", ["pager"], .passed), ("/nonexistent", "remote", [], .passed),
        ] as [(String, String, Set<String>, Finding.Severity)]
    )
    func aClusterNodeKeepsTheScriptsOfItsAlerts(
        path: String,
        node: String,
        missingBefore: Set<String>,
        expected: Finding.Severity
    ) throws {
        let cib = try Cluster(sections: "<alerts><alert id='pager' path='\(path)'/></alerts>").cib
        let members = cib.nodes.map { PacemakerUpgrade.Member(id: $0.id, name: $0.name, place: $0.place) }
        let tools = try Self.tools("3.0.0", root: nil)
        let target = try PacemakerTarget(version: nil, running: nil, old: nil, new: tools, host: nil)
        var upgrade = PacemakerUpgrade(cib: cib, members: members, clusterName: nil, target: target)
        upgrade.examinedNode = node
        upgrade.uninstalledResources = missingBefore
        #expect(upgrade.findings().worst("agents") == expected)
    }

    @Test func givesTheToolsOfThisHostTheirRole() throws {
        func roles(host: String, target: String? = nil) throws -> [String?] {
            let target = try PacemakerTarget(
                version: target.flatMap { PacemakerVersion($0) },
                running: PacemakerVersion("2.1.5"),
                old: nil,
                new: nil,
                host: try Self.tools(host, root: nil)
            )
            return [target.old?.version.description, target.new?.version.description, target.version?.description]
        }
        #expect(try roles(host: "2.1.5-8.el8") == ["2.1.5", nil, nil])
        #expect(try roles(host: "3.0.0") == [nil, "3.0.0", "3.0.0"])
        #expect(try roles(host: "2.1.7", target: "3") == [nil, nil, "3"])
        #expect(try roles(host: "2.0.5") == [nil, nil, nil])
        let new = try Self.tools("3.0.0")
        #expect(throws: ConfigurationError.self) {
            try PacemakerTarget(version: PacemakerVersion("2"), running: nil, old: nil, new: new, host: nil)
        }
    }

    @Test(arguments: [("rhel-9.0", false), ("debian-13", false), ("debian-12", true), ("rhel-9", true)])
    func aNewRootMustHaveThePacemakerOfItsRelease(name: String, fits: Bool) throws {
        let (release, new) = (SystemRelease(named: name), try Self.tools("2.1.5"))
        func isAccepted(announcing version: PacemakerVersion?) -> Bool {
            (try? PacemakerTarget(version: version, release: release, running: nil, old: nil, new: new, host: nil))
                != nil
        }
        #expect(isAccepted(announcing: nil) == fits)
        #expect(isAccepted(announcing: PacemakerVersion("2.1.5")))
    }

    @Test(arguments: [
        "rhel-8.10", "rhel-9.0", "rhel-9.4", "rhel-9.30", "rhel-9", "rhel-10", "debian-12", "ubuntu-22.04",
    ])
    func thisHostsPacemakerNeverChangesWhatIsSaidOfARelease(name: String) throws {
        let release = try #require(SystemRelease(named: name))
        for running in ["2.0.5", "2.1.4", "2.1.7"] {
            func target(_ host: String?) throws -> PacemakerTarget {
                try PacemakerTarget(
                    version: nil,
                    release: release,
                    running: PacemakerVersion(running),
                    old: nil,
                    new: nil,
                    host: try host.map { try Self.tools($0, root: nil) }
                )
            }
            func said(_ host: String?) throws -> [Finding] {
                try Cluster(version: running).findings(try target(host)).filter { $0.subject == "pacemaker" }
            }
            for host in ["2.0.5", "2.1.2", "2.1.5", "2.1.7", "2.1.9", "3.0.0"] {
                #expect(try said(host) == said(nil), "from \(running), on \(host)")
                guard name == "rhel-9.4" else { continue }
                #expect(try (target(host).new != nil) == (host == "2.1.7" && running != host))
            }
        }
    }

    @Test func feedsAToolThroughFilesWithoutNames() throws {
        let script =
            "cat \(PacemakerTools.inputFile) > \(PacemakerTools.outputFile); stat -L -c '%h %a' /proc/self/fd/3; echo no >&2; exit 3"
        let result = try PacemakerTools.runner(root: nil)(["sh", "-c", script], "secret")
        #expect(result.status == 3 && result.saved == "secret" && result.output == "0 600\n" && result.errors == "no\n")
    }

    /// Any text after the heading gives actions that equal themselves, in whatever order they come.
    @Test(arguments: 0..<20 as Range<UInt64>) func aTransitionHasNothingBeyondItself(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let words = ["Stop", "Start", "*", "(", ")", "(blocked)", "due", "'", "db:1", ":", "\t", "Master", "é"]
        let lines = (0..<30).map { _ in
            (0..<Int.random(in: 0...6, using: &random)).map { _ in words.randomElement(using: &random)! }
        }
        .map { $0.joined(separator: " ") }
        let one = try #require(Transition(output: Self.plan(lines, "").output, graph: "<g/>"))
        let other = try #require(
            Transition(output: Self.plan(lines.shuffled(using: &random), "").output, graph: "<g/>")
        )
        #expect(!one.actions.isEmpty && one.actions(beyond: other).isEmpty && one.actions.count <= lines.count)
    }
}
