import CmanConversion
import DemoCluster
import ModelClusters
import Reporting
import UpgradeDriver

/// The driver moves a cman cluster and its services to Pacemaker, on a model.
extension Demonstration {
    /// A command, and the state in which it must leave the cluster.
    private struct Stage {
        var command: DriverCommand
        var outcome: DriverOutcome.Kind
        var hold: DriverOutcome.Reason?
        var upgradedNodes: Int
        var services: ModelMove.Side
    }

    private static let modelSize = 3
    private static let stages = [
        Stage(command: .apply, outcome: .held, hold: .firstNode, upgradedNodes: 1, services: .old),
        Stage(command: .apply, outcome: .held, hold: .pointOfNoReturn, upgradedNodes: modelSize - 1, services: .new),
        Stage(command: .applyPastPointOfNoReturn, outcome: .upgraded, upgradedNodes: modelSize, services: .new),
        Stage(command: .finish, outcome: .finished, upgradedNodes: modelSize, services: .new),
    ]
    /// The steps that are shown without `--verbose`.
    private static let milestones: Set<UpgradeStep> = [.end, .disableService, .startService]

    func moveFromCman() throws {
        console.introduce(
            "The driver moves a cman cluster and its services to Pacemaker",
            """
            The driver and the calculation of costs are real. The cluster and its plan are simulated in memory: three
            nodes of RHEL 6, which need no bridge. Lines with | are excerpts of what the commands print.
            """
        )
        let model = ModelMove(size: Self.modelSize)
        let schedule = try showCosts(of: model)
        var interruptions: [Interruption] = []
        for stage in Self.stages { interruptions = try run(stage, on: model).interruptions }
        try checkCosts(schedule, against: model, interruptions)
        console.result("as planned, each service stopped once; at no time could it have run on both sides")
    }

    private func showCosts(of model: ModelMove) throws -> HandoverSchedule {
        console.begin("ringbridge upgrade plan")
        let services = try ClusterConfDocument(model.clusterConf, file: "cluster.conf").services
        let schedule = HandoverSchedule(services, order: model.order, isBridged: false)
        for cost in schedule.costs { console.quote("\(cost).") }
        showSides(of: model)
        return schedule
    }

    private func run(_ stage: Stage, on model: ModelMove) throws -> DriverOutcome {
        console.begin(stage.command.title)
        let earlierEvents = model.events.count
        let outcome = try stage.command.run(model.driver(passesPointOfNoReturn: stage.command.passesPointOfNoReturn))
        for event in model.events.dropFirst(earlierEvents) where event.announcesStep {
            console.quote(event.line, event.step.map(Self.milestones.contains) == true ? .summary : .detail)
        }
        for line in outcome.textWithoutTimes.split(separator: "\n") {
            let isOfList = line.hasPrefix(" ") || line.hasSuffix(":")
            console.quote(String(line), isOfList ? .detail : .summary)
        }
        try check(stage, endedWith: outcome, on: model)
        if stage.command != .finish { showSides(of: model) }
        return outcome
    }

    private func check(_ stage: Stage, endedWith outcome: DriverOutcome, on model: ModelMove) throws {
        try check(model.harm.first)
        let isExpected = outcome.outcome == stage.outcome && outcome.reason == stage.hold
        try check(isExpected ? nil : "the driver ended unexpectedly: \(outcome.summary)")
        let areNodesInPlace =
            model.members(of: .new).elementsEqual(model.order.prefix(stage.upgradedNodes))
            && model.members(of: .old).elementsEqual(model.order.dropFirst(stage.upgradedNodes))
        try check(areNodesInPlace ? nil : "a node is not a member of its side")
        try check(model.services(on: stage.services) == model.services ? nil : "a service does not run on its side")
        guard stage.command.passesPointOfNoReturn else { return }
        let refusal = try model.driver().rollBack(nil)
        try check(refusal.gate == .pointOfNoReturn ? nil : "a rollback began after the point of no return")
    }

    private func checkCosts(_ schedule: HandoverSchedule, against model: ModelMove, _ interruptions: [Interruption])
        throws
    {
        let stopped = interruptions.map(\.resource).sorted()
        try check(stopped == model.services.sorted() ? nil : "the interruptions were not as planned: \(stopped)")
        let steps = model.events.filter(\.announcesStep).map(\.step)
        let positions = steps.indices.filter { steps[$0] == .disableService }.map { steps[..<$0].count { $0 == .end } }
        try check(positions == schedule.handovers.map(\.position) ? nil : "a handover was not at its planned moment")
        let exposure = "no failover during the upgrade of \(Phrase.list(model.upgradesWithoutFailover))"
        try check(schedule.costs.contains { $0.hasSuffix(exposure) } ? nil : "the plan did not say: \(exposure)")
    }

    private func showSides(of model: ModelMove) {
        let side: ModelMove.Side = model.services(on: .old).isEmpty ? .new : .old
        showSides(
            old: describe(side: "cman", members: model.members(of: .old)),
            new: describe(side: "corosync 3", members: model.members(of: .new)),
            remark: "\(side == .new ? "Pacemaker" : "rgmanager") runs \(model.services(on: side).count) services"
        )
    }
}
