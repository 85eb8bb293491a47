import TestSupport
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

@Suite struct FailoverTestTests {
    private let all = Set(TwoSidedCluster.services)
    private let faulty = ResourceInstance("db", on: "n3")

    /// All services run on n1, unless `edit` forbids that.
    private func upgraded(size: Int = 3, _ edit: (TwoSidedCluster) -> Void = { _ in }) throws -> TwoSidedCluster {
        let cluster = TwoSidedCluster(.cutover, size: size)
        cluster.addBaseline()
        cluster.placement.dependents = ["db": "app"]
        edit(cluster)
        _ = try cluster.driver().apply()
        let outcome = try cluster.driver(passing: true).apply()
        try #require(outcome.outcome == .upgraded, "\(outcome.text)")
        cluster.events = []
        return cluster
    }

    private func tester(_ cluster: TwoSidedCluster) -> Driver {
        cluster.driver {
            $0.testsFailover = true
            $0.timeout = 60
        }
    }

    private func isRestored(_ cluster: TwoSidedCluster) -> Bool {
        cluster["n1"].active == all && cluster.placement.preferences.isEmpty && cluster.placement.failures.isEmpty
    }

    private func tasks(_ cluster: TwoSidedCluster) throws -> String {
        let outcome = try cluster.driver { $0.timeout = 60 }.finish(restarts: false)
        #expect(outcome.outcome == .finished, "\(outcome.text)")
        return outcome.remedy ?? ""
    }

    @Test func takesEachServiceToEachNodeAsItsDryRunSays() throws {
        let cluster = try upgraded()
        var seen: Set<ResourceInstance> = []
        cluster.onEntry = { [unowned cluster] _ in
            for node in cluster.nodes { seen.formUnion(node.active.map { ResourceInstance($0, on: node.name) }) }
        }
        let listed = try tester(cluster).dryRun().steps.prefix { $0.step != .restore }.map(\.text)
        let outcome = try tester(cluster).apply()
        #expect(outcome.outcome == .upgraded && isRestored(cluster) && seen.count == 9, "\(outcome.text)")
        #expect(cluster.events.filter { $0.state == .started }.map(\.text) == listed)
        #expect(outcome.notes.contains("service:db has started on n1, n2 and n3, and answered on its ports."))
        #expect(outcome.notes.contains { $0.contains("on those nodes. No request was tried") })
        let entries = cluster.journal.count
        #expect(try tester(cluster).apply().outcome == .upgraded && cluster.journal.count == entries)
        #expect(try !tasks(cluster).contains("service:"))
        #expect(try tester(cluster).apply().outcome == .unusable)
    }

    @Test func showsItsCostFirst() throws {
        let cluster = try upgraded()
        let offer = try cluster.driver().apply().text
        let listing = try tester(cluster).dryRun().text
        _ = try tester(cluster).apply()
        let opening = cluster.events.prefix { $0.event != .step }.map(\.text).joined(separator: "\n")
        for text in [offer, listing, opening] {
            #expect(text.contains("service:db: 3 stops and starts, to move it to n2 and n3, and back to n1."))
            #expect(text.ranges(of: "also interrupt").count == 1 && text.contains("also interrupt service:app."))
        }
        #expect(try tester(TwoSidedCluster(.cutover, size: 3)).dryRun().text.contains("may also interrupt service:app"))
    }

    @Test func withoutItFinishNamesTheUntriedNodes() throws {
        let cluster = try upgraded { $0.editServices { if $0.group == "web" { $0.nodes = ["n1", "n3"] } } }
        let text = try tasks(cluster)
        #expect(text.contains("service:db and service:app have never run on n2 or n3 under"))
        #expect(text.contains("service:web has never run on n3 under"))
    }

    @Test func claimsNothingAboutUnknownPorts() throws {
        let cluster = try upgraded { $0.plan.addresses[2].ports = [] }
        let note = try tester(cluster).apply().notes.first { $0.hasPrefix("service:web") }
        #expect(note?.contains("No port was checked") == true)
    }

    @Test(arguments: ModelPlacement.Fault.allCases.filter { $0 != .failedStop }, [false, true])
    func aFailedMoveReturnsTheService(_ fault: ModelPlacement.Fault, isRepaired: Bool) throws {
        let cluster = try upgraded()
        cluster.placement.faults[faulty] = fault
        let outcome = try tester(cluster).apply()
        #expect(outcome.summary == "service:db has failed the failover test on n3:" && outcome.exitStatus == 1)
        #expect(isRestored(cluster) && outcome.outages.isEmpty, "\(outcome.text)")
        if isRepaired {
            cluster.placement.faults = [:]
            #expect(try tester(cluster).apply().outcome == .upgraded)
            #expect(cluster.trace.count { $0 == "service:db: move to n2" } == 1)
        }
        #expect(try tasks(cluster).contains("service:db has not passed the failover test on n3") == !isRepaired)
    }

    @Test func neverForgetsAFailedStop() throws {
        let cluster = try upgraded()
        cluster.placement.faults[faulty] = .failedStop
        for outcome in [try tester(cluster).apply(), try cluster.driver().finish(restarts: false)] {
            #expect(outcome.seen.contains { $0.text.contains("--cleanup --resource=db --node=n3") }, "\(outcome.text)")
            #expect(!cluster.active(onNew: true).contains("db"))
        }
        _ = cluster.make(.cman(.forgetFailures(group: "db")), on: ["n1"])
        #expect(try tasks(cluster).contains("has not passed") && isRestored(cluster))
    }

    @Test func releasesAServiceThatCannotReturn() throws {
        let cluster = try upgraded()
        cluster.onEntry = { [unowned cluster] in
            if $0.step == .returnService { cluster.placement.faults[.init("db", on: "n1")] = .failedStart }
        }
        #expect(try tester(cluster).apply().summary.hasSuffix("on n1:"))
        #expect(cluster.active(onNew: true) == all && cluster.placement.preferences.isEmpty)
    }

    @Test func stopsNoOtherServiceForAMove() throws {
        let cluster = try upgraded { $0.editServices { if $0.group == "web" { $0.nodes = ["n2", "n3"] } } }
        cluster.placement.rivals = ["db": "web"]
        let notes = try tester(cluster).apply().notes
        #expect(notes.contains("Not tested: service:db on n2, because Pacemaker would stop web for it."))
        #expect(try tasks(cluster).contains("service:db has never run on n2 under"))
    }

    @Test func movesNothingWithoutASimulationOrAfterTheDeadline() throws {
        let cluster = try upgraded()
        let late = tester(cluster)
        late.options.deadline = 0
        #expect(try late.apply().reason == .deadline)
        cluster.interceptor = { _, request in
            if case .query(.simulate) = request { .failure(DriverFinding(.stepFailed, "no answer")) } else { nil }
        }
        #expect(try tester(cluster).apply().outcome == .failed)
        #expect(cluster.journal.allSatisfy { $0.move == nil })
    }

    @Test(.slow, arguments: [nil, ModelPlacement.Fault.fatalStart, .hangingStart, .refusal], [false, true])
    func survivesAKillAnywhere(_ fault: ModelPlacement.Fault?, resumes: Bool) throws {
        for life in stride(from: 0, to: Int.max, by: 1).lazilySampled {
            let cluster = try upgraded(size: 2)
            cluster.placement.faults[ResourceInstance("db", on: "n2")] = fault
            cluster.life = life
            _ = try? tester(cluster).apply()
            guard cluster.life < 0 else { return #expect(life > 8) }
            cluster.life = .max
            let constraints = cluster.placement.preferences.values
            #expect(constraints.allSatisfy { $0.expires == true })
            let problems = try cluster.driver().status(isRunning: false).problems
            #expect(constraints.isEmpty || problems.contains { $0.isOf(.ban) })
            if resumes {
                #expect(try tester(cluster).apply().outcome == (fault == nil ? .upgraded : .failed))
            } else {
                _ = try tasks(cluster)
            }
            try #require(isRestored(cluster), "\(life)")
        }
    }
}
