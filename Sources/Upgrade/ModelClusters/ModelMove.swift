import CmanTools
import UpgradeDriver

/// The demo's view of a `TwoSidedCluster`: a cutover from RHEL 6, in which each service has a handover of its own.
package final class ModelMove {
    package enum Side {
        case old, new
    }

    /// The invariants that have been violated.
    package private(set) var harm: [String] = []
    /// The nodes during whose upgrade the side with the services could not have lost another one.
    package private(set) var upgradesWithoutFailover: [String] = []

    private let size: Int
    private lazy var cluster = TwoSidedCluster(.cutover, size: size, generation: .corosync) { [unowned self] in
        harm.append($0)
    }

    /// The services run on the node that is upgraded last, so that only their handover interrupts them.
    package init(size: Int) {
        self.size = size
        let handovers = cluster.plan.cman?.handovers.flatMap { handover in
            handover.services.map { CmanPlan.Handover([$0], position: handover.position) }
        }
        cluster.plan.cman?.handovers = handovers ?? []
        let last = cluster.nodes[size - 1]
        for service in services { _ = cluster.oldSide.make(.relocate(service: service, to: last.name), on: last) }
        cluster.onEntry = { [unowned self] entry in
            guard entry.step == .upgradeSystem, entry.state == .started, let node = entry.node else { return }
            if !canFailOver { upgradesWithoutFailover.append(node) }
        }
    }

    package var order: [String] { cluster.plan.order }

    /// By rgmanager's names.
    package var services: [String] { cluster.plan.cman?.services.map(\.name) ?? [] }

    package var events: [DriverEvent] { cluster.events }

    /// The nodes and the services, without their resources.
    package var clusterConf: String {
        let nodes = cluster.nodes.map { "<clusternode name='\($0.name)' nodeid='\($0.id)'/>" }
        let services = services.map { "<service name='\($0.group)'/>" }
        return """
            <cluster name='model' config_version='1'>
            <clusternodes>\(nodes.joined())</clusternodes><rm>\(services.joined())</rm>
            </cluster>
            """
    }

    /// A new driver, which has only the journal.
    package func driver(passesPointOfNoReturn: Bool = false) -> Driver {
        cluster.driver(passing: passesPointOfNoReturn)
    }

    package func members(of side: Side) -> [String] {
        (side == .old ? cluster.oldSide.members : cluster.ring).map(\.name)
    }

    /// Those that are active there.
    package func services(on side: Side) -> [String] {
        services.filter { cluster.active(onNew: side == .new).contains($0.group) }
    }

    private var canFailOver: Bool {
        guard services(on: .new).isEmpty else { return cluster.ring.count > 1 }
        let membership = cluster.oldSide.members.first.flatMap { cluster.oldSide.report(of: $0).membership }
        return membership.map { $0.votes > $0.quorum } ?? false
    }
}
