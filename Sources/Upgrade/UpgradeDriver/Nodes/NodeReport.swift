import CmanTools
import UpgradeModel

/// The systemd units that the driver looks at.
package enum ServiceUnit: String, Codable, Sendable, CaseIterable, CodingKeyRepresentable {
    case corosync = "corosync.service"
    case quorumDevice = "corosync-qdevice.service"
    case dlm = "dlm.service"
    case pacemaker = "pacemaker.service"
    case pacemakerRemote = "pacemaker_remote.service"
    case sbd = "sbd.service"
    case sbdRemote = "sbd_remote.service"
    case relay = "ringbridge-relay.service"
    case `guard` = "ringbridge-guard.service"
    case csync2 = "csync2.socket"

    /// Those that it stops and starts, in the order of their start. sbd starts and stops with corosync.
    package static let stack: [ServiceUnit] = [.corosync, .quorumDevice, .dlm, .pacemaker, .pacemakerRemote]
    /// Those that only have to be enabled.
    static let watchdogs: [ServiceUnit] = [.sbd, .sbdRemote]

    var name: String { String(rawValue.prefix { $0 != "." }) }
}

/// A node's own state, and its daemons' view of the cluster.
package struct NodeReport: Codable, Sendable {
    /// The properties that change only with the operating system, or with a boot.
    package struct System: Codable, Sendable, Equatable {
        /// `uname -n`.
        package var host = ""
        package var bootID = ""
        /// `ID-VERSION_ID` of /etc/os-release.
        package var release = ""
        package var packageManager: PackageManager?
        package var corosync: String?
        package var corosyncFeatures: [String] = []
        package var pacemaker: String?
        package var featureSet: String?
        /// `SBD_DEVICE` of sbd's configuration.
        package var sbdDevice: String?

        package init() {}

        package var corosyncMajor: Int? { Self.numbers(corosync).first }

        /// Whether its Pacemaker has a later feature set than that of `other`; nil if either is unknown.
        func isNewer(than other: System) -> Bool? {
            let own = Self.numbers(featureSet)
            let theirs = other.featureSet == featureSet ? own : Self.numbers(other.featureSet)
            return own.isEmpty || theirs.isEmpty ? nil : theirs.lexicographicallyPrecedes(own)
        }

        /// Whether its Pacemaker is later than `version`; nil if either is unknown.
        func hasPacemaker(after version: String) -> Bool? {
            guard !Self.numbers(pacemaker).isEmpty, !Self.numbers(version).isEmpty else { return nil }
            return Self.numbers(version).lexicographicallyPrecedes(Self.numbers(pacemaker))
        }

        /// `sles-16` stands for `sles-16.0` too.
        package func isRelease(_ wanted: String) -> Bool { release == wanted || release.hasPrefix("\(wanted).") }

        private static func numbers(_ version: String?) -> [Int] {
            (version ?? "").split(separator: ".").compactMap { Int($0) }
        }
    }

    package struct UnitState: Codable, Sendable {
        package var isInstalled = false
        /// It runs, starts or stops.
        package var isActive = false
        package var isEnabled = false
        package var isMasked = false

        package init() {}
    }

    package struct Relay: Codable, Sendable {
        /// Whether every relay is bypassed, and has recorded that.
        package var isBypassed: Bool
        package var isCommitted: Bool

        package init(isBypassed: Bool, isCommitted: Bool) {
            self.isBypassed = isBypassed
            self.isCommitted = isCommitted
        }
    }

    package var system = System()
    package var addresses: [String] = []
    /// The digests of the files that the driver has asked about, by path.
    package var digests: [String: String] = [:]
    package var units: [ServiceUnit: UnitState] = [:]
    package var observed = ClusterObservation(corosync: .absent)
    package var ringID: String?
    package var instances: [ResourceInstance] = []
    /// The resources that exist and are not disabled; nil if that is unknown.
    package var enabledResources: Set<String>?
    package var pendingActions: [PendingAction] = []
    /// The latest actions of each resource on each node. Only the DC reports them.
    package var operations: [ResourceOperation]?
    /// The names of the fail counts, as in `fail-count-db#promote_0`. Only the DC reports them, after a failure.
    package var failCounts: [String]?
    /// By failed action, as `PacemakerState` names it.
    package var exitReasons: [String: String]?
    /// For each resource that has failed or is starting on this node, its agent's last error in the log.
    package var agentErrors: [String: String]?
    /// By node, when Pacemaker has last fenced it, according to `clock`.
    package var fencings: [String: Double]?
    /// The node's time, in seconds since 1970.
    package var clock: Double?
    /// The version of the Pacemaker that runs on the DC. `system` has the installed one.
    package var dcVersion: String?
    /// For each knet link, the other nodes that it is connected to.
    package var links: [Int: [UInt32]] = [:]
    package var relay: Relay?
    /// The problems that `ringbridge status` reports for the relay and the guard.
    package var relayProblems: [DriverFinding] = []
    /// Whether a step is still running there, perhaps for a driver that is gone.
    package var isBusy = false
    /// The host and directory of the plan that has locked the node.
    package var lockedBy: String?

    package init() {}

    package subscript(unit: ServiceUnit) -> UnitState { units[unit] ?? UnitState() }

    /// The nodes that its Pacemaker has yet to fence, or has just fenced.
    package var lostNodes: [String] {
        let recently = 60.0
        let fenced = (fencings ?? [:]).filter { (clock ?? .infinity) - $0.value < recently }
        let nodes = observed.pacemaker.value?.nodes ?? []
        return nodes.filter { $0.state == .unclean || $0.state == .offline && fenced[$0.name] != nil }.map(\.name)
    }
}

/// The reports of all nodes at one moment.
package struct ClusterSurvey: Sendable {
    /// When they were asked for, in seconds since 1970.
    var time = 0.0
    package var reports: [String: NodeReport] = [:]
    /// In a move from cman, the old nodes and the bridges.
    var cman: [String: CmanReport] = [:]
    var bridges: [String: BridgeReport] = [:]
    var silentBridges: [String: DriverFinding] = [:]
    /// The nodes that cannot have a Pacemaker yet.
    var oldNodes: Set<String> = []
    /// The ports of the services that run.
    var ports: [PortState] = []
    /// What has happened to each updated node that counts as lost.
    var losses: [String: String] = [:]
    /// Whether the other nodes were left out.
    var asksOnlyOldNodes = false
    /// Why the other nodes gave none.
    package var failures: [String: DriverFinding] = [:]

    package init() {}

    package subscript(name: String) -> NodeReport? { reports[name] }

    func hasAnswer(from node: String) -> Bool { reports[node] != nil || cman[node] != nil }
}
