import CmanTools
import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// No service starts while a process of its last run lives.
@Suite(.slow) struct ServiceProcessTests {
    enum Move: CaseIterable {
        case handover, automaticReturn, rollback
    }

    private static let shapes: [(UpgradePlan.Method, Int)] = [(.cutover, 2), (.bridge, 3), (.cutover, 3)]
    private let all = Set(TwoSidedCluster.services)

    /// In `move`, the daemon of service:db will outlive its stop by `delay` seconds.
    private func prepare(_ move: Move, delay: Double, _ shape: (UpgradePlan.Method, Int) = (.cutover, 2)) throws
        -> Daemons
    {
        let daemons = Daemons(shape.0, size: shape.1)
        try #require(try daemons.cluster.driver().apply().reason == .firstNode)
        if move == .rollback { try #require(try daemons.cluster.driver().apply().reason == .pointOfNoReturn) }
        if move == .automaticReturn { daemons.cluster.failsToStart = ["app"] }
        // With three nodes, rgmanager first relocates the services between the old ones.
        daemons.cluster.onEntry = { [unowned daemons] entry in
            guard entry.step == (move == .handover ? .validate : .handBack), daemons.doubleStarts == 0 else { return }
            daemons.delays[move != .handover] = delay
        }
        return daemons
    }

    private func run(_ move: Move, on daemons: Daemons, timeout: Double = 2) throws -> DriverOutcome {
        let driver = daemons.cluster.driver { $0.timeout = timeout }
        return try move == .rollback ? driver.rollBack(nil) : driver.apply()
    }

    @Test(arguments: Move.allCases, [0, 0.3, 20, 200])
    func aSlowEndDelaysTheStart(_ move: Move, delay: Double) throws {
        for shape in Self.shapes {
            let daemons = try prepare(move, delay: delay, shape)
            let outcome = try run(move, on: daemons, timeout: 600)
            #expect(daemons.doubleStarts == 0)
            #expect(daemons.cluster.active(onNew: move == .handover) == all, "\(outcome.text)")
        }
    }

    @Test(arguments: Move.allCases) func aDaemonThatStaysIsNamedAndNoCommandStartsASecond(_ move: Move) throws {
        for shape in Self.shapes {
            let daemons = try prepare(move, delay: .infinity, shape)
            let found = try #require(try run(move, on: daemons).seen.first { $0.check == .stopKnown })
            let id = try #require(daemons.remaining.first)
            #expect(found.text.contains("its dbd still runs (pid \(id))"))
            #expect(found.text.contains("`kill \(id)`"))
            for line in ["apply plan", "rollback plan", "apply plan --cancel-rollback", "apply plan"] {
                #expect(try daemons.cluster.type(line).outcome != .finished)
                #expect(daemons.doubleStarts == 0, "\(line)")
            }
            daemons.cluster.onEntry = { _ in }
            daemons.kill()
            // A cancelled rollback has left the services to their handover.
            if move == .handover { #expect(try daemons.cluster.driver().apply().exitStatus == 0) }
            let end = try daemons.cluster.driver().rollBack(nil)
            #expect(end.outcome == .rolledBack, "\(end.text)")
            #expect(daemons.cluster.active(onNew: false) == all)
            #expect(daemons.doubleStarts == 0)
        }
    }

    @Test(.slow, arguments: Move.allCases) func aKilledDriverStillKnowsTheDaemon(_ move: Move) throws {
        for life in 0... {
            let daemons = try prepare(move, delay: .infinity)
            daemons.cluster.life = life
            _ = try? run(move, on: daemons)
            guard daemons.cluster.life < 0 else { return #expect(life > 5) }
            daemons.cluster.life = .max
            _ = try run(move, on: daemons)
            #expect(daemons.remaining.count == 1, "\(life)")
            #expect(daemons.doubleStarts == 0, "\(life)")
        }
    }

    @Test func aRebootEndsTheWait() throws {
        let daemons = try prepare(.handover, delay: .infinity)
        try #require(try run(.handover, on: daemons).gate == .release)
        daemons.cluster["n2"].boots += 1
        #expect(try run(.handover, on: daemons).reason == .pointOfNoReturn)
        #expect(daemons.doubleStarts == 0)
    }

    @Test func aProgramThatIsMeantToStayHasAWaiver() throws {
        let daemons = try prepare(.handover, delay: .infinity)
        let waiver = try #require(try run(.handover, on: daemons).seen.first?.waiver)
        #expect(waiver.text == "stop-known:service-db-leaves-dbd")
        #expect(try daemons.cluster.type("apply plan \(waiver.option)").reason == .pointOfNoReturn)
    }

    @Test(arguments: [Move.handover, .rollback]) func nothingStopsWhoseEndCouldNotBeSeen(_ move: Move) throws {
        let daemons = try prepare(move, delay: 0)
        daemons.broken = [move == .handover ? "n2" : "n1"]
        let waiver = try #require(try run(move, on: daemons).seen.first?.waiver)
        #expect(daemons.cluster.active(onNew: move == .rollback) == all)
        let driver = daemons.cluster.driver { $0.accepted = Waivers([waiver]) }
        let outcome = try move == .rollback ? driver.rollBack(nil) : driver.apply()
        #expect(daemons.cluster.active(onNew: move == .handover) == all, "\(outcome.text)")
    }

    @Test func aServiceWithoutAKnownProcessIsReported() throws {
        let daemons = try prepare(.handover, delay: 0)
        daemons.blind = ["n2"]
        #expect(try run(.handover, on: daemons).reason == .pointOfNoReturn)
        #expect(daemons.cluster.events.count { $0.text.hasPrefix("not checked: whether the processes") } == all.count)
    }

    @Test func aDaemonThatEndsCostsNoRequestDuringThePause() throws {
        let daemons = try prepare(.handover, delay: 0)
        let before = daemons.listings
        #expect(try run(.handover, on: daemons).reason == .pointOfNoReturn)
        #expect(daemons.listings - before == all.count)
    }

    @Test func aDaemonThatOutlivesARelocationKeepsItsNodeInTheCluster() throws {
        let daemons = Daemons()
        daemons.delays[false] = .infinity
        for _ in 0..<2 {
            let outcome = try daemons.cluster.driver().apply()
            #expect(outcome.gate == .stop)
            #expect(outcome.seen.map(\.node) == ["n1"])
            #expect(daemons.cluster["n2"].active == all)
        }
        daemons.kill()
        #expect(try daemons.cluster.driver().apply().reason == .firstNode)
    }

    @Test func aDaemonStaysForAnotherServiceWithTheSameScript() throws {
        let daemons = try prepare(.handover, delay: .infinity)
        daemons.cluster.editServices { if $0.group != "app" { $0.subjects = [$0.group: "script common"] } }
        #expect(try run(.handover, on: daemons).reason == .pointOfNoReturn)
    }

    @Test func aStopOutsideAHandoverIsAwaitedToo() throws {
        let daemons = try prepare(.rollback, delay: .infinity)
        daemons.delays[true] = 30
        let driver = daemons.cluster.driver { $0.timeout = 600 }
        let services = try #require(daemons.cluster.plan.cman).services.filter { $0.group == "db" }
        func setting(_ role: String) -> Action { .set(CIBChange(.meta(resource: "db", name: "target-role"), role)) }
        let stopped = Action.wait(GateDefinition(.failover, [.stopped(services)]))
        let actions =
            Action.notingProcesses(of: services, on: .new) + [setting("Stopped"), stopped, setting("Started")]
        try driver.run([Step(.remember, actions: actions, completedBy: [])])
        #expect(daemons.cluster.active(onNew: true) == all)
        #expect(daemons.doubleStarts == 0)
    }
}
