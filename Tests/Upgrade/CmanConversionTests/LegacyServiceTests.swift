import CmanConversion
import Configuration
import Reporting
import Testing

@Suite struct LegacyServiceTests {
    private func services(_ manager: String) throws -> [LegacyService] {
        try ClusterConfDocument(Sample(manager: manager).text, file: "cluster.conf").services
    }

    @Test func aResourceGroupHasCostsAndDowntime() throws {
        let found = try services("<resourcegroup name='db'><clusterfs name='f' device='/dev/sdb1'/></resourcegroup>")
        let schedule = HandoverSchedule(found, order: ["n1", "n2", "n3"], isBridged: true)
        #expect(schedule.costs.first?.hasPrefix("service:db: one stop and start") == true)
        #expect(schedule.downtime(as: .warning).count == 1)
    }

    @Test func seesBelowAnAgentThatIsNotNamedByName() throws {
        let found = try services(
            """
            <resources><SAPDatabase SID='P01'/></resources>
            <service name='sap'><SAPDatabase ref='P01'><ip address='192.0.2.1/24'/></SAPDatabase></service>
            """
        )
        #expect(found.flatMap(\.resources).compactMap(\.address) == ["192.0.2.1"])
    }

    @Test func onlyARestrictedDomainLimitsTheNodes() throws {
        let found = try services(
            """
            <failoverdomains>
            <failoverdomain name='Few' restricted='1' nofailback='1'><failoverdomainnode name='n2'/></failoverdomain>
            <failoverdomain name='few' restricted='1'><failoverdomainnode name='n3'/></failoverdomain>
            <failoverdomain name='open' restricted='yes'><failoverdomainnode name='n1'/></failoverdomain>
            </failoverdomains>
            <service name='a' domain='few'/><service name='b' domain='open'/><vm name='c' domain='unknown'/>
            """
        )
        #expect(found.map(\.nodes) == [["n2"], ["n1", "n2", "n3"], ["n1", "n2", "n3"]])
    }
}
