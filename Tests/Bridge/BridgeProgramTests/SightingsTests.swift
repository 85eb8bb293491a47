import BridgeConfiguration
import Bridging
import CmanWire
import Configuration
import EngineKit
import Sides
import TestSupport
import Testing
import TotemSecurity
import TotemWire
import WireFormat

@testable import BridgeProgram

/// Diagnoses, from network traffic, of nodes that cannot join.
@Suite struct SightingsTests {
    private let settings: BridgeSettings
    private var sightings: Sightings
    private var now = Instant.zero + .seconds(1000)

    init() throws {
        settings = try Self.settings()
        sightings = Sightings(settings)
    }

    /// Three nodes, `10.0.0.N` on the legacy side and `10.0.1.N` in the ring.
    static func settings(cman: String = "", quorum: String = "", yaml: String = "") throws -> BridgeSettings {
        let folder = try TemporaryFolder()
        let nodes = (1...3).map { "<clusternode name=\"node\($0)\" nodeid=\"\($0)\"/>" }.joined()
        try folder.write(
            "cluster.conf",
            "<cluster name=\"alpha\" config_version=\"1\">\(cman)<clusternodes>\(nodes)</clusternodes></cluster>"
        )
        let list = (1...3).map { "node {\nnodeid: \($0)\nname: node\($0)\nring0_addr: 10.0.1.\($0)\n}\n" }.joined()
        try folder.write("corosync.conf", "totem {\nversion: 2\ntransport: udpu\n}\nnodelist {\n\(list)}\n\(quorum)")
        return try BridgeSettings(
            contentsOf: try folder.write(
                "bridge.yaml",
                """
                cluster: alpha
                legacy: { clusterConf: cluster.conf, addresses: { node1: 10.0.0.1, node2: 10.0.0.2, node3: 10.0.0.3 } }
                totem: { corosyncConf: corosync.conf }
                \(yaml)
                """
            )
        )
    }

    static func hello(from id: Int32, cluster: String = "alpha", isQuorate: Bool = true) throws -> [UInt8] {
        var packet = CmanPacket()
        packet.header.cluster = cmanClusterNumber(cluster.utf8)
        packet.header.sourceID = id
        packet.header.targetPort = CmanPort.membership
        packet.header.flags = [.noAck, .multicast]
        var hello = CmanHello()
        hello.members = 3
        hello.flags = isQuorate ? CmanHello.quorateFlag : 0
        packet.body = .hello(hello)
        var buffer = [UInt8](repeating: 0, count: 256)
        let count = try buffer.withUnsafeMutableBytes { try packet.write(into: $0) }
        return Array(buffer.prefix(count))
    }

    static func join(from id: UInt32) throws -> [UInt8] {
        var join = MemberJoin<Corosync3>()
        join.header.nodeID = id
        join.header.type = TotemMessageKind.join.rawValue
        join.systemFrom.nodeID = id
        return try join.bytes(byteOrder: .little)
    }

    private mutating func take(_ bytes: [UInt8], from address: String, on side: SideID, isOwn: Bool = false) throws {
        let source = Endpoint(try #require(IPAddress(address)), 5405)
        bytes.withUnsafeBytes { sightings.observe($0, from: source, on: side, at: now) { _, _ in isOwn } }
    }

    private func fault(_ node: UInt32, _ side: SideID) -> String? {
        sightings.fault(of: node, on: side, at: now).flatMap { fault in
            settings.nodes.first { $0.id == node }.map {
                UpgradeCircumstances.describe(fault, of: $0, on: side, settings)
            }
        }
    }

    /// Without `nodeid` in cluster.conf, ids are assigned in join order.
    @Test mutating func anIDThatBelongsToAnotherAddressIsTold() throws {
        try take(Self.hello(from: 1), from: "10.0.0.3", on: .legacy)
        #expect(
            fault(3, .legacy)?.hasPrefix("10.0.0.3 (node3) is node 1 in the running cluster, and node 3 in ") == true
        )
        #expect(fault(1, .legacy) == nil && sightings.silence(of: 3, at: now) == nil)
        try take(Self.hello(from: 3), from: "10.0.0.3", on: .legacy)
        #expect(fault(3, .legacy) == nil && sightings.silence(of: 3, at: now) == .zero)
    }

    @Test mutating func anAddressThatIsNotTheNodesIsTold() throws {
        try take(Self.hello(from: 2), from: "10.0.0.203", on: .legacy)
        #expect(fault(2, .legacy)?.contains("sends from 10.0.0.203 instead of 10.0.0.2") == true)
        // Back on the legacy side, with the address of the ring.
        try take(Self.hello(from: 2), from: "10.0.1.2", on: .legacy)
        #expect(
            fault(2, .legacy)
                == "node2 runs cman with the address 10.0.1.2 of the other side: remove that address from the node, and add 10.0.0.2"
        )
        try take(Self.join(from: 3), from: "10.0.0.3", on: .totem)
        #expect(
            fault(3, .totem)
                == "node3 runs corosync with the address 10.0.0.3 of the other side: remove that address from the node, and add 10.0.1.3"
        )
    }

    @Test mutating func otherClustersInTheSubnetAreNoFault() throws {
        try take(Self.hello(from: 1, cluster: "beta"), from: "10.0.0.77", on: .legacy)
        #expect((1...3).allSatisfy { fault($0, .legacy) == nil })
        try take(Self.hello(from: 1, cluster: "beta"), from: "10.0.0.1", on: .legacy)
        #expect(fault(1, .legacy)?.contains("a cluster other than alpha") == true)
    }

    @Test mutating func whatTheBridgeSendsItselfIsNothingHeard() throws {
        try take(Self.hello(from: 1), from: "10.0.0.3", on: .legacy, isOwn: true)
        #expect(fault(3, .legacy) == nil)
    }

    @Test mutating func aNodeThatSpeaksKnetIsTold() throws {
        let ping = try KnetPacket(node: 3, .ping(KnetPing())).bytes(of: UnsafeRawBufferPointer(start: nil, count: 0))
        try take(ping, from: "10.0.1.3", on: .totem)
        #expect(
            fault(3, .totem)
                == """
                10.0.1.3 (node3) speaks corosync 3 over knet, which the bridge does not: give it the corosync.conf of the bridge \
                (transport: udpu, no encryption), and restart corosync
                """
        )
        now = now + .seconds(30)
        #expect(fault(3, .totem) == nil)
    }

    @Test mutating func aNodeWithTheIDOfAnotherIsTold() throws {
        try take(Self.join(from: 2), from: "10.0.1.3", on: .totem)
        #expect(
            fault(3, .totem)
                == "10.0.1.3 (node3) claims to be node 2: set nodeid: 3 in its corosync.conf, and restart corosync"
        )
        #expect(fault(2, .totem) == nil)
    }

    /// Node 2 is healthy.
    @Test func theAlarmNamesTheNodeThatIsWrong() {
        let alarm = BridgeAlarm.doubleIdentity(node: 2, holder: "10.0.1.3:43858 on the totem side")
        #expect(
            BridgeLogText.describe(alarm, nodes: settings.nodes)
                == "10.0.1.3 (node3) claims to be node 2: fix the nodeid in its corosync.conf"
        )
        let both = BridgeLogText.describe(.doubleIdentity(node: 2, holder: nil), nodes: settings.nodes)
        #expect(both == "node2 (2) is a native member of both sides: stop cman or corosync on that node")
    }

    /// The node's firewall passes its outgoing requests, but drops all incoming packets.
    @Test mutating func aNodeThatAsksAndDoesNotAnswerIsTold() throws {
        for _ in 0..<10 {
            try take(Self.join(from: 3), from: "10.0.1.3", on: .totem)
            #expect(fault(3, .totem) == nil)
            now = now + .seconds(1)
        }
        now = now + .seconds(4)
        try take(Self.join(from: 3), from: "10.0.1.3", on: .totem)
        #expect(
            fault(3, .totem)
                == "10.0.1.3 (node3) asks to join but does not answer: does its firewall allow UDP port 5405?"
        )
        var token = CommitToken<Corosync3>()
        token.header.nodeID = 3
        token.header.type = TotemMessageKind.commitToken.rawValue
        try take(token.bytes(byteOrder: .little), from: "10.0.1.3", on: .totem)
        #expect(fault(3, .totem) == nil)
    }

    /// With multicast, the bridge receives every JOIN but few tokens.
    @Test mutating func joinsOfAMemberAreNoFault() throws {
        try take(Self.join(from: 3), from: "10.0.1.3", on: .totem)
        sightings.forgetJoins { $0 == 3 }
        now = now + .seconds(20)
        try take(Self.join(from: 3), from: "10.0.1.3", on: .totem)
        #expect(fault(3, .totem) == nil)
    }

    @Test mutating func legacyMembersSayWhetherTheyAreQuorate() throws {
        #expect(sightings.isLegacyQuorate(at: now) == nil)
        try take(Self.hello(from: 1, isQuorate: false), from: "10.0.0.1", on: .legacy)
        #expect(sightings.isLegacyQuorate(at: now) == false)
        try take(Self.hello(from: 2), from: "10.0.0.2", on: .legacy)
        #expect(sightings.isLegacyQuorate(at: now) == true)
        #expect(
            sightings.views(at: now) == [1: .init(members: 3, isQuorate: false), 2: .init(members: 3, isQuorate: true)]
        )
        now = now + .seconds(9)
        #expect(sightings.silenceOnLegacy(at: now) == .seconds(9))
        now = now + .seconds(20)
        #expect(sightings.views(at: now).isEmpty)
    }

    @Test func sendingThatFailsOnceIsNoTrouble() {
        var trouble = SendFailureWatch()
        let start = Instant.zero + .seconds(100)
        let isPersistent = [(1, 0), (1, 5), (2, 60), (3, 63), (3, 80)].map {
            trouble.isPersistent($0, at: start + .seconds($1))
        }
        #expect(isPersistent == [false, false, false, true, false])
    }

    /// A master whose transition never ends admits no nodes (docs/protocol/cman-membership.md#b6).
    @Test func proxiesThatAskInVainAreTold() {
        var history = MembershipHistory()
        let start = Instant.zero + .seconds(100)
        for node in [4, 5, 6] as [UInt32] {
            history.record(.proxy(node, .joining, side: .legacy), at: start + .seconds(Int64(node)))
        }
        history.record(.proxy(1, .joining, side: .totem), at: start)
        history.record(.proxy(6, .member, side: .legacy), at: start + .seconds(20))
        #expect(history.unadmitted(at: start + .seconds(64)) == nil)
        let found = history.unadmitted(at: start + .seconds(66))
        #expect(found?.nodes == [4, 5] && found?.time == .seconds(62))
    }

    @Test func aRingThatFormsAnewAgainAndAgainIsTold() {
        var history = MembershipHistory()
        let start = Instant.zero + .seconds(100)
        for second: Int64 in 0..<3 {
            #expect(!history.isRingFlapping(at: start + .seconds(second)))
            history.record(.operational(false, side: .totem), at: start + .seconds(second))
        }
        #expect(history.isRingFlapping(at: start + .seconds(3)))
        #expect(!history.isRingFlapping(at: start + .seconds(70)))
        // Every join forms a new ring.
        history.record(.memberUp(NativeMember(id: 3), side: .totem), at: start + .seconds(4))
        #expect(!history.isRingFlapping(at: start + .seconds(5)))
        for second: Int64 in 0..<3 { history.record(.memberDown(3, .died, side: .totem), at: start + .seconds(second)) }
        #expect(history.flappingNodes(at: start + .seconds(5)) == [3])
    }
}
