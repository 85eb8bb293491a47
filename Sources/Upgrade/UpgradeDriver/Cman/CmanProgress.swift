import CmanTools

/// What the journal says about a move from cman, beyond the visits.
struct CmanProgress: Sendable {
    /// A handover that is under way, in either direction.
    struct Handover: Sendable {
        /// Its index in the plan.
        var index: Int
        var started: Set<UpgradeStep> = []
        var done: Set<UpgradeStep> = []
        /// By disk, for the present direction.
        var marks: [String: DiskMark] = [:]

        /// The steps of a rollback that only change labels on the disks, and the step that undoes them.
        static let relabelling: Set<UpgradeStep> = [.unshareVolumes, .restoreLockTables, .keepStorage]

        var isReturning: Bool { started.contains(.handBack) }
        /// Whether a rollback has at most stopped the services, so that they still belong to Pacemaker.
        var hasOnlyStopped: Bool { hasOnlyRelabelled && started.isDisjoint(with: Self.relabelling) }
        var hasOnlyRelabelled: Bool {
            started.subtracting(Self.relabelling)
                .isSubset(of: [.handBack, .remember, .connectReplicas, .stopService, .copyFiles, .cancelRollback])
        }
    }

    /// Each attempt of these gives cluster.conf a new version, because cman refuses one that it already has.
    private static let publishingSteps: Set<UpgradeStep> = [
        .publish, .republish, .removeNode, .addNode, .removeService, .restoreService, .restore,
    ]

    private(set) var handover: Handover?
    private(set) var failover = FailoverProgress()
    /// By service, those that have begun, and may have left it disabled.
    private(set) var relocations: [String: Relocation] = [:]
    /// The services that may have our stickiness.
    private(set) var staying: Set<String> = []
    private(set) var disks = DiskLedger()
    private(set) var processes = ProcessNotes()
    /// The handovers whose services may be missing from cluster.conf, and those that Pacemaker may have started.
    private(set) var removed: Set<Int> = []
    private(set) var released: Set<Int> = []
    /// The handovers whose services may have written to data that the hook `convert-data` has converted.
    private(set) var converted: Set<Int> = []
    /// The handovers that began with another server of MySQL on the new side.
    private(set) var changingMySQL: Set<Int> = []
    /// By service, as a handover has measured them.
    private(set) var fileSystems: [String: [ServiceFacts.FileSystem]] = [:]
    /// The handover whose services rgmanager has not started again, and that Pacemaker is to get once more.
    private(set) var cancelledReturn: Int?
    /// How many handovers have begun.
    private var attempts = 0
    /// By handover, the services that were enabled when it began.
    private(set) var enabled: [Int: [String]] = [:]
    /// The nodes whose cman may have stopped, and those that may have a corosync.conf.
    private(set) var stoppedNodes: Set<String> = []
    private(set) var stagedNodes: Set<String> = []
    private(set) var removedNodes: Set<String> = []
    private(set) var joiningNode: String?
    /// The nodes that the administrator has switched off.
    private(set) var fencedNodes: Set<String> = []
    /// The result of the last complete `shift-votes`, and the aim of another that has begun.
    private(set) var votes: [Int]?
    private(set) var pendingVotes: [Int]?
    /// The publication that has begun, and not ended.
    private var openPublication: UpgradeStep?
    private var observedVersion: Int?
    private var laterVersions = 0

    /// Whether clients wait while only the old nodes have work to do.
    var isInPause: Bool {
        guard let handover, !handover.isReturning else { return false }
        return handover.done.contains(.disableService) && !released.contains(handover.index)
    }

    /// The handover whose services have left some copies of cluster.conf, but perhaps not all.
    var unfinishedRemoval: Int? {
        handover.flatMap { $0.done.contains(.removeService) || released.contains($0.index) ? nil : $0.index }
    }

    /// Names the run of the hook `convert-data` in the present handover.
    var conversionRun: String { "handover-\(attempts)-\(Hook.convertData.rawValue)" }

    var isPublishing: Bool { openPublication != nil }
    var isRepublishing: Bool { openPublication == .republish }

    /// The latest `config_version` that any node may have.
    func version(after original: Int) -> Int { (observedVersion ?? original) + laterVersions }

    mutating func add(_ entry: JournalEntry) {
        failover.add(entry)
        disks.add(entry)
        if let move = entry.relocation {
            relocations[move.service] = entry.step == .carryService && entry.state == .done ? nil : move
        }
        staying = entry.step == .loadCIB ? [] : entry.staying.map(Set.init) ?? staying
        processes.add(entry)
        if entry.step == .shiftVotes {
            pendingVotes = entry.state == .done ? nil : entry.votes
            if entry.state == .done { votes = entry.votes }
        }
        if let version = entry.configVersion {
            observedVersion = version
            laterVersions = 0
        }
        if Self.publishingSteps.contains(entry.step) {
            if entry.state == .started { laterVersions += 1 }
            openPublication = entry.state == .started ? entry.step : nil
        }
        if let node = entry.node { add(entry, of: node) } else if let index = entry.stage { add(entry, to: index) }
    }

    private mutating func add(_ entry: JournalEntry, of node: String) {
        switch entry.step {
        case .stop: stoppedNodes.insert(node)
        case .stage: stagedNodes.insert(node)
        case .removeNode: removedNodes.insert(node)
        case .addNode: if removedNodes.remove(node) != nil { joiningNode = node }
        case .publish: joiningNode = nil
        case .confirmFencing: fencedNodes.insert(node)
        case .upgradeSystem, .restoreSystem, .updateFenced: if entry.state == .done { fencedNodes.remove(node) }
        case .begin where entry.purpose == .upgrade:
            stoppedNodes.remove(node)
            stagedNodes.remove(node)
        default: break
        }
    }

    private mutating func add(_ entry: JournalEntry, to index: Int) {
        if handover == nil, entry.step == .validate || entry.step == .handBack { handover = Handover(index: index) }
        if entry.step == .handBack, handover?.isReturning == false { handover?.marks = [:] }
        if let marks = entry.disks { handover?.marks = marks }
        handover?.started.insert(entry.step)
        if entry.state == .done { handover?.done.insert(entry.step) }
        if let services = entry.services { enabled[index] = services }
        fileSystems.merge(entry.fileSystems ?? [:]) { _, new in new }
        if entry.changesMySQL == true { changingMySQL.insert(index) }
        switch (entry.step, entry.state) {
        case (.removeService, _): removed.insert(index)
        case (.validate, .done): attempts += 1
        case (.startService, _): released.insert(index)
        // The services run in rgmanager again, so the next attempt starts over.
        case (.enableService, .done) where handover?.isReturning == false:
            handover = Handover(index: index, started: [.validate])
        case (.startApplication, _): converted.insert(index)
        case (.restoreService, _), (.republish, _): removed.remove(index)
        case (.monitorService, .done):
            handover = nil
            cancelledReturn = nil
        case (.keepStorage, _):
            handover?.done.subtract(Handover.relabelling)
            if entry.state == .done { handover?.started.subtract(Handover.relabelling) }
        case (.cancelRollback, .started) where handover?.hasOnlyStopped == true: handover?.done.remove(.stopService)
        case (.cancelRollback, .done) where handover?.hasOnlyStopped == true: handover = nil
        case (.verifyService, .done), (.cancelRollback, .done):
            cancelledReturn = entry.step == .cancelRollback ? index : nil
            released.remove(index)
            converted.remove(index)
            changingMySQL.remove(index)
            handover = nil
        default: break
        }
    }
}
