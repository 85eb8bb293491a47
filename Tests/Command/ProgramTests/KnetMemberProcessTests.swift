import ClusterTransport
import Foundation
import KnetNode
import NodeProgram
import TestSupport
import Testing

/// Processes that form rings over several links of knet, on the loopback interface.
@Suite(.slow, Lanes(2)) struct KnetMemberProcessTests {
    @Test(arguments: KnetLinkMode.allCases) func threeMembersTalkOverTwoLinks(_ mode: KnetLinkMode) throws {
        let site = try LoopbackSite()
        let folder = try TemporaryFolder()
        let key = "\(folder.path)/key"
        try Data((0..<128).map { UInt8($0 ^ 0x5A) }).write(to: URL(fileURLWithPath: key))
        #expect(chmod(key, 0o400) == 0)
        let list = (1...3).map {
            "  - { id: \($0), name: node\($0), addresses: [\(site.address($0)), \(site.address(100 + $0))] }\n"
        }
        .joined()
        let nodes = try (1...3).map { id in
            let text = """
                protocol: corosync
                cluster: test
                id: \(id)
                transport: knet
                linkMode: \(mode.rawValue)
                port: \(site.totemPort)
                security: { keyFile: key, cipher: aes256, hash: sha256 }
                timers: { token: 2000 }
                nodes:
                \(list)
                """
            return try NodeUnderTest("node\(id)", configuration: text, in: folder)
        }
        for node in nodes { node.client.send("join g") }
        for node in nodes {
            try node.wait("all in the group") { $0.contains { $0.hasPrefix("group ") && $0.contains("nodes=1,2,3") } }
        }
        for (index, node) in nodes.enumerated() { node.client.send("load g 30 2000 from\(index + 1)") }
        for node in nodes { try node.wait("90 messages") { $0.count { $0.hasPrefix("message ") } >= 90 } }
        #expect(nodes[0].messages == nodes[1].messages && nodes[1].messages == nodes[2].messages)
        for node in nodes {
            for link in 0...1 {
                try node.wait("link \(link)") { $0.contains { $0.hasSuffix("number=\(link) up=yes") } }
            }
            node.client.send("status")
            try node.wait("its status") { $0.contains { $0.hasPrefix("status ") && $0.contains("unconfirmed=0") } }
        }
        // A link to a node that has gone never comes up.
        for node in nodes { node.client.send("quit") }
        for node in nodes { try node.wait("its end") { $0.contains("state state=left") } }
    }
}
