import Testing

@testable import CmanTools
@testable import ModelClusters
@testable import UpgradeDriver

/// A move and its rollback pass the same gates, in every method.
@Suite struct GateSymmetryTests {
    private enum Course: CaseIterable {
        case upgrade, rollback, fromCman, toCman
    }

    private typealias Exceptions = [Check: (courses: Set<Course>, reason: String)]

    private static let pacemaker: Set<Course> = [.upgrade, .rollback]
    private static let cman: Set<Course> = [.fromCman, .toCman]
    private static let forward: Set<Course> = [.upgrade, .fromCman]
    private static let backward: Set<Course> = [.rollback, .toCman]

    private static let ofBothQuestions: Exceptions = [
        .clusterHealthy: (forward, "a fault of the side that is left may be the reason for a rollback"),
        .othersHealthy: (backward, "it takes the place of cluster-healthy"),
        .filesUnchanged: (pacemaker, "cluster-conf takes its place"),
        .clusterConf: (cman, "only cman has that file"),
        .ports: (forward, "a port that is closed may be the reason for a rollback"),
        .application: (forward, "healthy-in-rollback asks the same hook"),
        .applicationInRollback: (backward, "the hook's complaint may be the reason for a rollback, so it has a waiver"),
        .replicas: (pacemaker, "rgmanager has no promotion scores, and replication asks DRBD itself"),
        .switchover: (pacemaker, "rgmanager has no promotable resources"),
        .servicesRun: ([.fromCman], "cluster-healthy includes it under Pacemaker, and a rollback may be the remedy"),
        .storage: ([.upgrade], "a full disk may be the reason for a rollback, and prepared covers a new system"),
        .tags: ([.fromCman], "rgmanager sets the tag itself when a service returns"),
        .recorded: ([.fromCman], "only a move from cman restores local files"),
        .fencing: (pacemaker.union([.fromCman]), "the old side's fenced is unchanged, and has no test of its devices"),
    ]

    private static let ofSparing: Exceptions = [
        .nodeAnswers: ([.rollback], "cluster-healthy includes it, and the return to cman must work for a dead node"),
        .consent: (forward, "a rollback has no point of no return"),
        .takeover: (pacemaker, "a service changes sides only in a handover, and rgmanager cannot be simulated"),
        .cmanHealthy: ([.fromCman], "rgmanager gets no service when a node leaves the ring"),
        .cmanAnswers: ([.toCman], "it takes the place of cman-healthy"),
        .bridgeSpared: ([.toCman], "only an upgraded node can have the bridge"),
    ]

    /// Under Pacemaker, the services move when their node leaves, so its one gate asks both questions.
    private static let ofReceiving: Exceptions = [
        .nodeAnswers: ([.rollback], "it belongs to the other question"),
        .consent: ([.upgrade], "it belongs to the other question"),
        .quorumMargin: (pacemaker, "no node leaves in a handover"),
        .takeover: (pacemaker.union([.fromCman]), "rgmanager cannot be simulated"),
        .cmanHealthy: (cman, "Pacemaker's methods have no cman"),
        .rgmanagerRuns: ([.toCman], "cman-healthy shows that while rgmanager has the services"),
        .stoppedByRgmanager: ([.toCman], "validation includes it"),
        .validation: ([.fromCman], "the old side has run the services, and a peer is probed when it returns"),
        .testStart: ([.fromCman], "the old side has run the services, and Pacemaker's peers have a trial"),
        .prepared: ([.fromCman], "only a move from cman restores local files"),
        .oldNodesPresent: ([.fromCman], "a rollback refuses a fenced old node before its first gate"),
        .oneOwner: (cman, "one Pacemaker keeps the storage on one node"),
        .devicesKnown: (cman, "Pacemaker's peers keep their disks, and fail over with them at any time"),
        .sameDisk: (cman, "only a move from cman installs systems that may have been given other disks"),
    ]

    /// With every hook, ports, records, tags, GFS2 and DRBD.
    private func richCluster() -> (TwoSidedCluster, SharedDisks) {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.hooks.insert(.healthy)
        cluster.addBaseline()
        return (cluster, SharedDisks(cluster, replicas: .boot))
    }

    private func names(of steps: [Step], _ ids: UpgradeStep...) -> Set<Check> {
        Set(steps.filter { ids.contains($0.id) }.flatMap(\.gates).flatMap(\.checks))
    }

    private func visit(_ purpose: VisitPurpose) -> VisitProcedure {
        var plan = Administrator(.rolling).plan
        plan.addresses = richCluster().0.plan.addresses
        let progress = UpgradeProgress([])
        return VisitProcedure(plan: plan, progress: progress, hooks: [.healthy], node: plan.nodes[0], purpose: purpose)
    }

    private func compare(
        _ lists: [Course: Set<Check>],
        _ own: Exceptions,
        sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let exceptions = own.merging(Self.ofBothQuestions) { own, _ in own }
        for check in Set(lists.values.joined()).union(exceptions.keys) {
            let courses = Set(lists.filter { $0.value.contains(check) }.keys)
            #expect(
                courses == exceptions[check]?.courses ?? Set(Course.allCases),
                "\(check)",
                sourceLocation: sourceLocation
            )
        }
    }

    @Test func eachDifferenceHasAReason() throws {
        let (cluster, disks) = richCluster()
        defer { withExtendedLifetime(disks) {} }
        cluster.plan.missingSafeguards = []
        func state() throws -> CmanState {
            var cman = try #require(cluster.plan.cman)
            cman.handovers[1].services[0].measuredOn = "n2"
            var facts = ServiceFacts()
            facts.volumes = [.init(volume: .init(group: "g", name: nil), uuid: "u", tags: ["n2"])]
            cman.handovers[1].services[0].facts = facts
            var plan = cluster.plan
            plan.cman = cman
            return CmanState(plan: plan, cman: cman, progress: UpgradeProgress(cluster.journal))
        }
        func steps(_ phase: Phase) throws -> [Step] {
            let state = try state()
            guard case .visit(let node, let purpose) = phase else {
                return state.steps(of: phase, hooks: cluster.hooks)
            }
            return state.visit(node, purpose, hooks: cluster.hooks).steps
        }
        let peers: [Course: Set<Check>] = [
            .upgrade: Set(visit(.upgrade).leaveGate().checks), .rollback: Set(visit(.rollback).leaveGate().checks),
        ]
        var (sparing, receiving) = (peers, peers)
        _ = try cluster.driver().apply()
        receiving[.fromCman] = try names(of: steps(.handover(0)), .validate)
        sparing[.fromCman] = try names(of: steps(.visit(cluster.plan.nodes[1], .upgrade)), .begin)
        sparing[.toCman] = try names(of: steps(.visit(cluster.plan.nodes[0], .rollback)), .begin, .stop)
        _ = try cluster.driver().apply()
        receiving[.toCman] = try names(of: steps(.handBack(0)), .handBack)
        compare(sparing, Self.ofSparing)
        compare(receiving, Self.ofReceiving)
    }

    // MARK: What the lists are for

    @Test(arguments: [1, 2], [false, true]) func theHookIsAskedBeforeAnythingMoves(holds: Int, isRollback: Bool) throws
    {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.hooks.insert(.healthy)
        for _ in 1...holds { _ = try cluster.driver().apply() }
        cluster.failingHooks = [.healthy]
        let entries = cluster.journal.count { $0.step != .remember }
        let outcome = try isRollback ? cluster.driver().rollBack(nil) : cluster.driver(passing: true).apply()
        #expect(
            outcome.text.contains("healthy has failed") && cluster.journal.count { $0.step != .remember } == entries
        )
        guard isRollback else { return }
        #expect(outcome.seen.first?.waiver?.finding == (holds == 1 ? "leave@n1" : "handover@n1"))
        #expect(try cluster.driver { $0.accepted = [.applicationInRollback] }.rollBack(nil).outcome == .rolledBack)
    }

    @Test func aFailedStartReturnsWithoutTheHook() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.hooks.insert(.healthy)
        _ = try cluster.driver().apply()
        cluster.failsToStart = ["app"]
        cluster.onEntry = { [unowned cluster] in if $0.step == .disableService { cluster.failingHooks = [.healthy] } }
        #expect(try cluster.driver().apply().exitStatus == 1 && cluster["n2"].active.contains("app"))
    }

    @Test(arguments: [false, true]) func servicesKeepRunningWithoutRgmanager(isResumed: Bool) throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        for _ in 0..<2 { _ = try cluster.driver().apply() }
        if isResumed {
            cluster.onEntry = { [unowned cluster] in if $0.step == .handBack, $0.state == .done { cluster.life = 0 } }
            #expect(throws: TwoSidedCluster.Killed.self) { try cluster.driver().rollBack(nil) }
            (cluster.life, cluster.onEntry) = (.max, { _ in })
        }
        cluster["n2"].hasRgmanager = false
        #expect(try cluster.driver().rollBack(nil).seen.map(\.check) == [.rgmanagerRuns])
        #expect(cluster.active(onNew: true).count == TwoSidedCluster.services.count)
    }

    @Test(arguments: [1, 2], ["n1", "n2"]) func aRollbackNeedsOnlyTheOldCopyOfDRBD(holds: Int, broken: String) throws {
        let (cluster, disks) = richCluster()
        for _ in 1...holds { _ = try cluster.driver().apply() }
        disks.replicas?.disklessNode = broken
        let outcome = try cluster.driver().rollBack(nil)
        guard broken == "n2" else {
            return #expect(cluster.journal.contains { $0.step == .restoreSystem }, "\(outcome.text)")
        }
        #expect(outcome.seen.map(\.check) == [.replication] && cluster["n1"].units.contains(.pacemaker))
        #expect(cluster.active(onNew: holds == 2).contains("db"))
    }

    @Test func aNodeIsNotErasedInARollbackWhileTheOthersServeNothing() throws {
        let admin = Administrator(.rolling)
        try admin.apply()
        admin.cluster.listener = { event in
            guard event.step == .stop, event.state == .done else { return }
            admin.editReports { $0.instances = [] }
        }
        let outcome = try admin.driver().rollBack(nil)
        #expect(outcome.seen.map(\.check) == [.servicesRun], "\(outcome.text)")
        #expect(!admin.cluster.journal.contains { $0.step == .restoreSystem })
    }
}
