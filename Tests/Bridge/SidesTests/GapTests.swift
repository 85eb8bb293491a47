import Bridging
import ClusterServices
import EngineKit
import Sides
import TestSupport
import Testing
import TotemWire

/// Clients see a sender leave wherever they miss its messages (docs/upgrade/bridge-messages.md#gaps).
@Suite(.slow) struct GapTests {
    /// Up to three kernels, and ring nodes 4 and 5. Nodes 1 and 4 broadcast four times a second.
    private final class Streams {
        let lab: Lab
        var sent: UInt32 = 0

        init(_ generation: TotemGeneration = .corosync3, kernels: UInt32 = 3, adjust: (Lab) -> Void = { _ in }) {
            lab = Lab(nodes: Array(1...kernels) + [4, 5], isUDPU: false, generation: generation)
            adjust(lab)
            for id in 1...kernels { lab.startLegacy(id) }
            lab.run(for: .seconds(70))
            for id: UInt32 in 4...5 { lab.startTotem(id) }
            lab.startBridge()
            #expect(lab.run(atMost: .seconds(90)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
            lab.run(for: .seconds(12))
            run(seconds: 2)
        }

        func run(seconds: Int) {
            for _ in 0..<seconds * 4 {
                sent += 1
                lab.sendFromLegacy(1, numbers: sent...sent)
                lab.sendFromTotem(4, numbers: sent...sent)
                lab.run(for: .milliseconds(250))
            }
        }

        /// Expects that the stream has recovered, and that each hole in it was announced. Returns their number.
        @discardableResult func holes(from sender: UInt32, at receiver: UInt32) throws -> Int {
            let program = try #require(lab.legacy[receiver] ?? lab.totem[receiver])
            let stream = program.inbox.enumerated().filter { $0.element.source == sender }
            #expect(stream.last?.element.number == sent, "\(lab.description)")
            let holes = zip(stream, stream.dropFirst()).filter { $0.element.number + 1 != $1.element.number }
            for (before, after) in holes {
                let isAnnounced = (before.offset + 1...after.offset).contains {
                    program.notices[$0]?.contains(sender) == true
                }
                #expect(isAnnounced, "node \(receiver) got \(before.element), then \(after.element)")
            }
            let gaps = try #require(lab.bridge?.status(at: lab.now).counters.gaps)
            #expect(holes.isEmpty || gaps[lab.legacy[sender] == nil ? .totem : .legacy] > 0)
            return holes.count
        }
    }

    /// After the cut, the proxies hear the kernels for some seconds before they learn that they were dropped.
    @Test(arguments: [TotemGeneration.corosync3, .corosync1], [6, 14])
    func theKernelsDropTheProxiesWhileTheRingHolds(generation: TotemGeneration, seconds: Int) throws {
        let streams = Streams(generation)
        streams.lab.cutLegacy(true)
        streams.run(seconds: seconds)
        streams.lab.cutLegacy(false)
        streams.run(seconds: 50)
        #expect(try streams.holes(from: 1, at: 5) > 0)
        try streams.holes(from: 4, at: 2)
        let lost = Set(streams.lab.totem[5]?.lost ?? [])
        #expect(lost == (generation == .corosync3 ? [1, 2, 3] : []), "only a ring without a roll call keeps the votes")
    }

    /// A real kernel that is left alone reports no departure.
    @Test(arguments: [1, 3] as [UInt32]) func aProxyThatRejoinsTheLastKernelClosesItsPorts(kernels: UInt32) throws {
        let streams = Streams(kernels: kernels)
        let closings = try #require(streams.lab.legacy[1]).closings.count
        streams.lab.pauseBridge { streams.lab.run(for: .seconds(60)) }
        streams.run(seconds: 90)
        try streams.holes(from: 4, at: 1)
        #expect(streams.lab.legacy[1]?.closings.dropFirst(closings).contains(4) == (kernels == 1))
    }

    @Test func legacyNodesStayOutOfTheGroupUntilAProxyIsBack() {
        let streams = Streams()
        let lab = streams.lab
        func group() -> [UInt32]? { lab.processor(5)?.processes(in: "cman.20").map(\.node) }
        lab.cutLegacy(true, [1, 2, 3], toBridge: false)
        streams.run(seconds: 30)
        #expect(group() == [4, 5])
        lab.cutLegacy(false)
        streams.run(seconds: 30)
        #expect(group() == lab.nodes)
        // The backlog is paced.
        streams.run(seconds: 45)
        #expect(lab.received(by: 2, from: 4).count >= streams.sent - 2, "only those in flight are lost")
    }

    /// The proxies return from their old ring straight into the next but one, so they never see a ring without node 4.
    @Test func theRingDropsTheProxiesWhileTheKernelsHold() throws {
        let streams = Streams()
        streams.lab.pauseBridge {
            streams.lab.run(for: .seconds(13))
            streams.sent += 1
            streams.lab.cutTotem(true)
            streams.lab.sendFromTotem(4, numbers: streams.sent...streams.sent)
            streams.lab.run(for: .seconds(1))
            streams.lab.cutTotem(false)
        }
        streams.run(seconds: 40)
        #expect(try streams.holes(from: 4, at: 2) > 0)
        try streams.holes(from: 1, at: 5)
    }

    @Test func aQueueOverflows() throws {
        let streams = Streams { $0.configuration.limits.queueMessages = 8 }
        streams.lab.sendFromTotem(4, numbers: streams.sent + 1...streams.sent + 200)
        streams.sent += 200
        streams.run(seconds: 5)
        #expect(try streams.holes(from: 4, at: 2) > 0)
        #expect(streams.lab.legacy[2]?.lost == [])
    }

    /// The ring stalls for longer than the cut, as it does while knet brings its links up again.
    @Test(arguments: [1500, 2000, 2500] as [Int64], [0, 1, 3])
    func aShortCutCostsNoProxyAndNoMessage(milliseconds: Int64, phase: Int) throws {
        let streams = Streams()
        let lab = streams.lab
        streams.run(seconds: phase)
        lab.cutLegacy(true)
        lab.cutTotem(true)
        streams.run(seconds: 1)
        lab.run(for: .milliseconds(milliseconds - 1000))
        lab.cutLegacy(false)
        lab.run(for: .milliseconds(4200 - milliseconds))
        lab.cutTotem(false)
        streams.run(seconds: 15)
        #expect(lab.legacy[2]?.notices == [:] && lab.totem[5]?.notices == [:], "\(lab.description)")
        #expect(try streams.holes(from: 1, at: 5) + streams.holes(from: 4, at: 2) == 0)
    }
}
