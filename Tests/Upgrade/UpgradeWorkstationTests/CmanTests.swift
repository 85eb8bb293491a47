import CmanConversion
import CmanTools
import EngineKit
import LinuxRuntime
import Reporting
import TestSupport
import Testing
import UpgradeAgent
import UpgradeDriver
import UpgradeModel

@testable import UpgradeWorkstation

@Suite struct CmanTests {
    private static let conf = """
        <cluster name="lab" config_version="7"><!-- rack 4 -->
        <cman two_node="1" expected_votes="1"/>
        <clusternodes><clusternode name="a"/><clusternode name="b"/></clusternodes>
        <fencedevices><fencedevice name="p" passwd="it's $(secret) &amp; \\n"/></fencedevices>
        <rm><resources><fs name="data" device="/dev/vg/data" mountpoint="/proc/"/></resources>
        <service name="app" depend="service:db"><script name="s" file="/bin/false"/></service>
        <service name="db"><fs ref="data"/><script name="gone" file="/no/such/script"/></service>
        <service name="log"><fs name="log" device="/dev/vg/log" mountpoint="/no/such/mount"/></service>
        <service name="web"><apache name="none"/></service></rm></cluster>
        """

    private let planned = PlannedClusterConf(Array(conf.utf8), nodes: [])

    private let shell = NodeShell.local

    @Test(arguments: 0..<4 as Range<UInt64>) func anyOutputComesBackUnchanged(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let parts = ["'", "\"", "\\", "\n", "$(x)", "`", ":", ",", "é", "%s", "}", ")", AgentProtocol.marker]
        let answers = (0..<4).map { _ in
            let text = (0..<20).compactMap { _ in parts.randomElement(using: &random) }.joined()
            return ShellAnswer(status: .random(in: 0...255, using: &random), output: text + ".")
        }
        #expect(
            try shell.ask(answers.map { ShellCommand("printf %s \(Shell.quoted($0.output)); exit \($0.status)") })
                == answers
        )
    }

    @Test func writesUnderTheLockAndLogsNoPassword() throws {
        let folder = try TemporaryFolder()
        let path = "\(folder.path)/cluster.conf"
        func write(as driver: String) -> AgentReply {
            var tools = ShellAgent(
                shell: shell,
                node: "a",
                host: nil,
                owner: .init(plan: "", driver: driver),
                clusterConf: planned
            )
            tools.lockDirectory = "\(folder.path)/lock"
            tools.logPath = "\(folder.path)/log"
            return tools.answer(.change(.write(.init(version: 8), path: path))).reply
        }
        _ = write(as: "first")
        #expect(try SmallFile.read(path) == Array(Self.conf.replacing("\"7\"", with: "\"8\"").utf8))
        let record = try JSON.read(CommandRecord.self, from: SmallFile.read("\(folder.path)/log"))
        #expect(record.command == "write \(path), version 8" && record.status == 0)
        let isRefused = if case .failure(let finding) = write(as: "second") { finding.isOf(.locked) } else { false }
        #expect(isRefused)
    }

    @Test(arguments: 0..<4 as Range<UInt64>) func anyBytesAreWrittenAndReadUnchanged(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let folder = try TemporaryFolder()
        let path = "\(folder.path)/cluster.conf"
        let content = Array("<".utf8) + (1...UInt8.max).shuffled(using: &random) + ">".utf8
        let write = ShellChange.write(.init(version: 8), path: path).commands(content: content)
        #expect(try shell.ask(write + [ShellCommand("cat \(path)")]).map(\.bytes) == [[], content])
    }

    @Test func aChangeThatNeverEndsDoesNotAdviseTheQueryTimeout() {
        let late = NodeShell { _, _, _ in .failure(DriverFinding(Problem(.unknown, "raise --query-timeout"))) }
        let agent = ShellAgent(shell: late, node: "a", host: nil, owner: .init(plan: "", driver: ""), clusterConf: nil)
        let reply = agent.answer(.change(.disable(service: "db"))).reply
        let text = if case .failure(let finding) = reply { finding.sentence } else { "" }
        #expect(text.contains("still runs after an hour") && !text.contains("--query-timeout"))
    }

    @Test func theDeadlineOutlivesAKilledSleep() {
        let killed = "sleep() { /bin/sleep 0.2; sh -c 'kill $$'; }\n"
        var disturbed = NodeShell { [shell] in shell.transport(killed + $0, $1, $2) }
        disturbed.queryTimeout = 2
        let finding = #expect(throws: DriverFinding.self) { try disturbed.ask([ShellCommand("/bin/sleep 50")]) }
        #expect(finding?.sentence.contains("was killed") == true)
    }

    @Test func anAbortedRequestCountsOnlyIfRgmanagerStartsTheService() throws {
        let request = ShellChange.enable(service: "service:db").commands(content: [])[0]
        let commands = ["starting", "started", "stopped", "failed"].map { state in
            // As on RHEL 4, the answer has the other services too.
            let lines = [("service:db2", "started"), ("service:db", state)].map { name, state in
                "echo '    <group name=\"\(name)\" state_str=\"\(state)\"/>'"
            }
            let clustat = "clustat() { \(lines.joined(separator: "; ")); }"
            return request.with("sleep() { :; }; clusvcadm() { return 254; }; \(clustat)")
        }
        #expect(try shell.ask(commands).map(\.status) == [0, 0, 254, 254])
    }

    @Test func probesTellStoppedFromUnknown() throws {
        let probes = try ClusterConfDocument(Self.conf, file: "").services.flatMap {
            $0.probes().sorted { $0.key < $1.key }
        }
        let expected: [ProbeAnswer] = [
            .unknown(cause: "`/bin/false status` exits with 1"), .yes,
            .unknown(cause: "/no/such/script is not installed"), .no, .no,
        ]
        #expect(try shell.ask(probes.map { $0.value.command(text: $0.key) }).map(\.verdict) == expected)
    }

    @Test func anEarlierPlanGainsTheProbes() throws {
        let file = UpgradePlan.File(name: "cluster.conf", path: "", digest: "", isSecret: true)
        var plan = CmanPlan(.corosync, clusterConf: file, version: 7)
        var service = CmanPlan.Service(name: "service:log", group: "log")
        service.probes = try JSON.read(
            [String: ShellProbe].self,
            from: #"{"fs log":"exit 7","netfs kept":"true"}"#.utf8
        )
        plan.handovers = [.init([service], position: 1)]
        try plan.deriveProbes(from: Array(Self.conf.utf8))
        #expect(plan.services[0].probes.mapValues(\.rawValue) == ["fs log": "is_mounted /no/such/mount"])
    }

    @Test(arguments: 0..<20 as Range<UInt64>) func recognisesOnlyItsOwnEdits(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let names = ["app", "db", "log", "web"].map { "service:\($0)" }
        var revision = ClusterConfRevision(version: .random(in: 7...999, using: &random))
        revision.removedServices = Set(names.filter { _ in .random(using: &random) })
        revision.isBridged = .random(using: &random)
        if !revision.isBridged { revision.removedNodes = ["a"] }
        let text = String(decoding: try planned.bytes(of: revision), as: UTF8.self)
        let file = try #require(planned.compare(text))
        #expect(file.isAsPlanned && file.version == revision.version)
        #expect(file.services == Set(names).subtracting(revision.removedServices))
        #expect(
            text.contains("two_node") == revision.isBridged && text.contains("post_join_delay") == revision.isBridged
        )
        #expect(planned.compare(text.replacing("secret", with: "other"))?.isAsPlanned == false)
        #expect(planned.compare(String(text.prefix(.random(in: 0..<text.count - 2, using: &random)))) == nil)
    }

    @Test func schedulesLinkedServicesTogetherAndWithinTheirDomains() throws {
        var services = try ClusterConfDocument(Self.conf, file: "").services
        let order = ["a", "b", "c", "d"]
        for index in services.indices.dropLast() { services[index].nodes = order }
        let schedule = HandoverSchedule(services, order: order, isBridged: false)
        #expect(schedule.handovers.map(\.names) == ["service:db, service:app and service:log", "service:web"])
        #expect(schedule.handovers.map(\.position) == [2, 1])
        #expect(schedule.costs.contains("service:web: no failover during the upgrade of a and b"))
        services[3].nodes = ["c"]
        let tied = HandoverSchedule(services, order: order, isBridged: false)
        #expect(tied.handovers.map(\.position) == [2, 3] && tied.downtime(as: .critical).isEmpty)
        #expect(tied.costs.contains { $0.hasPrefix("service:web: down during the upgrade of c ") })
        services[1].nodes = ["a"]
        #expect(HandoverSchedule(services, order: order, isBridged: false).downtime(as: .critical).count == 1)
    }

    @Test func servicesThatCanRunOneProgramOnOneNodeMoveTogether() throws {
        let text = """
            <cluster><rm><service name='a'><script name='x' file='/etc/init.d/app'/></service>
            <service name='b'><script name='y' file='/etc/rc.d/init.d/app'/></service>
            <service name='c'><netfs name='m' mountpoint='/srv'/></service>
            <service name='d'><netfs name='n' mountpoint='/srv'/></service></rm></cluster>
            """
        var services = try ClusterConfDocument(text, file: "").services
        func sets() -> [String] {
            HandoverSchedule(services, order: ["1", "2"], isBridged: false).handovers.map(\.names)
        }
        for index in services.indices { services[index].nodes = ["1", "2"] }
        #expect(sets() == ["service:a and service:b", "service:c", "service:d"])
        services[0].nodes = ["1"]
        services[1].nodes = ["2"]
        #expect(sets().count == 4)
    }

    @Test func theServiceThatSetsUpTheStorageStopsLast() throws {
        let text = """
            <cluster><rm><vm name='guest'/>
            <service name='disks'><script name='x' file='/etc/init.d/clvmd'/></service></rm></cluster>
            """
        let services = try ClusterConfDocument(text, file: "").services
        let schedule = HandoverSchedule(services, order: ["1", "2"], isBridged: false, sharesLocks: true)
        #expect(schedule.handovers.map { $0.services.map(\.name) } == [["service:disks", "vm:guest"]])
    }

    @Test func libvirtdMovesWithTheVirtualMachinesAndStopsAfterThem() throws {
        let text = """
            <cluster><rm><vm name='guest'/>
            <service name='virt'><script name='x' file='/etc/init.d/libvirtd'/></service></rm></cluster>
            """
        let schedule = HandoverSchedule(
            try ClusterConfDocument(text, file: "").services,
            order: ["1", "2"],
            isBridged: false
        )
        #expect(schedule.handovers.map { $0.services.map(\.name) } == [["service:virt", "vm:guest"]])
    }

    @Test func readsTheToolsOfBothGenerations() {
        let kernel = CmanStatus(
            "Protocol version: 5.0.1\nMembership state: Cluster-Member\nTotal_votes: 1\nQuorum: 2  Activity blocked\n"
        )
        let alone = kernel.membership(
            nodes: "Node  Votes Exp Sts  Name\n   1    1    3   M   a\n   2    1    3   X   M\n"
        )
        #expect(kernel.isKernel && alone?.isQuorate == false && alone?.votes == 1 && alone?.members == ["a": 1])
        #expect(alone?.votesByID == [1: 1])
        let daemon = CmanStatus("Version: 6.2.0\nConfig Version: 9\nMembership state: Cluster-Member\nQuorum: 1  \n")
        let quorate = daemon.membership(nodes: "   2   M     12   2026-01-01 10:00:00  b\n")
        #expect(!daemon.isKernel && quorate?.isQuorate == true && quorate?.version == 9 && quorate?.members == ["b": 2])
        #expect(CmanStatus("Membership state: Not-in-Cluster").membership(nodes: "") == nil)
        #expect(CmanOutput.services(clustat: #"<clustat><quorum quorate="0"/></clustat>"#) == nil)
        let groups =
            #"<group name="db" state_str="stopping"/><group name="vm:x" state_str="started" flags_str="frozen"/>"#
        let services = CmanOutput.services(clustat: "<clustat><groups>\(groups)</groups></clustat>")
        #expect(services?.mapValues(\.state) == ["service:db": .changing, "vm:x": .frozen])
    }

    @Test(arguments: 0..<20 as Range<UInt64>) func readsTheVersionThatCCSDServes(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let version = Int.random(in: 0...Int(Int32.max), using: &random)
        let output = "Get successful.\n Value = <\(version)>\nDisconnect successful."
        #expect(try CCSD.answer(ShellAnswer(listing: output)) == .serves(version))
        // A part of it is never another version.
        let part = String(output.prefix(.random(in: 0..<output.count, using: &random)))
        let answer = try CCSD.answer(ShellAnswer(listing: part))
        #expect([.silent, .serves(version)].contains(answer))
        #expect(throws: UnknownAnswer.self) { try CCSD.answer(ShellAnswer(status: 0, output: output)) }
    }

    @Test(arguments: [(true, "DEFAULT:SHA1"), (false, "LEGACY")])
    func namesAllOptionsForAnOldSSHD(hasSubpolicy: Bool, policy: String) {
        var errors = [
            "no matching key exchange method found. Their offer: weak,diffie-hellman-group14-sha1\r\n",
            "no matching host key type found. Their offer: $(x),ssh-rsa\r\n", "Bad server host key: Invalid key length",
            "ssh_dispatch_run_fatal: Connection to 192.0.2.1 port 22: error in libcrypto",
        ]
        let known = "weak\ndiffie-hellman-group14-sha1\nssh-rsa\n"
        let remedy = OldSSHD.remedy(
            file: "FILE",
            hasSubpolicy: hasSubpolicy,
            supported: { _ in known },
            connect: { _ in errors.removeFirst() }
        )
        #expect(
            remedy == "add `KexAlgorithms +diffie-hellman-group14-sha1`, `HostKeyAlgorithms +ssh-rsa`, "
                + "`PubkeyAcceptedKeyTypes +ssh-rsa`, `RequiredRSASize 1024` for the old nodes to FILE, "
                + "and run `update-crypto-policies --set \(policy)` on this host until the upgrade is done"
        )
        let endless = OldSSHD.remedy(
            file: "",
            hasSubpolicy: true,
            supported: { _ in "" },
            connect: { _ in "Invalid key length" }
        )
        #expect(endless != nil)
    }
}
