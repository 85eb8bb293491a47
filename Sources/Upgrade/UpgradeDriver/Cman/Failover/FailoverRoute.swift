import Reporting
import UpgradeModel

/// What crm_simulate predicts for one move of a service.
struct MoveEffect {
    /// The other services that restart or move.
    var interrupted: [String]
    /// Those of them that go to the same node.
    var followers: [String]
    /// Completes "because"; nil if the move is harmless.
    var objection: String?

    init(
        of changes: [CIBChange],
        moving service: CmanPlan.Service,
        to target: String,
        on sides: CmanSnapshot,
        site: any UpgradeSite
    ) throws(DriverFinding) {
        let before = sides.cluster.instances ?? []
        let (after, stopped) = try sides.cluster.simulating(changes, on: site)
        let others = sides.state.cman.services.filter { $0.name != service.name }
        interrupted = others.filter { !stopped.isDisjoint(with: $0.resources) }.map(\.name)
        func node(of other: CmanPlan.Service, in instances: [ResourceInstance]) -> String? {
            instances.first { $0.resource == other.resources.first }?.node
        }
        let moved = others.filter { other in
            node(of: other, in: after).map { $0 != node(of: other, in: before) } == true
        }
        followers = moved.filter { node(of: $0, in: after) == target }.map(\.name)
        let displaced = moved.filter { node(of: $0, in: after) != target }.map(\.name)
        let lost = Set(before.filter { !$0.isFenceDevice }.resources).subtracting(after.resources)
        if !Set(after.filter { $0.node == target }.resources).isSuperset(of: service.resources) {
            objection = "a constraint, a failure or a standby keeps it away"
        } else if !lost.isEmpty {
            objection = "Pacemaker would stop \(Phrase.shortList(lost.sorted())) for it"
        } else if !displaced.isEmpty {
            objection = "Pacemaker would move \(Phrase.shortList(displaced)) to another node for it"
        }
    }
}

extension ClusterSnapshot {
    /// Where the resources would run after `changes`, and which of them would stop on the way.
    func simulating(_ changes: [CIBChange], on site: any UpgradeSite) throws(DriverFinding) -> (
        after: [ResourceInstance], stopped: Set<String>
    ) {
        guard let before = instances, let dc else { throw noDC }
        let query = NodeQuery.simulate([changes.map { PlannedChange($0) }])
        let transitions = try site.ask(query, on: dc.name) { $0.asSimulation(count: 1) }[0]
        var after = before
        for operations in transitions { after.apply(operations, like: before) }
        return (after, Set(transitions.joined().filter { $0.task == .stop }.map(\.resource)))
    }
}

/// The moves that remain in the failover test of one service.
struct FailoverRoute {
    var service: CmanPlan.Service
    var home: String
    var targets: [String]
    /// The other services that these moves interrupt. Until `simulate`, all that may depend on this one.
    var interrupted: Set<String>
    var followers: Set<String> = []
    var isSimulated = false
    /// A sentence for each node that is left out.
    var omissions: [String] = []

    /// Leaves out the nodes to which the service cannot move without harm.
    mutating func simulate(on sides: CmanSnapshot, site: any UpgradeSite) throws(DriverFinding) {
        interrupted = []
        isSimulated = true
        for node in targets {
            let changes = [service.preference(for: node)] + sides.state.liftingBans(on: node)
            let effect = try MoveEffect(of: changes, moving: service, to: node, on: sides, site: site)
            guard let objection = effect.objection else {
                interrupted.formUnion(effect.interrupted)
                followers.formUnion(effect.followers)
                continue
            }
            targets.removeAll { $0 == node }
            omissions.append("Not tested: \(service.name) on \(node), because \(objection).")
        }
    }

    /// `pause` is the service's latest interruption, in seconds.
    func cost(pause: Double?) -> [String] {
        guard !targets.isEmpty else { return omissions }
        let way = isSimulated ? "\(Phrase.list(targets)), and back to \(home)" : "each of its nodes"
        var text = "\(service.name): \(targets.count + 1) stops and starts, to move it to \(way)."
        if let pause { text += " Its latest interruption took \(elapsedTime(pause))." }
        if !interrupted.isEmpty {
            let verb = isSimulated ? "also interrupt" : "may also interrupt"
            text += " These moves \(verb) \(Phrase.list(interrupted.sorted()))."
        }
        return [text] + omissions
    }
}

extension CmanSnapshot {
    /// Until all nodes are upgraded, it is only a guess where a service will begin.
    var failoverRoutes: [FailoverRoute] {
        let owners = owners
        let isDue = state.nextPhase == nil
        let running = state.enabledServices.filter { !isDue || owners[$0] != nil }
        return state.cman.handovers.flatMap { handover in
            let services = handover.services.filter { running.contains($0.name) }
            return services.compactMap { service -> FailoverRoute? in
                let nodes = state.plan.order.filter(service.nodes.contains)
                guard let home = isDue ? owners[service.name] : nodes.first else { return nil }
                let passed = state.journal.failover.nodes(of: service.name, passed: true)
                let targets = nodes.filter { $0 != home && !passed.contains($0) }
                guard !targets.isEmpty else { return nil }
                let companions = Set(services.map(\.name)).subtracting([service.name])
                return FailoverRoute(service: service, home: home, targets: targets, interrupted: companions)
            }
        }
    }
}
