/// One entry of the procedure. The driver waits for its gates, performs its actions, and journals it.
struct Step: Sendable {
    /// An entry of the journal.
    enum Milestone: Sendable {
        case started(UpgradeStep)
        case done(UpgradeStep)
        /// The node has a download that is still fresh, or its visit has begun.
        case downloaded
    }

    /// What is checked or read after the gates, and before the step is journalled.
    enum Preliminary: Sendable {
        case checkDeadline
        case recordPackages
        /// Also journals whether they are the original ones.
        case comparePackages
        case recordSystem
        case recordCapabilities
        case recordProbes
        case recordUnits
        case recordTrial
        /// The node's entry in the CIB.
        case recordDefinition
    }

    /// Which failures return the node to service, through `VisitProcedure.abandonment`, and remove our constraints.
    enum Undoing: Sendable {
        case never, atGates, always
    }

    var id: UpgradeStep
    var title: String
    /// The step is skipped unless this holds.
    var condition: Condition?
    var gates: [GateDefinition]
    var preliminaries: [Preliminary]
    var actions: [Action]
    /// A resumed run repeats the step, with its gates, until the journal has one of these.
    var completedBy: [Milestone]
    /// Nil for a step of the whole cluster.
    var node: UpgradePlan.Node?
    var purpose: VisitPurpose?
    /// The index of the reload stage that it belongs to.
    var stage: Int?
    var undoing = Undoing.never
    /// Whether a service that fails on an updated node ends the step at once, and begins a retreat.
    var retreats = false
    /// The updated nodes that a step of a retreat is about.
    var suspects: [String]?
    /// For a step of a move between upgraded nodes.
    var move: FailoverMove?
    var relocation: Relocation?
    /// What a shift of the votes gives each node.
    var votes: [Int]?

    init(
        _ id: UpgradeStep,
        _ title: String? = nil,
        if condition: Condition? = nil,
        gates: [GateDefinition] = [],
        first preliminaries: [Preliminary] = [],
        actions: [Action] = [],
        completedBy: [Milestone]? = nil
    ) {
        self.id = id
        self.title = title ?? id.title
        self.condition = condition
        self.gates = gates
        self.preliminaries = preliminaries
        self.actions = actions
        self.completedBy = completedBy ?? [.done(id)]
    }

    /// The hook that it runs, or whose work it leaves to the administrator.
    var hook: Hook? {
        switch actions.first {
        case .hook(let hook), .manual(let hook): hook
        default: nil
        }
    }

    func entry(_ state: JournalEntry.State, at time: Double) -> JournalEntry {
        var entry = JournalEntry(time: time, step: id, state: state, node: node?.name)
        entry.stage = stage
        entry.suspects = suspects
        entry.move = move
        entry.relocation = relocation
        entry.votes = votes
        if id == .begin || node == nil { entry.purpose = purpose }
        return entry
    }
}

/// Something that a step does.
indirect enum Action: Sendable {
    /// The nodes that receive a change.
    enum Target: Sendable {
        case nodes([String])
        /// One member of each ring. A node that has restarted with another key has a ring of its own.
        case eachRing

        static func node(_ node: UpgradePlan.Node) -> Target { .nodes([node.name]) }
    }

    case send(NodeChange, to: Target)
    /// Changes the CIB. The journal first gets what is needed to undo that.
    case set(CIBChange)
    /// Puts the journalled value back, if there is one.
    case restore(CIBSetting)
    /// Draws the node's plain resources to where its standby would put them.
    case moveServices
    /// The same for a failed node, without the resources that stay with a primary.
    case rescueServices(from: UpgradePlan.Node)
    /// Removes those of the constraints without which every service would stay where it is.
    case loosenConstraints([CIBSetting])
    /// Removes those of them that have been set. Unlike with `restore`, only the run decides which these are.
    case removeConstraints([CIBSetting])
    /// Recreates a node in the CIB under a new id, from its journalled definition.
    case renumber(node: String, id: UInt32)
    case saveCIB(from: String)
    /// Cleans the group up, through any node that has the CIB.
    case forgetFailures(group: String)
    /// Starts the services that have stopped with the cluster stack.
    case startDependents
    case hook(Hook)
    /// Runs the hook `convert-data` for the node that has the storage of the step's handover.
    case convertData
    /// Journals what the gates of the step's handover can no longer measure once its services have stopped.
    case measureStorage
    /// Journals the contents of the disks of the step's handover, as the side that still uses them reads them.
    case markDisks(on: ClusterSide)
    case markDisksOfMove(DiskMove)
    /// Prints and journals what the comparison of those disks has found.
    case reportDisks
    /// Journals which nodes see a write of a running service's node, and keeps Pacemaker's services off the others.
    case proveDisks(DiskTest)
    /// Journals the contents of the disks that only the step's node uses.
    case noteRestingDisks
    case files(FileAction)
    /// Lets rgmanager relocate a service, unless that has local data to take along.
    case relocate(Relocation)
    /// Takes the services with local data to where rgmanager would move them when the step's node joins or leaves.
    case forestallFailbacks(Relocation.Event)
    /// Keeps Pacemaker from moving a service with local data to a node that joins.
    case makeServicesStay
    /// Journals the processes of these services, whose end a later gate awaits.
    case noteProcesses([String], on: ClusterSide)
    /// Leaves the node in service if the step's hook has found nothing to install.
    case skipIfIdle
    /// Ends the run, so that the administrator can do the work of a hook that the site does not have.
    case manual(Hook)
    case wait(GateDefinition)
    case when(Condition, Action)
}

extension UpgradeProgress {
    /// Whether `step` is never to be run again.
    func isComplete(_ step: Step) -> Bool {
        let ownVisit = visit.flatMap { $0.node == step.node?.name && $0.purpose == step.purpose ? $0 : nil }
        return step.completedBy.contains { milestone in
            switch milestone {
            case .started(let id): step.node == nil ? hasStarted(id) : ownVisit?.hasStarted(id) == true
            case .done(let id): step.node == nil ? hasDone(id) : ownVisit?.hasDone(id) == true
            case .downloaded: ownVisit != nil || step.node.flatMap { downloads[$0.name] } == .done
            }
        }
    }
}
