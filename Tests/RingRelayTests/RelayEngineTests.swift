import EngineKit
import Testing
import TotemWire
import WireFormat

@testable import RingRelay

/// Relays of a cluster of three, without daemons: what they tell each other and conclude from it.
@Suite struct RelayEngineTests {
    private static let nodes = (1...3).map { RelayNode(id: UInt32($0), address: IPAddress(ipv4: 0x0A53_0000 + UInt32($0))) }
    private static let port: UInt16 = 5408

    /// Engines whose packets to each other arrive, and what they reported.
    private struct Relays {
        var engines: [UInt32: RelayEngine] = [:]
        var events: [UInt32: [RelayEvent]] = [:]
        /// How often each node was greeted.
        var greetings: [UInt32: Int] = [:]
        var now = Instant(nanoseconds: 1_000_000_000)

        mutating func start(_ node: UInt32, nodes: [RelayNode] = RelayEngineTests.nodes) {
            engines[node] = RelayEngine(RelayConfiguration(node: node, nodes: nodes, relayPort: RelayEngineTests.port))
            call(node) { $0.start(at: $1, into: &$2) }
        }

        mutating func call(_ node: UInt32, _ body: (inout RelayEngine, Instant, inout RelayEffects) -> Void) {
            guard var engine = engines[node] else { return }
            var effects = RelayEffects()
            body(&engine, now, &effects)
            engines[node] = engine
            for effect in effects.effects {
                switch effect {
                case .event(let event): events[node, default: []].append(event)
                case .transmit(let range, .relay(let target)):
                    let (bytes, source) = (effects.bytes(range), RelayEngineTests.nodes[Int(node) - 1].address)
                    greetings[target, default: 0] += 1
                    call(target) { engine, now, effects in
                        bytes.withUnsafeBytes { engine.receiveFromRelay($0, from: source, at: now, into: &effects) }
                    }
                case .transmit: break
                }
            }
        }

        mutating func run(for span: Interval) {
            let end = now + span
            while now < end {
                now = now + .milliseconds(50)
                for node in engines.keys.sorted() { call(node) { $0.advance(to: $1, into: &$2) } }
            }
        }

        /// Has `node` hear a hold cancel of corosync 2 from `other`.
        mutating func hearOld(_ node: UInt32, from other: UInt32) throws {
            var message = HoldCancel<Corosync2>()
            message.header.type = TotemMessageKind.holdCancel.rawValue
            let address = RelayEngineTests.nodes[Int(other) - 1].address
            message.ring = AddressedRingID(representative: TotemIPAddress(nodeID: other, address), sequence: 4)
            let bytes = try message.bytes()
            call(node) { engine, now, effects in
                bytes.withUnsafeBytes { engine.receiveOld($0, from: Endpoint(address, 5405), at: now, into: &effects) }
            }
        }
    }

    @Test func anOldNodeIsSeldomGreetedAndItsRelayIsAnsweredAtOnce() throws {
        var relays = Relays()
        relays.start(1)
        try relays.hearOld(1, from: 3)
        relays.run(for: .seconds(1))
        relays.greetings = [:]
        relays.run(for: .seconds(10))
        #expect(relays.greetings == [2: 20, 3: 5])
        relays.start(3)
        #expect(relays.engines[1]?.standings[3] == .upgraded && relays.engines[3]?.standings[1] == .upgraded)
    }

    @Test func aRelayThatPacketsWakeNeedsNoTimerToGreetOrToMissAnother() {
        var relays = Relays()
        relays.start(1)
        relays.start(2)
        relays.run(for: .seconds(1))
        relays.engines[2] = nil
        relays.greetings = [:]
        for _ in 0..<40 {
            relays.now = relays.now + .milliseconds(100)
            relays.call(1) { $0.greetAhead(until: $1 + .seconds(1), at: $1, into: &$2) }
            #expect(relays.engines[1]?.nextDeadline ?? .zero > relays.now + .milliseconds(200))
        }
        #expect(8...16 ~= relays.greetings[2] ?? 0)
        #expect(relays.engines[1]?.standings[2] == .silent)
    }

    @Test func aRelayThatStoodStillConcludesNothingAhead() {
        var relays = Relays()
        relays.start(1)
        relays.start(2)
        relays.run(for: .seconds(1))
        relays.now = relays.now + .seconds(5)
        relays.call(1) { $0.greetAhead(until: $1 + .seconds(1), at: $1, into: &$2) }
        #expect(relays.engines[1]?.standings[2] == .upgraded)
    }

    @Test func relaysStepAsideTogetherAndComeBackForAnOldNode() throws {
        var relays = Relays()
        relays.start(1)
        relays.start(2)
        relays.run(for: .seconds(2))
        #expect(relays.engines[1]?.progress == .mixed && relays.engines[1]?.standings == [2: .upgraded, 3: .silent])
        #expect(relays.events[1]?.contains(.intercepts(true)) == true)
        relays.start(3)
        relays.run(for: .seconds(1))
        for node: UInt32 in 1...3 {
            #expect(relays.engines[node]?.progress == .aside)
            #expect(relays.events[node]?.last { if case .intercepts = $0 { true } else { false } } == .intercepts(false))
        }
        // One that begins again meanwhile must not put rules into the way of the others.
        relays.events[2] = nil
        relays.start(2)
        relays.run(for: .seconds(1))
        #expect(relays.engines[2]?.progress == .aside && relays.events[2]?.contains(.intercepts(true)) == false)
        relays.engines[3] = nil
        for node: UInt32 in [1, 2] { try relays.hearOld(node, from: 3) }
        relays.run(for: .seconds(1))
        for node: UInt32 in [1, 2] {
            #expect(relays.engines[node]?.progress == .mixed && relays.engines[node]?.standings[3] == .old)
            #expect(relays.events[node]?.last { if case .intercepts = $0 { true } else { false } } == .intercepts(true))
        }
    }

    @Test func aRelayThatFallsSilentIsNotHeldForUpgraded() {
        var relays = Relays()
        relays.start(1)
        relays.start(2)
        relays.run(for: .seconds(1))
        relays.engines[2] = nil
        relays.run(for: .seconds(4))
        #expect(relays.engines[1]?.standings[2] == .silent)
    }

    @Test func aRelayWithOtherNodesIsReportedOnceAndNotListenedTo() {
        var relays = Relays()
        relays.start(1)
        relays.start(2, nodes: Array(Self.nodes.dropLast()))
        relays.run(for: .seconds(2))
        #expect(relays.events[1]?.filter { $0 == .otherConfiguration(node: 2) }.count == 1)
        #expect(relays.engines[1]?.standings[2] == .silent)
    }

    @Test func strangersAndNonsenseAreCounted() {
        var relays = Relays()
        relays.start(1)
        let stranger = IPAddress(ipv4: 0x0A53_00FF)
        relays.call(1) { engine, now, effects in
            for bytes: [UInt8] in [[], [0x52, 0x42], [0x52, 0x42, 9, 9, 1, 2, 3], Array(repeating: 0xFF, count: 2000)] {
                bytes.withUnsafeBytes {
                    engine.receiveFromRelay($0, from: stranger, at: now, into: &effects)
                    engine.receiveFromRelay($0, from: Self.nodes[1].address, at: now, into: &effects)
                    engine.receiveOld($0, from: Endpoint(Self.nodes[1].address, 5405), at: now, into: &effects)
                    engine.receiveFromDaemon($0, to: 2, at: now, into: &effects)
                    engine.finishTurn(at: now, into: &effects)
                }
            }
        }
        #expect(relays.engines[1]?.counters.refused ?? 0 >= 8)
    }
}
