import CmanNode
import CmanWire
import EngineKit
import Testing

@testable import Simulation

/// A healthy kernel that is lost is excused only by a control run, or by evidence in the datagrams.
@Suite struct ControlRunTests {
    private static let restart = Instant.zero + .seconds(150)

    private func scenario() throws -> BridgedScenario {
        try #require(BridgedFamilies.all.first { $0.name == "bridge-kernel-everything" })
    }

    /// Kernel 3 dies and rejoins.
    private func rejoin() -> Script<BridgedCommand> {
        var script = Script<BridgedCommand>()
        for host in 0...5 { script.add(.restart(host: host), at: .zero + .seconds(1 + Int64(host))) }
        script.add(.crash(host: 2), at: .zero + .seconds(100))
        script.add(.restart(host: 2), at: Self.restart)
        return script
    }

    @Test func aLossThatTheControlRunDoesNotRepeatIsNotExcused() throws {
        let scenario = try scenario()
        let cluster = scenario.play(seed: 1, script: rejoin(), tap: nil)
        cluster.run(for: .seconds(20))
        let join = try #require(cluster.lastJoin)
        try #require(join.began > Self.restart && cluster.losses.isEmpty)
        let loss = Loss(node: 1, manner: .hangs(isMaster: true), time: cluster.network.now, detail: "", join: join)
        #expect(scenario.excuse(for: loss, outages: [Self.restart], seed: 1, script: rejoin()) == nil)
    }

    /// 300125: a kernel rejoins while the bridge is stopped. 210155: the master of a proxy's join dies while the bridge
    /// is cut off. 404201: a kernel drops a node whose acknowledgement it has overwritten. The first seed draws the
    /// script, and the second the timing.
    @Test(
        arguments: [
            (300125, 7, .withoutBridge), (210155, 210155, .interruptedJoin), (404201, 404201, .staleAcknowledgement),
        ] as [(UInt64, UInt64, KernelLoss)]
    )
    func aLossWithEvidenceIsExcused(script: UInt64, seed: UInt64, loss: KernelLoss) throws {
        let scenario = try scenario()
        let result = scenario.run(seed: seed, script: scenario.script(seed: script), tap: nil)
        #expect(result.violations.isEmpty && result.kernelLoss == loss)
    }

    /// Node 1 broadcasts message 7, node 2 sends `acknowledgements`, and node 1 sends `copies` of a message for node 3.
    @Test(
        arguments: [([7, 6], 4, true), ([7, 6], 3, false), ([6, 7], 4, false), ([6], 4, false), ([], 4, false)]
            as [([UInt16], Int, Bool)]
    )
    func aStaleAcknowledgementNeedsEvidence(acknowledgements: [UInt16], copies: Int, isShown: Bool) {
        var watch = StaleAcknowledgements(nodes: [1, 2, 3])
        var (message, answer) = (CmanHeader(), CmanHeader())
        message.sequence = 7
        watch.note(message, from: 1, to: 0, at: .zero)
        answer.flags = .noAck
        for (number, acknowledgement) in acknowledgements.enumerated() {
            answer.acknowledgement = acknowledgement
            watch.note(answer, from: 2, to: 1, at: .zero + .seconds(Int64(number)))
        }
        message.sequence = 8
        for copy in 0..<copies { watch.note(message, from: 1, to: 3, at: .zero + .seconds(10 + Int64(copy))) }
        #expect(watch.explainsLoss(of: 2, by: 1) == isShown)
        #expect(!watch.explainsLoss(of: 3, by: 1))
    }
}
