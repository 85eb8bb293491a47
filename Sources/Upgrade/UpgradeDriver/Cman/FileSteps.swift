/// A part of the move of the services' local files (docs/upgrade/new-systems.md#local-files-move-with-their-service).
struct FileAction: Sendable {
    enum Kind: Sendable {
        /// Repeats what prepare.sh has restored, from the latest records, on the node that joins.
        case update
        /// Copies what it can while the services run.
        case ahead
        /// Notes where they run, just before their stop.
        case noteOwners
        /// Copies the rest once they have stopped.
        case last
        /// Takes the queues from every node but the one on which they have started.
        case settle
        /// Gives an old system that has been restored the files of the services that have waited for it.
        case resume
        /// Takes the secrets that the move has left on the new systems to the workstation.
        case clearUp
    }

    var kind: Kind
    var services: [CmanPlan.Service] = []
    /// The side that gets them.
    var side = ClusterSide.new
    /// Nil where the cluster chooses the nodes.
    var giver: String?
    var receiver: String?

    /// For the dry run.
    var text: String? {
        switch kind {
        case .update: "update the files that prepare.sh has restored"
        case .ahead, .last, .resume: "copy the local files that have changed"
        case .clearUp: "fetch /var/lib/cluster-preparation from each node, and remove it there"
        case .noteOwners, .settle: nil
        }
    }
}

extension CmanState {
    var updatingFiles: [Action] { acting(FileAction(kind: .update)) }

    /// For a move between two upgraded nodes, before the stop. It leaves the data on `receiver` as it is.
    func copyingFilesAhead(of services: [CmanPlan.Service], from giver: String, to receiver: String) -> [Action] {
        acting(FileAction(kind: .ahead, services: services, giver: giver, receiver: receiver))
    }

    /// For the same move, between the verified stop and the start.
    func copyingFiles(of services: [CmanPlan.Service], from giver: String, to receiver: String) -> [Action] {
        acting(FileAction(kind: .last, services: services, giver: giver, receiver: receiver))
    }

    /// Once the services run on `node`, also after a move that has failed. It never fails.
    func settlingFiles(of services: [CmanPlan.Service], on node: String) -> [Action] {
        acting(FileAction(kind: .settle, services: services, receiver: node))
    }

    /// Before rgmanager can start on a node that is being rolled back.
    func resumingFiles(on node: UpgradePlan.Node) -> [Action] {
        let services = services(awaiting: node, .rollback)
        return services.isEmpty ? [] : acting(FileAction(kind: .resume, services: services, side: .old))
    }

    /// For a handover, or its return.
    func movingFiles(_ kind: FileAction.Kind, of index: Int, to side: ClusterSide) -> [Action] {
        acting(FileAction(kind: kind, services: services(of: [index]), side: side))
    }

    /// Every run repeats it until the services may have started, because they may have run on the giver again.
    func copyingFiles(of index: Int, to side: ClusterSide) -> [Step] {
        let started = journal.handover?.started ?? []
        let starts: Set<UpgradeStep> =
            side == .new ? [.holdApplication, .startService] : [.restoreService, .enableService]
        let hasStopped = side == .new || started.contains(.disableService) || journal.released.contains(index)
        guard movesFiles, hasStopped, started.isDisjoint(with: starts) else { return [] }
        let title = "\(cman.handovers[index].names): \(UpgradeStep.copyFiles.title)"
        var step = Step(.copyFiles, title, actions: movingFiles(.last, of: index, to: side), completedBy: [])
        step.stage = index
        return [step]
    }

    private func acting(_ action: FileAction) -> [Action] { movesFiles ? [.files(action)] : [] }
}
