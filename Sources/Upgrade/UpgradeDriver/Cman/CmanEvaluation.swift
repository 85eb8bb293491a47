import CmanTools
import Reporting
import UpgradeModel

/// What the checks look at while the cluster has two sides.
extension GateEvaluation {
    var sides: CmanSnapshot {
        get throws(DriverFinding) {
            guard let sides = snapshot.cman else { throw misplacedCheck }
            return sides
        }
    }

    var oldSide: [UpgradePlan.Node] { get throws { try sides.state.oldNodes + (gate.isForRollback ? returned : []) } }
    var newSide: [UpgradePlan.Node] { get throws { try sides.state.newNodes + (gate.isForRollback ? [] : returned) } }

    /// Those that the gate names, or else the old side.
    var members: [UpgradePlan.Node] {
        get throws { if case .members(let nodes) = gate.subject { nodes } else { try oldSide } }
    }

    /// The gate's handover, or else all that have storage.
    var handovers: [Int] {
        get throws {
            if case .stage(let index) = gate.subject { [index] } else { try sides.state.handoversWithStorage }
        }
    }

    var handover: HandoverChecks {
        get throws { try HandoverChecks(of: stageIndex, on: sides, site: site, accepted: options.accepted) }
    }

    var newSystem: SystemChecks {
        get throws { try SystemChecks(snapshot: sides, site: site, accepted: options.accepted) }
    }

    var sharedStorage: StorageChecks { get throws { try StorageChecks(snapshot: sides, site: site) } }
    var devices: DeviceChecks { get throws { try DeviceChecks(snapshot: sides, site: site) } }

    /// At the last gate of its visit, a node belongs to a side again.
    private var returned: [UpgradePlan.Node] { gate.name == .next ? [gate.node].compactMap(\.self) : [] }

    /// The nodes that `healthy` is asked about. A side that runs nothing has nothing to hand over.
    var hookSubjects: [UpgradePlan.Node] {
        get throws {
            guard let node = gate.node else { return try handover.owners }
            let state = try sides.state
            guard gate.name != .next else { return [node] }
            guard gate.isForRollback else { return state.journal.fencedNodes.contains(node.name) ? [] : [node] }
            let isInService =
                state.progress.upgraded.contains(node.name) && snapshot.survey[node.name]?[.pacemaker].isActive == true
            return isInService ? [node] : []
        }
    }

    func oldSideFaults() throws -> [DriverFinding] {
        let faults = try sides.cmanHealth(of: oldSide)
        // A gate asks its probes only after the other checks, and a double mount must be recorded while it lasts.
        let hasLocks = try oldSide.contains { snapshot.survey.cman[$0.name]?.lockUsers.isEmpty == false }
        guard hasLocks, try !sides.state.mayOldSideLock else { return faults }
        return try faults + devices.intrusions()
    }

    /// Whether a rollback has a ring without a bridge, which runs nothing and so needs no quorum.
    var isRingExpendable: Bool {
        get throws { try gate.isForRollback && sides.isUnbridged && sides.state.journal.released.isEmpty }
    }

    /// A failed resource may be the reason for a rollback. After the loss of an old node, the visited one may have the
    /// vote that the ring lacks.
    func newSideFaults(isReturning: Bool = false) throws -> [DriverFinding] {
        let isExcused = try isRingExpendable || isReturning && sides.isUnbridged
        let awaitsVote = try isExcused || sides.state.hasLostOldNode && [.system, .corosync].contains(gate.name)
        return try sides.pacemakerHealth(of: newSide).filter {
            !$0.isOf(problem: .pacemakerFailure) && !(awaitsVote && $0.isOf(problem: .noQuorum))
        }
    }

    func sideFaults() throws -> [DriverFinding] {
        try sides.pacemakerHealth(of: newSide) + sides.doubleOwners()
            + sides.bridgeHealth(between: oldSide, and: newSide)
    }

    func outagesOnEitherSide() throws -> [DriverFinding] {
        let state = try sides.state
        // Only the rest of the visit and their handover can bring these back.
        let orphans = state.oldServices.filter(state.isOrphaned)
        let rescued = gate.name == .handover ? state.servicesAwaitingRescue : orphans
        let outages = try sides.outages(expendable: options.expendable + rescued.map(\.name))
        let down = try sides.missingServices(expendable: options.expendable).map(\.group)
        guard outages.isEmpty, !down.isEmpty, gate.name == .system, state.oldNodes.isEmpty,
            state.progress.changedSystems.isEmpty
        else { return outages }
        let command = Shell.line(["ringbridge", "upgrade", "apply"] + down.flatMap { ["--allow-stop", $0] })
        let text =
            "has the last old system, and starting its cman is unsafe, because the lost node could return with "
            + "a quorum of its own: back it up, and run `\(command)`, which starts the services after its upgrade"
        return [DriverFinding(.outage, node: gate.node?.name, options.completingCommands(in: text)).final]
    }

    /// A node that joins can get a service as soon as its Pacemaker runs, so it is asked with a peer's CIB.
    func fenceFaultsOfNewSide() throws -> [DriverFinding] {
        let running = try (oldSide + newSide).map(\.name)
        guard gate.name == .corosync else { return try fenceFaults(on: newSide.map(\.name), against: running) }
        let live = try newSide.last.map { try site.ask(.readCIB, on: $0.name, for: \.asText) }
        guard let cib = live ?? snapshot.plan.cman?.cib.flatMap(site.text) else { return [] }
        return try fenceFaults(on: [node.name], against: running + [node.name], cib: cib)
    }

    func missingConsent() throws -> [DriverFinding] {
        guard !options.passesPointOfNoReturn, try !sides.state.isPastPointOfNoReturn else { return [] }
        let text = "is the last node with cman: pass --past-point-of-no-return"
        return [DriverFinding(.pointOfNoReturn, node: try node.name, text).final]
    }

    /// The nodes that stay when the gate's node leaves, or the old side when services return.
    func outdatedCopies() throws -> [DriverFinding] {
        let state = try sides.state
        let replicas = try handovers.flatMap { state.storage(of: $0).replicas }
        guard let node = gate.node else { return try sharedStorage.staleCopies(of: replicas, on: state.oldNodes) }
        // A new system that has never had a corosync.conf has not been a primary.
        guard !gate.isForRollback || state.journal.stagedNodes.contains(node.name) else { return [] }
        let others = (state.oldNodes + state.newNodes).filter { $0 != node }
        return try sharedStorage.staleCopies(of: replicas.filter { $0.nodes.contains(node.name) }, on: others)
    }

    func replicaLag() throws -> [DriverFinding] {
        let state = try sides.state
        return try sharedStorage.lag(of: handovers.flatMap { state.storage(of: $0).replicas }, on: oldSide + newSide)
    }
}
