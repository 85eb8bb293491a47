import UpgradeModel

/// Something that the driver does. The names are those of the journal and of `--json`.
package enum UpgradeStep: String, Codable, Sendable {
    case prepare, remember, hold
    // A node's steps.
    case begin, standby, disconnect, stop, reopen, snapshot, renumber, stage, online, end, abandon
    case upgradeSystem = "upgrade-system"
    case restoreSystem = "restore-system"
    case startCorosync = "start-corosync"
    case startPacemaker = "start-pacemaker"
    case afterNode = "after-node"
    // A stage's steps.
    case write, reload, verify
    // The end.
    case detach, retire, restore, release
}

/// Why a node leaves the cluster.
package enum VisitPurpose: String, Codable, Sendable {
    case upgrade, rollback, renumber, restart
}

/// A line of the journal. It holds intentions, and what can no longer be observed afterwards.
package struct JournalEntry: Codable, Sendable {
    package enum State: String, Codable, Sendable {
        case started, done, failed
    }

    /// Seconds since 1970.
    package var time: Double
    package var step: UpgradeStep
    package var state: State
    package var node: String?
    /// With `begin`, `restore` and `release`.
    var purpose: VisitPurpose?
    /// With `begin`: the node before it left; nil if it did not answer.
    var departure: Departure?
    /// With `remember`: a setting of the CIB before the driver changed it.
    var original: CIBChange?
    /// With `renumber`: the node's entry in the CIB.
    var definition: String?
    /// With `prepare`: every node while the cluster was whole, and the nodes on which csync2 was listening.
    var originals: [String: Departure]?
    var names: [String]?
    /// With `write` and `verify`: the index of the stage.
    var stage: Int?
    /// With `end`: for how many seconds services may have been down while they moved back.
    var failback: Double?
}

/// A node just before it left the cluster.
struct Departure: Codable, Sendable {
    var system: NodeReport.System
    var active: [ServiceUnit]
    var enabled: [ServiceUnit]
    /// What ran anywhere in the cluster.
    var instances: [ResourceInstance]

    init(_ report: NodeReport, instances: [ResourceInstance]) {
        (system, self.instances) = (report.system, instances)
        active = ServiceUnit.stack.filter { report[$0].isActive }
        enabled = (ServiceUnit.stack + [.sbd]).filter { report[$0].isEnabled }
    }
}

/// One absence of one node.
struct Visit: Sendable {
    /// Counts the visits of the plan from 1.
    var number: Int
    var node: String
    var purpose: VisitPurpose
    var departure: Departure?
    var entries: [JournalEntry]

    /// The node's entry in the CIB before it was renumbered.
    var definition: String? { entries.lazy.compactMap(\.definition).first }

    func time(of step: UpgradeStep, _ state: JournalEntry.State) -> Double? { entries.first { $0.step == step && $0.state == state }?.time }

    func hasStarted(_ step: UpgradeStep) -> Bool { entries.contains { $0.step == step } }

    func hasDone(_ step: UpgradeStep) -> Bool { time(of: step, .done) != nil }

    /// Whether `step` has started, and its result is not known.
    func isUnderWay(_ step: UpgradeStep) -> Bool { entries.last { $0.step == step }?.state == .started }

    /// Names the present run of a hook. A run that has failed is not looked at again.
    func run(of hook: Hook) -> String { "\(number)-\(hook.rawValue)-\(entries.count { $0.step == hook.step && $0.state == .failed } + 1)" }
}

/// What the journal says has happened so far.
package struct RolloutProgress: Sendable {
    /// The node that is away, or about to be.
    private(set) var visit: Visit?
    private(set) var completed: [Visit] = []
    /// Each node before the first visit.
    private(set) var originals: [String: Departure] = [:]
    private(set) var upgraded: Set<String> = []
    private(set) var renumbered: Set<String> = []
    private(set) var restarted: Set<String> = []
    /// The nodes whose operating system may differ from the original one.
    private(set) var changedSystems: Set<String> = []
    private(set) var settings: [CIBChange] = []
    private(set) var csyncNodes: [String]?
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

    func hasStarted(_ step: UpgradeStep) -> Bool { started.contains(step) }

    func hasDone(_ step: UpgradeStep) -> Bool { done.contains(step) }

    /// The id that `node` has, or takes when it next starts.
    func id(of node: Rollout.Node) -> UInt32 {
        let isNew = renumbered.contains(node.name) || (visit?.node == node.name && visit?.hasStarted(.renumber) == true)
        return isNew ? node.newID ?? node.id : node.id
    }

    mutating func add(_ entry: JournalEntry) {
        if entry.step == .begin, let node = entry.node, let purpose = entry.purpose {
            visits += 1
            // A rollback replaces an unfinished upgrade, and restores what that has changed in the CIB.
            let remembered = visit?.entries.filter { $0.step == .remember } ?? []
            visit = Visit(number: visits, node: node, purpose: purpose, departure: entry.departure, entries: remembered)
        }
        if let original = entry.original { settings = settings.filter { $0.setting != original.setting } + [original] }
        guard var current = visit, entry.node == current.node else { return addToCluster(entry) }
        current.entries.append(entry)
        visit = current
        if entry.step == .upgradeSystem { changedSystems.insert(current.node) }
        guard entry.state == .done, entry.step == .end || entry.step == .abandon else { return }
        // The next visit reads these again: the administrator may have changed them since.
        settings.removeAll { original in current.entries.contains { $0.original?.setting == original.setting } }
        visit = nil
        if entry.step == .end { complete(current) }
    }

    private mutating func addToCluster(_ entry: JournalEntry) {
        started.insert(entry.step)
        if entry.state == .done { done.insert(entry.step) }
        csyncNodes = csyncNodes ?? entry.names
        if originals.isEmpty { originals = entry.originals ?? [:] }
        if let stage = entry.stage, entry.step == .write { (writtenStage, isStageSettled) = (stage, false) }
        if let stage = entry.stage, entry.step == .verify, entry.state == .done { (verifiedStage, isStageSettled) = (stage, true) }
        if entry.purpose == .rollback { isBeingAbandoned = true }
        if entry.step == .release, entry.state == .done { ending = entry.purpose }
    }

    private mutating func complete(_ visit: Visit) {
        completed.append(visit)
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
