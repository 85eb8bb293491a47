import CmanConversion
import CmanTools
import Testing

@Suite struct LegacyProbesTests {
    @Test(arguments: [("1", false), ("yes", false), ("ON", false), ("0", true), ("", true)])
    func aShareThatStaysMountedProvesNothing(_ value: String, _ isProbed: Bool) throws {
        let share = "<netfs name='n' mountpoint='/n' no_unmount='\(value)'/>"
        let text = "<cluster><rm><service name='a'>\(share)</service></rm></cluster>"
        let service = try ClusterConfDocument(text, file: "").services[0]
        let resource = try #require(service.resources.last)
        #expect(resource.needsProbe == isProbed)
        #expect(service.probes().isEmpty != isProbed)
    }

    @Test func aScriptLearnsWhichServiceIsMeant() throws {
        let text = "<cluster><rm><service name='a b'><script name='s' file='/opt/s'/></service></rm></cluster>"
        let probes = try ClusterConfDocument(text, file: "").services[0].probes()
        #expect(probes["script s"]?.rawValue == "script_runs /opt/s s 'a b'")
    }
}
