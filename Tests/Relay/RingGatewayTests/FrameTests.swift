import ClusterServices
import EngineKit
import TestSupport
import Testing
import VirtualNetworking

@testable import RingGateway

@Suite struct GatewayFrameTests {
    private static let ring = RingSummary(node: 4, members: [1, 4])

    private func frame(_ random: inout RandomSource) -> GatewayFrame {
        let (large, small) = (
            random.chance(0.5) ? random.next() : UInt64(random.below(4)), UInt32(truncatingIfNeeded: random.next())
        )
        switch random.below(7) {
        case 0:
            return .hello(
                .init(
                    incarnation: large,
                    window: small,
                    ring: "é\0",
                    groups: random.choice([["a"], [], ["a", "b\0"]])
                )
            )
        case 1:
            let payload = (0..<random.below(60)).map { _ in UInt8(random.below(256)) }
            return .record(
                sequence: large,
                .message(group: UInt8(random.below(2)), from: CPGProcess(node: small, pid: ~small), payload: payload)
            )
        case 2: return .record(sequence: large, .gap(random.choice(GapReason.allCases), lost: random.next()))
        case 3: return .acknowledgement(sequence: large)
        case 4:
            let quorum = RingSummary.Quorum(isQuorate: random.chance(0.5), total: small, expected: 3, needed: 2)
            return .ping(
                stamp: large,
                RingSummary(node: small, members: [1, small], quorum: random.chance(0.5) ? quorum : nil)
            )
        case 5: return .goodbye
        default: return .pong(stamp: large)
        }
    }

    private func bytes(_ frames: [GatewayFrame]) -> [UInt8] { frames.reduce(into: []) { $1.write(to: &$0) } }

    private func hello(_ incarnation: UInt64, groups: [String] = ["a"]) -> GatewayFrame {
        .hello(.init(incarnation: incarnation, window: 1000, ring: "far", groups: groups))
    }

    private func message(_ sequence: UInt64) -> GatewayFrame {
        .record(sequence: sequence, .message(group: 0, from: CPGProcess(node: 1, pid: 2), payload: [7]))
    }

    private func channel() -> GatewayChannel {
        var configuration = GatewayConfiguration(ring: "near", groups: ["a"])
        configuration.queueLimit = 1000
        var channel = GatewayChannel(configuration, incarnation: 1)
        channel.connect(at: .zero)
        return channel
    }

    @Test func framesSurviveAnySplit() throws {
        for seed in UInt64(0)..<300 {
            var (random, reader, read) = (RandomSource(seed: seed), FrameReader(), [GatewayFrame]())
            let frames = (0..<20).map { _ in frame(&random) }
            var rest = bytes(frames)[...]
            while !rest.isEmpty {
                let count = 1 + random.below(70)
                reader.append(Array(rest.prefix(count)))
                rest = rest.dropFirst(count)
                while let frame = try reader.next() { read.append(frame) }
            }
            #expect(read == frames, "seed \(seed)")
        }
    }

    @Test(.slow) func damagedStreamsAreRefusedOrReadExactly() {
        for seed in UInt64(0)..<5000 {
            var (random, reader, read, channel) = (RandomSource(seed: seed), FrameReader(), [GatewayFrame](), channel())
            var stream = bytes([hello(2)] + (0..<6).map { _ in frame(&random) })
            for _ in 0..<random.below(4) { stream[random.below(stream.count)] = UInt8(random.below(256)) }
            reader.append(stream)
            while let frame = try? reader.next() { read.append(frame) }
            #expect(stream.starts(with: bytes(read)), "seed \(seed)")
            try? channel.receive(stream, at: .zero)
            _ = channel.output(limit: 100, ring: Self.ring, at: .zero)
            #expect(channel.waitingBytes <= 1000)
        }
    }

    @Test func theLayoutIsTheDocumentedOne() {
        #expect(bytes([message(3)]) == [19, 0, 0, 0, 2, 3, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 2, 0, 0, 0, 7])
    }

    @Test func anOversizeFrameIsRefusedByItsLengthAlone() throws {
        var (largest, oversize, reader) = ([UInt8](), [UInt8](), FrameReader())
        largest.put(UInt32(GatewayFrame.largestLength))
        reader.append(largest)
        #expect(try reader.next() == nil)
        oversize.put(UInt32(GatewayFrame.largestLength + 1))
        var channel = channel()
        #expect(throws: LinkFault.oversizeFrame(1_000_019)) { try channel.receive(oversize, at: .zero) }
        #expect(channel.output(limit: 100, ring: Self.ring, at: .zero).isEmpty)
    }

    @Test func aFarSideThatBreaksTheRulesIsDisconnected() {
        let streams = [
            [.hello(.init(incarnation: 2, window: 1, ring: "near", groups: ["a"]))],
            [message(1)], [hello(2), hello(2)], [hello(2, groups: ["b"])], [hello(2), message(1), message(3)],
            [hello(2), .acknowledgement(sequence: 1)], [hello(2), .pong(stamp: .max)],
            [hello(2)] + (1...11).map(message),
        ]
        for stream in streams {
            var channel = channel()
            #expect(throws: LinkFault.self, "\(stream)") { try channel.receive(bytes(stream), at: .zero) }
        }
    }

    @Test func aFarSideThatReturnsAfterAnotherCausesNoDuplicate() throws {
        var (channel, taken) = (channel(), 0)
        for incarnation: UInt64 in [2, 3, 2] {
            channel.connect(at: .zero)
            try channel.receive(bytes([hello(incarnation), message(1)]), at: .zero)
            while channel.nextIncoming != nil {
                channel.removeIncoming()
                taken += 1
            }
        }
        #expect(taken == 2)
    }
}
