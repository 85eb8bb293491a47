import Applications
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

@Suite struct MaskedErrorTests {
    @Test func theErrorOfANodeIsMasked() throws {
        let admin = Administrator.patching(replicating: .pgsqlms)
        admin.cluster.interceptor = {
            $2.asAnswer == nil ? $2 : .failure(DriverFinding(.stepFailed, "psql: password=Z"))
        }
        #expect(try admin.apply().text.contains("psql: password=***)"))
    }
}
