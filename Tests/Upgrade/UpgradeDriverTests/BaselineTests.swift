import CmanTools
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// A move from cman whose plan has measured the services.
@Suite struct BaselineTests {
    private let all = Set(TwoSidedCluster.services)

    private func afterFirstNode(size: Int = 2, _ prepare: (TwoSidedCluster) -> Void = { _ in }) throws
        -> TwoSidedCluster
    {
        let cluster = TwoSidedCluster(.cutover, size: size)
        cluster.addBaseline()
        prepare(cluster)
        let outcome = try cluster.driver().apply()
        try #require(outcome.reason == .firstNode, "\(outcome.text)")
        return cluster
    }

    private func apply(_ cluster: TwoSidedCluster, accepting checks: Check...) throws -> DriverOutcome {
        try cluster.driver {
            $0.timeout = 40
            $0.accepted = Waivers(whole: checks)
        }.apply()
    }

    private func hasStoppedAService(_ cluster: TwoSidedCluster) -> Bool {
        cluster.journal.contains { $0.step == .disableService }
    }

    private func addDatabase(to cluster: TwoSidedCluster) {
        cluster.facts.databases = [.init(.postgresql, version: "8.4", in: .init("/data", uid: 26, user: "postgres"))]
        cluster.editServices { service in
            guard service.group == "db" else { return }
            service.facts = cluster.facts
            service.firstUser = "db-ip"
        }
        cluster.editProbe = { [unowned cluster] _, name, result in
            guard name == "db", !cluster.facts.databases.isEmpty else { return }
            result.mismatches = [.init(.data, "/data has data of PostgreSQL 8.4")]
        }
    }

    // MARK: Ports

    @Test func aServiceThatRefusesItsClientsGoesBack() throws {
        let cluster = try afterFirstNode()
        cluster.refusesClients = ["db"]
        let start = cluster.now
        let outcome = try apply(cluster)
        #expect(outcome.exitStatus == 1 && outcome.seen.map(\.check) == [.ports], "\(outcome.text)")
        #expect(outcome.text.contains("10.0.2.1:5432 of service:db answered at `plan`, and now refuses n2"))
        #expect(cluster.active(onNew: false) == all && cluster.now - start < 20)
        #expect(cluster.events.last { $0.event == .gate }?.checks == [.startedByRgmanager, .ports])

        var corrections = PortCorrections()
        corrections.ignored = [try #require(Endpoint("10.0.2.1:5432"))]
        try cluster.plan.correct(corrections)
        let accepted = try apply(cluster)
        #expect(accepted.reason == .pointOfNoReturn)
        #expect(accepted.notes.contains { $0.hasPrefix("Not checked: whether clients reach service:db") })
    }

    @Test func theLastOldNodeStaysWhileAPortIsSilent() throws {
        let cluster = try afterFirstNode()
        #expect(try apply(cluster).reason == .pointOfNoReturn)
        cluster.refusesClients = ["web"]
        let outcome = try cluster.driver(passing: true).apply()
        #expect(outcome.exitStatus == 1 && cluster["n2"].hasCman)
        #expect(outcome.outages.map(\.state) == [.unanswered])
        #expect(try cluster.driver().status(isRunning: false).problems.contains { $0.text.contains("10.0.2.3:5432") })
    }

    @Test func aPortThatOnlyItsOwnerCouldProbeIsUnknown() throws {
        let cluster = try afterFirstNode()
        cluster.interceptor = { node, request in
            guard case .query(.probePorts) = request, node.isNew else { return nil }
            return .failure(DriverFinding(.stepFailed, "it has no Python"))
        }
        let outcome = try cluster.driver().apply()
        #expect(outcome.seen.allSatisfy { $0.check == .ports && $0.text.contains("it has no Python") })
        #expect(outcome.exitStatus == 1 && !hasStoppedAService(cluster))
        #expect(
            try apply(cluster, accepting: .ports, .firewall).notes.contains(
                "Not checked: whether the services' ports answer."
            )
        )
    }

    // MARK: Starts

    @Test func aFailedStartNamesItsCause() throws {
        let cluster = try afterFirstNode()
        cluster.failsToStart = ["db"]
        #expect(try apply(cluster).text.contains("db_start_0 on n1 [no such user] failed"))
    }

    @Test(arguments: [nil, 100] as [UInt16?]) func aStartThatHangsHasItsOwnLimit(option: UInt16?) throws {
        let cluster = try afterFirstNode()
        cluster.hangs = ["db"]
        cluster.plan.startTimeout = option
        let start = cluster.now
        let outcome = try cluster.driver().apply()
        let limit = Double(option ?? 25)
        #expect(outcome.text.contains("db has not ended within \(Int(limit)) s (INFO: PostgreSQL is down)"))
        #expect((limit..<limit + 10).contains(cluster.now - start) && cluster.active(onNew: false) == all)
    }

    // MARK: The new system

    @Test(arguments: ["n1", "n2"], [false, true])
    func noNodeStartsPacemakerWhileItCouldHarmAService(_ name: String, onlyAtBoot: Bool) throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.editProbe = { node, resource, result in
            guard node.name == name, resource == "web" else { return }
            if onlyAtBoot { result.bootStarts = ["set volume_list"] } else { result.monitor = ProbeResult.success }
        }
        var outcome = try cluster.driver(passing: true).apply()
        if name == "n2" { outcome = try cluster.driver(passing: true).apply() }
        #expect(outcome.seen.map(\.check) == [.inactive] && outcome.seen[0].node == name, "\(outcome.text)")
        #expect(cluster[name].units.isEmpty)
        cluster.editProbe = { _, _, _ in }
        #expect(try cluster.driver(passing: true).apply().exitStatus == 0)
    }

    @Test func aLaterNodeMustBeAbleToRunWhatHasMoved() throws {
        let cluster = try afterFirstNode()
        cluster.editProbe = { node, _, result in
            if node.name == "n2" { result.mismatches = [.init(.data, "postgres has uid 100")] }
        }
        let outcome = try cluster.driver(passing: true).apply()
        #expect(
            outcome.seen.map { $0.sentence.prefix { $0 != ";" } } == ["n2: postgres has uid 100"]
                && cluster["n2"].units.isEmpty
        )
    }

    @Test(arguments: [false, true]) func onlyAComplaintAboutTheStorageIsExcused(lacksOnlyStorage: Bool) throws {
        let cluster = try afterFirstNode { $0.editServices { $0.needingStorage = $0.resources } }
        cluster.editProbe = { _, _, result in
            result.validation = ProbeResult.notInstalled
            result.reason = "couldn't find command: /usr/bin/pg_ctl"
            result.lacksOnlyStorage = lacksOnlyStorage
        }
        let outcome = try cluster.driver().apply()
        #expect(hasStoppedAService(cluster) == lacksOnlyStorage)
        #expect(outcome.text.contains("couldn't find command: /usr/bin/pg_ctl") != lacksOnlyStorage)
    }

    @Test(arguments: [(["n1"], false), (["n1", "n2"], true), ([], true)] as [([String], Bool)])
    func onlyAFirewallThatIsStricterThanTheOwnersHolds(blocking: [String], moves: Bool) throws {
        let cluster = try afterFirstNode()
        cluster.plan.cman?.nodes["n2"]?.addresses = ["192.168.0.2", "10.0.0.2", "10.0.2.1"]
        cluster.interceptor = { [unowned cluster] node, request in
            if case .query(.observe) = request {
                var report = cluster.report(of: node)
                report.addresses = ["127.0.0.1", "10.9.0.\(node.id)", "10.0.0.\(node.id)"]
                return .report(report)
            }
            guard case .query(.probePorts(let targets)) = request, targets[0].endpoint.address.hasPrefix("10.0.0.")
            else { return nil }
            let isBlocked = blocking.contains("n\(targets[0].endpoint.address.suffix(1))")
            return .rounds([
                PortRound(from: node.name, at: 0, [targets[0].endpoint: .init(isBlocked ? .silent : .refused)])
            ])
        }
        #expect(try apply(cluster).text.contains("n1: its firewall blocks TCP port 5432") != moves)
        #expect(hasStoppedAService(cluster) == moves)
    }

    @Test func aFirewallThatCannotBeProbedIsUnknown() throws {
        let cluster = try afterFirstNode()
        cluster.plan.cman?.nodes["n2"]?.addresses = ["10.0.0.2"]
        cluster.interceptor = { [unowned cluster] node, request in
            if case .query(.observe) = request {
                var report = cluster.report(of: node)
                report.addresses = ["10.0.0.1"]
                return .report(report)
            }
            guard case .query(.probePorts(let targets)) = request, targets[0].endpoint.address == "10.0.0.1" else {
                return nil
            }
            return .failure(DriverFinding(.stepFailed, "no answer"))
        }
        #expect(try cluster.driver().apply().text.contains("its firewall cannot be probed"))
        #expect(!hasStoppedAService(cluster))
    }

    @Test func aLostTagStopsTheUpgrade() throws {
        var storage = ServiceStorage()
        storage.volumes = [.init(group: "vg", name: nil)]
        func facts(tag: String) -> ServiceFacts {
            ServiceFacts(of: storage, answers: [ShellAnswer(listing: "  id;\(tag)")])
        }
        let cluster = try afterFirstNode { cluster in
            cluster.facts = facts(tag: "n1,n2")
            cluster.editServices {
                $0.facts = facts(tag: "n1")
                $0.measuredOn = "n1"
            }
        }
        cluster.facts = facts(tag: "")
        #expect(try apply(cluster).text.contains("run `vgchange --addtag n2 vg`") && !hasStoppedAService(cluster))
    }

    @Test func theFirstHoldPrintsWhatNoGateChecks() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.plan.cman?.uncheckedTasks = ["test fencing"]
        #expect(try cluster.driver().apply().notes.contains("Not checked: test fencing."))
    }

    // MARK: Converting the data

    @Test func dataOfAnotherVersionNeedsTheHook() throws {
        let cluster = try afterFirstNode(addDatabase)
        #expect(try apply(cluster).text.contains("PostgreSQL 8.4") && !hasStoppedAService(cluster))

        cluster.hooks.insert(.convertData)
        var runs: [[String]] = []
        cluster.conversion = { [unowned cluster] node, run in
            #expect(node.active.contains("db") && cluster.held == ["db-ip"])
            runs.append(run.services)
            cluster.facts = ServiceFacts()
            return .succeeded(HookOutput())
        }
        #expect(try apply(cluster).reason == .pointOfNoReturn && cluster.held.isEmpty)
        #expect(runs == [["service:db", "service:app"]])

        #expect(try cluster.driver().rollBack(nil).seen.map(\.check) == [.convertedData])
        #expect(cluster.active(onNew: true).contains("db"))
        #expect(try cluster.driver { $0.accepted = [.convertedData] }.rollBack(nil).outcome == .rolledBack)
    }

    @Test(arguments: [HookResult.failed("no space"), .succeeded(HookOutput())])
    func aConversionWithoutEffectReturnsTheService(result: HookResult) throws {
        let cluster = try afterFirstNode(addDatabase)
        cluster.hooks.insert(.convertData)
        cluster.conversion = { _, _ in result }
        #expect(try apply(cluster).exitStatus == 1)
        #expect(cluster.active(onNew: false) == all && cluster.held.isEmpty)
        #expect(!cluster.journal.contains { $0.step == .startApplication })
    }

    @Test func aServiceWithConvertedDataDoesNotGoBackByItself() throws {
        let cluster = try afterFirstNode(addDatabase)
        cluster.hooks.insert(.convertData)
        cluster.conversion = { [unowned cluster] _, _ in
            cluster.facts = ServiceFacts()
            return .succeeded(HookOutput())
        }
        cluster.refusesClients = ["db"]
        #expect(try apply(cluster).seen.map(\.check) == [.ports, .convertedData])
        #expect(cluster.active(onNew: true).contains("db"))
    }

    @Test func aHookThatIsAddedLateDoesNotConvertUnderARunningDatabase() throws {
        let cluster = try afterFirstNode(addDatabase)
        cluster.onEntry = { [unowned cluster] in if $0.step == .startService, $0.state == .done { cluster.life = 0 } }
        _ = try? apply(cluster, accepting: .data)
        cluster.onEntry = { _ in }
        cluster.life = .max
        cluster.hooks.insert(.convertData)
        #expect(try apply(cluster).reason == .pointOfNoReturn)
        #expect(!cluster.journal.contains { $0.step == .convertData })
    }
}
