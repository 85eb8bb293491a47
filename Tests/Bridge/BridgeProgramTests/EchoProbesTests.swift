import LinuxRuntime
import TestSupport
import Testing
import WireFormat

@testable import BridgeProgram
@testable import ClusterTransport

@Suite struct EchoProbesTests {
    /// The site itself has the port open at its last address, so no error comes from there. Loopback answers at once.
    @Test func onlyAClosedPortAnswers() throws {
        let site = try LoopbackSite()
        let hosts: [UInt32: IPAddress] = [1: site.address(1), 2: site.address(2), 3: site.address(254)]
        let probes = EchoProbes(from: site.address(101), toPort: site.totemPort, of: hosts)
        for _ in 0..<2 {
            probes.ask([1, 3])
            #expect(probes.answers() == [1])
            #expect(probes.answers().isEmpty)
        }
    }
}
