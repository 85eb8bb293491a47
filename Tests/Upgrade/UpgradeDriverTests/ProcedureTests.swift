import CmanTools
import Foundation
import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// The procedure as data. `RINGBRIDGE_UPDATE_GOLDEN=1` rewrites the golden files.
@Suite struct ProcedureTests {
    private static let visits: [(UpgradePlan.Method, VisitPurpose, UpgradePlan.Node.Kind)] = [
        (.relay, .upgrade, .cluster), (.relay, .rollback, .cluster), (.relay, .renumber, .cluster),
        (.relay, .restart, .cluster),
        (.rolling, .upgrade, .cluster), (.rolling, .rollback, .cluster),
        (.rolling, .upgrade, .remote), (.rolling, .rollback, .remote), (.rolling, .upgrade, .guest),
        (.rolling, .rollback, .guest),
    ]

    private func text(_ steps: [Step], _ plan: UpgradePlan) -> String {
        steps.flatMap { StepListing($0, in: plan).lines }.map { "\($0)\n" }.joined()
    }

    private func compare(_ text: String, with name: String) throws {
        let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appending(path: "Golden/\(name).txt")
        if getenv("RINGBRIDGE_UPDATE_GOLDEN") != nil { try text.write(to: file, atomically: true, encoding: .utf8) }
        #expect(try String(contentsOf: file, encoding: .utf8) == text, "\(name)")
    }

    /// With the journal of a run up to the first entry for `step`.
    private func procedure(_ method: UpgradePlan.Method, before step: UpgradeStep) throws -> Procedure {
        var admin = Administrator(method, size: 2)
        admin.plan.hooks = "/hooks"
        admin.plan.relay?.temporaryPorts = [5405]
        admin.plan.fenceDelays = method == .relay ? [CIBChange(.parameter(resource: "fence", name: "delay"), "5")] : []
        _ = try admin.complete()
        let progress = UpgradeProgress(Array(admin.cluster.journal.prefix { $0.step != step }))
        return Procedure(plan: admin.plan, progress: progress, hooks: Set(Hook.allCases))
    }

    @Test(arguments: visits) func aVisit(
        _ method: UpgradePlan.Method,
        _ purpose: VisitPurpose,
        _ kind: UpgradePlan.Node.Kind
    )
        throws
    {
        let moments: [VisitPurpose: UpgradeStep] = [.rollback: .detach, .restart: .restore]
        let progress = try procedure(method, before: moments[purpose] ?? .begin).progress
        func steps(_ method: UpgradePlan.Method) throws -> String {
            var plan = try procedure(method, before: .begin).plan
            plan.nodes[0].kind = kind
            plan.nodes[0].resource = kind == .cluster ? nil : "connection"
            plan.nodes[0].newID = purpose == .renumber ? 7 : nil
            plan.stages = [
                UpgradePlan.Stage(
                    "",
                    files: [.init(name: "renumbered", path: UpgradePlan.configurationPath, digest: "")]
                )
            ]
            let procedure = Procedure(plan: plan, progress: progress, hooks: Set(Hook.allCases))
            return text(procedure.visit(plan.nodes[0], purpose).steps, plan)
        }
        try compare(steps(method), with: "\(kind == .cluster ? method.rawValue : kind.rawValue)-\(purpose.rawValue)")
        // Remote and guest nodes have no relay.
        if kind != .cluster { #expect(try steps(.relay) == steps(.rolling)) }
    }

    @Test func theStepsOfTheWholeCluster() throws {
        let relay = try procedure(.relay, before: .detach)
        try compare(text(relay.relayRemoval + relay.conclusion(.upgrade), relay.plan), with: "relay-finish")
        let reload = try procedure(.reload, before: .write)
        try compare(text(reload.reloading(stage: 1), reload.plan), with: "reload-upgrade")
        let undo = try procedure(.reload, before: .verify)
        try compare(text(undo.reloading(stage: 0) + undo.conclusion(.rollback), undo.plan), with: "reload-rollback")
        let stopping = try procedure(.rolling, before: .upgradeSystem)
        let steps = try #require(stopping.currentVisit).abandonment(of: #require(stopping.progress.visit))
        try compare(text(steps, stopping.plan), with: "abandon")
    }

    /// The upgrade as its dry run lists it, and the rollback from the point of no return as it runs.
    @Test(arguments: [
        (UpgradePlan.Method.bridge, CmanGeneration.kernel, 3), (.cutover, .kernel, 2), (.cutover, .openais, 3),
        (.cutover, .corosync, 3),
    ])
    func aMoveFromCman(_ method: UpgradePlan.Method, _ generation: CmanGeneration, size: Int) throws {
        let cluster = TwoSidedCluster(method, size: size, generation: generation)
        let name = "\(method.rawValue)-\(generation.rawValue)"
        let listing = try cluster.driver().dryRun().steps.flatMap(\.lines)
        try compare(listing.map { "\($0)\n" }.joined(), with: "\(name)-upgrade")
        _ = try cluster.driver().apply()
        try #require(try cluster.driver().apply().reason == .pointOfNoReturn)
        cluster.trace = []
        #expect(try cluster.driver().rollBack(nil).outcome == .rolledBack)
        try compare(cluster.trace.map { "\($0)\n" }.joined(), with: "\(name)-rollback")
    }

    /// The driver is killed at each moment in turn. The dry run then has to foresee the rest.
    @Test(.slow, arguments: UpgradePlan.Method.allCases.filter { !$0.leavesCman }) func aRunDoesWhatItsDryRunSays(
        _ method: UpgradePlan.Method
    ) throws {
        for moment in 1... {
            var admin = Administrator(method, size: 2)
            admin.plan.fenceDelays = [CIBChange(.property(name: "delay"), nil)]
            admin.cluster.settings = [.property(name: "delay"): "60"]
            admin.at(moment) { throw Administrator.Killed() }
            func runToEnd() throws {
                while try admin.apply(noWayBack: true).outcome == .held {}
                _ = try admin.driver().finish(restarts: false)
            }
            if (try? runToEnd()) != nil { return #expect(moment > 10) }
            var sent: [(node: String, command: String)] = []
            admin.cluster.interceptor = { node, request, reply in
                if case .change(let change) = request { sent += change.operations.map { (node, $0.text) } }
                return reply
            }
            let entries = admin.cluster.journal.count
            let steps = try admin.driver().dryRun().steps
            _ = try admin.driver().status(isRunning: false)
            #expect(sent.isEmpty && admin.cluster.journal.count == entries)
            try runToEnd()
            let listed = steps.flatMap { step in
                step.commands.filter { $0.place != .workstation }.map {
                    ($0, isCertain: step.condition == nil && $0.condition == nil)
                }
            }
            for node in admin.plan.order {
                // The lengths of the prefixes of what was sent that the listing so far can explain.
                let commands = sent.filter { $0.node == node }.map {
                    $0.command.replacing(#"ref id="database""#, with: #"ref id="RESOURCE""#)
                }
                var explained: Set = [0]
                for (command, isCertain) in listed where command.nodes?.contains(node) != false {
                    let advanced = explained.filter { commands.dropFirst($0).first == command.command }.map { $0 + 1 }
                    explained = isCertain && command.nodes != nil ? Set(advanced) : explained.union(advanced)
                }
                #expect(explained.contains(commands.count), "moment \(moment), \(node): \(commands)")
            }
        }
    }
}
