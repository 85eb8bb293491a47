import Testing
import WireFormat

@testable import ClusterTransport

@Suite struct PortWatchTests {
    @Test(arguments: ["127.0.0.1", "::1"])
    func tellsWhetherAPortIsTaken(_ text: String) throws {
        let address = try #require(IPAddress(text))
        var socket: DatagramSocket? = try DatagramSocket(bindingTo: Endpoint(address, 0), role: .node)
        let watch = PortWatch(try #require(socket?.local))
        #expect(watch.isTaken && watch.isListed)
        #expect(!PortWatch(Endpoint(address, 1)).isTaken)
        socket = nil
        #expect(!watch.isTaken && !watch.isListed)
    }
}
