import LinuxRuntime
import StatusAPI
import TestSupport
import Testing

@Suite struct StatusEndpointTests {
    @Test func aRefusedSecondProgramLeavesTheSocketOfTheFirst() throws {
        let folder = try TemporaryFolder()
        let path = folder.path + "/relay.sock"
        let first = try StatusEndpoint(path: path, of: "relay")
        defer { withExtendedLifetime((first, folder)) {} }
        first.publish { [7] }
        #expect(throws: SystemCallError.self) { try StatusEndpoint(path: path, of: "relay") }
        #expect(try StatusEndpoint.ask(path) == [7])
    }
}
