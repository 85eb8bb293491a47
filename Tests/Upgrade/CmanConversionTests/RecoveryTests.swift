import CmanConversion
import Reporting
import Testing

/// What keeps a converted service as available as it was. `make test-conversion` replays rgmanager's own records.
@Suite struct RecoveryTests {
    private static let mount = "<clusterfs name='g' device='/dev/sdb' mountpoint='/g' fstype='gfs2'/>"

    private func script(_ name: String, _ attributes: String = "", around content: String = "") -> String {
        "<script name='\(name)' file='/etc/init.d/\(name)' \(attributes)>\(content)</script>"
    }

    private func domain(_ name: String, _ attributes: String, nodes: [Int]) -> String {
        let members = nodes.map { "<failoverdomainnode name='n\($0)' priority='\($0)'/>" }.joined()
        let element = "<failoverdomain name='\(name)' \(attributes)>\(members)</failoverdomain>"
        return "<failoverdomains>\(element)</failoverdomains>"
    }

    @Test(
        arguments: [
            ("", nil, "120s"), ("recovery='relocate'", "1", "120s"), ("recovery='disable'", nil, nil),
            ("max_restarts='2'", "3", "300s"), ("max_restarts='2' restart_expire_time='90'", "3", "90s"),
            ("max_restarts='2' restart_expire_time='1d'", "3", "300s"),
            ("recovery='relocate' domain='one'", nil, "60s"),
        ] as [(String, String?, String?)]
    )
    func noFailureBarsANodeForLong(policy: String, threshold: String?, expiry: String?) throws {
        var sample = Sample.service(script("s"), policy)
        sample.manager += domain("one", "restricted='1'", nodes: [1])
        let cib = try CIBElements(sample.converted())
        #expect(cib.meta("migration-threshold", of: "a") == threshold)
        #expect(cib.meta("failure-timeout", of: "a") == expiry)
    }

    @Test(arguments: [("ordered='1'", ["1", "n1", "n2"]), ("ordered='1' nofailback='1'", []), ("", [])])
    func onlyAPreferredNodeThatJoinsGetsTheServiceBack(flags: String, tested: [String]) throws {
        let manager = domain("d", flags, nodes: [1, 2, 3]) + "<vm name='a' domain='d'/>"
        let conversion = try Sample(manager: manager).converted()
        #expect(try CIBElements(conversion).attributes("value", of: "expression") == tested)
        #expect(conversion.services[0].resources == ["a-vm-a"])
    }

    @Test(arguments: [
        ("<ip address='192.0.2.1/24'/>", ["link"]), ("<ip address='192.0.2.1' monitor_link='0'/>", []),
        ("<fs name='f' device='/dev/sdb' mountpoint='/f' options='ro,usrquota'/>", ["quota"]),
        ("<fs name='f' device='/dev/sdb' mountpoint='/f' options='usrquota' fstype='xfs'/>", []),
        ("<fs name='f' device='/dev/sdb' mountpoint='/f' options='quota,noquota'/>", []),
    ])
    func linksAndQuotasGetAnAgent(resource: String, agents: [String]) throws {
        let conversion = try Sample.service(resource).converted()
        #expect(Array(try CIBElements(conversion).attributes("type", of: "primitive").dropFirst(2)) == agents)
        #expect(agents.allSatisfy { conversion.files[.agents]?.contains("resource.d/rgmanager/\($0)") == true })
    }

    @Test func aMinorResourceNeitherMovesItsServiceNorStopsADependent() throws {
        let members = [
            script("early", "__independent_subtree='2'"), script("own", "__independent_subtree='1'"), script("main"),
            script("late", "__independent_subtree='2' __max_restarts='2' __restart_expire_time='100'"),
        ]
        var sample = Sample.service(members.joined(), "recovery='relocate'")
        sample.manager += "<service name='b' depend='service:a'/>"
        let cib = try CIBElements(sample.converted())
        let thresholds = ["early", "own", "main", "late"].map { cib.meta("migration-threshold", of: "a-script-\($0)") }
        #expect(thresholds == ["INFINITY", "INFINITY", nil, "3"])
        #expect(cib.meta("critical", of: "a-script-late") == "false")
        let ignored = cib.all.map(\.attributes).filter { $0["on-fail"] == "ignore" }
        #expect(ignored.map { $0["id"] } == ["a-script-early-monitor"])
        #expect(cib.orders == ["a-script-main < b"])
    }

    @Test func aNonCriticalApplicationDoesNotOutliveItsStorage() throws {
        let storage = "<fs name='f' device='/dev/sdb' mountpoint='/f' fstype='ext4' __independent_subtree='2'>"
        let cib = try CIBElements(Sample.service("\(storage)\(script("minor"))</fs>\(script("main"))").converted())
        let ignored = cib.all.map(\.attributes).filter { $0["on-fail"] == "ignore" }
        #expect(ignored.map { $0["id"] } == ["a-script-minor-monitor"])
    }

    @Test func aPromotionWaitsForWhatStartedBeforeIt() throws {
        let resources = script("s", around: "<drbd name='d' resource='r'>\(script("t"))</drbd>")
        let cib = try CIBElements(Sample.service(resources).converted())
        #expect(cib.orders == ["a-script-s < drbd-r-clone", "drbd-r-clone < a-script-t"])
    }

    @Test func aScriptPrecedesGFS2OnlyIfEveryNodeRanIt() throws {
        func sample(nodes: [Int]) -> Sample {
            let services = nodes.map {
                domain("d\($0)", "restricted='1'", nodes: [$0])
                    + "<service name='s\($0)' domain='d\($0)'><script ref='w'><clusterfs ref='g'/></script></service>"
            }
            return Sample(manager: "<resources>\(script("w"))\(Self.mount)</resources>\(services.joined())")
        }
        let cib = try CIBElements(sample(nodes: [1, 2, 3]).converted())
        #expect(cib.orders.contains("storage-scripts-clone < gfs2-g-clone"))
        #expect(cib.attributes("type", of: "primitive").count { $0 == "w" } == 1)
        for refused in [sample(nodes: [1, 2]), .service(script("w", around: Self.mount))] {
            #expect(refused.refusal().contains("<script> w starts before the storage"))
        }
    }

    @Test(arguments: [false, true])
    func anExportGetsAnIDOnlyIfItMust(isOptional: Bool) throws {
        var sample = Sample.service("<nfsclient name='c' path='/f' target='*'/>")
        sample.request.target.hasOptionalFSID = isOptional
        let conversion = try sample.converted()
        #expect(try CIBElements(conversion).values(of: "fsid").isEmpty == isOptional)
        #expect(conversion.differences.contains { $0.summary.contains("must remount") } != isOptional)
    }

    @Test func aMeasuredServerGetsTheNativeAgent() throws {
        var sample = Sample.service("<mysql name='m'/>")
        sample.request.mysqlServers = ["m": ["datadir": "/srv/db", "socket": "/srv/s"]]
        let cib = try CIBElements(sample.converted())
        #expect(cib.attributes("type", of: "primitive").last == "mysql")
        #expect(cib.values(of: "datadir") + cib.values(of: "socket") == ["/srv/db", "/srv/s"])
    }

    @Test func anOldTomcatIsWrappedOnlyOnRequest() {
        var sample = Sample.service("<tomcat-6 name='t'/>")
        #expect(sample.refusal().contains("--wrap tomcat-6"))
        sample.request.wrappedTypes = ["tomcat-6"]
        #expect(sample.refusal() == "")
    }

    @Test func theReportBeginsWithTheCostsAndOmitsWhatTheDriverDoes() throws {
        var sample = Sample(manager: "<vm name='v' no_kill='1'/><service name='a'>\(Self.mount)</service>")
        #expect(try sample.converted().report.contains("tunegfs2 -o"))
        sample.request.isDriven = true
        let conversion = try sample.converted()
        #expect(conversion.report.hasPrefix("Behaves differently") && !conversion.report.contains("tunegfs2"))
        #expect(conversion.differences.prefix { $0.severity == .warning }.contains { $0.summary.contains("no_kill") })
    }
}
