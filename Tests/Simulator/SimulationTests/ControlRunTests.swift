import CmanNode
import CmanWire
import EngineKit
import TestSupport
import Testing
import VirtualNetworking

@testable import Simulation

/// A healthy kernel that is lost is excused only by a control run, or by evidence in the datagrams.
@Suite struct ControlRunTests {
    private static let restart = Instant.zero + .seconds(150)

    private func scenario() throws -> BridgedScenario {
        try #require(BridgedFamilies.all.first { $0.name == "bridge-kernel-everything" })
    }

    /// A node dies and rejoins. Hosts 0 to 2 are kernels, 3 and 4 are on the ring, and 5 runs the bridge.
    private func rejoin(host victim: Int = 2) -> Script<BridgedCommand> {
        var script = Script<BridgedCommand>()
        for host in 0...5 { script.add(.restart(host: host), at: .zero + .seconds(1 + Int64(host))) }
        script.add(.crash(host: victim), at: .zero + .seconds(100))
        script.add(.restart(host: victim), at: Self.restart)
        return script
    }

    @Test(.slow) func aLossThatTheControlRunDoesNotRepeatIsNotExcused() throws {
        let scenario = try scenario()
        let cluster = scenario.play(seed: 1, script: rejoin(), tap: nil)
        cluster.run(for: .seconds(20))
        let join = try #require(cluster.lastJoin)
        try #require(join.began > Self.restart && cluster.losses.isEmpty)
        let loss = Loss(node: 1, manner: .hangs(isMaster: true), time: cluster.network.now, detail: "", join: join)
        #expect(scenario.excuse(for: loss, outages: [Self.restart], seed: 1, script: rejoin()) == nil)
    }

    /// The bridge is cut off while a proxy joins, and one kernel dies. That costs another only if it was the master.
    @Test(.slow) func aLossAfterAnInterruptedJoinIsExcused() throws {
        let scenario = try scenario()
        let cluster = scenario.play(seed: 1, script: rejoin(host: 4), tap: nil)
        cluster.run(for: .seconds(20))
        let join = try #require(cluster.lastJoin)
        let results = (0...2).map { kernel in
            var script = rejoin(host: 4)
            script.add(.isolate(hosts: [5]), at: join.began + .milliseconds(500))
            script.add(.crash(host: kernel), at: join.began + .seconds(8))
            script.add(.restart(host: kernel), at: join.began + .seconds(40))
            script.add(.heal, at: join.began + .seconds(60))
            return scenario.run(seed: 1, script: script, tap: nil)
        }
        #expect(results.flatMap(\.violations).isEmpty)
        #expect(results.compactMap(\.kernelLoss) == [.interruptedJoin])
    }

    /// A kernel rejoins while the bridge is stopped.
    @Test(.slow) func aLossThatTheControlRunRepeatsIsExcused() throws {
        let scenario = try scenario()
        let script = scenario.script(seed: 300125)
        // Which seeds lose a kernel depends on every packet that the bridge sends.
        let results = (UInt64(1)...100).lazy.map { scenario.run(seed: $0, script: script, tap: nil) }
        let result = try #require(results.first { $0.kernelLoss != nil || !$0.violations.isEmpty })
        #expect(result.violations.isEmpty && result.kernelLoss == .withoutBridge)
    }

    /// The kernels retransmit for 11 s, and give up on a silent node after 6 s.
    @Test(.slow) func aLossThatTheTimersCauseIsExcused() throws {
        let scenario = try #require(BridgedFamilies.all.first { $0.name == "bridge-kernel-timers" })
        let result = scenario.run(seed: 280_171)
        #expect(result.violations.isEmpty)
        #expect(result.kernelLoss == .shortTimeout)
    }

    /// A late copy makes one kernel acknowledge an old message. Its sender then waits for a proxy that is cut off.
    @Test(.slow) func aLossAfterAStaleAcknowledgementIsExcused() throws {
        let scenario = try scenario()
        let begin = Instant.zero + .seconds(100)
        var script = Script<BridgedCommand>()
        for host in 0...5 { script.add(.restart(host: host), at: .zero + .seconds(1 + Int64(host))) }
        script.add(.link(LinkProfile(duplication: 1, jitter: .milliseconds(50)), from: 0, to: 1), at: begin)
        for _ in 0..<3 { script.add(.send(node: 0, to: nil, length: MessageLabel.size), at: begin) }
        script.add(.isolate(hosts: [5]), at: begin + .milliseconds(500))
        script.add(.send(node: 0, to: 3, length: MessageLabel.size), at: begin + .milliseconds(600))
        script.add(.heal, at: begin + .seconds(60))
        let results = (UInt64(1)...40).lazy.map { [script] in scenario.run(seed: $0, script: script, tap: nil) }
        let result = try #require(results.first { $0.kernelLoss != nil || !$0.violations.isEmpty })
        #expect(result.violations.isEmpty && result.kernelLoss == .staleAcknowledgement)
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
