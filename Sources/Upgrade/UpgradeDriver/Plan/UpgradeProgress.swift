import UpgradeModel

/// The state of an upgrade, derived from its journal.
package struct UpgradeProgress: Sendable {
    /// The node that is away, or about to be.
    private(set) var visit: Visit?
    private(set) var completed: [Visit] = []
    /// The visits that were undone, or replaced by a rollback.
    private(set) var abandoned: [Visit] = []
    /// The nodes that had nothing to install.
    private(set) var skipped: Set<String> = []
    /// The state of each node's download for its next visit, and how many downloads have ended.
    private(set) var downloads: [String: JournalEntry.State] = [:]
    private var endedDownloads = 0
    /// The steps that were done, in order.
    private(set) var history: [JournalEntry] = []
    /// Each node after its latest visit. Release 0.1.0 did not record it.
    private(set) var newSystems: [String: NodeReport.System] = [:]
    /// Each node before the first visit.
    private(set) var originals: [String: Departure] = [:]
    /// What ran when the latest visit began. That of a rollback may begin with a service down, and does not count.
    private(set) var baseline: [ResourceInstance] = []
    private(set) var upgraded: Set<String> = []
    private(set) var renumbered: Set<String> = []
    private(set) var restarted: Set<String> = []
    /// The nodes whose operating system may differ from the original one.
    private(set) var changedSystems: Set<String> = []
    /// The nodes from which a retreat is under way, and those that one has left in standby.
    private(set) var retreatingFrom: [String] = []
    private(set) var withdrawn: Set<String> = []
    /// Whether the administrator has given up a retreat, and the visited node has not stopped since.
    private(set) var hasAbandonedRetreat = false
    private(set) var losses = LossHistory()
    /// The node whose new id may be in the files and in the CIB, although it has not returned with it.
    private(set) var halfRenumbered: String?
    private(set) var settings: [CIBChange] = []
    private(set) var returningCopies: [ReturningCopy] = []
    private(set) var waivers: [WaiverRecord] = []
    private(set) var csyncNodes: [String]?
    private(set) var cman = CmanProgress()
    /// The stage of a reload that was last written, and the one that was last verified.
    private(set) var writtenStage = 0
    private(set) var verifiedStage = 0
    /// False from the start of a write until a stage is verified: meanwhile the nodes' files may differ.
    private(set) var isStageSettled = true
    /// How the plan has ended: by an upgrade or a rollback.
    private(set) var ending: VisitPurpose?
    /// Whether a rollback has begun to undo what holds for the whole upgrade.
    private(set) var isBeingAbandoned = false
    private var started: Set<UpgradeStep> = []
    private var done: Set<UpgradeStep> = []
    private var visits = 0

    package init(_ entries: [JournalEntry] = []) { for entry in entries { add(entry) } }

    package var hasEnded: Bool { ending != nil }

    /// In a move from cman: as if the visited node were an old one.
    var withVisitedNodeOld: UpgradeProgress {
        var progress = self
        if let visit { progress.upgraded.remove(visit.node) }
        progress.visit = nil
        return progress
    }

    func hasStarted(_ step: UpgradeStep) -> Bool { started.contains(step) }

    func hasDone(_ step: UpgradeStep) -> Bool { done.contains(step) }

    func isDone(_ node: String) -> Bool { upgraded.contains(node) || skipped.contains(node) }

    /// The nodes that may have the update. One that had nothing to install has got it earlier.
    var updated: Set<String> { changedSystems.union(skipped) }

    var isRetreating: Bool { !retreatingFrom.isEmpty }

    /// Our location constraints that may be in the CIB.
    var constraints: [CIBSetting] { settings.map(\.setting).filter { $0.constraintID != nil } }

    /// Names the present run of a hook.
    func run(of hook: Hook, for node: UpgradePlan.Node) -> String {
        hook == .prepare ? "prepare-\(node.id)-\(endedDownloads + 1)" : visit?.run(of: hook) ?? hook.rawValue
    }

    /// The id that `node` has, or takes when it next starts.
    func id(of node: UpgradePlan.Node) -> UInt32 {
        let isNew =
            renumbered.contains(node.name) || halfRenumbered == node.name && visit?.hasStarted(.restoreID) != true
        return isNew ? node.newID ?? node.id : node.id
    }

    /// The node that the driver has taken its services from, and has yet to stop.
    var nodeInStandby: String? {
        guard let visit, !visit.hasDone(.stop) else { return nil }
        return [.standby, .switchover, .moveServices].contains(where: visit.hasStarted) ? visit.node : nil
    }

    /// The node that the driver has stopped, and has yet to return to service.
    var absentNode: String? { visit.flatMap { $0.hasStarted(.stop) && !$0.hasDone(.online) ? $0.node : nil } }

    /// As if no node were being visited.
    var withoutVisit: UpgradeProgress {
        var progress = self
        progress.visit = nil
        return progress
    }

    /// The value that `setting` had before the driver changed it; nil if it is unchanged.
    func original(of setting: CIBSetting) -> CIBChange? { settings.first { $0.setting == setting } }

    /// False if every upgraded node is known to have kept this property of its system.
    func mayHaveChanged(_ property: (NodeReport.System) -> some Equatable) -> Bool {
        upgraded.contains { newSystems[$0].map(property) != (originals[$0]?.system).map(property) }
    }

    /// The files that `node` has while it is in the cluster.
    func files(of node: UpgradePlan.Node, in plan: UpgradePlan) -> [UpgradePlan.File] {
        if plan.method == .reload, hasDone(.verify) { return plan.stages[verifiedStage].files }
        guard let relay = plan.relay, node.kind == .cluster, upgraded.contains(node.name) else {
            return oldFiles(of: node, in: plan)
        }
        return hasStarted(.retire) ? [relay.final] + relay.files.filter(\.isSecret) : relay.files
    }

    /// The files that `node` has while it is not upgraded.
    func oldFiles(of node: UpgradePlan.Node, in plan: UpgradePlan) -> [UpgradePlan.File] {
        guard plan.method == .relay, node.kind == .cluster, !renumbered.isEmpty else { return node.files }
        return plan.stages[renumbered.count - 1].files + node.files.filter(\.isSecret)
    }

    mutating func add(_ entry: JournalEntry) {
        cman.add(entry)
        losses.add(entry)
        waivers += entry.waivers ?? []
        returningCopies = entry.returningCopies ?? returningCopies
        if [.begin, .stop, .retreat].contains(entry.step) {
            hasAbandonedRetreat = entry.step == .retreat && entry.state == .failed
        }
        if entry.state == .done, entry.step != .remember, entry.step != .hold { history.append(entry) }
        if entry.step == .download || entry.step == .skip, let node = entry.node {
            return addBeforeVisit(entry, of: node)
        }
        if entry.step == .begin, let node = entry.node, let purpose = entry.purpose {
            if let visit { abandoned.append(visit) }
            downloads[node] = nil
            visits += 1
            if purpose != .rollback, let departure = entry.departure { baseline = departure.instances }
            // A rollback replaces an unfinished upgrade, and restores what that has changed in the CIB.
            let remembered = visit?.entries.filter { $0.step == .remember } ?? []
            visit = Visit(
                number: visits,
                node: node,
                purpose: purpose,
                departure: entry.departure,
                entries: remembered,
                absentSince: visit?.absentSince
            )
        }
        if let original = entry.original { settings = settings.filter { $0.setting != original.setting } + [original] }
        guard var current = visit, entry.node == current.node else { return addToCluster(entry) }
        current.entries.append(entry)
        if entry.step == .stop, current.absentSince == nil { current.absentSince = entry.time }
        if [.join, .startPacemaker, .online].contains(entry.step), entry.state == .done { current.absentSince = nil }
        if entry.step == .startCman, entry.state == .done { current.absentSince = nil }
        visit = current
        if entry.step == .cancelRollback { return cancel(current) }
        if entry.step == .renumber { halfRenumbered = current.node }
        if entry.step == .upgradeSystem { changedSystems.insert(current.node) }
        guard entry.state == .done, entry.step == .end || entry.step == .abandon else { return }
        // The next visit reads these again: the administrator may have changed them since.
        settings.removeAll { original in current.entries.contains { $0.original?.setting == original.setting } }
        visit = nil
        if entry.step == .end { complete(current) } else { abandoned.append(current) }
    }

    /// A download from an earlier change window may lack updates, or no longer fit the node.
    mutating func expireDownloads(at now: Double) {
        let lifetime = 3600.0
        for (node, state) in downloads where state == .done {
            let ended = history.last { $0.step == .download && $0.node == node }?.time ?? now
            if now - ended > lifetime { downloads[node] = nil }
        }
    }

    /// The upgrade that the rollback has replaced goes on. Without one, the rollback remains to be abandoned.
    private mutating func cancel(_ rollback: Visit) {
        visit?.entries.removeAll { $0.step == .restoreSystem }
        guard !upgraded.contains(rollback.node), var upgrade = abandoned.popLast() else { return }
        upgrade.entries += rollback.entries.filter { $0.step == .remember }
        upgrade.absentSince = rollback.absentSince
        visit = upgrade
        abandoned.append(rollback)
    }

    private mutating func addBeforeVisit(_ entry: JournalEntry, of node: String) {
        if entry.step == .skip { skipped.insert(node) } else { downloads[node] = entry.state }
        if entry.step == .download, entry.state != .started { endedDownloads += 1 }
    }

    private mutating func addToCluster(_ entry: JournalEntry) {
        started.insert(entry.step)
        if entry.state == .done { done.insert(entry.step) }
        if entry.step == .failback, entry.state == .done { settings.removeAll { $0.setting.constraintID != nil } }
        if let suspects = entry.suspects { addToRetreat(entry, from: suspects) }
        csyncNodes = csyncNodes ?? entry.names
        if originals.isEmpty { originals = entry.originals ?? [:] }
        if let stage = entry.stage, entry.step == .write {
            writtenStage = stage
            isStageSettled = false
        }
        if let stage = entry.stage, entry.step == .verify, entry.state == .done {
            verifiedStage = stage
            isStageSettled = true
            // It is restored, and the administrator may change it before the next stage.
            settings.removeAll { $0.setting == .maintenanceMode }
        }
        if entry.purpose == .rollback { isBeingAbandoned = true }
        if entry.step == .release, entry.state == .done { ending = entry.purpose }
    }

    private mutating func addToRetreat(_ entry: JournalEntry, from suspects: [String]) {
        switch (entry.step, entry.state) {
        case (.retreat, .started): retreatingFrom += suspects
        case (.retreat, .done):
            retreatingFrom = []
            settings.removeAll { $0.setting.constraintID != nil }
        // The bans stay, because they protect a copy.
        case (.retreat, .failed): retreatingFrom = []
        // The visit starts the node's stack, and ends its standby.
        case (.trust, .done): withdrawn.subtract(suspects.filter { $0 == visit?.node })
        case (.withdraw, .started): withdrawn.formUnion(suspects)
        case (.readmit, .done): for name in suspects { readmit(name) }
        default: break
        }
    }

    private mutating func readmit(_ node: String) {
        guard withdrawn.remove(node) != nil, visit?.node != node else { return }
        settings.removeAll { $0.setting == .standby(node: node) }
    }

    private mutating func complete(_ visit: Visit) {
        readmit(visit.node)
        halfRenumbered = nil
        var visit = visit
        visit.leftSystemUnrestored =
            visit.purpose == .rollback && changedSystems.contains(visit.node) && !visit.hasDone(.restoreSystem)
        completed.append(visit)
        newSystems[visit.node] = visit.entries.last?.system
        switch visit.purpose {
        case .upgrade: upgraded.insert(visit.node)
        case .renumber: renumbered.insert(visit.node)
        case .restart: restarted.insert(visit.node)
        case .rollback:
            upgraded.remove(visit.node)
            changedSystems.remove(visit.node)
        }
    }
}
