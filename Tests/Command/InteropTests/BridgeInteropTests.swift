import Foundation
import LaboratorySupport
import TestSupport
import Testing

/// The bridge between real corosync daemons and legacy members, everything in network namespaces of its own.
@Suite(.slow, Lanes(8), .enabled(if: Requirements.missing == nil, Comment(rawValue: Requirements.missing ?? "")))
struct BridgeInteropTests {
    /// The header of cman on Totem in front of a payload: target port, source port, flags, source, target, all
    /// little-endian (docs/protocol/cman-on-totem.md#header). Written out here so that the test does not share the
    /// layout with what it tests.
    private func cmanMessage(_ text: String, from source: UInt32, to target: UInt32 = 0, port: UInt8) -> [UInt8] {
        var bytes: [UInt8] = [port, port, 0, 0, 0, 0, 0, 0]
        for number in [source, target] {
            for shift in [0, 8, 16, 24] { bytes.append(UInt8(truncatingIfNeeded: number >> UInt32(shift))) }
        }
        return bytes + Array(text.utf8)
    }

    /// The text after the header of cman on Totem, and its target.
    private func parse(_ payload: [UInt8]) -> (target: UInt32, text: String) {
        guard payload.count >= 16 else { return (UInt32.max, "") }
        let target = payload[12..<16].reversed().reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
        return (target, String(decoding: payload[16...], as: UTF8.self))
    }

    /// Members, votes, quorum and messages on both sides; the proxies have the lowest ids of the ring.
    @Test(arguments: MixedCluster.transports)
    func membersQuorumAndMessages(_ transport: String) throws {
        let cluster = try MixedCluster(nodes: [1, 2, 3, 4, 5], transport: transport)
        defer { cluster.end() }
        try cluster.form(legacy: [1, 2], corosync: [3, 4])
        cluster.expectEverybodySees([1, 2, 3, 4], "all four have joined")

        let one = try #require(cluster.legacy[1])
        let two = try #require(cluster.legacy[2])
        let rawThree = try cluster.client(3, group: "clvmd")
        let three = try cluster.client(3, group: "cman.13")
        let four = try cluster.client(4, group: "cman.13")

        // Broadcast and unicast, both mappings, both ways.
        try one.send("hello-raw", port: 11)
        try one.send("hello-cman", port: 13)
        try two.send("to-three", port: 13, to: 3)
        try rawThree.send(Array("from-three-raw".utf8), to: "clvmd")
        try four.send(cmanMessage("from-four-to-two", from: 4, to: 2, port: 13), to: "cman.13")
        try four.send(cmanMessage("from-four-to-all", from: 4, port: 13), to: "cman.13")
        let arrived = waitUntil {
            rawThree.deliveries.contains { $0.node == 1 && $0.payload == Array("hello-raw".utf8) }
                && three.deliveries.contains { $0.node == 1 && parse($0.payload) == (0, "hello-cman") }
                && three.deliveries.contains { $0.node == 2 && parse($0.payload) == (3, "to-three") }
                && two.messages.contains { $0 == .init(source: 3, port: 11, text: "from-three-raw") }
                && two.messages.contains { $0 == .init(source: 4, port: 13, text: "from-four-to-two") }
                && one.messages.contains { $0 == .init(source: 4, port: 13, text: "from-four-to-all") }
        }
        #expect(arrived, "messages did not arrive:\n\(cluster.report())\n3: \(three.deliveries)\n4: \(four.deliveries)")
        #expect(!one.messages.contains { $0.text == "from-four-to-two" }, "a unicast reached another node")
        #expect(!two.messages.contains { $0.text == "to-three" }, "a unicast reached another node")

        try exchangeInBulk(cluster, clients: [3: three, 4: four], newcomer: 5)
        cluster.expectEverybodySees([1, 2, 3, 4, 5], "node 5 has joined during the exchange")
        cluster.expectNoComplaints()
    }

    /// 1,000 messages from every member at once, both ways, while another corosync node joins: on one side the ring
    /// re-forms, on the other there is a transition.
    private func exchangeInBulk(_ cluster: MixedCluster, clients: [UInt32: CPGClient], newcomer: UInt32) throws {
        let count = 1000
        for (node, member) in cluster.legacy { try member.burst(count, prefix: "bulk\(node)", port: 13) }
        for (node, client) in clients {
            try client.burst(count, prefix: cmanMessage("bulk\(node)", from: node, port: 13), to: "cman.13")
        }
        try cluster.startCorosync(newcomer)
        let senders = Set(cluster.legacy.keys).union(clients.keys)
        let complete = waitUntil(within: 180) {
            usleep(200_000)
            return cluster.legacy.allSatisfy { node, member in
                member.messages.count { $0.text.hasPrefix("bulk") } >= count * senders.subtracting([node]).count
            }
                && clients.values.allSatisfy {
                    $0.deliveries.count { parse($0.payload).text.hasPrefix("bulk") } >= count * senders.count
                }
        }
        #expect(complete, "not every message arrived:\n\(cluster.report())")
        let wanted = Array(1...count)
        for (node, member) in cluster.legacy {
            let messages = member.messages
            for source in senders where source != node {
                let numbers = numbers(messages.filter { $0.source == source }.map(\.text), of: source)
                #expect(numbers == wanted, "legacy \(node): messages of \(source) are lost, doubled or out of order")
            }
        }
        for (node, client) in clients {
            let deliveries = client.deliveries
            for source in senders {
                let numbers = numbers(
                    deliveries.filter { $0.node == source }.map { parse($0.payload).text },
                    of: source
                )
                #expect(numbers == wanted, "client \(node): messages of \(source) are lost, doubled or out of order")
            }
        }
    }

    private func numbers(_ texts: [String], of source: UInt32) -> [Int] {
        let prefix = "bulk\(source)-"
        return texts.filter { $0.hasPrefix(prefix) }.compactMap { Int($0.dropFirst(prefix.count)) }
    }

    /// Legacy members join, leave cleanly and are killed. The proxies have the lowest ids on that side.
    @Test func legacyMembersComeAndGo() throws {
        let cluster = try MixedCluster(nodes: [1, 2, 3, 4], transport: "udpu", pace: .kernel)
        defer { cluster.end() }
        try cluster.form(legacy: [3, 4], corosync: [1, 2])
        let everybody: Set<UInt32> = [1, 2, 3, 4]
        cluster.expectEverybodySees(everybody, "formed")

        try cluster.endLegacy(4) { try $0.leave() }
        cluster.expectEverybodySees([1, 2, 3], "legacy member 4 has left")
        try cluster.startLegacy(4)
        cluster.expectEverybodySees(everybody, "legacy member 4 is back")

        try cluster.endLegacy(4) { $0.kill() }
        cluster.expectEverybodySees([1, 2, 3], "legacy member 4 was killed")
        try cluster.startLegacy(4)
        cluster.expectEverybodySees(everybody, "legacy member 4 is back after its death")
        cluster.expectNoComplaints()
    }

    /// Ring members join, leave cleanly and are killed, and one node is upgraded and rolled back.
    @Test(arguments: MixedCluster.transports.filter { $0 != "udp" })
    func corosyncNodesComeAndGo(_ transport: String) throws {
        let cluster = try MixedCluster(nodes: [1, 2, 3, 4], transport: transport, pace: .kernel)
        defer { cluster.end() }
        try cluster.form(legacy: [3, 4], corosync: [1, 2])
        let everybody: Set<UInt32> = [1, 2, 3, 4]
        cluster.expectEverybodySees(everybody, "formed")

        try cluster.endCorosync(2) { $0.stop() }
        cluster.expectEverybodySees([1, 3, 4], "corosync node 2 has stopped")
        try cluster.startCorosync(2)
        cluster.expectEverybodySees(everybody, "corosync node 2 is back")

        // The ring takes longer to re-form than a legacy sender waits for an acknowledgement. No other node may be
        // lost.
        let three = try #require(cluster.legacy[3])
        try three.burst(200, prefix: "outstanding", port: 13)
        try cluster.endCorosync(2) { $0.kill() }
        cluster.expectEverybodySees([1, 3, 4], "corosync node 2 was killed")
        for (node, member) in cluster.legacy {
            #expect(member.departure == nil, "legacy member \(node) lost its membership")
        }
        let four = try #require(cluster.legacy[4])
        #expect(
            waitUntil { four.messages.filter { $0.text.hasPrefix("outstanding") }.count == 200 },
            "legacy broadcasts were lost while the ring re-formed"
        )
        try cluster.startCorosync(2)
        cluster.expectEverybodySees(everybody, "corosync node 2 is back after its death")

        // One upgrade step, and its rollback.
        try cluster.endLegacy(4) { try $0.leave() }
        try cluster.startCorosync(4)
        cluster.expectEverybodySees(everybody, "node 4 has moved to Totem")
        let client = try cluster.client(4, group: "cman.13")
        try client.send(cmanMessage("from the upgraded node", from: 4, port: 13), to: "cman.13")
        #expect(
            waitUntil { three.messages.contains { $0.source == 4 && $0.text == "from the upgraded node" } },
            "a message of the node that has moved was lost:\n\(cluster.report())\ngroup: \(client.members(of: "cman.13"))"
        )
        try cluster.endCorosync(4) { $0.stop() }
        try cluster.startLegacy(4)
        cluster.expectEverybodySees(everybody, "node 4 has moved back")
        cluster.expectNoComplaints()
    }

    /// Either network of a redundant ring fails under traffic, and is used again. Only corosync 2 has such rings.
    @Test(
        .enabled(if: MixedCluster.installation.dialect == .corosync2),
        arguments: ["udpu", "udp"],
        ["passive", "active"]
    )
    func twoNetworks(_ transport: String, _ mode: String) throws {
        let cluster = try MixedCluster(nodes: [1, 2, 3, 4], transport: transport, redundancy: mode)
        defer { cluster.end() }
        try cluster.form(legacy: [1, 2], corosync: [3, 4])
        cluster.expectHealth(of: [1, 2, 3, 4], "formed")
        let (one, daemon) = (try #require(cluster.legacy[1]), try #require(cluster.corosync[4]))
        let client = try cluster.client(4, group: "cman.13")
        #expect(waitUntil { client.members(of: "cman.13").contains(1) })
        var sent = 0
        func send(until words: String) {
            let known = daemon.log.count
            let isSaid = waitUntil {
                sent += 1
                try? one.send("bulk1-\(sent)", port: 13)
                usleep(200_000)
                return daemon.log.dropFirst(known).contains { $0.contains(words) }
            }
            #expect(isSaid, "corosync does not say \(words):\n\(cluster.report())")
        }
        for network in [1, 0] {
            try cluster.testbed.drop("ip saddr 10.\(77 + network).2.0/24")
            send(until: "FAULTY")
            try cluster.testbed.heal()
            send(until: "recovered ring \(network)")
        }
        #expect(waitUntil { numbers(client.deliveries.map { parse($0.payload).text }, of: 1) == Array(1...sent) })
        try cluster.endLegacy(2) { try $0.leave() }
        try cluster.startCorosync(2)
        cluster.expectEverybodySees([1, 2, 3, 4], "node 2 has moved")
    }

    /// Either of knet's links fails, and the only upgraded node keeps the proxies' votes and messages.
    @Test(.enabled(if: MixedCluster.transports.contains("knet"))) func twoKnetLinks() throws {
        let cluster = try MixedCluster(nodes: [1, 2, 3], transport: "knet", redundancy: "passive")
        defer { cluster.end() }
        try cluster.form(legacy: [1, 2], corosync: [3])
        cluster.expectHealth(of: [1, 2, 3], "formed")
        let one = try #require(cluster.legacy[1])
        let daemon = try #require(cluster.corosync[3])
        let client = try cluster.client(3, group: "cman.13")
        #expect(waitUntil { client.members(of: "cman.13").contains(1) })
        for link in [0, 1] {
            let bothAreUp = waitUntil {
                [1, 2].allSatisfy { proxy in
                    let lines = cluster.bridge?.log.filter { $0.contains("from the proxy of node \(proxy)") } ?? []
                    return [0, 1].allSatisfy { link in
                        lines.last { $0.contains("link \(link)") }?.contains("is up") == true
                    }
                } && KnetLinks(daemon.log).faulty.isEmpty
            }
            #expect(bothAreUp, "a link is down:\n\(cluster.report())")
            try cluster.testbed.drop("ip saddr 10.\(77 + link).2.0/24")
            #expect(waitUntil { KnetLinks(daemon.log).faulty == [link] }, "\(cluster.report())")
            try one.send("bulk1-\(link + 1)", port: 13)
            let arrived = waitUntil { client.deliveries.count > link }
            #expect(arrived, "no message crosses without link \(link):\n\(cluster.report())")
            cluster.expectEverybodySees([1, 2, 3], "link \(link) is down")
            try cluster.testbed.heal()
        }
        #expect(numbers(client.deliveries.map { parse($0.payload).text }, of: 1) == [1, 2])
        // The node takes over both addresses of its proxy.
        try cluster.endLegacy(2) { try $0.leave() }
        try cluster.startCorosync(2)
        cluster.expectEverybodySees([1, 2, 3], "node 2 has moved")
    }

    /// The ring gains a node that the legacy cluster does not list. The bridge keeps running, and creates no proxy for
    /// it.
    @Test func aNodeIsAddedToTheRing() throws {
        let cluster = try MixedCluster(nodes: [1, 2, 3], transport: "udpu")
        defer { cluster.end() }
        try cluster.form(legacy: [1], corosync: [2, 3])
        cluster.expectEverybodySees([1, 2, 3], "formed")
        try cluster.addToRing(9)
        let agreed = waitUntil {
            usleep(200_000)
            return cluster.corosync.values.allSatisfy { (try? $0.quorum())?.votes == [1: 1, 2: 1, 3: 1, 9: 1] }
                && cluster.legacy.values.allSatisfy { (try? $0.members()) == [1, 2, 3] }
        }
        #expect(agreed, "node 9 is not in the ring, or not only there:\n\(cluster.report())")
        cluster.expectNoComplaints()
    }

    /// Several proxies on one side, whichever it is: three, and sixteen processors of one process in a ring with two
    /// daemons.
    @Test(arguments: [([1, 2, 3], 4), ([1], 4), (Array(1...16), 18)] as [([UInt32], UInt32)])
    func manyProxies(_ legacy: [UInt32], of count: UInt32) throws {
        let cluster = try MixedCluster(nodes: Array(1...count), transport: "udpu")
        defer { cluster.end() }
        let corosync = cluster.nodes.filter { !legacy.contains($0) }
        try cluster.form(legacy: legacy, corosync: corosync)
        cluster.expectEverybodySees(Set(cluster.nodes), "formed")
        let client = try cluster.client(count, group: "cman.13")
        let one = try #require(cluster.legacy[1])
        let listeners = Set(legacy).union([count])
        #expect(waitUntil { listeners.isSubset(of: client.members(of: "cman.13")) }, "the proxies do not listen")
        try one.burst(100, prefix: "bulk1", port: 13)
        try client.burst(100, prefix: cmanMessage("bulk\(count)", from: count, port: 13), to: "cman.13")
        let arrived = waitUntil {
            numbers(client.deliveries.map { parse($0.payload).text }, of: 1) == Array(1...100)
                && cluster.legacy.values.allSatisfy { numbers($0.messages.map(\.text), of: count) == Array(1...100) }
        }
        #expect(arrived, "messages are lost, doubled or out of order:\n\(cluster.report())")
        cluster.expectNoComplaints()
    }
}
