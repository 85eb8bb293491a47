import CmanTools

extension CmanPlan {
    /// What a handover moves besides its services, because it runs on several nodes at once.
    package struct Storage: Codable, Sendable {
        /// Whether it has all users of the DLM. The two sides share no locks, so only one of them may have these.
        package var hasLocks = false
        /// The volume groups that clvmd manages.
        package var volumeGroups: [String] = []
        /// The clones of the volumes and mounts. Each is named by its id, and has a group.
        package var clones: [Service] = []
        package var replicas: [Replica] = []
        package var lockTables: [LockTable] = []

        package init() {}

        /// Those below the clustered storage. The driver promotes them, because no service does.
        var dualPrimaries: [Replica] { replicas.filter { $0.isDualPrimary == true } }
        var singlePrimaries: [Replica] { replicas.filter { $0.isDualPrimary != true } }
    }

    /// A resource of DRBD, which replicates across the sides.
    package struct Replica: Codable, Sendable {
        package var resource: String
        package var clone: String
        package var nodes: [String]
        package var isDualPrimary: Bool?

        package init(_ resource: String, clone: String, nodes: [String]) {
            self.resource = resource
            self.clone = clone
            self.nodes = nodes
        }
    }

    var replicas: [Replica] { handovers.flatMap { $0.storage?.replicas ?? [] } }

    var dualPrimaries: [Replica] { handovers.flatMap { $0.storage?.dualPrimaries ?? [] } }

    var lockHandover: Int? { handovers.firstIndex { $0.storage?.hasLocks == true } }
}

/// The actions that give clustered storage to one side. The other side has given it up durably before, and a gate has
/// seen that.
extension CmanState {
    func storage(of handover: Int) -> CmanPlan.Storage { cman.handovers[handover].storage ?? CmanPlan.Storage() }

    /// Whether an old node may have GFS2 mounted. While a handover is under way, its own gates decide that.
    var mayOldSideLock: Bool {
        cman.lockHandover.map { !journal.released.contains($0) || journal.handover?.index == $0 } ?? true
    }

    /// Nothing unless DRBD is in use.
    var replication: [Check] { cman.replicas.isEmpty ? [] : [.replicasInSync] }
    var latestCopies: [Check] { cman.replicas.isEmpty ? [] : [.latestCopiesStay] }

    func releasingLocks(on nodes: [UpgradePlan.Node]) -> [Action] {
        nodes.flatMap { node in cman[node].locking.map { change(.release($0), on: [node]) } ?? [] }
    }

    func resumingLocks(on nodes: [UpgradePlan.Node]) -> [Action] {
        nodes.flatMap { node in cman[node].locking.map { change(.resume($0), on: [node]) } ?? [] }
    }

    func settingClustered(_ isClustered: Bool, in handover: Int) -> [Action] {
        let groups = storage(of: handover).volumeGroups
        return groups.isEmpty ? [] : change(.setClustered(isClustered, groups: groups), on: holders(oldNodes).suffix(1))
    }

    func settingShared(_ isShared: Bool, in handover: Int) -> [Action] {
        let groups = storage(of: handover).volumeGroups
        return groups.isEmpty
            ? [] : change(.setShared(isShared, groups: groups), on: Array(holders(newNodes).prefix(1)))
    }

    /// One node after the other: the first writes, and the others drop what they have cached. One with a copy of the
    /// disk would write to that, and so look like the others, unless a comparison comes `between` them.
    func changingLockTables(of handover: Int, for side: ClusterSide, between: [Action] = []) -> [Action] {
        let tables = storage(of: handover).lockTables
        return holders(nodes(of: side)).enumerated().flatMap { position, node -> [Action] in
            let own = tables.filter { position == 0 || $0.volume == nil }
            guard !own.isEmpty else { return [] }
            return (position == 0 ? [] : between)
                + change(.changeLockTables(own, isReturning: side == .old), on: [node])
        }
    }

    func removingMappings(of handover: Int, on nodes: [UpgradePlan.Node]) -> [Action] {
        let groups = storage(of: handover).volumeGroups
        return groups.isEmpty ? [] : change(.removeMappings(groups: groups), on: nodes)
    }

    /// A service with DRBD's init script takes DRBD down when it stops, and after `release` no boot starts it.
    var connectingOldNodes: [Action] { changeDualPrimaries(on: oldNodes) { .connect(replicas: $0) } }

    func settingPrimary(_ isPrimary: Bool, on nodes: [UpgradePlan.Node]) -> [Action] {
        changeDualPrimaries(on: nodes) { .setPrimary(isPrimary, replicas: $0) }
    }

    /// Before the cman of `node` stops. Its services must have stopped, and rgmanager leaves GFS2 mounted.
    func leavingStorage(_ node: UpgradePlan.Node) -> [Action] {
        let replicas = replicas(on: node)
        let actions =
            releasingLocks(on: [node]) + (replicas.isEmpty ? [] : change(.disconnect(replicas: replicas), on: [node]))
        guard !actions.isEmpty, cman[node].scripts.contains(.rgmanager) else { return actions }
        return Action.shell(.stop([.rgmanager], cman.generation, lowersQuorum: false), on: [node]) + actions
    }

    /// What a node that returns to the old side does before its cman starts, and after. A backup from before the
    /// upgrade would mount GFS2 at its next boot.
    func rejoiningStorage(_ node: UpgradePlan.Node) -> (before: [Action], after: [Action]) {
        let replicas = replicas(on: node)
        // If the peer has to reboot before this node can join, DRBD's init script waits there for this copy.
        let connection = replicas.isEmpty ? [] : change(.connect(replicas: replicas), on: [node])
        let script = replicas.isEmpty ? [] : change(.reconnect, on: [node])
        guard cman.lockHandover.map({ manager(of: $0) != .rgmanager }) != true else {
            let demotion = settingPrimary(false, on: [node])
            return (releasingLocks(on: [node]) + connection, demotion.isEmpty ? script : demotion)
        }
        // The script would promote a copy that is still catching up.
        var promotion = settingPrimary(true, on: [node])
        if !promotion.isEmpty { promotion.insert(.wait(GateDefinition(.cman, [.replicasInSync])), at: 0) }
        return (connection, promotion + script + resumingLocks(on: [node]))
    }

    /// Those that can reach all of the clustered storage.
    private func holders(_ nodes: [UpgradePlan.Node]) -> [UpgradePlan.Node] {
        nodes.filter { node in cman.dualPrimaries.allSatisfy { $0.nodes.contains(node.name) } }
    }

    private func changeDualPrimaries(on nodes: [UpgradePlan.Node], _ make: ([String]) -> StorageChange) -> [Action] {
        nodes.flatMap { node in
            let resources = cman.dualPrimaries.filter { $0.nodes.contains(node.name) }.map(\.resource)
            return resources.isEmpty ? [] : change(make(resources), on: [node])
        }
    }

    private func replicas(on node: UpgradePlan.Node) -> [String] {
        cman.replicas.filter { $0.nodes.contains(node.name) }.map(\.resource)
    }

    private func change(_ change: StorageChange, on nodes: [UpgradePlan.Node]) -> [Action] {
        Action.shell(.storage(change), on: nodes)
    }
}
