import Captures
import CmanNode
import CmanWire
import EngineKit
import TestSupport
import Testing
import WireFormat

/// A STARTACK with REPLYEXP is acknowledged only when it is retransmitted, a second later
/// (docs/protocol/cman.md#the-startack-delay). Transitions with our node avoid that delay, whichever node is master.
@Suite struct TransitionStalls {
    /// The time from STARTTRANS to ENDTRANS in the transition that admits the last node.
    private func span(_ packets: [(time: Instant, packet: CmanPacket)]) throws -> Interval {
        let start = try #require(packets.last { if case .startTrans = $0.packet.body { true } else { false } })
        let end = try #require(packets.last { if case .endTrans = $0.packet.body { true } else { false } })
        return end.time - start.time
    }

    /// Capture 02-join3-k, in which node3 joins a cluster of two: 20.004 to 21.006.
    @Test func daemonsWaitForASecond() throws {
        let packets = try TestSupport.datagrams(of: "cman/02-join3-k.pcap").compactMap {
            datagram -> (Instant, CmanPacket)? in
            guard let packet = datagram.payload.withUnsafeBytes({ try? CmanPacket(reading: $0) }) else { return nil }
            return (Instant(nanoseconds: datagram.time), packet)
        }
        let span = try span(packets.map { (time: $0.0, packet: $0.1) })
        #expect(span > .milliseconds(1000) && span < .milliseconds(1010))
    }

    private func join(_ profiles: [CmanConfiguration.Profile]) throws -> Interval {
        let network = TestNetwork(3) { index, configuration in
            configuration.profile = profiles[index]
            if index > 0 { configuration.timers.joinWait = .seconds(100) }
        }
        network.join(0)
        try #require(network.run(until: { $0.nodes[0].state == .member }, atMost: .seconds(60)))
        for index in [1, 2] {
            network.join(index)
            try #require(
                network.run(until: { $0.agree(Array(0...index)) }, atMost: .seconds(60)),
                "\(network.description)"
            )
        }
        return try span(network.log.map { (time: $0.time, packet: $0.packet) })
    }

    /// A cluster of engines with the kernel profile has the same delay as the captured daemons.
    @Test func theKernelModuleWaitsForASecond() throws {
        let span = try join([.kernel, .kernel, .kernel])
        #expect(span > .milliseconds(1000) && span < .milliseconds(1010))
    }

    /// Two members admit a third. One of the two is ours, either as master or as client.
    @Test(
        arguments: [CmanConfiguration.Profile.kernel, .daemon],
        [true, false]
    ) func nobodyWaitsForOurs(_ other: CmanConfiguration.Profile, _ isFirst: Bool) throws {
        for joiner in CmanConfiguration.Profile.allCases {
            let span = try join(isFirst ? [.ringbridge, other, joiner] : [other, .ringbridge, joiner])
            #expect(span < .milliseconds(5), "\(joiner) joins")
        }
    }
}
