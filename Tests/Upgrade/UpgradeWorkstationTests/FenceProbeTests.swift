import Synchronization
import Testing
import UpgradeDriver

@testable import UpgradeAgent

/// n1 asks. The exit statuses and messages are those of fence-agents' lib/fencing.py.
@Suite struct FenceProbeTests {
    private typealias Input = [String: String]

    private final class Calls: Sendable { let inputs = Mutex<[Input]>([]) }

    private struct Cluster {
        var resources: String
        var constraints = ""
        var levels: [String] = []
        var properties: Input = [:]
        var running = ["n1", "n2"]
        var isJoining = false
        var actions = ["reboot", "status", "monitor", "list", "validate-all"]
        var files: Input = [:]
        var metadata: FenceHost.Answer?
        let calls = Calls()

        private var cib: String {
            let nodes = (1...4).map { "<node id='\($0)' uname='n\($0)'\(isJoining ? " type='remote'" : "")/>" }
            let states = (1...4).map { "<node_state id='\($0)' uname='n\($0)' join='member'/>" }
            let topology = zip(1..., levels).map {
                "<fencing-level id='l\($0)' index='\($0)' target='n2' devices='\($1)'/>"
            }
            return """
                <cib validate-with='pacemaker-3.9'><configuration>
                <crm_config>\(pairs("cluster_property_set", properties))</crm_config><nodes>\(nodes.joined())</nodes>
                <resources><primitive id='web' class='lsb' type='web'/>\(resources)</resources>
                <constraints>\(constraints)</constraints><fencing-topology>\(topology.joined())</fencing-topology>
                </configuration><status>\(states.joined())</status></cib>
                """
        }

        /// The values of `name` in the latest calls other than `metadata`.
        func asked(_ name: String) -> [String] { calls.inputs.withLock { $0.compactMap { $0[name] }.sorted() } }

        /// The faults, and the remarks in brackets.
        func findings(_ answer: @escaping @Sendable (Input) -> FenceHost.Answer? = { _ in on }) throws -> [String] {
            calls.inputs.withLock { $0 = [] }
            let list = actions.map { "<action name='\($0)'/>" }.joined()
            let sound = "<string>:1: Warning\n<resource-agent><parameter name='plug'/>\(list)</resource-agent>\nBye"
            var host = FenceHost()
            host.isInstalled = { $0 != "/usr/sbin/fence_gone" }
            host.text = { files[$0] }
            host.run = { agent, lines, environment in
                let pairs = (lines + environment + ["agent=\(agent)"]).map { $0.split(separator: "=", maxSplits: 1) }
                let input = Input(uniqueKeysWithValues: pairs.map { (String($0[0]), String($0[1])) })
                #expect(!input.keys.contains { $0.hasPrefix("pcmk_") || $0 == "option" })
                #expect(!["off", "on", "reboot", nil].contains(input["action"]))
                guard input["action"] != "metadata" else { return metadata ?? (0, sound) }
                calls.inputs.withLock { $0.append(input) }
                return answer(input)
            }
            let results = try FenceProbes(cib: cib, on: "n1", running: running, isJoining: isJoining).results(on: host)
            return results.sorted { $0.key < $1.key }.flatMap { _, result -> [String] in
                (result.mismatches ?? []).map(\.text) + (result.reason.map { ["[\($0)]"] } ?? [])
            }
        }
    }

    private static let on: FenceHost.Answer = (0, "Status: ON\n")
    private static let off: FenceHost.Answer = (2, "Status: OFF\n")
    private static let denied: FenceHost.Answer = (1, "09:06:21,501 ERROR: No login with hunter2\n\n'-h' for usage\n")
    private static let mute = "[Not checked: the plugs of pdu, which gives no `status`.]"
    private static let ban = "<rsc_location id='b' rsc='pdu' node='n1' score='-INFINITY'/>"

    private static func pairs(_ set: String, _ values: Input) -> String {
        "<\(set) id='s'>\(values.map { "<nvpair id='\($0)' name='\($0)' value='\($1)'/>" }.joined())</\(set)>"
    }

    private func device(_ id: String = "pdu", type: String = "fence_apc", _ own: Input = [:], meta: Input = [:])
        -> String
    {
        let usual = [
            "passwd": "hunter2", "pcmk_host_map": "n1:1;N2:2;n3:3;n4:4", "ip": id, "option": "off", "action": "off",
        ]
        let parameters = Self.pairs("instance_attributes", usual.merging(own) { $1 }.filter { !$0.value.isEmpty })
        return "<primitive id='\(id)' class='stonith' type='\(type)'>"
            + "\(parameters)\(Self.pairs("meta_attributes", meta))</primitive>"
    }

    @Test func onlyThePlugsOfRunningPeersAreAsked() throws {
        let own = device("bmc", ["pcmk_host_map": "n1:own"])
        let cluster = Cluster(resources: device() + own, running: ["n1", "n2", "n4"])
        #expect(try cluster.findings() == [] && cluster.asked("plug") == ["2", "4"])
        #expect(
            try cluster.findings { $0["plug"] == "4" ? Self.denied : Self.on } == [
                "the plug of n4 on pdu fails (No login with ...)"
            ]
        )
        #expect(try Cluster(resources: device(), running: ["n1"]).findings { _ in nil } == [])
    }

    @Test func aRunningNodeWhosePlugIsOffHasAnotherPlug() throws {
        let two = Cluster(resources: device() + device("other"))
        #expect(
            try two.findings { $0["ip"] == "pdu" ? Self.off : Self.on } == [
                "the plug of n2 on pdu is off, although that node runs"
            ]
        )
        #expect(try Cluster(resources: device(type: "fence_sbd")).findings { _ in Self.off } == [])
        let storage = Cluster(resources: device(), actions: ["status"])
        #expect(try storage.findings { _ in Self.off } == [])
        #expect(try storage.findings { _ in (2, "Bad argument") } == ["the plug of n2 on pdu fails (Bad argument)"])
    }

    @Test func aBrokenAgentIsQuoted() throws {
        var cluster = Cluster(resources: device())
        #expect(try cluster.findings { _ in nil } == ["the plug of n2 on pdu gives no answer"])
        cluster.metadata = (1, "Traceback:\n  File \"x\", line 3, in <module>\nImportError: pycurl\n")
        #expect(try cluster.findings() == ["/usr/sbin/fence_apc, the agent of pdu, fails (ImportError: pycurl)"])
        cluster.metadata = (0, "")
        #expect(try cluster.findings() == ["/usr/sbin/fence_apc, the agent of pdu, gives no metadata"])
        cluster.resources = device(type: "fence_gone")
        #expect(try cluster.findings() == ["/usr/sbin/fence_gone, the agent of pdu, is not installed"])
    }

    @Test func whatIsDisabledCoversNobody() throws {
        var cluster = Cluster(resources: device(meta: ["target-role": "Stopped"]))
        #expect(try cluster.findings() == ["no fence device covers n2: pdu is stopped (target-role)"])
        cluster.resources += device("other")
        #expect(try cluster.findings() == [] && cluster.asked("ip") == ["other"])
        cluster.properties = ["stonith-enabled": "false"]
        #expect(try cluster.findings() == ["fencing is disabled (stonith-enabled is false)"])
    }

    @Test func aBannedDeviceNeedsTwoOtherNodes() throws {
        var cluster = Cluster(resources: device(), constraints: Self.ban, running: ["n1", "n2", "n3"])
        #expect(try cluster.findings().first == "cannot fence n2 (constraints keep pdu off n1)")
        cluster.running.append("n4")
        #expect(try cluster.findings() == [] && cluster.asked("ip") == [])
    }

    @Test(arguments: [true, false]) func aBanOnEverythingEndsWhenTheNodeJoins(isJoining: Bool) throws {
        let ban = Self.ban.replacing("rsc='pdu'", with: "rsc-pattern='.*'")
        let cluster = Cluster(resources: device(), constraints: ban, isJoining: isJoining)
        #expect(try cluster.findings() == [] && cluster.asked("plug") == (isJoining ? ["2"] : []))
    }

    @Test func oneWholeLevelMustWork() throws {
        let devices = ["bmc", "a", "b", "unused"].map { device($0) } + [device("kdump", type: "fence_kdump")]
        let cluster = Cluster(resources: devices.joined(), levels: ["kdump", "bmc", "a,b"])
        #expect(try cluster.findings() == [] && cluster.asked("ip") == ["a", "b", "bmc"])
        let spared = try cluster.findings { $0["ip"] == "bmc" ? nil : Self.on }
        #expect(spared == ["[n1 can fence n2 only with another device: the plug of n2 on bmc gives no answer.]"])
        let lost = try cluster.findings { $0["ip"] == "a" ? Self.on : nil }
        #expect(lost == ["b", "bmc"].map { "the plug of n2 on \($0) gives no answer" })
    }

    @Test func aDeviceWithoutHostsIsAskedForThem() throws {
        let cluster = Cluster(resources: device("pdu", ["pcmk_host_map": ""]))
        #expect(try cluster.findings { _ in (0, "n1,\nN2,\n") } == [] && cluster.asked("plug") == ["n2"])
        #expect(try cluster.findings { _ in (0, "n22,\n") } == ["cannot fence n2 (pdu does not list it)"])
        #expect(try cluster.findings { $0["action"] == "list" ? Self.denied : Self.on } == [])
    }

    @Test func aSubstituteThatSwitchesIsNotRun() throws {
        let cluster = Cluster(resources: device("pdu", ["pcmk_status_action": "off", "pcmk_monitor_action": "list"]))
        #expect(try cluster.findings() == [Self.mute] && cluster.asked("action") == ["list"])
    }

    @Test func clusterGlueGetsItsPluginAndTheEnvironment() throws {
        var cluster = Cluster(resources: device(type: "external/sbd"), actions: ["status", "list"])
        cluster.files = ["/etc/sysconfig/sbd": "#SBD_DEVICE=x\nSBD_DEVICE=\"/dev/a;/dev/b\"\n"]
        #expect(try cluster.findings() == [Self.mute])
        #expect(
            ["agent", "plugin", "SBD_DEVICE"].flatMap(cluster.asked) == [
                "/usr/sbin/fence_legacy", "external/sbd", "/dev/a;/dev/b",
            ]
        )
        #expect(
            try cluster.findings { _ in (1, "No disk\nPerforming: stonith\nfailed:  1\n") } == [
                "the monitor of pdu fails (No disk)"
            ]
        )
    }

    @Test func aSecretNeedsItsFiles() throws {
        let path = "\(FenceHost.secrets)/pdu/key"
        var cluster = Cluster(resources: device("pdu", ["key": "lrm://"]), files: [path: "abc\n"])
        #expect(try cluster.findings() == ["\(path) is missing or damaged (see `cibsecret sync`)"])
        cluster.files["\(path).sign"] = "900150983cd24fb0d6963f7d28e17f72\n"
        #expect(try cluster.findings { _ in (1, "abc?") } == ["the plug of n2 on pdu fails (...?)"])
        #expect(cluster.asked("key") == ["abc"])
    }

    @Test func theWatchdogIsNotTriedAndExcusesNoDevice() throws {
        var cluster = Cluster(resources: "", properties: ["have-watchdog": "true", "stonith-watchdog-timeout": "10"])
        for resources in ["", device("watchdog", type: "fence_watchdog")] {
            cluster.resources = resources
            #expect(
                try cluster.findings { _ in nil } == [
                    "[Not checked: fencing by watchdog, which only a reset could prove.]"
                ]
            )
        }
        cluster.resources = device()
        #expect(try cluster.findings { _ in nil }.contains("the plug of n2 on pdu gives no answer"))
    }

    @Test(arguments: [true, false]) func reservationsNeedTheRing(isJoining: Bool) throws {
        let cluster = Cluster(resources: device(type: "fence_scsi"), isJoining: isJoining)
        #expect(try cluster.findings() == (isJoining ? [Self.mute] : []))
    }

    @Test func aHostMapHasEscapes() {
        #expect(FenceDevice.aliases(in: #"A:my\ vm; b=1,2 c:x\:y;d"#) == ["a": "my vm", "b": "1,2", "c": "x:y"])
    }
}
