import Applications
import EngineKit
import UpgradeModel

/// The result of `ringbridge upgrade plan`, as plan.json holds it.
package struct UpgradePlan: Codable, Sendable {
    package enum Method: String, Codable, Sendable, CaseIterable {
        /// The wire protocol changes, and a relay runs on each upgraded node.
        case relay
        /// The wire protocol stays.
        case rolling
        /// Only corosync's configuration changes, and no node leaves.
        case reload
        /// From kernel cman, with one membership throughout.
        case bridge
        /// From any cman, between two separate clusters.
        case cutover

        package var leavesCman: Bool { self == .bridge || self == .cutover }
    }

    /// A file in the plan's directory, and where it belongs on a node.
    package struct File: Codable, Sendable, Hashable {
        package var name: String
        package var path: String
        package var digest: String
        package var isSecret: Bool

        package init(name: String, path: String, digest: String, isSecret: Bool = false) {
            self.name = name
            self.path = path
            self.digest = digest
            self.isSecret = isSecret
        }
    }

    package struct Node: Codable, Sendable, Equatable {
        package enum Kind: String, Codable, Sendable {
            case cluster, remote, guest
        }

        /// Its name in Pacemaker, or else in corosync.
        package var name: String
        package var kind = Kind.cluster
        /// The destination argument of `ssh`.
        package var destination: String
        /// Its `uname -n`. A host with another one refuses this node's steps.
        package var host: String?
        /// Its node id; 0 for a remote or guest node.
        package var id: UInt32 = 0
        /// The id that it gets before the first node is upgraded, if knet cannot use its own.
        package var newID: UInt32?
        /// The connection resource of a remote node, or the resource that runs a guest node.
        package var resource: String?
        /// Its addresses in the ring, which the new system must have too.
        package var addresses: [String] = []
        /// Its corosync.conf and key as they were found.
        package var files: [File] = []
        /// It has no Pacemaker, although the other nodes do.
        package var onlyVotes: Bool?

        /// The unit that all else on it depends on.
        var base: ServiceUnit { kind == .cluster ? .corosync : .pacemakerRemote }

        package init(name: String, destination: String) {
            self.name = name
            self.destination = destination
        }
    }

    package enum Reboot: String, Codable, Sendable {
        case always, never
        case ifNeeded = "if-needed"
    }

    /// The change that the site makes to each node's operating system.
    package struct SystemChange: Codable, Sendable {
        /// `ID-VERSION_ID` of the new /etc/os-release, or its start; nil if any will do.
        package var release: String?
        package var needsReboot: Bool
        /// Set for a patch run.
        package var patchReboot: Reboot?

        package var reboot: Reboot { patchReboot ?? (needsReboot ? .always : .never) }

        package init(release: String?, needsReboot: Bool) {
            self.release = release
            self.needsReboot = needsReboot
        }
    }

    /// A configuration that all nodes take by a reload.
    package struct Stage: Codable, Sendable {
        package var text: String
        package var files: [File]
        /// The knet links that it has.
        package var links: [Int] = []
        package var isEncrypted = false
        /// Addresses that must be seen on the wire with it.
        package var addresses: [String] = []

        package init(_ text: String, files: [File]) {
            self.text = text
            self.files = files
        }
    }

    /// The files and ports of the method `relay`.
    package struct Relay: Codable, Sendable {
        /// The files of an upgraded node while the relay runs.
        package var files: [File]
        /// corosync.conf afterwards.
        package var final: File
        /// The UDP ports that stay in use afterwards, and those that do not.
        package var lastingPorts: [UInt16] = []
        package var temporaryPorts: [UInt16] = []

        package init(files: [File], final: File) {
            self.files = files
            self.final = final
        }
    }

    package static let configurationPath = "/etc/corosync/corosync.conf"
    package static let oldConfigurationPath = "/etc/corosync/corosync-old.conf"
    package static let currentVersion = 2
    package static let usualAnswerLifetime = Double(ClusterObservation.lifetime.milliseconds) / 1000
    private static let assumedPatchTime = 1800.0
    private static let assumedUpgradeTime = 7200.0

    package var version = currentVersion
    /// Identifies this plan in the nodes' locks.
    package var id: String
    package var cluster = ""
    package var method: Method
    /// In the order of their upgrade.
    package var nodes: [Node] = [] { didSet { order = nodes.map(\.name) } }
    /// Their names, for scripts.
    package private(set) var order: [String] = []
    package var hasPacemaker = false
    package var usesUDP = false
    /// Nil if the systems stay as they are.
    package var system: SystemChange?
    package var relay: Relay?
    package var cman: CmanPlan?
    /// For `reload`, the present configuration and then each later one. For `relay`, one for each node with a `newID`.
    package var stages: [Stage] = []
    /// Changes to the CIB that let the old one of two nodes win a fence race.
    package var fenceDelays: [CIBChange] = []
    /// The directory of the hooks.
    package var hooks: String?
    /// The hooks that `plan` found there.
    package var hookNames: [Hook] = []
    /// Those that may be added later. A file with any other hook's name was not meant as one.
    package var knownHooks = Hook.allCases
    package var sshConfiguration: String?
    /// The executable for nodes that lack one, if it is not the driver's own.
    package var program: String?
    /// The shipped hooks that a patch run uses, and their directory within the plan's.
    package var shippedHooks: [Hook] = []
    package var shippedHookDirectory: String?
    /// The nodes on which the hook `check` found nothing to do, or which have the new release already.
    package var idleNodes: [String] = []
    /// The redundancy with which the upgrade begins.
    package var services: [ServiceBaseline] = []
    /// The name of that role in the CIB's schema.
    package var promotedRoleName = "Promoted"
    package var servesNFS = false
    /// With `--failback`, where the services ran.
    package var homes: [ResourceInstance]?
    /// By node.
    package var setups: [String: HostSetup] = [:]
    /// By package, the resources that need it; nil unless a patch run has asked the nodes.
    package var neededPackages: [String: [String]]?
    /// `--allow-stop` and `--accept` of `plan`.
    package var expendable: [String] = []
    package var accepted: Waivers = []
    package var answers = PlanAnswers()
    /// Whether the hook `healthy` is written to be asked while a node is in standby.
    package var healthyKnowsStandby = false
    /// The nodes of each DRBD resource that no promotable clone manages.
    package var drbd: [String: [String]] = [:]
    /// The promotable clones with `clone-max=1`, which move like plain resources.
    package var singleClones: [String] = []
    /// Whether corosync.conf names neither a cipher nor a hash.
    package var isUnencrypted = false
    /// `--query-timeout` and `--start-timeout`, in seconds.
    package var queryTimeout: UInt16?
    package var startTimeout: UInt16?
    /// Set only in the copy that the hooks can read while `plan` is still running.
    package var isDraft = false
    /// Where clients reach the services.
    package var addresses: [ServiceAddress] = []
    /// Nil if the cluster has no PostgreSQL.
    package var postgres: [PostgresService]?
    package var missingSafeguards: [MissingSafeguard] = []

    package init(id: String, method: Method) {
        self.id = id
        self.method = method
    }

    package var clusterNodes: [Node] { nodes.filter { $0.kind == .cluster } }

    /// For how many seconds after a question its answer counts.
    package var answerLifetime: Double { queryTimeout.map(Double.init) ?? Self.usualAnswerLifetime }

    /// Replaces the driver's own limits on the start of a resource, and on the silence of a port after it.
    package var startLimit: Double? { startTimeout.map(Double.init) }

    package func accepts(_ waiver: Waiver) -> Bool { accepted.covers(waiver) }

    package var isPatchRun: Bool { system?.patchReboot != nil }
    package var skipsIdleNodes: Bool { isPatchRun && system?.reboot != .always }

    /// How many seconds a node is expected to need before one has been timed.
    package var assumedNodeTime: Double {
        isPatchRun || system == nil ? Self.assumedPatchTime : Self.assumedUpgradeTime
    }

    package func directory(of hook: Hook) -> String? {
        shippedHooks.contains(hook) ? shippedHookDirectory : hooks
    }

    /// With `--no-reboot`, a pending reboot is no work.
    package func hasNothingToDo(_ output: HookOutput) -> Bool {
        skipsIdleNodes && output.updates?.isEmpty == true && (output.reboots == false || system?.reboot == .never)
    }

    /// The cluster nodes other than `node`.
    package func peers(of node: Node?) -> [Node] { clusterNodes.filter { $0.name != node?.name } }

    func isManaged(_ node: Node) -> Bool { hasPacemaker && node.onlyVotes != true }

    /// The cluster nodes that run Pacemaker.
    package var pacemakerNodes: [Node] { clusterNodes.filter(isManaged) }

    func pacemakerPeers(of node: Node?) -> [Node] { peers(of: node).filter(isManaged) }

    /// The other nodes that can run resources, remote and guest nodes included.
    func resourceHosts(besides node: Node) -> [String] { nodes.filter { $0 != node && isManaged($0) }.map(\.name) }

    /// The node whose stop is the point of no return if the new systems have a newer Pacemaker.
    package var pointOfNoReturn: String? { system != nil ? pacemakerNodes.last?.name : nil }

    /// Every file that the plan's directory must hold.
    package var files: Set<File> {
        Set(nodes.flatMap(\.files) + stages.flatMap(\.files) + (relay.map { $0.files + [$0.final] } ?? []))
            .union(cman?.files ?? [])
    }

    /// Whether it has what the driver relies on. A file may have been edited.
    package var isConsistent: Bool {
        let stageCount = method == .reload ? max(stages.count, 2) : nodes.count { $0.newID != nil }
        guard !clusterNodes.isEmpty, Set(order).count == nodes.count, order == nodes.map(\.name) else { return false }
        guard stages.count == stageCount, (relay != nil) == (method == .relay) else { return false }
        guard cman.map({ method.leavesCman && $0.isConsistent(with: order) }) ?? !method.leavesCman else {
            return false
        }
        // They become arguments on the nodes.
        guard addresses.flatMap(\.endpoints).allSatisfy({ Endpoint($0.text) == $0 }) else { return false }
        return !files.contains { $0.name.contains("/") }
    }

    package subscript(name: String) -> Node? { nodes.first { $0.name == name } }
}
