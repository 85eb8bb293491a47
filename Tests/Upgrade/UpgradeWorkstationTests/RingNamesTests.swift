import Configuration
import Testing
import WireFormat

@testable import UpgradeAgent

@Suite struct RingNamesTests {
    @Test(
        arguments: [
            ("10.0.0.1", "10.0.0.2", "10.0.0.1", nil), ("127.0.1.1", "10.0.0.2", "10.0.0.1", "take 127.0.1.1 for ash"),
            ("10.0.0.1", "10.9.0.2", "10.0.0.1", "for elm, but cman used 10.0.0.2"),
            ("10.0.0.1", "", "10.0.0.1", "could not resolve elm"), ("10.0.0.1", "10.0.0.2", "10.0.0.7", "lacks its"),
        ] as [(String, String, String, String?)]
    )
    func eachNameNeedsTheAddressOfCman(own: String, peer: String, local: String, fault: String?) throws {
        let nodes = ["ash", "elm"].enumerated().map { "node {\nring0_addr: \($1)\nnodeid: \($0 + 1)\n}\n" }
        let text = "totem {\nversion: 2\ncluster_name: shop\n}\nnodelist {\n\(nodes.joined())}\n"
        let names = RingNames(
            ring: try CorosyncConf(text: text, file: "corosync.conf"),
            node: "ash",
            former: ["ash": "10.0.0.1", "elm": "10.0.0.2"],
            local: [try #require(IPAddress(local))]
        ) { name, _ in IPAddress(name == "ash" ? own : peer) }
        #expect(names.faults.map { $0.contains(fault ?? "?") } == (fault == nil ? [] : [true]), "\(names.faults)")
    }
}
