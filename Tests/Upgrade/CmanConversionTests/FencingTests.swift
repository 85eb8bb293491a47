import CmanConversion
import Configuration
import Reporting
import Testing

@Suite struct FencingTests {
    private func sample(_ device: String, call: String = "port='1'") -> Sample {
        Sample(
            node: "<fence><method name='1'><device name='d' \(call)/></method></fence>",
            devices: "<fencedevice name='d' \(device)/>",
            manager: "<service name='www'/>"
        )
    }

    private func twoNodes(_ settings: String, qdevice: String? = nil) throws -> ClusterConversion {
        var request = ConversionRequest()
        request.quorumDevice = qdevice
        let lines = Sample(settings: settings).text.split(separator: "\n").filter { !$0.contains("name='n3'") }
        return try ClusterConversion(text: lines.joined(separator: "\n"), file: "cluster.conf", request: request)
    }

    @Test(
        arguments: [
            ("agent='fence_rhevm' ssl='on'", "port='1'", "ssl_insecure", ["1"]),
            ("agent='fence_rhevm' ssl='on' ssl_secure='1'", "port='1'", "ssl_insecure", []),
            ("agent='fence_ilo' hostname='ilo'", "", "ip", ["ilo"]),
            ("agent='fence_apc' passwd='old' password='new'", "", "password", ["new"]),
            ("agent='fence_xvm' ipaddr='host'", "", "ipaddr", ["host"]),
            ("agent='fence_own' ipaddr='host'", "", "ipaddr", ["host"]),
            ("agent='fence_own'", "nodename='g'", "nodename", ["g"]),
            ("agent='fence_own'", "domain='g'", "pcmk_host_argument", ["domain"]),
            ("agent='fence_own'", "domain='g' port='22'", "domain", ["g"]),
            ("agent='fence_own'", "domain='g' port='22'", "port", ["22"]),
            ("agent='fence_apc' pcmk_host_map='n1:a;n2=b n3:c'", "", "pcmk_host_map", ["n1:a;n2:b;n3:c"]),
            ("agent='fence_apc' power_wait='90' pcmk_reboot_timeout='9'", "", "pcmk_reboot_timeout", ["9"]),
            ("agent='fence_apc' power_wait='90'", "port='1'", "pcmk_reboot_timeout", ["291s"]),
            ("agent='fence_apc'", "port='1'", "pcmk_reboot_timeout", []),
            ("agent='fence_kdump'", "", "pcmk_off_timeout", ["120s"]),
            ("agent='fence_ipmilan' timeout='30'", "", "power_timeout", ["30"]),
            ("agent='fence_drac' modulename='s1'", "", "pcmk_host_map", ["n1:s1;n2:s1;n3:s1"]),
            ("agent='fence_xvm' port='1230'", "domain='g'", "ipport", ["1230"]),
            ("agent='fence_xvm' port='1230'", "domain='g'", "pcmk_host_map", ["n1:g;n2:g;n3:g"]),
            ("agent='fence_own' colour='red'", "", "colour", ["red"]),
        ] as [(String, String, String, [String])]
    )
    func aParameterKeepsItsMeaning(device: String, call: String, name: String, values: [String]) throws {
        #expect(try CIBElements(sample(device, call: call).converted()).values(of: name) == values)
    }

    @Test func anUnknownParameterIsNamed() throws {
        let conversion = try sample("agent='fence_apc' colour='\(Sample.password)'").converted()
        #expect(conversion.report.contains("line 9: colour of d, which fence_apc does not know"))
        #expect(!conversion.report.contains(Sample.password))
    }

    @Test func reservationsGetTheDisksOfTheServices() throws {
        var sample = sample("agent='fence_scsi'", call: "")
        sample.manager = Sample.service("<fs name='f' device='/dev/sdb1' mountpoint='/f'/>").manager
        #expect(try CIBElements(sample.converted()).values(of: "devices") == ["/dev/sdb"])
        sample.manager = Sample.service("<fs name='f' device='/dev/vg/f' mountpoint='/f'/>").manager
        #expect(try sample.converted().uncheckedTasks.contains { $0.contains("set its parameter `devices`") })
    }

    @Test func withoutAUsableDeviceFencingWaitsForAPerson() throws {
        let samples = [
            Sample(node: ""), Sample(devices: ""), sample("agent='fence_manual'"), sample("agent='fence_gnbd'"),
        ]
        for sample in samples {
            let conversion = try sample.converted()
            let cib = try CIBElements(conversion)
            #expect(cib.values(of: "stonith-enabled") == ["true"] && cib.values(of: "pcmk_host_list") == ["n1 n2 n3"])
            #expect(cib.attributes("devices", of: "fencing-level") == Array(repeating: "fence-confirm", count: 3))
            #expect(conversion.files[.agents]?.contains("/usr/sbin/fence_confirm") == true)
        }
    }

    @Test func suppliedDevicesReplaceTheOldOnes() throws {
        var old = sample("agent='fence_gnbd'")
        old.request.fencing = try ClusterConf(
            text: sample("agent='fence_apc' colour='red'", call: "").text,
            file: "new.conf"
        )
        let conversion = try old.converted()
        #expect(try CIBElements(conversion).attributes("type", of: "primitive").contains("fence_apc"))
        #expect(conversion.report.contains("new.conf, line 9: colour of d"))
        #expect(conversion.files[.agents] == nil)
    }

    @Test func mistakesInSuppliedDevicesAreRefused() throws {
        let mistakes = [
            (Sample(devices: ""), "no such <fencedevice>"), (Sample(), "the same outlet for n2 as for n1"),
            (sample("agent='fence_ipmilan' ip='bmc'", call: ""), "the same outlet"),
            (sample("agent='fence_apc' pcmk_host_map='n1:1;n2:2'", call: ""), "lacks n3"),
            (sample("agent='fence_apc' pcmk_host_map='n1:1;n2:2;n3:2'", call: ""), "the same outlet for n3"),
            (sample("agent='fence_apc' pcmk_host_map='n1:1;n2:2;n3:02'", call: ""), "the same outlet for n3"),
        ]
        for (supplied, problem) in mistakes {
            var old = Sample()
            old.request.fencing = try ClusterConf(text: supplied.text, file: "new.conf")
            #expect(old.refusal().contains(problem))
        }
    }

    @Test func aSuppliedSwitchNeedsAPortForEachNode() throws {
        let text = sample("agent='fence_apc'", call: "prot='1'").text
        var old = Sample()
        old.request.fencing = try ClusterConf(
            text: text.replacing("prot=", with: "port=", maxReplacements: 1),
            file: "f"
        )
        #expect(old.refusal().contains("but none for n2"))
    }

    @Test func aFenceOfTheWrongNodeHeadsTheReport() throws {
        let conversion = try Sample.service("<ip address='192.0.2.1'/>").converted()
        #expect(conversion.differences.first?.summary.contains("fences a wrong node") == true)
    }

    @Test func pacemakerOnCmanGetsOnlyItsRing() throws {
        var cluster = sample("agent='fence_pcmk'")
        cluster.manager = ""
        let conversion = try cluster.converted()
        #expect(Array(conversion.files.keys) == [.corosyncConf])
        #expect(conversion.report.contains("`ringbridge upgrade` does not move it"))
    }

    @Test(arguments: 1...3, 1...10) func noTwoGroupsOfNodesCanStartWithQuorum(votes: Int, expected: Int) throws {
        let text = Sample(settings: "<cman expected_votes='\(expected)'/>").text
            .replacing("nodeid=", with: "votes='\(votes)' nodeid=")
        let conversion = try ClusterConversion(
            text: text,
            file: "cluster.conf",
            bridge: BridgeRequest(),
            request: ConversionRequest()
        )
        let ring = try CorosyncConf(text: conversion.files[.corosyncConf, default: ""], file: "corosync.conf")
        let isSafe = 2 * (expected / 2 + 1) > 3 * votes
        #expect(Int(ring.expectedVotes) == (isSafe ? expected : 3 * votes))
        #expect(conversion.differences.contains { $0.summary.contains("is dropped") } == !isSafe)
    }

    @Test func fencingTakesOverFromTheQuorumDiskOfTwoNodes() throws {
        let disk = """
            <cman expected_votes='3'/><quorumd label='q' min_score='2'><heuristic program='ping -c 1 -w1 gw'/>
            <heuristic program='/bin/check | grep ok'/></quorumd>
            """
        let conversion = try twoNodes(disk)
        let ring = conversion.files[.corosyncConf, default: ""]
        #expect(ring.contains("two_node: 1") && !ring.contains("expected_votes"))
        let cib = try CIBElements(conversion)
        #expect(cib.values(of: "pcmk_delay_base") == ["5s"] && cib.values(of: "host_list") == ["gw"])
        #expect(cib.attributes("devices", of: "fencing-level").allSatisfy { $0.hasPrefix("fence-heuristic,fence-pdu") })
        #expect(conversion.differences.contains { $0.summary.hasPrefix("line 4 of cluster.conf: nothing runs this") })

        let device = try twoNodes(disk, qdevice: "arbiter")
        let arbitrated = device.files[.corosyncConf, default: ""]
        #expect(arbitrated.contains("algorithm: lms") && !arbitrated.contains("two_node"))
        #expect(arbitrated.contains("exec_1: /usr/bin/env ping -c 1 -w1 gw") && !arbitrated.contains("grep"))
        #expect(try CIBElements(device).values(of: "pcmk_delay_base") == [])
    }

    @Test(arguments: [("", "2"), ("min_score='1'", "1"), ("min_score='3'", "3")])
    func aNodeMustReachAsManyHostsAsBefore(_ minimum: String, _ needed: String) throws {
        let pings = ["a", "b", "c"].map { "<heuristic program='/bin/ping \($0) -c1 -t1'/>" }.joined()
        let conversion = try Sample(settings: "<quorumd label='q' \(minimum)>\(pings)</quorumd>").converted()
        #expect(try CIBElements(conversion).attributes("value", of: "expression") == [needed])
        #expect(conversion.report.contains("a lone survivor now stops"))
    }
}
