import CmanConversion
import Configuration
import Testing
import WireFormat

/// What the scheduler does not show. `make test-conversion` judges order, placement and recovery.
@Suite struct TranslationTests {
    @Test func parametersKeepTheirMeaning() throws {
        let resources = """
            <fs name='f' device='UUID=1-2' mountpoint='/f' fstype='xfs'/>
            <netfs name='n' host='filer' export='/share' mountpoint='/n' fstype='cifs' force_unmount='on'/>
            <postgres-8 name='p' postmaster_options='-i -D /f/db -p 5544'/>
            <mysql name='m' mysqld_options='--datadir=/f/my'/><ip address='192.0.2.1/24'/>
            <apache name='w' server_root='/f/www'/>
            """
        let cib = try CIBElements(Sample.service(resources).converted())
        #expect(cib.values(of: "device") == ["-U 1-2", "//filer/share"])
        #expect(cib.values(of: "force_unmount") == ["false", "true"])
        #expect(cib.values(of: "pgdata") == ["/f/db"])
        #expect(cib.values(of: "start_opt") == ["-i -p 5544"])
        #expect(cib.values(of: "pgport") == ["5544"])
        #expect(cib.values(of: "datadir") == ["/f/my"])
        #expect(cib.values(of: "additional_parameters") == ["--bind-address=192.0.2.1 --datadir=/f/my"])
        #expect(cib.values(of: "configfile") == ["/f/www/conf/httpd.conf"])
    }

    @Test(
        arguments: [
            ("<cman deadnode_timeout='100'/>", nil, 100_000), ("<cman deadnode_timeout='21'/>", nil, 10_000),
            ("<cman deadnode_timeout='4' hello_timer='1'/>", nil, 10_000), ("", 60, 60_000),
            ("<cman deadnode_timeout='100'/>", 21, 10_000),
            ("<cman deadnode_timeout='100' transport='udpu'/>", nil, 10_000),
            ("<cman deadnode_timeout='100'/><totem token='30000'/>", nil, 30_000),
        ] as [(String, Int?, Int)]
    )
    func theTokenKeepsALongToleranceOfKernelCman(settings: String, running: Int?, token: Int) throws {
        var sample = Sample(settings: settings)
        if let running {
            sample.request.timers = CmanTimerSettings()
            sample.request.timers?.values[.deadNode] = running
        }
        #expect(try sample.converted().files[.corosyncConf]?.contains(" token: \(token)\n") == true)
    }

    /// The wrapper's start waits for the daemon, and so does that of a native agent.
    @Test(arguments: [("/etc/init.d/redis", ["3s"]), ("/opt/redis/control", [])])
    func onlyAnInitScriptGetsTimeBeforeItsFirstMonitor(file: String, delays: [String]) throws {
        let conversion = try Sample.service("<ip address='192.0.2.1'/><script name='s' file='\(file)'/>").converted()
        #expect(try CIBElements(conversion).attributes("start-delay", of: "op") == delays)
        #expect(conversion.files[.commands]?.contains("op monitor interval=30s start-delay=3s") == !delays.isEmpty)
    }

    @Test func blanksThatTheOldAgentsDroppedChangeNothing() throws {
        let resources = """
            <lvm name='v' vg_name='~v~' lv_name='l~'/><ip address='~192.0.2.1/24~'/>
            <fs name='f' device='~LABEL=f~' mountpoint='/f g~' fstype='ext3~' options='~' fsid='7~'>
            <nfsexport name='e'><nfsclient name='c' target='*' options='rw~'/></nfsexport></fs>
            <clusterfs name='g' device='/dev/sdc~' mountpoint='/g~' fstype='gfs2~'/>
            <netfs name='n' host='~h' export='/e~' mountpoint='/n~'/><script name='s' file='/etc/init.d/s'/>
            """
        let plain = try Sample.service(resources.replacing("~", with: "")).converted()
        let padded = try Sample.service(resources.replacing("~", with: " ")).converted()
        #expect(plain.files[.cib] == padded.files[.cib])
        #expect(try CIBElements(padded).values(of: "directory").contains("/f g"))
    }

    @Test(arguments: [("", "sync,soft,noac"), ("fstype='cifs'", "guest"), ("options='hard'", "hard")])
    func aShareKeepsItsDefaultOptions(attribute: String, options: String) throws {
        let sample = Sample.service("<netfs name='n' host='h' export='/e' mountpoint='/n' \(attribute)/>")
        #expect(try CIBElements(sample.converted()).values(of: "options") == [options])
    }

    @Test func referencesCannotMultiplyTheOutput() {
        let script = "<script name='s' file='/\(String(repeating: "a", count: 3900))'/>"
        let references = String(repeating: "<script ref='s'/>", count: 450)
        let services = (0..<10).map { "<service name='s\($0)'>\(references)</service>" }.joined()
        #expect(Sample(manager: "<resources>\(script)</resources>\(services)").refusal().contains("more than 32 MiB"))
    }

    @Test func aStopFencesAndTimesOutOnlyWhereItDidBefore() throws {
        let resources = """
            <lvm name='v' vg_name='v' self_fence='1' __enforce_timeouts='1'><action name='stop' timeout='1m30'/></lvm>
            <script name='s' file='/s'><action name='stop' timeout='5'/></script>
            """
        let stops = try CIBElements(Sample.service(resources).converted()).all.map(\.attributes).filter {
            $0["name"] == "stop"
        }
        #expect(stops.map { $0["on-fail"] } == ["fence", "block"])
        #expect(stops.map { $0["timeout"] } == ["90s", "900s"])
    }

    @Test func sharedStorageAndDependenciesMoveTogether() throws {
        let devices = [
            "/dev/my-vg/a", "/dev/sdb1", "/dev/mapper/my--vg-c", "/dev/sdb2", "/dev/sdc1", "/dev/mapper/mpath0p1",
            "/dev/mapper/mpath0p2", "/dev/mapper/mpath1",
        ]
        var manager = "<vm name='guest' depend='service:s3'/>"
        for (index, device) in devices.enumerated() {
            let mount = "<fs name='\(index)' device='\(device)' mountpoint='/\(index)' fstype='xfs'/>"
            manager += "<service name='s\(index)'>\(mount)</service>"
        }
        let sets = ConvertedService.handoverSets(of: try Sample(manager: manager).converted().services)
        let expected = [["guest", "s1", "s3"], ["s0", "s2"], ["s4"], ["s5", "s6"], ["s7"]]
        #expect(sets.map { $0.map(\.group) } == expected)
    }

    @Test func servicesWithOneScriptMoveTogether() throws {
        let manager = """
            <resources><script name='shop' file='/etc/init.d/shop'/></resources>
            <service name='a'><script ref='shop'/></service>
            <service name='b'><script name='mail' file='/etc/init.d/mail'/></service>
            <service name='c'><script ref='shop'/></service>
            """
        let conversion = try Sample(manager: manager).converted()
        let sets = ConvertedService.handoverSets(of: conversion.services)
        #expect(sets.map { $0.map(\.name) } == [["service:a", "service:c"], ["service:b"]])
    }

    @Test func aBridgeExcludesAllNodesButTheFirst() throws {
        let addresses = ["n1": "10.0.1.1", "n2": "10.0.1.2", "n3": "10.0.1.3"].compactMapValues { IPAddress($0) }
        for (first, legacy) in [(nil, ["n1", "n2"]), ("n1", ["n2", "n3"])] {
            let conversion = try Sample().converted(bridge: BridgeRequest(newAddresses: addresses, first: first))
            let elements = try CIBElements(conversion).all.map(\.attributes)
            #expect(elements.filter { $0["type"] == "remote" }.compactMap { $0["uname"] } == legacy)
            #expect(elements.filter { $0["rsc-pattern"] != nil }.compactMap { $0["node"] } == legacy)
            #expect(conversion.files[.corosyncConf, default: ""].contains("knet_mtu: 1280"))
        }
        let reservations = try Sample(devices: "<fencedevice name='pdu' agent='fence_scsi'/>")
            .converted(bridge: BridgeRequest(newAddresses: addresses))
        #expect(reservations.files[.bridge, default: ""].contains("method: manual"))
        let onTotem = try Sample(settings: "<totem/>").converted(bridge: BridgeRequest(newAddresses: addresses))
        #expect(onTotem.files[.bridge] == nil)
        #expect(onTotem.files[.corosyncConf]?.contains("knet_mtu") == false)
        #expect(onTotem.report.contains("the bridge joins only kernel cman"))
        let refusal = Sample().refusal(bridge: BridgeRequest(first: "n4"))
        #expect(refusal.contains("has no node n4") && refusal.contains("n1 has no new address"))
    }

    @Test func savedFormsGiveTheSameResult() throws {
        let text = Sample().text
        let plain = try Sample().converted()
        let forms = [
            "\u{FEFF}\(text)", "  \(text)", text.replacing("\n", with: "\r\n"), text.replacing("'", with: "\""),
        ]
        for form in forms {
            let conversion = try ClusterConversion(text: form, file: "cluster.conf")
            #expect(ClusterConversion.applies(to: form))
            #expect(conversion.files == plain.files)
            #expect(conversion.report == plain.report)
        }
        #expect(!ClusterConversion.applies(to: "# <cluster>\ntotem {\n}\n"))
    }

    @Test func theOutputGrowsLinearly() throws {
        let sizes = try [100, 200].map { count in
            let services = (0..<count).map { "<service name='s\(100 + $0)' exclusive='\($0 % 2)'/>" }
            return try Sample(manager: services.joined()).converted().files.values.joined().count
        }
        #expect(sizes[1] <= 2 * sizes[0])
    }
}
