import ClusterTransport
import Foundation
import NodeProgram
import TestSupport
import Testing
import TotemWire

/// Processes with cman above their ring, configured by a cluster.conf as the daemons of their time.
@Suite(.slow, Lanes(2)) struct CmanOnTotemProcessTests {
    private func writeClusterConf(
        _ generation: TotemGeneration,
        _ site: LoopbackSite,
        nodes: Int = 3,
        version: Int = 3,
        in folder: TemporaryFolder
    ) throws {
        let elements = (1...nodes).map { "<clusternode name=\"node\($0)\" nodeid=\"\($0)\"/>" }.joined()
        _ = try folder.write(
            "cluster.conf",
            """
            <cluster name="alpha" config_version="\(version)">
            <cman port="\(site.totemPort)"><multicast addr="239.192.99.1"/></cman>
            <totem token="2000" consensus="1200"/><clusternodes>\(elements)</clusternodes></cluster>
            """
        )
    }

    private func configuration(_ id: Int, of count: Int = 3, _ generation: TotemGeneration, _ site: LoopbackSite)
        -> String
    {
        let nodes = (1...count).map { "  - { id: \($0), name: node\($0), address: \(site.address($0)) }\n" }.joined()
        return """
            protocol: corosync
            dialect: \(generation.name)
            cluster: alpha
            id: \(id)
            clusterConf: cluster.conf
            nodes:
            \(nodes)
            """
    }

    private func start(_ generation: TotemGeneration, _ site: LoopbackSite, in folder: TemporaryFolder) throws
        -> [NodeUnderTest]
    {
        try writeClusterConf(generation, site, in: folder)
        return try (1...3).map { id in
            let node = try NodeUnderTest("node\(id)", configuration: configuration(id, generation, site), in: folder)
            // The first cman takes in one node at a time.
            if generation == .totem2005 {
                try node.wait("members") { $0.filter { $0.hasPrefix("member-up") }.count >= id }
            }
            return node
        }
    }

    /// Messages go round all the time, so that a ring of openais has no timer that runs out.
    @Test(arguments: [TotemGeneration.openais080, .corosync1])
    func aNodeIsAddedWhileTheRingIsBusy(_ generation: TotemGeneration) throws {
        let site = try LoopbackSite()
        let folder = try TemporaryFolder()
        var nodes = try start(generation, site, in: folder)
        for node in nodes {
            try node.wait("three votes") { $0.contains("quorum quorate=yes needed=2 votes=3 expected=3") }
        }
        nodes[1].client.send("measure busy 100000000 1000")
        try writeClusterConf(generation, site, nodes: 4, version: 4, in: folder)
        for id in 1...3 { _ = try folder.write("node\(id).yaml", configuration(id, of: 4, generation, site)) }
        nodes[0].client.send("reread")
        for node in nodes { try node.wait("the new file") { $0.contains("configuration version=4 nodes=1,2,3,4") } }
        nodes.append(try NodeUnderTest("node4", configuration: configuration(4, of: 4, generation, site), in: folder))
        for node in nodes {
            try node.wait("four votes") { $0.contains { $0.hasPrefix("quorum quorate=yes needed=3 votes=4 ") } }
        }
    }

    @Test(arguments: [TotemGeneration.totem2005, .openais080, .corosync1])
    func membersCountVotesAndTalkOnPorts(_ generation: TotemGeneration) throws {
        let site = try LoopbackSite()
        let folder = try TemporaryFolder()
        let nodes = try start(generation, site, in: folder)
        for node in nodes {
            try node.wait("three votes") { $0.contains("quorum quorate=yes needed=2 votes=3 expected=3") }
        }

        for (index, node) in nodes.enumerated() {
            node.client.send("listen 11")
            node.client.send("probe \(index + 1) 11")
        }
        // What comes to a port before its program listens is lost.
        for (index, node) in nodes.enumerated() {
            try node.wait("its own port") { $0.contains("listener node=\(index + 1) port=11 listening=yes") }
        }
        for (index, node) in nodes.enumerated() { node.client.send("burst 20 11 all from\(index + 1)") }
        nodes[2].client.send("send 11 1 only for you")
        for node in nodes {
            try node.wait("60 messages") { $0.count { $0.hasPrefix("message ") && $0.contains("to=0") } == 60 }
        }
        let broadcasts = nodes.map { $0.messages.filter { $0.contains("to=0") } }
        #expect(broadcasts[0] == broadcasts[1] && broadcasts[1] == broadcasts[2])
        try nodes[0].wait("a message for itself") {
            $0.contains { $0.contains("from=3 port=11 to=1") && $0.contains("only for you") }
        }
        #expect(!nodes[1].messages.contains { $0.contains("to=1") })

        // Who has sent from its port has opened it.
        nodes[0].client.send("probe 2 11")
        try nodes[0].wait("a listener") { $0.contains("listener node=2 port=11 listening=yes") }

        // Two of three are not enough for a barrier of three.
        for node in nodes[..<2] { node.client.send("barrier start 3") }
        usleep(300_000)
        for node in nodes {
            node.client.poll()
            #expect(!node.client.lines.contains { $0.hasPrefix("barrier") })
        }
        nodes[2].client.send("barrier start 3")
        for node in nodes { try node.wait("the barrier") { $0.contains("barrier name=start result=completed") } }

        nodes[2].client.send("leave")
        for node in nodes[..<2] {
            try node.wait("node 3 gone") { $0.contains { $0.hasPrefix("member-down id=3 name=node3") } }
        }
        nodes[0].client.send("kill 2")
        try nodes[1].wait("its end") { $0.contains("killed by=1") && $0.contains("left reason=killed") }
        try nodes[0].wait("node 2 gone") { $0.contains { $0.hasPrefix("member-down id=2 name=node2") } }
    }
}
