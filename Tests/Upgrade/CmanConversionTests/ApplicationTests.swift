import CmanConversion
import Testing

/// Which resources keep their old agents.
@Suite struct ApplicationTests {
    private func wrapped(_ sample: Sample) throws -> [String] {
        try CIBElements(sample.converted()).values(of: "rgmanager_type")
    }

    @Test func statusChecksKeepTheirIntervals() throws {
        let deep = "<action name='status' depth='20' interval='10m'/>"
        let all = "<action name='status' depth='*' interval='5'/>"
        let resources = "<queue name='a'>\(deep)</queue><queue name='b'>\(all)\(deep)</queue><queue name='c'/>"
        let cib = try CIBElements(Sample.service(resources).converted())
        #expect(cib.values(of: "rgmanager_checks") == ["20=600", "all=5 20=600"])
        let intervals = cib.attributes("interval", of: "op")
        #expect(intervals.contains("5s") && !intervals.contains("600s"), "\(intervals)")
    }

    @Test func whatTheWrapperCannotKeepIsReported() throws {
        var sample = Sample.service("<queue name='q' __max_failures='3'><action name='stop' timeout='5m'/></queue>")
        sample.request.wrappedTypes = ["apach"]
        let conversion = try sample.converted()
        #expect(try CIBElements(conversion).values(of: "rgmanager_stop_timeout") == ["300"])
        for text in ["__max_failures of <queue>", "the monitor runs every 60 s", "--wrap apach has no effect"] {
            #expect(conversion.report.contains(text))
        }
    }

    @Test func anyOtherAgentKeepsItsSettingsAndItsPlace() throws {
        let sample = Sample(
            manager: """
                <resources><SAPInstance InstanceName='ABC_ASCS00_vip' DIR_PROFILE='/p'/></resources>
                <service name='a'><SAPInstance ref='ABC_ASCS00_vip'/><script name='s' file='/opt/run it'/><smb name='w'/>
                <fs name='f' device='/dev/sdb' mountpoint='/f' fstype='xfs'><queue name='q' workers='4'/></fs></service>
                """
        )
        let conversion = try sample.converted()
        let ids = ["a-fs-f", "a-queue-q", "a-smb-w", "a-script-s", "a-SAPInstance-ABC_ASCS00_vip"]
        #expect(conversion.services.map(\.resources) == [ids])
        let cib = try CIBElements(conversion)
        #expect(cib.values(of: "workers") == ["4"] && cib.values(of: "DIR_PROFILE") == ["/p"])
        #expect(cib.values(of: "parent_mountpoint") == ["/f"] && cib.values(of: "file") == ["/opt/run it"])
        let installer = try #require(conversion.files[.agents])
        #expect(installer.contains("/usr/lib/ocf/resource.d/rgmanager/wrapper") && !installer.contains(Sample.password))
        #expect(try Sample.service("").converted().files[.agents] == nil)
    }

    @Test(arguments: [
        "<script name='r' file='/etc/init.d/s'/>",
        "<netfs name='r' host='h' export='/e' mountpoint='/m' self_fence='1'/>",
    ])
    func whatTwoServicesCanRunOnOneNodeIsWrapped(_ definition: String) throws {
        let type = String(definition.dropFirst().prefix { $0 != " " })
        func sample(secondNode: String) -> Sample {
            let services = [("a", "n1"), ("b", secondNode)]
            let domains = services.map {
                "<failoverdomain name='\($0)' restricted='1'><failoverdomainnode name='\($1)'/></failoverdomain>"
            }
            return Sample(
                manager: "<failoverdomains>\(domains.joined())</failoverdomains><resources>\(definition)</resources>"
                    + services.map { "<service name='\($0.0)' domain='\($0.0)'><\(type) ref='r'/></service>" }.joined()
            )
        }
        let shared = try sample(secondNode: "n1").converted()
        #expect(shared.services.map(\.resources) == [["a-\(type)-r"], ["b-\(type)-r"]])
        #expect(try CIBElements(shared).values(of: "rgmanager_service") == ["a", "b"])
        #expect(try CIBElements(shared).values(of: "self_fence") == [])
        #expect(try wrapped(sample(secondNode: "n2")) == [])
    }

    @Test func theAdministratorCanAskForTheWrapper() throws {
        var sample = Sample.service("<apache name='w'/><mysql name='m'/>")
        #expect(try wrapped(sample) == ["mysql"])
        sample.request.wrappedTypes = ["apache"]
        #expect(try wrapped(sample) == ["apache", "mysql"])
        sample.request.wrappedTypes = ["lvm"]
        #expect(sample.refusal().contains("<lvm> cannot keep its old agent"))
    }

    @Test func theNewSortOrderIsLeftToTheDriver() throws {
        let conversion = try Sample.service("<postgres-8 name='p' postmaster_options='-D /d'/>").converted()
        #expect(!conversion.uncheckedTasks.contains { $0.contains("REINDEX") })
    }

    @Test(arguments: [false, true]) func onlyAMoveByHandGetsItsSteps(_ isDriven: Bool) throws {
        var sample = Sample()
        sample.request.isDriven = isDriven
        let report = try sample.converted().report
        for step in ["corosync-keygen", "stop cman on all nodes", "pcs resource meta"] {
            #expect(report.contains(step) != isDriven)
        }
        #expect(report.contains("test fencing"))
    }

    @Test(arguments: ["-p5544", "-c port=5544", "--port=5544 -D/d"]) func postgresIsMonitoredOnItsPort(
        _ options: String
    ) throws {
        let cib = try CIBElements(Sample.service("<postgres-8 name='p' postmaster_options='\(options)'/>").converted())
        #expect(cib.values(of: "pgport") == ["5544"])
    }
}
