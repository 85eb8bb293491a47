import CmanNode
import CmanWire
import EngineKit
import Testing
import WireFormat

/// Ids, names and lists at the ends of their ranges.
@Suite struct Limits {
    /// 4096 is the highest id that can be configured, but a node without one still gets the next id, as in the original
    /// (docs/protocol/cman-membership.md#joining).
    /// The ACK of a big-endian node has its flags in that node's byte order, and sequence number 0
    /// (cnxman.c:2660@cman-kernel).
    @Test func anAcknowledgementInTheOtherByteOrderIsNoMessage() throws {
        var peers = try ScriptedPeers(nameLength: 8, count: 4)
        try #require(try peers.confirm())
        try peers.finish(generation: 62)
        var request = CmanListenQuery()
        request.port = 11
        let answers = try peers.say(.listenReq(request), from: 2, port: CmanPort.protocol)
        #expect(answers.contains { if case .listenResp = $0.body { true } else { false } })
        let sequence = try #require(peers.node.outstandingSequence)
        let flags = CmanFlags(rawValue: CmanFlags.noAck.rawValue.byteSwapped)
        let reply = try peers.say(
            .ack(CmanAck()),
            from: 2,
            flags: flags,
            sequence: 0,
            port: CmanPort.protocol,
            acknowledging: sequence
        )
        #expect(reply.isEmpty, "nobody acknowledges an acknowledgement")
        #expect(peers.node.outstandingSequence == nil)
        // The retransmitted request is recognised as a duplicate.
        let copies = try peers.say(.listenReq(request), from: 2, sequence: peers.sequences[2], port: CmanPort.protocol)
        #expect(copies.map(\.body.name.description) == ["ack"])
    }

    @Test(arguments: CmanConfiguration.Profile.allCases, CmanConfiguration.Profile.allCases)
    func idsGoOnAfterTheHighest(_ first: CmanConfiguration.Profile, _ others: CmanConfiguration.Profile) throws {
        let network = TestNetwork(4) { index, configuration in
            configuration.profile = index == 0 ? first : others
            if index > 0 { configuration.timers.joinWait = .seconds(100) }
            if index == 1 { configuration.wantedNodeID = 4096 }
        }
        for index in 0..<4 {
            network.join(index)
            try #require(
                network.run(until: { $0.agree(Array(0...index)) }, atMost: .seconds(100)),
                "\(network.description)"
            )
        }
        #expect(network.nodes.map(\.id) == [1, 4096, 4097, 4098])
        _ = try network.send("x", from: 3, to: 4097)
        network.run(.seconds(2))
        #expect(network.received.map(\.count) == [0, 0, 1, 0])
    }

    /// The longest cluster name; with one more byte, every join is refused (capture 11e).
    @Test(arguments: [(15, CmanState.member), (16, .rejected)]) func clusterNames(_ length: Int, _ state: CmanState) {
        let network = TestNetwork(2) { _, configuration in
            configuration.clusterName = String(repeating: "c", count: length)
        }
        network.join(0)
        #expect(network.run(until: { $0.nodes[0].state == .member }, atMost: .seconds(60)))
        network.join(1)
        #expect(network.run(until: { $0.nodes[1].state == state }, atMost: .seconds(60)), "\(network.description)")
    }

    /// 10 addresses, the most that a node can have, and names so long that every view takes several packets.
    @Test func manyAddressesAndLongNames() throws {
        let network = TestNetwork(6) { index, configuration in
            configuration.nodeName = "\(index)".padding(to: 254)
            for number in 1..<10 {
                configuration.addresses.append(
                    Endpoint(IPAddress(ipv4: 0x0B00_0000 + UInt32(number) << 8 + UInt32(index)), 6809)
                )
            }
        }
        try #require(network.formCluster(), "\(network.description)")
        #expect(
            network.log.contains {
                if case .masterView(let list) = $0.packet.body { list.sequenceFlags == 1 } else { false }
            }
        )
    }

    /// A master announces a joining node with more addresses than fit in any packet of a view. Our node must still be
    /// able to act as master.
    @Test func aJoinerWithTooManyAddresses() throws {
        var peers = try ScriptedPeers(nameLength: 8, count: 4)
        try #require(try peers.confirm())
        try peers.finish(generation: 62)
        var start = CmanTransitionStart()
        start.reason = CmanTransitionReason.newNode.rawValue
        start.generation = peers.node.generation + 1
        start.nodeID = 50
        start.nodeName = Array("many".utf8)
        start.addresses = (0..<118).map { CmanSocketAddress(ScriptedPeers.address(50 + $0)) }
        try peers.say(.startTrans(start), from: 1)
        var end = CmanEndTrans()
        end.generation = start.generation + 1
        end.newNodeID = 50
        end.quorum = 3
        end.totalVotes = 5
        _ = try peers.acknowledgeAll()
        try peers.say(.endTrans(end), from: 1)
        try #require(peers.node.members.contains { $0.id == 50 && $0.state == .member })
        try peers.pass(generation: end.generation)
        try #require(peers.node.state == .member)
        var sent = try peers.say(.leave(CmanLeave()), from: 3, flags: .noAck)
        sent += try peers.acknowledgeAll()
        var answer = CmanStartAck()
        answer.generation = peers.node.generation
        for id in peers.living { sent += try peers.say(.startAck(answer), from: id, flags: []) }
        sent += try peers.acknowledgeAll()
        let lists = sent.compactMap { if case .masterView(let list) = $0.body { list } else { nil } }
        #expect(lists.allSatisfy { $0.entries.reduce(2) { $0 + $1.length } <= CmanNode.maximumPayload })
        let listed = lists.flatMap { $0.entries.map(\.nodeID) }
        #expect(Set(listed) == [1, 2, 3, 4, 50, 100])
    }
}
