import CmanTools
import Reporting

/// The part of a plan that moves a cluster from cman and rgmanager to corosync and Pacemaker
/// (docs/upgrade/cman-to-pacemaker.md).
package struct CmanPlan: Codable, Sendable {
    package struct Node: Codable, Sendable {
        package var votes = 1
        package var scripts: [InitScript] = []
        package var enabledAtBoot: [InitScript] = []
        /// Only with the bridge.
        package var oldAddress: InterfaceAddress?
        package var newAddress: InterfaceAddress?
        /// Its `ring1_addr`, if its proxy has that until the node is upgraded.
        package var secondAddress: InterfaceAddress?
        /// The commands that keep Pacemaker away from the node, and those that undo that.
        package var exclusion: [[String]] = []
        package var inclusion: [[String]] = []
        /// All that the old system had at `plan`.
        package var addresses: [String] = []
        /// Nil in a cluster without GFS2 and clvmd.
        package var locking: NodeLocking?
        /// Nil if qdiskd did not run.
        package var quorumDaemon: QuorumDaemon?

        package init() {}

        /// An instruction for the administrator.
        package var swap: String? {
            guard let oldAddress, let newAddress else { return nil }
            return "replace \(oldAddress.text) with \(newAddress.text) on \(newAddress.interface)"
                + (secondAddress.map { ", and add \($0.text) to \($0.interface)" } ?? "")
        }
    }

    package struct Service: Codable, Sendable {
        /// rgmanager's name, such as `service:db`.
        package var name: String
        package var group: String
        /// The group's members.
        package var resources: [String] = []
        /// Those whose files may be on the service's storage, so that they cannot be validated before it has moved.
        package var needingStorage: [String] = []
        /// The nodes that may run it.
        package var nodes: [String] = []
        /// Whether each of rgmanager's resources is active. Each run derives them again from cluster.conf.
        package var probes: [String: ShellProbe] = [:]
        /// Derived like `probes`; nil without a failover domain.
        package var failback: FailbackRule?
        package var wasRunning = false
        package var storage: ServiceStorage?
        /// For those of `probes` whose resource another service can use too, what that resource controls.
        package var subjects: [String: String] = [:]
        /// As `plan` measured them, on the node `measuredOn`.
        package var facts: ServiceFacts?
        package var measuredOn: String?
        /// By resource, for how many seconds its start may run.
        package var startLimits: [String: Double] = [:]
        /// The first resource that must stay stopped while the hook `convert-data` runs.
        package var firstUser: String?
        /// The members that cannot be validated, because the new side cannot read their volume groups yet.
        package var hiddenVolumes: [String] = []
        /// The service that it depends on.
        package var prerequisite: String?
        /// By the file of a script, the exit status other than 3 that `plan` has seen it give on the idle nodes.
        package var stoppedStatuses: [String: Int32] = [:]

        package init(name: String, group: String) {
            self.name = name
            self.group = group
        }

        /// `plan` does not find every data directory, so an agent or a script of that name counts too.
        package var hasMySQL: Bool {
            let programs = subjects.values.filter { !$0.hasPrefix("netfs ") }
            return facts?.databases.contains { $0.kind == .mysql } == true
                || programs.contains { $0.contains("mysql") || $0.contains("mariadb") }
        }

        /// The volumes that rgmanager tags with the name of their node.
        var taggedVolumes: [ServiceStorage.Volume] {
            (facts?.volumes ?? []).filter { $0.tags.contains(measuredOn ?? "") }.map(\.volume)
        }
    }

    /// Services that move together.
    package struct Handover: Codable, Sendable {
        /// In the order of their start.
        package var services: [Service]
        /// How many nodes are upgraded before it.
        package var position: Int
        package var storage: Storage?

        package init(_ services: [Service], position: Int) {
            self.services = services
            self.position = position
        }

        var names: String {
            Phrase.shortList(services.map(\.name) + (storage?.hasLocks == true ? ["the clustered storage"] : []))
        }
    }

    package struct BridgeHost: Codable, Sendable {
        /// A node's name, or the ssh destination of a separate host.
        package var name: String
        /// A node's own address among the legacy nodes.
        package var spareAddress: InterfaceAddress?

        package init(_ name: String, spareAddress: InterfaceAddress?) {
            self.name = name
            self.spareAddress = spareAddress
        }
    }

    /// The UDP ports that a firewall must pass.
    package struct Ports: Codable, Sendable {
        package static let usual = Ports(ring: [5405], bridge: [6809, 5410])

        package var ring: [UInt16]
        /// What a bridge's host needs besides.
        package var bridge: [UInt16]

        package init(ring: [UInt16], bridge: [UInt16] = []) {
            self.ring = ring
            self.bridge = bridge
        }
    }

    package var generation: CmanGeneration
    /// As `plan` found it, with its `config_version`.
    package var clusterConf: UpgradePlan.File
    package var version: Int
    package var nodes: [String: Node] = [:]
    package var handovers: [Handover] = []
    /// corosync.conf and the key for one upgraded node, for two, and so on.
    package var rings: [[UpgradePlan.File]] = []
    package var cib: UpgradePlan.File?
    /// The first starts with the first upgraded node, and the standby with the second.
    package var bridgeHosts: [BridgeHost] = []
    package var bridgeFiles: [UpgradePlan.File] = []
    /// corosync.conf without the setting that only the bridge needs, or with the votes that a cutover postpones.
    package var finalRing: UpgradePlan.File?
    package var startsQuorumDevice = false
    /// The corosync-qnetd of that device.
    package var quorumServer: Endpoint?
    package var ports = Ports.usual
    /// What `plan` has added to the CIB for the time of the upgrade.
    package var temporarySettings: [CIBChange] = []
    /// The tasks of conversion.txt that no gate checks.
    package var uncheckedTasks: [String] = []
    /// The scripts that install the wrapper, rgmanager's agents and fence_confirm on a new system.
    package var agents: [UpgradePlan.File] = []
    /// The entries that the old nodes' reports may have in `lockUsers`.
    package var lockUsers: [String] = []
    /// Those that cman counted at `plan`; nil without a quorum disk.
    package var quorumDiskVotes: Int?
    /// Nil if the nodes keep their votes.
    package var votes: VotePlan?

    package init(_ generation: CmanGeneration, clusterConf: UpgradePlan.File, version: Int) {
        self.generation = generation
        self.clusterConf = clusterConf
        self.version = version
    }

    package var services: [Service] { handovers.flatMap(\.services) }

    var weightedRings: [UpgradePlan.File] { votes?.rings.map(\.file) ?? [] }

    var files: [UpgradePlan.File] {
        let single: [UpgradePlan.File] = [clusterConf, cib, finalRing].compactMap(\.self)
        return Array((rings + [single, bridgeFiles, agents, weightedRings]).joined())
    }

    func isConsistent(with order: [String]) -> Bool {
        Set(nodes.keys) == Set(order) && rings.count == order.count && cib != nil
            && handovers.allSatisfy { $0.position > 0 && $0.position <= order.count }
            && votes.map { $0.configured.count == order.count && $0.turn > 0 && $0.turn < order.count } != false
    }

    subscript(node: UpgradePlan.Node) -> Node { nodes[node.name] ?? Node() }

    /// The rgmanager of RHEL 4 has no types in its names.
    func toolName(of service: Service) -> String {
        generation == .kernel ? String(service.name.drop { $0 != ":" }.dropFirst()) : service.name
    }
}

extension NodePaths {
    package static let clusterConf = ClusterConfRevision.path
    package static let convertedCIB = "\(lockDirectory)/cib.xml"
    package static let bridgeInstance = "upgrade"
    package static let bridgeConfiguration = "\(bridgeDirectory)/\(bridgeInstance).yaml"
    package static let bridgeClusterConf = "\(bridgeDirectory)/\(bridgeInstance)-cluster.conf"
    package static let bridgeCorosyncConf = "\(bridgeDirectory)/\(bridgeInstance)-corosync.conf"
    package static let bridgeKey = "\(bridgeDirectory)/\(bridgeInstance)-authkey"
    package static let bridgeSocket = "\(relayRuntime)/\(bridgeInstance).sock"
    package static let bridgeState = "\(relayState)/\(bridgeInstance).state"
    package static let bridgeRecordings = "\(relayState)/\(bridgeInstance)-recordings"
    package static let bridgeUnit = "ringbridge-bridge@\(bridgeInstance).service"
    package static let bridgeUnitFile = "\(units)/\(bridgeUnit)"
    static let bridgeDirectory = "/etc/ringbridge"
    /// systemd creates it for the bridge's unit.
    static let bridgeLogs = "/var/log/ringbridge"
}
