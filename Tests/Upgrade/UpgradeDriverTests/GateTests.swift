import Applications
import TestSupport
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// Every check of every gate, as the only guard of its step.
@Suite struct GateTests {
    enum Course: CaseIterable {
        case upgrade, rollback, rollbackAfterBypass, reload, switchover

        func administrator() -> Administrator {
            var admin = Administrator(
                self == .reload ? .reload : .relay,
                size: 2,
                replicating: self == .switchover ? .sapHANA : nil
            )
            admin.cluster.hostSetup.certificates = .readable
            admin.cluster.hostSetup.watchdog = "/dev/watchdog"
            admin.plan.setups = ["node1": admin.cluster.hostSetup, "node2": admin.cluster.hostSetup]
            if self == .switchover || self == .upgrade { try? admin.planFailback() }
            admin.cluster.hooks = Set(Hook.allCases)
            if self == .rollbackAfterBypass { admin.plan.system = nil }
            return admin
        }

        /// After a switchover, a node has nothing left for some of the other checks to object to.
        func exercises(_ check: Check) -> Bool {
            // With a hook `healthy`, it has nothing to object to. `SwitchoverProofTests` has this check.
            // These clusters keep no archives, so `RestorationArchiveTests` has that one.
            guard check != .switchover, check != .archived else { return false }
            return self != .switchover
                || [.replication, .replicas, .primaryRuns, .replicaCanStart, .switchedOver].contains(check)
        }

        func run(_ admin: Administrator) throws -> DriverOutcome {
            var outcome = try admin.apply(noWayBack: true)
            if outcome.reason == .firstNode, self != .rollback { outcome = try admin.apply(noWayBack: true) }
            while outcome.reason == .application, admin.cluster.replication?.locked.isEmpty == false {
                admin.unlock()
                outcome = try admin.apply(noWayBack: true)
            }
            guard self != .switchover, outcome.reason == .firstNode || outcome.outcome == .upgraded else {
                return outcome
            }
            return self == .upgrade ? try admin.driver().finish(restarts: true) : try admin.driver().rollBack(nil)
        }

        /// Each gate that opens in an undisturbed run, with the number of the last moment before it.
        func openings() throws -> [(moment: Int, event: DriverEvent)] {
            let admin = administrator()
            var openings: [(Int, DriverEvent)] = []
            countMoments(of: admin) { moment, event in
                if let event, event.event == .gate { openings.append((moment - 1, event)) }
            }
            try #require(try run(admin).exitStatus == 0)
            return openings
        }
    }

    enum Fault: CaseIterable {
        case fails, timesOut, goesMissing, answersAnotherQuestion
    }

    private static func countMoments(of admin: Administrator, _ body: @escaping (Int, DriverEvent?) -> Void) {
        var count = 0
        func note(_ event: DriverEvent?) {
            count += 1
            body(count, event)
        }
        admin.cluster.stepListener = { _ in note(nil) }
        admin.cluster.listener = { if $0.event != .waiting, $0.event != .outage { note($0) } }
    }

    @Test(.slow, arguments: Course.allCases, [Fault.fails, .timesOut, .goesMissing])
    func aGateStaysClosedWhenOneCheck(_ course: Course, _ fault: Fault) throws {
        var previous: DriverEvent?
        for (moment, gate) in try course.openings() {
            // After a trial in service, the node runs nothing that another would have to take over. Neither does
            // one of these rollbacks' nodes, so `DriverTests` has that case.
            let isRollback = gate.checks?.contains(.othersHealthy) == true
            let isEmpty = gate.gate == .leave && (previous?.gate == .trial || isRollback)
            previous = gate
            for check in try #require(gate.checks) where course.exercises(check) && !(isEmpty && check == .takeover) {
                // The last old node cannot return unchanged, so nothing is gained by keeping its system.
                if check == .servicesRun, gate.gate == .stop, gate.node == course.administrator().plan.order.last {
                    continue
                }
                var admin = course.administrator()
                var driver: Driver?
                var isArmed = false
                var later: [DriverEvent] = []
                func restrict() {
                    guard isArmed else { return }
                    driver?.options.accepted = Waivers(whole: Check.all.filter { $0 != check })
                    driver?.options.passesPointOfNoReturn = false
                    driver?.options.timeout = 2
                }
                admin.driverListener = {
                    driver = $0
                    restrict()
                }
                Self.countMoments(of: admin) { [cluster = admin.cluster] count, event in
                    if isArmed, let event { later.append(event) }
                    guard count == moment else { return }
                    isArmed = true
                    restrict()
                    // Earlier answers expire.
                    cluster.sleep(60)
                    driver?.fencingProofs = FencingProofs()
                    Self.inject(fault, into: check, about: gate.node, in: cluster)
                }
                let outcome = try course.run(admin)
                let place: Comment = "\(check) of \(gate) at moment \(moment): \(outcome.text)"
                let isClosed =
                    (outcome.gate == gate.gate || outcome.reason == .application)
                    && outcome.seen.contains { $0.check == check }
                #expect(check == .consent && fault == .fails ? outcome.reason == .pointOfNoReturn : isClosed, place)
                // After an abandoned visit, the driver only ends the standby, and watches the services return.
                // It also notes the loss of a node.
                let beforeWatch = later.prefix { $0.step != .retreat }.filter {
                    ![.online, .next].contains($0.gate) || $0.gate == gate.gate
                }
                #expect(beforeWatch.allSatisfy { [.abandon, .unban, .lose].contains($0.step) }, place)
            }
        }
    }

    @Test func theCoursesHaveEveryCheck() throws {
        let covered = try Course.allCases.flatMap { course in
            try course.openings().flatMap { $0.event.checks ?? [] }.filter(course.exercises)
        }
        // The model has no remote nodes, so the next test has that check, and `PortTests` has the ports.
        // A sound run needs none of the others.
        let ofCman: [Check] = [
            .published, .validation, .monitored, .cmanAnswers, .cmanHealthy, .clusterConf, .joinedCman, .bridgeSpared,
            .stoppedByRgmanager, .startedByRgmanager, .stoppedByPacemaker, .served, .departed, .oneVersion,
            .fencingIdle, .quorumLowered, .proxiesAdmitted, .inactive, .data, .tags, .mounted, .convertedData,
            .devicesKnown, .devicesReleased, .oneOwner, .fsck, .stopKnown, .lockTables,
            .quorumDisk, .quorumServer, .storageReleased, .disksHidden, .oldNodesPresent, .recorded, .prepared,
            .testStart, .ringAddress, .votesAsDue, .oneDisk, .sameDisk, .rgmanagerRuns, .archived,
        ]
        #expect(
            Set(Check.all).subtracting(covered).subtracting(ofCman) == [
                .disconnected, .caughtUp, .lostNode, .follow, .alone, .ports, .bundlePromotion, .switchover, .collation,
            ]
        )
    }

    @Test(arguments: Fault.allCases) func aRemoteNodeIsConnectedUntilPacemakerSaysOtherwise(_ fault: Fault) throws {
        var admin = Administrator(.rolling)
        admin.plan.nodes[0].kind = .remote
        Self.inject(fault, into: .disconnected, about: nil, in: admin.cluster)
        let driver = try admin.driver()
        let gate = driver.procedure.visit(admin.plan.nodes[0], .upgrade).gate(.stop, [.disconnected])
        #expect(throws: DriverOutcome.self) { try driver.waitForGate(gate) }
        admin.cluster.interceptor = { $2 }
        admin.cluster.nodes[2].active = []
        driver.sleep(1)
        try driver.waitForGate(gate)
    }

    private static func inject(_ fault: Fault, into check: Check, about subject: String?, in cluster: ModelCluster) {
        if [.application, .applicationInStandby, .applicationInRollback, .serving].contains(check) {
            cluster.hookFault = { _ in fault == .timesOut ? .running("no answer") : .failed("exited with 127") }
            return
        }
        cluster.interceptor = { node, request, reply in
            guard case .query = request else { return reply }
            // A probe gets a sound survey, so that only its own answer is at fault.
            if check.phase == .probe, reply.asReport != nil || reply.asCatalog != nil { return reply }
            switch fault {
            case .timesOut: return .failure(DriverFinding(.unreachable, "did not answer in time"))
            case .goesMissing: return reply.asVerdicts.map { .verdicts($0.filter { $0.key != check }) }
            case .answersAnotherQuestion: return .done
            case .fails: break
            }
            switch reply {
            case .report(let report): return .report(failing(check, in: report, isSubject: node == subject, subject))
            case .verdicts(let verdicts): return .verdicts(verdicts.merging([check: .failed(["no"])]) { $1 })
            case .storage: return .storage(NodeStorage(freeMiB: ["/": 1024], hasCurrentCIB: false))
            case .simulation:
                return .simulation([[cluster.nodes.map { ResourceOperation(.stop, "database", on: $0.name) }]])
            case .services where check != .replicaCanStart:
                var service = ReplicatedService(.pgsqlms, resource: "other", topLevel: "other")
                service.copies = ["node1", "node2", "node3"].map { Copy(on: $0, isPrimary: $0 == "node1") }
                return .services([service])
            case .probes: return .probes(["database": ProbeResult(monitor: nil, validation: nil)])
            case .answer: return .answer(ApplicationAnswer([:]))
            case .manualStep: return .manualStep(ManualStep("it is locked", command: ["unlock"]))
            case .hostSetup:
                var setup = HostSetup()
                setup.zones = [FirewallZone(name: "public", listing: "") { $0 }]
                return .hostSetup(setup)
            case .packages: return .packages(PackageInventory(versions: ["linux": "2"], sources: ""))
            case .setting(let change): return .setting(CIBChange(change.setting, "on"))
            case .heard(let heard): return .heard(heard.mapValues { _ in .otherKey })
            default: return reply
            }
        }
    }

    @Test(arguments: [UpgradePlan.Method.reload, .rolling])
    func onlyAReloadRunsInMaintenanceMode(_ method: UpgradePlan.Method) throws {
        let admin = Administrator(method, size: 2)
        Self.inject(.fails, into: .othersHealthy, about: nil, in: admin.cluster)
        let outcome = try admin.apply()
        #expect(outcome.seen.contains { $0.isOf(problem: .maintenance) } == (method != .reload))
        #expect(UpgradeProgress(admin.cluster.journal).hasDone(.reload) == (method == .reload))
    }

    private static func failing(_ check: Check, in report: NodeReport, isSubject: Bool, _ subject: String?)
        -> NodeReport
    {
        var report = report
        switch check {
        case .clusterHealthy: report.editPacemaker { $0.nodes[0].state = .unclean }
        case .clusterRecovered, .othersHealthy: report.editPacemaker { $0.isInMaintenance = true }
        case .servicesSurvive: report.editPacemaker { $0.failures = ["database_monitor"] }
        case .quorumMargin, .joinedPacemaker:
            report.editPacemaker { state in
                for index in state.nodes.indices { state.nodes[index].state = .pending }
            }
        case .nodeAnswers, .othersAnswer, .system: report.isBusy = true
        case .filesUnchanged: report.digests = [:]
        case .consent, .canRejoin: if isSubject { report.system.featureSet = "1.0" }
        case .dcKnown: report.system.featureSet = nil
        case .resourcesMoved, .switchedOver, .servicesHome:
            report.instances = [ResourceInstance("database", on: subject ?? "")]
        case .primaryRuns, .servicesRun: report.instances = []
        case .lockspacesReleased: report.observed.dlm = .unknown("dlm_tool hangs")
        case .stackStopped:
            report.units[.corosync]?.isActive = true
            report.observed.corosync = .unknown("it hangs")
        case .prerequisites: report.system.host = "localhost"
        case .joinedRing: report.observed.corosync = .absent
        case .relaysBypassed, .relaysReopened: report.relay = nil
        case .links, .remainingLinks: report.links = [:]
        default: break
        }
        return report
    }
}

extension NodeReport {
    mutating func editPacemaker(_ edit: (inout PacemakerState) -> Void) {
        guard var state = observed.pacemaker.value else { return }
        edit(&state)
        observed.pacemaker = .running(state)
    }
}
