import Applications
import CmanTools
import TestSupport
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// Each step fails in turn, and the administrator does what the driver says.
@Suite struct WayOutTests {
    private static let shapes: [(UpgradePlan.Method, Int)] = [(.cutover, 2), (.cutover, 3), (.bridge, 3)]
    private static let mostCommands = 5
    private static let course = ["apply plan", "apply plan", "rollback plan"]

    /// From its `moment`th change on, a node refuses that kind of command until it is repaired.
    private final class Fault {
        private var moment: Int
        private(set) var command: String?
        var isRepaired = false

        init(at moment: Int) { self.moment = moment }

        func reply(to request: AgentRequest) -> AgentReply? {
            guard case .change(let change) = request, let text = change.operations.first?.text, !isRepaired else {
                return nil
            }
            let kind = text.filter { !$0.isNumber }
            moment -= 1
            if moment == 0 { command = kind }
            return kind == command ? .failure(DriverFinding(.stepFailed, "`\(text)` fails")) : nil
        }
    }

    /// The first command that fails.
    private func failure(in course: [String], at terminal: some Terminal) throws -> (String, DriverOutcome)? {
        for line in course {
            let outcome = try terminal.type(line)
            if outcome.exitStatus != 0 { return (line, outcome) }
        }
        return nil
    }

    @Test(.slow, arguments: shapes) func aCommandKeepsFailingInAMoveFromCman(_ method: UpgradePlan.Method, size: Int)
        throws
    {
        for moment in (1...).lazilySampled {
            let cluster = TwoSidedCluster(method, size: size)
            let fault = Fault(at: moment)
            cluster.interceptor = { fault.reply(to: $1) }
            guard var (line, outcome) = try failure(in: Self.course, at: cluster) else { return #expect(moment > 20) }
            let place = "\(moment), \(line), \(fault.command ?? "")"
            if !cluster.runsAll, let advice = outcome.firstAdvice {
                outcome = try cluster.type(advice)
                line = advice
                #expect(cluster.runsAll, "\(place): \(outcome.text)")
            } else if !cluster.runsAll {
                // Only a side that may still start the services is a reason to leave them down.
                let mayStart = cluster.journal.contains { $0.step == .restoreService }
                #expect(mayStart && outcome.remedy?.contains("unsafe") == true, "\(place): \(outcome.text)")
            }
            fault.isRepaired = true
            outcome = try cluster.type(line)
            #expect(cluster.runsAll, "\(place), repaired: \(outcome.text)")
            if outcome.exitStatus != 0 { outcome = try cluster.type(outcome.firstAdvice ?? line) }
            #expect(outcome.exitStatus == 0 && cluster.runsAll, "\(place), repeated: \(outcome.text)")
        }
    }

    @Test(.slow, arguments: shapes) func theLastOldNodeDies(_ method: UpgradePlan.Method, size: Int) throws {
        for moment in (1...).lazilySampled {
            let cluster = TwoSidedCluster(method, size: size)
            var hasDied = false
            cluster.onEntry = { [unowned cluster] _ in
                // rgmanager recovers the services itself as long as it has another node.
                guard cluster.journal.count == moment, cluster.oldSide.members.count == 1 else { return }
                cluster.oldSide.members[0].isOn = false
                hasDied = true
            }
            var outcome = try failure(in: Self.course, at: cluster)?.1
            guard cluster.journal.count >= moment else { return #expect(moment > 20) }
            guard hasDied else { continue }
            var typed: [String] = []
            while !cluster.runsAll, typed.count < Self.mostCommands, let advice = outcome?.firstAdvice {
                typed.append(advice)
                outcome = try cluster.type(advice)
            }
            let place: Comment = "\(moment), \(cluster.journal[moment - 1].step), \(typed): \(outcome?.text ?? "")"
            guard cluster.runsAll else {
                #expect(
                    outcome?.text.contains("unsafe") == true && cluster.journal.contains { $0.step == .restoreSystem },
                    place
                )
                continue
            }
            #expect(typed.dropFirst().allSatisfy { $0.contains("--allow-stop") }, place)
        }
    }

    @Test(.slow, arguments: [UpgradePlan.Method.rolling, .relay, .reload], [nil, ApplicationKind.pgsqlms])
    func aCommandKeepsFailingUnderPacemaker(_ method: UpgradePlan.Method, _ kind: ApplicationKind?) throws {
        let course = ["apply plan", "apply plan --past-point-of-no-return", "finish plan"]
        for moment in (1...).lazilySampled {
            let admin = Administrator(method, size: 2, replicating: kind)
            let fault = Fault(at: moment)
            admin.cluster.refusal = fault.reply
            let failed = try failure(in: course, at: admin)
            guard let command = fault.command else { return #expect(moment > 3) }
            #expect(admin.cluster.serviceNode != nil, "\(moment), \(command): \(failed?.1.text ?? "")")
            fault.isRepaired = true
            let outcome = try admin.complete()
            #expect(
                outcome.outcome == .finished && admin.cluster.serviceNode != nil && admin.cluster.harm.isEmpty,
                "\(moment), \(command): \(outcome.text)"
            )
        }
    }

    @Test func aPublicationThatKeepsFailingLeavesTheServicesRunning() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        _ = try cluster.driver().apply()
        cluster.interceptor = { _, request in
            if case .change(.shell(.activate)) = request {
                .failure(DriverFinding(.stepFailed, "it fails"))
            } else {
                nil
            }
        }
        for line in Self.course { #expect(try cluster.type(line).outcome == .failed && cluster.runsAll) }
        cluster.rebootOldNodes()
        #expect(cluster.runsAll)
    }

    @Test func aRetryAfterAFailedPublicationValidatesAgain() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        _ = try cluster.driver().apply()
        cluster.interceptor = { _, request in
            if case .change(.shell(.activate)) = request {
                .failure(DriverFinding(.stepFailed, "it fails"))
            } else {
                nil
            }
        }
        #expect(try cluster.driver().apply().outcome == .failed)
        cluster.interceptor = { _, _ in nil }
        cluster.isValid = false
        #expect(
            try cluster.driver().apply().seen.first?.check == .validation && cluster.started.isEmpty && cluster.runsAll
        )
    }

    @Test func theLastLivingCmanNeedsConsent() throws {
        let cluster = TwoSidedCluster(.cutover, size: 3)
        _ = try cluster.driver().apply()
        cluster["n3"].isOn = false
        for name in TwoSidedCluster.services {
            _ = cluster.oldSide.make(.relocate(service: name, to: "n2"), on: cluster["n2"])
        }
        let outcome = try cluster.driver(fenced: "n3").apply()
        #expect(outcome.reason == .pointOfNoReturn && cluster["n2"].hasCman && cluster.runsAll, "\(outcome.text)")
    }

    @Test func aFailedStopEndsTheWaitAndNamesItsCleanup() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        for _ in 0..<2 { _ = try cluster.driver().apply() }
        cluster.interceptor = { [unowned cluster] node, request in
            guard case .query(.observe) = request, !cluster.started.contains("web") else { return nil }
            var report = cluster.report(of: node)
            report.instances.append(.init("web", on: "n1"))
            report.editPacemaker { $0.failures = ["web_stop_0 on n1"] }
            return .report(report)
        }
        let start = cluster.now
        let outcome = try cluster.driver { $0.timeout = 600 }.rollBack(nil)
        #expect(outcome.text.contains("`crm_resource --cleanup --resource=web --node=n1`") && cluster.now - start < 5)
        #expect(cluster.active(onNew: false).isEmpty)
        cluster.interceptor = { _, _ in nil }
        #expect(try cluster.driver().rollBack(nil).outcome == .rolledBack && cluster.runsAll)
    }

    @Test(arguments: [false, true]) func aNodeThatIsNeededKeepsItsSystem(hasHook: Bool) throws {
        let admin = Administrator(.rolling, size: 2)
        let cluster = admin.cluster
        if !hasHook { cluster.hooks = [] }
        cluster.listener = { if $0.step == .stop, $0.state == .done { cluster.bans = [admin.plan.order[1]] } }
        let outcome = try admin.type("apply plan")
        #expect(outcome.outcome == .failed && cluster.hookRuns[.upgradeSystem] == nil && cluster.serviceNode == nil)
        _ = try admin.type(#require(outcome.firstAdvice))
        #expect(cluster.serviceNode != nil)
    }

    @Test func severalLockedOutNodesAreUpgraded() throws {
        let admin = Administrator(.rolling, size: 5)
        _ = try admin.apply()
        _ = try admin.driver { $0.limit = 2 }.apply()
        for (index, node) in admin.cluster.nodes.enumerated() where !node.hasNewSystem {
            admin.cluster.nodes[index].active = []
        }
        let outcome = try admin.complete()
        #expect(outcome.outcome == .finished && admin.cluster.harm.isEmpty, "\(outcome.text)")
    }

    @Test func aRetreatMovesAPlainServiceBeforeThePrimary() throws {
        let admin = Administrator.patching(replicating: .pgsqlms)
        let cluster = admin.cluster
        var primaryAtMove: String?
        cluster.hooks.insert(.serving)
        cluster.hookFault = {
            $0 == .serving && cluster.serviceNode == "node1" ? .failed("the web server answers 502") : nil
        }
        cluster.interceptor = { _, request, reply in
            guard cluster.journal.last?.step != .switchover, cluster.journal.contains(where: { $0.step == .retreat })
            else { return reply }
            switch (request, reply) {
            case (_, .report(var report)):
                report.instances.append(.init("web", on: primaryAtMove == nil ? "node1" : "node2"))
                return .report(report)
            case (_, .catalog(var catalog)):
                catalog.colocated = []
                return .catalog(catalog)
            case (_, .simulation(let own)):
                return .simulation([own[0] + [[.init(.stop, "web", on: "node1"), .init(.start, "web", on: "node2")]]])
            default: return reply
            }
        }
        cluster.refusal = { request in
            guard case .change(.set(CIBChange(.preference(node: "node2"), "web"))) = request else { return nil }
            primaryAtMove = cluster.serviceNode
            return .done
        }
        let outcome = try admin.type("apply plan")
        #expect(primaryAtMove == "node1" && cluster.serviceNode == "node2" && cluster.harm.isEmpty, "\(outcome.text)")
        #expect(outcome.firstAdvice == "rollback plan")
    }

    @Test func aWebServerGetsTheLimitThatThePlanPrints() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.addBaseline()
        cluster.plan.addresses[2].ports = [.init(80, program: "nginx")]
        cluster.plan.addresses[2].ports[0].status = 200
        cluster.interceptor = { [unowned cluster] node, request in
            guard case .query(.probePorts(let targets)) = request, cluster.started.contains("web") else { return nil }
            let results = targets.map { ($0.endpoint, PortRound.Result($0.endpoint.port == 80 ? .status(502) : .open)) }
            return .rounds([PortRound(from: node.name, at: cluster.now, Dictionary(uniqueKeysWithValues: results))])
        }
        for _ in 0..<2 { _ = try cluster.driver { $0.timeout = 600 }.apply() }
        let address = cluster.plan.addresses[2]
        let wait = try #require(cluster.events.first { $0.seen?.first?.check == .ports })
        let end = wait.time + cluster.plan.delay(of: address.ports[0], at: address)
        let back = try #require(cluster.journal.first { $0.step == .handBack })
        #expect(wait.until == end && (end...end + 1).contains(back.time) && cluster.runsAll)
    }
}
