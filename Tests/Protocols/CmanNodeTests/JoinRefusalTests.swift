import CmanNode
import CmanWire
import EngineKit
import Testing
import WireFormat

/// Every reason for refusal in docs/protocol/cman-membership.md#refusals, in order, each with a JOINREQ that is
/// otherwise valid.
@Suite struct JoinRefusals {
    private static let stranger = Endpoint(IPAddress(ipv4: 0x0A00_0032), 6809)

    /// A change to a valid request, and the cluster configuration that makes the result invalid.
    struct Reason: Sendable, CustomTestStringConvertible {
        var testDescription: String
        var change: @Sendable (inout CmanJoinRequest) -> Void
        var configure: @Sendable (inout CmanConfiguration) -> Void = { _ in }
        var source = JoinRefusals.stranger
        var claimedID: Int32 = 0
    }

    static let reasons: [Reason] = [
        Reason(testDescription: "1 major version") { $0.major = 4 },
        Reason(testDescription: "3 cluster name with the same number") { $0.clusterName = Array("bjpha".utf8) },
        Reason(testDescription: "4 too many members", change: { _ in }, configure: { $0.timers.maxNodes = 2 }),
        Reason(testDescription: "5 two-node mode", change: { _ in }, configure: { $0.twoNode = true }),
        Reason(testDescription: "6 config version") { $0.configVersion = 2 },
        Reason(testDescription: "7 id of a member") { $0.wantedNodeID = 2 },
        Reason(testDescription: "7 id of a node that left") { $0.wantedNodeID = 3 },
        Reason(testDescription: "8 the name had another id") {
            $0.nodeName = Array("node3".utf8)
            $0.wantedNodeID = 7
        },
        Reason(testDescription: "9 address length") {
            $0.addressLength = UInt32(CmanSocketAddress.ipv6Length)
            $0.addresses = [CmanSocketAddress(Endpoint(IPAddress(ipv6High: 0xFD77_0001_0000_0000, low: 9), 6809))]
        },
        Reason(testDescription: "11 name of a member") { $0.nodeName = Array("node2".utf8) },
        Reason(
            testDescription: "12 address of a member",
            change: { $0.addresses = [CmanSocketAddress(Endpoint(IPAddress(ipv4: 0x0A00_0002), 6809))] },
            source: Endpoint(IPAddress(ipv4: 0x0A00_0002), 6809),
            claimedID: 77
        ),
    ]

    /// Two members, and a third that has left.
    private func cluster(_ configure: (inout CmanConfiguration) -> Void) throws -> TestNetwork {
        let network = TestNetwork(3) { index, configuration in
            configuration.wantedNodeID = UInt32(index + 1)
            configuration.expectedVotes = 1
            configure(&configuration)
        }
        for indices in [[0], [0, 1]] {
            network.join(indices.count - 1)
            try #require(network.run(until: { $0.agree(indices) }, atMost: .seconds(60)), "\(network.description)")
        }
        return network
    }

    private func datagram(_ reason: Reason?) throws -> [UInt8] {
        var request = CmanJoinRequest()
        request.votes = 1
        request.expectedVotes = 1
        request.major = CmanJoinRequest.majorVersion
        request.configVersion = 1
        request.addressLength = UInt32(CmanSocketAddress.ipv4Length)
        request.clusterName = Array("alpha".utf8)
        request.nodeName = Array("node9".utf8)
        request.addresses = [CmanSocketAddress(Self.stranger)]
        reason?.change(&request)
        var packet = CmanPacket()
        packet.header.targetPort = CmanPort.membership
        packet.header.sourcePort = CmanPort.membership
        packet.header.sequence = 5
        packet.header.cluster = cmanClusterNumber("alpha".utf8)
        packet.header.flags = .noAck
        packet.header.sourceID = reason?.claimedID ?? 0
        packet.body = .joinReq(request)
        return try packet.bytes()
    }

    private func answers(_ network: TestNetwork, _ datagram: [UInt8], from source: Endpoint) -> [UInt8] {
        network.log.removeAll()
        network.inject(datagram, from: source, to: 0)
        return network.log.compactMap { if case .joinAck(let answer) = $0.packet.body { answer.type } else { nil } }
    }

    @Test(arguments: reasons) func isAnsweredWithNAK(_ reason: Reason) throws {
        let network = try cluster(reason.configure)
        if reason.testDescription.hasPrefix("7") || reason.testDescription.hasPrefix("8") {
            network.join(2)
            try #require(network.run(until: { $0.agree([0, 1, 2]) }, atMost: .seconds(60)))
            network.with(2) { node, now, effects in node.leave(removed: false, at: now, into: &effects) }
            try #require(network.run(until: { $0.agree([0, 1]) }, atMost: .seconds(60)))
        }
        let before = (network.nodes[0].state, network.nodes[0].members)
        #expect(answers(network, try datagram(reason), from: reason.source) == [CmanJoinAnswer.nak.rawValue])
        #expect((network.nodes[0].state, network.nodes[0].members) == before)
    }

    /// The unmodified request is accepted.
    @Test func nothingElseIsWrong() throws {
        let network = try cluster { _ in }
        #expect(answers(network, try datagram(nil), from: Self.stranger) == [CmanJoinAnswer.ok.rawValue])
        #expect(network.nodes[0].state == .master)
    }

    /// 2: more addresses than the packet holds.
    @Test func aRequestThatIsTooShort() throws {
        let network = try cluster { _ in }
        var short = try datagram(nil)
        short[CmanHeader.size + 2] = 9
        #expect(answers(network, short, from: Self.stranger).isEmpty)
        #expect(network.nodes[0].state == .member)
        #expect(network.events[0].contains { if case .refused(.malformed) = $0 { true } else { false } })
    }

    /// A node that asks to join during a transition of the original implementations waits, and is admitted afterwards.
    /// Our members send nothing during a transition that would prompt a request.
    @Test(arguments: [CmanConfiguration.Profile.kernel, .daemon])
    func whoComesInATransitionWaits(_ profile: CmanConfiguration.Profile) throws {
        let network = TestNetwork(4) { index, configuration in
            configuration.profile = index == 3 ? .ringbridge : profile
            if index > 0 { configuration.timers.joinWait = .seconds(16) }
        }
        for index in 0..<3 {
            network.join(index)
            try #require(
                network.run(until: { $0.agree(Array(0...index)) }, atMost: .seconds(90)),
                "\(network.description)"
            )
        }
        // Keeps the transition from completing.
        var isHeldUp = true
        network.isLost = { _, _, packet in
            if isHeldUp, case .viewAck = packet.body { true } else { false }
        }
        network.with(2) { node, now, effects in node.leave(removed: false, at: now, into: &effects) }
        network.run(.milliseconds(500))
        network.join(3)
        try #require(
            network.run(until: { $0.nodes[3].state == .joinWait }, atMost: .seconds(12)),
            "\(network.description)"
        )
        isHeldUp = false
        #expect(network.run(until: { $0.agree([0, 1, 3]) }, atMost: .seconds(90)), "\(network.description)")
    }
}
