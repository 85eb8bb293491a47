import EngineKit
import KnetNode
import Testing
import TotemWire
import WireFormat

/// Packets that no correct host sends.
@Suite struct KnetHostileTests {
    @Test func strangersAndForeignLinksAreRefused() throws {
        let network = try KnetNetwork(3)
        network.startAll()
        network.run(.seconds(1))
        network.sent = []
        network.send([1, 2, 3], from: 1)
        let data = try #require(network.sent.first).bytes
        network.refusals = []
        network.give(data, to: 2, from: KnetNetwork.endpoint(3))
        #expect(network.refusals == [.wrongLink(host: 1)])
        var other = data
        other[3] = 9
        network.give(other, to: 2, from: KnetNetwork.endpoint(1))
        other = data
        other[8] = 8
        network.give(other, to: 2, from: KnetNetwork.endpoint(1))
        #expect(network.refusals.suffix(2) == [.unknownHost(9), .compressed(host: 1, by: 8)])
        var ping = [UInt8](repeating: 0, count: 26)
        ping.replaceSubrange(0..<7, with: [1, 0x81, 0, 1, 0, 0, 8])
        network.give(ping, to: 2, from: KnetNetwork.endpoint(1))
        #expect(network.refusals.last == .wrongLink(host: 1))
        // None of them has corrupted the real message.
        network.run(.milliseconds(1))
        #expect(network.deliveries[2]?.map(\.bytes) == [[1, 2, 3]])
    }

    @Test func fragmentsThatCannotBeAreRefused() throws {
        let network = try KnetNetwork(2)
        network.startAll()
        network.run(.seconds(1))
        network.refusals = []
        for (count, sequence) in [(2, 0), (2, 3), (255, 1)] as [(UInt8, UInt8)] {
            network.give(
                [1, 0, 0, 1, 0, 0, 0, 9, 0, 0, 1, count, sequence, 0, 42],
                to: 2,
                from: KnetNetwork.endpoint(1)
            )
        }
        #expect(network.refusals == Array(repeating: .contradictoryFragment(host: 1), count: 3))
    }

    /// No input breaks the host, and traffic continues afterwards.
    @Test func damagedPacketsDoNoHarm() throws {
        let network = try KnetNetwork(2)
        network.startAll()
        network.run(.seconds(1))
        for length in [1, 100, 5000] { network.send(message(length), from: 1) }
        network.run(.seconds(1))
        let recorded = network.sent.filter { $0.source == 1 }.map(\.bytes)
        var random = RandomSource(seed: 5)
        for _ in 0..<20_000 {
            var bytes = recorded.randomElement(using: &random) ?? []
            for _ in 0..<Int.random(in: 1...4, using: &random) {
                bytes[Int.random(in: 0..<min(bytes.count, 27), using: &random)] = UInt8.random(
                    in: 0...255,
                    using: &random
                )
            }
            bytes.removeLast(Int.random(in: 0...min(3, bytes.count), using: &random))
            network.give(bytes, to: 2, from: KnetNetwork.endpoint(1))
        }
        network.run(.seconds(2))
        network.start(1)
        network.run(.seconds(1))
        network.deliveries = [:]
        #expect(network.send(message(3000), from: 1))
        network.run(.milliseconds(1))
        #expect(network.deliveries[2]?.map(\.bytes) == [message(3000)])
    }
}
