import CmanNode
import EngineKit
import Testing

@testable import Simulation

/// A healthy kernel that is lost after a join is excused only if it is lost without the bridge too.
@Suite struct ControlRunTests {
    private static let restart = Instant.zero + .seconds(150)

    private func scenario() throws -> BridgedScenario { try #require(BridgedFamilies.all.first { $0.name == "bridge-kernel-everything" }) }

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
        let loss = Loss(node: 1, manner: .hangs, violation: Violation("", ""), join: join)
        #expect(scenario.stockBug(behind: loss, seed: 1, script: rejoin()) == nil)
    }

    /// The master of a proxy's join dies while the bridge is cut off.
    @Test func aLossThatItRepeatsIsExcused() throws {
        let result = try scenario().run(seed: 210155)
        #expect(result.violations.isEmpty && result.exceptions == [.countedJoiner])
    }
}
