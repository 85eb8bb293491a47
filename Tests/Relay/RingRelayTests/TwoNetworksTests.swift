import EngineKit
import Testing
import TotemWire
import WireFormat

@testable import RingRelay

/// Old nodes with two redundant rings.
@Suite struct TwoNetworksTests {
    private static let nodes = (1...3).map {
        RelayNode(id: $0, addresses: [IPAddress("10.0.0.\($0)")!, IPAddress("10.1.0.\($0)")!])
    }
    private static let now = Instant.zero + .seconds(1)

    private var relay = RelayEngine(RelayConfiguration(node: 3, nodes: nodes, relayPort: 5408))
    private var effects = RelayEffects()

    /// The relay's output for `datagram`, from old node 1 over `network`, or from the local daemon for node 1.
    private mutating func pass(_ datagram: [UInt8], over network: Int?) -> [(to: RelayDestination, bytes: [UInt8])] {
        effects.removeAll()
        datagram.withUnsafeBytes {
            if let network {
                relay.receiveOld(
                    $0,
                    from: Endpoint(Self.nodes[0].addresses[network], 5405),
                    at: Self.now,
                    into: &effects
                )
            } else {
                relay.receiveFromDaemon($0, to: 1, at: Self.now, into: &effects)
            }
        }
        relay.finishTurn(at: Self.now, into: &effects)
        return effects.effects.compactMap {
            if case .transmit(let range, let target) = $0 { (target, effects.bytes(range)) } else { nil }
        }
    }

    private static func token<Dialect: TotemDialect>(_ ring: Dialect.Ring, as dialect: Dialect.Type) throws -> [UInt8] {
        var token = OrfToken<Dialect>()
        token.header.type = TotemMessageKind.token.rawValue
        token.ring = ring
        return try token.bytes()
    }

    private static let ring = AddressedRingID(representative: TotemIPAddress(nodeID: 1, nodes[0].address), sequence: 8)

    @Test mutating func aPacketThatComesOverBothPassesOnce() throws {
        let token = try Self.token(Self.ring, as: Corosync2.self)
        #expect(pass(token, over: 1).map(\.to) == [.daemon(inNameOf: 1)])
        #expect(pass(token, over: 0).isEmpty)
        // A retransmission after a loss.
        #expect(pass(token, over: 0).map(\.to) == [.daemon(inNameOf: 1)])
        #expect(pass(token, over: 1).isEmpty)
    }

    @Test func aPacketThatWasOfNoUseIsWantedAgainOverEitherNetwork() {
        var doubles = DuplicateFilter()
        let packet = [UInt8](repeating: 7, count: 100)
        let passed = packet.withUnsafeBytes { packet in
            let first = doubles.admits(packet, over: 0, at: Self.now)
            doubles.admitNextCopy()
            return [first, doubles.admits(packet, over: 1, at: Self.now)]
        }
        #expect(passed == [true, true])
    }

    /// A ring's merge detects are all identical, and one network may have carried a hundred before the other is the
    /// only one left.
    @Test func whatIsSentAnewPassesOverTheNetworkThatIsLeft() {
        var (doubles, now) = (DuplicateFilter(), Self.now)
        let packet = [UInt8](repeating: 7, count: 100)
        let passed = packet.withUnsafeBytes { packet in
            (0..<200).map { number in
                now = now + .milliseconds(200)
                return doubles.admits(packet, over: number < 100 ? 0 : 1, at: now)
            }
        }
        #expect(passed.allSatisfy { $0 })
    }

    @Test mutating func testsOfANetworkGoTheWayOfTheToken() throws {
        let test = try RingTest(.active, ringNumber: 1, activator: 2).bytes()
        // This node has not yet forwarded a token to any successor.
        #expect(pass(test, over: 1).isEmpty)
        _ = pass(try Self.token(RingID(representative: 1, sequence: 8), as: Corosync3.self), over: nil)
        let passed = pass(test, over: 1)
        #expect(passed.map(\.to) == [.successor(1, isOld: true, over: 1)] && passed.first?.bytes == test)
        // A test that this node started before its upgrade would circulate forever.
        #expect(pass(try RingTest(.active, ringNumber: 1, activator: 3).bytes(), over: 1).isEmpty)
    }

    @Test mutating func aCommitTokenOfTheFirstRoundPassesToWhomItIsFor() throws {
        for (index, isOwn) in [(Int32(0), false), (1, false), (2, true), (3, true)] {
            var token = CommitToken<Corosync2>()
            token.header.type = TotemMessageKind.commitToken.rawValue
            token.ring = Self.ring
            token.memberIndex = index
            token.addresses = Self.nodes.map { Corosync2.Address(nodeID: $0.id, at: $0.addresses) }
            token.entries = Array(repeating: CommitToken<Corosync2>.Entry(), count: 3)
            #expect(pass(try token.bytes(), over: 0).isEmpty != isOwn)
        }
    }
}
