import CmanTools
import UpgradeModel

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
    /// With `remember`: the resources that another node has taken over as their primary.
    var promoted: [String]?
    /// With `remember`: all copies that may have a ban from now on.
    var returningCopies: [ReturningCopy]?
    /// With `retreat`, `withdraw`, `readmit` and `trust`: the updated nodes that have failed, or failed a service.
    var suspects: [String]?
    /// With `remember`.
    var waivers: [WaiverRecord]?
    /// With `lose`.
    var loss: NodeLoss?
    /// With `trial`: the services that have proved themselves.
    var tried: [String]?
    /// With `probe`: the agents' answers before the update, by resource.
    var probes: [String: ProbeResult]?
    /// With `stop`.
    var units: ActiveUnits?
    /// With `renumber`: the node's entry in the CIB.
    var definition: String?
    /// With `prepare`: every node while the cluster was whole, and the nodes on which csync2 was listening.
    var originals: [String: Departure]?
    var names: [String]?
    /// With `write`, `reload` and `verify`: the index of the stage. In a handover: its index.
    var stage: Int?
    /// With the steps of the failover test, and of any other move between upgraded nodes.
    var move: FailoverMove?
    /// With the steps of a move between old nodes.
    var relocation: Relocation?
    /// With `remember`: the services that may have our stickiness.
    var staying: [String]?
    /// With `shift-votes`: those of each node, in the order of the upgrade.
    var votes: [Int]?
    /// With `validate`: the services that are enabled.
    var services: [String]?
    /// With `remember`, in a handover: the file systems of its running services, and whether the sides had different
    /// servers of MySQL.
    var fileSystems: [String: [ServiceFacts.FileSystem]]?
    var changesMySQL: Bool?
    /// With `remember`, in a handover or any other move: the contents of its disks before the services stop.
    var disks: [String: DiskMark]?
    /// With `remember`: changes to the `DiskLedger`.
    var proofs: [DiskProof]?
    var restingDisks: [String: DiskMark]?
    var bans: [CIBSetting]?
    var hasOpenProof: Bool?
    /// With `remember`: the processes of services that are about to stop.
    var processes: [ProcessNote]?
    /// The latest `config_version` of cluster.conf, at the beginning of a visit or a handover.
    var configVersion: Int?
    /// With the `begin` of a rollback: whether the node still has its original packages and sources.
    var hasOriginalPackages: Bool?
    /// With a hook: whether it has scheduled a reboot.
    var reboots: Bool?
    /// With a hook: what it wants the administrator to know.
    var warnings: [String]?
    /// With `end`, from release 0.1.0: for how many seconds services may have been down while they moved back.
    var failback: Double?
    /// With `start-corosync` and `end`: the system with which the node has returned.
    var system: NodeReport.System?
}

/// A node just before it left the cluster.
struct Departure: Codable, Sendable {
    var system: NodeReport.System
    var active: [ServiceUnit]
    var enabled: [ServiceUnit]
    /// The instances that ran anywhere in the cluster.
    var instances: [ResourceInstance]
    /// The latest actions of the replicated services; nil if they are unknown.
    var operations: [ResourceOperation]?
    var capabilities: Capabilities?

    init(_ report: NodeReport, instances: [ResourceInstance]) {
        system = report.system
        self.instances = instances
        active = ServiceUnit.stack.filter { report[$0].isActive }
        enabled = (ServiceUnit.stack + ServiceUnit.watchdogs).filter { report[$0].isEnabled }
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
    /// When the driver stopped the node; nil before that, and once it has rejoined.
    var absentSince: Double?
    /// Whether it is a rollback that found a changed system, and has not restored it.
    var leftSystemUnrestored = false

    var period: ClosedRange<Double> {
        let start = time(of: .begin, .done) ?? 0
        return start...max(start, entries.last?.time ?? 0)
    }

    /// The node's entry in the CIB before it was renumbered.
    var definition: String? { entries.lazy.compactMap(\.definition).first }

    var probes: [String: ProbeResult]? { entries.lazy.compactMap(\.probes).first }

    var tried: Set<String> { Set(entries.compactMap(\.tried).joined()) }

    var units: ActiveUnits? { entries.lazy.compactMap(\.units).first }

    func time(of step: UpgradeStep, _ state: JournalEntry.State) -> Double? {
        entries.first { $0.step == step && $0.state == state }?.time
    }

    func hasStarted(_ step: UpgradeStep) -> Bool { entries.contains { $0.step == step } }

    func hasDone(_ step: UpgradeStep) -> Bool { time(of: step, .done) != nil }

    /// Whether `step` has started, and its result is not known.
    func isUnderWay(_ step: UpgradeStep) -> Bool { entries.last { $0.step == step }?.state == .started }

    /// Names the present run of a hook. A run that has failed is not looked at again.
    func run(of hook: Hook) -> String {
        "\(number)-\(hook.rawValue)-\(entries.count { $0.step == hook.step && $0.state == .failed } + 1)"
    }
}
