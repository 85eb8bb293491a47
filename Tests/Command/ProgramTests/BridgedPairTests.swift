import Foundation
import NodeProgram
import TestSupport
import Testing

/// The bridge between legacy members and each ring that it can join to them, as processes over loopback.
@Suite(.slow, Lanes(2)) struct BridgedPairTests {
    static let pairs = [
        BridgedSite.Pair(
            dialect: "corosync-2",
            totem: ["transport: udpu", "crypto_cipher: none", "crypto_hash: none"]
        ),
        BridgedSite.Pair(
            dialect: "corosync-2",
            totem: ["transport: udp", "crypto_cipher: aes256", "crypto_hash: sha1", "keyfile: KEY"]
        ),
        BridgedSite.Pair(dialect: "corosync-2", totem: ["transport: udpu", "secauth: on", "keyfile: KEY"]),
        BridgedSite.Pair(
            dialect: "corosync-2",
            totem: ["transport: udpu", "rrp_mode: passive", "secauth: on", "keyfile: KEY"]
        ),
        BridgedSite.Pair(dialect: "corosync-2", totem: ["transport: udp", "rrp_mode: active", "secauth: off"]),
    ]

    @Test(arguments: pairs) func membersVotesAndMessagesCross(_ pair: BridgedSite.Pair) throws {
        let site = try BridgedSite(pair)
        for id in 1...2 { try site.startLegacy(id) }
        try site.wait("two members", 1...2) { $0.contains { $0.hasPrefix("quorum") && $0.contains("votes=2") } }
        try site.startBridge()
        for id in 3...4 { try site.startTotem(id) }
        try site.wait("four votes", 1...4) {
            $0.last { $0.hasPrefix("quorum") }?.contains("quorate=yes needed=3 votes=4") ?? false
        }

        // Listeners appear in the group even before they send.
        try site.wait("who listens", 3...4) {
            $0.last { $0.hasPrefix("group group=cman.11") }?.contains("nodes=1,2,3,4") ?? false
        }
        for id in 1...4 { site.nodes[id]?.client.send("burst 50 11 all from\(id)") }
        site.nodes[1]?.client.send("send 11 4 only for 4")
        site.nodes[3]?.client.send("send 11 2 only for 2")
        for id in 1...4 {
            try site.wait("every message", [id]) { lines in
                (1...4).allSatisfy { sender in
                    sender == id || lines.count { $0.hasPrefix("message ") && $0.contains("text=from\(sender)-") } == 50
                }
            }
        }
        try site.wait("a message for it", [2, 4]) {
            $0.contains { $0.hasPrefix("message ") && $0.contains("only for") }
        }
        for id in 1...4 {
            for sender in 1...4 where sender != id {
                let texts = site.nodes[id]?.messages.filter { $0.contains("text=from\(sender)-") } ?? []
                #expect(
                    texts.enumerated().allSatisfy { $0.element.hasSuffix("text=from\(sender)-\($0.offset + 1)") },
                    "\(id): \(texts)"
                )
            }
        }
        #expect(!(site.nodes[1]?.messages.contains { $0.contains("only for") } ?? true))
        try expectOneView(site)
        #expect(site.stopBridge() == 0)

        // Two of four are not quorate.
        try site.wait("who left", [1, 3]) { $0.count { $0.hasPrefix("clm ") && $0.contains("change=left") } >= 2 }
        try site.wait("a closed filter", [3]) { $0.last { $0.hasPrefix("filter ") } == "filter open=no" }
        site.nodes[3]?.client.send("send 11 all too late")
        try site.wait("what it withholds", [3]) {
            $0.contains("withheld from=3") && !$0.contains { $0.contains("too late") }
        }
    }

    /// Members of either side, and the bridge, tell of all four in the terms of saClm.
    private func expectOneView(_ site: BridgedSite) throws {
        for (id, address) in [(1, site.legacyAddress), (3, site.totemAddress)] {
            site.nodes[id]?.client.send("track")
            try site.wait("who is in the cluster", [id]) { lines in
                (1...4).allSatisfy { other in
                    lines.contains { $0.contains(" id=\(other) name=node\(other) address=\(address(other)) ") }
                }
            }
        }
        let status = try site.status()
        let members = (status["clm"] as? [String: Any])?["members"] as? [[String: Any]]
        #expect(
            members?.compactMap { $0["nodeAddress"] as? String } == [1, 2].map(site.legacyAddress)
                + [3, 4].map(site.totemAddress)
        )
        let changes = (status["events"] as? [[String: Any]])?.compactMap {
            ($0["clm"] as? [String: Any])?["clusterChange"] as? String
        }
        #expect(changes?.last == "joined")
    }
}
