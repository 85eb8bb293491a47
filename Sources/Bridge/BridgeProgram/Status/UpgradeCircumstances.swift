import BridgeConfiguration
import BridgeStandby
import BridgeStatusAPI
import Bridging
import ClusterServices
import CmanNode
import Configuration
import EngineKit
import FoundationEssentials
import LinuxRuntime
import Reporting
import Sides
import TotemSecurity
import TotemWire
import UpgradeModel

/// The inputs of the advice besides the membership: the configuration, and the bridge's observations of the network.
struct UpgradeCircumstances: Sendable {
    /// `expected_votes` of cluster.conf.
    var legacyExpectedVotes: UInt32 = 0
    /// Two-node mode of cluster.conf.
    var isLegacyTwoNode = false
    /// Two-node mode of corosync.conf.
    var isTotemTwoNode = false
    /// cluster.conf has a quorum disk, whose votes the bridge sees only when it has a proxy among the legacy members.
    var hasQuorumDisk = false
    /// The quorum disk's votes in cluster.conf.
    var quorumDiskVotes: UInt32 = 0
    /// Whether the legacy members report quorum; nil while none is heard.
    var isLegacyQuorate: Bool?
    /// Each legacy member's view of its cluster, by id.
    var legacyViews: [UInt32: Sightings.View] = [:]
    /// The seconds without traffic from the legacy side, if a HELLO from every member is overdue.
    var legacySilence: Int?
    /// The seconds since the last HELLO of each legacy member whose HELLO is overdue, by id.
    var silentMembers: [UInt32: Int] = [:]
    var ring = RingDoubts()
    /// The killer of each node that has not been seen to stop, by id.
    var unconfirmedKills: [UInt32: UInt32] = [:]
    /// Whether corosync on the bridge's own host answers.
    var hearsOwnCorosync = false
    /// The fault of each node that is heard, by id: its name, address, cause and remedy.
    var faults: [UInt32: String] = [:]
    /// Other problems of the bridge's host or network.
    var hostProblems: [String] = []
    /// The node on which the bridge runs.
    var hostNode: UInt32?
    var standby: StandbyStatus?
    /// The latest briefing, if the bridge of the other host is active.
    var briefing: Briefing?
    /// The `config_version` with which the proxies join cman.
    var configVersion: UInt32?
    /// Whether `ringbridge upgrade` has started the bridge.
    var isDriven = false
    var shiftedVotes: ShiftedVotes?
    /// How the former members left.
    var departures: [UInt32: MembershipHistory.LastDeparture] = [:]
    /// How long the bridge has run, in whole seconds.
    var age = 0
    /// A new bridge hears every member within this time, even if one HELLO is lost.
    var hearingSeconds = 12
    /// Whether a member may not have been heard yet, because this bridge was the standby until a moment ago.
    var hasJustTakenOver = false
    /// The ports of both sides, for advice about firewalls.
    var legacyPort: UInt16 = 6809
    var totemPort: UInt16 = 5405
    /// The path of bridge.yaml.
    var config = "bridge.yaml"
    /// False for a ring that runs cman, which has rgmanager.
    var mayRunPacemaker = true
    /// The daemon that a node runs on the Totem side.
    var totemDaemon = "corosync"
    /// The command that lists that daemon's members.
    var totemTool = "corosync-quorumtool"
    /// The nodes' addresses on the second network of a redundant ring, by id.
    var secondAddresses: [UInt32: String] = [:]

    /// The addresses that `node` needs on the ring, in words.
    func totemAddresses(of node: StatusDocument.Node) -> String {
        node.totemAddress + (secondAddresses[node.id].map { " and \($0)" } ?? "")
    }

    /// Whether one half of the cluster stays quorate on its own without the bridge.
    var isTwoNode: Bool { isLegacyTwoNode || isTotemTwoNode }
}

extension UpgradeCircumstances {
    /// Fills in the values from the configuration.
    init(_ settings: BridgeSettings, age: Interval) {
        self.age = Int(age.milliseconds / 1000)
        hearingSeconds = max(hearingSeconds, Int(settings.legacyTimers.hello.milliseconds / 500) + 2)
        legacyExpectedVotes = settings.clusterConf.expectedVotes
        isLegacyTwoNode = settings.clusterConf.twoNode
        isTotemTwoNode = settings.corosyncConf.quorumOptions.twoNode
        hasQuorumDisk = settings.clusterConf.hasQuorumDisk
        quorumDiskVotes = settings.clusterConf.quorumDiskVotes
        legacyPort = settings.clusterConf.port
        totemPort = settings.corosyncConf.port
        secondAddresses = settings.secondAddresses.mapValues { "\($0)" }
        config = settings.place.absolutePath
        if settings.totemClusterConf != nil {
            mayRunPacemaker = false
            totemDaemon = "its new cman"
            totemTool = "cman_tool nodes"
        }
    }

    /// Records the legacy member `id` as silent if its HELLO is overdue.
    mutating func noteSilence(_ silence: Interval, of id: UInt32, helloPeriod: Interval) {
        guard silence > helloPeriod + max(helloPeriod / 2, .seconds(2)) else { return }
        silentMembers[id] = Int(silence.milliseconds / 1000)
    }

    /// Adds the bridge's observations at `now`. `isMember` returns whether a node is a native member of a side.
    mutating func add(
        _ sightings: Sightings,
        _ history: MembershipHistory,
        of settings: BridgeSettings,
        at now: Instant,
        isMember: (UInt32, SideID) -> Bool
    ) {
        isLegacyQuorate = sightings.isLegacyQuorate(at: now)
        legacyViews = sightings.views(at: now)
        // Every member sends one HELLO per period.
        if let silence = sightings.silenceOnLegacy(at: now), silence > settings.legacyTimers.hello * 3 / 2 {
            legacySilence = Int(silence.milliseconds / 1000)
        }
        for node in settings.nodes where isMember(node.id, .legacy) {
            guard let silence = sightings.silence(of: node.id, at: now) else { continue }
            noteSilence(silence, of: node.id, helloPeriod: settings.legacyTimers.hello)
        }
        departures = history.departures
        for node in settings.nodes {
            for side in SideID.allCases where !isMember(node.id, side) {
                guard let fault = sightings.fault(of: node.id, on: side, at: now) else { continue }
                faults[node.id] = Self.describe(fault, of: node, on: side, settings)
            }
        }
        func name(_ id: UInt32) -> String { settings.nodes.first { $0.id == id }?.name ?? "node \(id)" }
        if let (nodes, time) = history.unadmitted(at: now), settings.nodes.contains(where: { isMember($0.id, .legacy) })
        {
            hostProblems.append(
                """
                the legacy members have not admitted the proxies of \(nodes.map(name).joined(separator: ", ")) for \
                \(time.milliseconds / 1000) s: if `cman_tool status` there shows a transition that does not end, reboot the node \
                whose state is Transition-Master; a kernel cannot leave during a transition
                """
            )
        }
        for id in history.flappingNodes(at: now) {
            hostProblems.append("\(name(id)) keeps dropping out: check its network, its load and its log")
        }
        if history.isRingFlapping(at: now) {
            hostProblems.append(
                """
                the ring keeps re-forming: a node can reach some members but not others; \
                check firewalls (UDP \(totemPort)) and cables
                """
            )
        }
    }

    /// The fault of `node` with its remedy.
    static func describe(
        _ fault: Sightings.Fault,
        of node: BridgeSettings.Node,
        on side: SideID,
        _ settings: BridgeSettings
    ) -> String {
        let address = side == .legacy ? node.legacyAddress : node.totemAddress
        switch (fault, side) {
        case (.id(let id), .legacy):
            return
                """
                \(address) (\(node.name)) is node \(id) in the running cluster, and node \(node.id) in \
                \(settings.corosyncConf.place.file): give every node in that file the id that `cman_tool nodes` shows
                """
        case (.id(let id), .totem):
            return
                """
                \(address) (\(node.name)) claims to be node \(id): set nodeid: \(node.id) in its corosync.conf, \
                and restart corosync
                """
        case (.address(let other), _):
            let daemon = side == .legacy ? "cman" : "corosync"
            if other == (side == .legacy ? node.totemAddress : node.legacyAddress) {
                return
                    """
                    \(node.name) runs \(daemon) with the address \(other) of the other side: remove that address from the node, and \
                    add \(address)
                    """
            }
            return
                """
                \(node.name) runs \(daemon), but sends from \(other) instead of \(address): make \(address) the node's first address \
                in that subnet
                """
        case (.cluster(let number), _):
            return
                """
                \(address) (\(node.name)) runs cman in a cluster other than \(settings.cluster) (number \(number)): \
                check its cluster.conf
                """
        case (.speech(let speech), _):
            let isOwn = speech == (settings.corosyncConf.generation == .corosync2 ? .corosync2 : .corosync3)
            let needsKey = settings.totemSecurity?.scheme.needsKey ?? false
            let key = needsKey ? "the same key" : "no encryption"
            let remedy =
                speech == .unknown || (isOwn && !needsKey)
                ? "check what uses UDP port \(settings.corosyncConf.port) on that node"
                : """
                give it the corosync.conf of the bridge (transport: \(settings.corosyncConf.transport), \(key)), \
                and restart corosync
                """
            return "\(address) (\(node.name)) speaks \(speech), which the bridge does not: \(remedy)"
        case (.unanswering, _):
            let multicasts =
                settings.corosyncConf.multicast == nil ? "" : ", and does it receive multicast (IGMP snooping)"
            return
                """
                \(address) (\(node.name)) asks to join but does not answer: does its firewall allow UDP port \
                \(settings.corosyncConf.port)\(multicasts)?
                """
        }
    }
}

extension ConfigurationPlace {
    private static let workingDirectory = FileManager.default.currentDirectoryPath

    /// The file's path for another process. Symbolic links are kept, because they may be redirected later.
    var absolutePath: String { FilePaths.resolve(file, from: Self.workingDirectory) }
}

/// Detects persistent send failures. A single lost datagram is not worth reporting.
struct SendFailureWatch {
    private var failures: UInt64 = 0
    private var seen: (first: Instant, last: Instant)?

    private static let memory = Interval.seconds(10)
    private static let minimumDuration = Interval.seconds(2)

    /// Records the total number of failures, and returns whether they persist.
    mutating func isPersistent(_ count: UInt64, at now: Instant) -> Bool {
        if count > failures {
            let isNew = seen.map { now - $0.last > Self.memory } ?? true
            seen = (isNew ? now : seen?.first ?? now, now)
            failures = count
        }
        guard let seen, now - seen.last <= Self.memory else { return false }
        return seen.last - seen.first >= Self.minimumDuration
    }

    /// The same, and describes the latest error if they do.
    mutating func problems(_ total: BridgeSockets.SendFailures, at now: Instant) -> [String] {
        guard isPersistent(total.count, at: now), let error = total.latest else { return [] }
        return [Self.describe(error)]
    }

    /// The error with its remedy.
    static func describe(_ error: SystemCallError) -> String {
        let remedy =
            switch error.code {
            case 1: "allow this outgoing traffic in the firewall of this host"
            case 101, 113: "this host needs an address of its own in that subnet"
            case 22, 99: "check that the proxies' addresses are still on the interface"
            default: "check the network interface of this host"
            }
        return "the bridge \(error): \(remedy)"
    }
}
