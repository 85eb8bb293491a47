import ClusterServices
import EngineKit
import Reporting
import TotemNode
import TotemSecurity
import TotemWire
import WireFormat

/// A corosync.conf or openais.conf: the values that its daemon runs with, defaults included, and the lines that they
/// come from.
public struct CorosyncConf: Sendable, Hashable {
    /// A `key: value` line and its place.
    package typealias Entry = CorosyncSection.Entry

    public enum Transport: String, Sendable, Hashable {
        /// One copy per node.
        case udpu
        /// Multicast.
        case udp
        /// kronosnet links, the default of corosync 3.
        case knet
    }

    /// A `node` section of the nodelist, or a `member` of an interface.
    public struct Node: Sendable, Hashable {
        public var id: UInt32
        /// `name`; nil if the file has none.
        package var givenName: String?
        /// Its name; the address where none is given, as in corosync's own tools.
        public var name: String
        /// `ring0_addr`, `ring1_addr` and so on, as far as it has them: addresses or host names.
        public var addresses: [String]
        /// `quorum_votes`.
        public var votes: UInt32 = 1
        /// Whether the file gives the id; otherwise it is derived from the address, as the daemons do.
        package var hasOwnID = true
        public var place: ConfigurationPlace

        /// The address on the first ring or link.
        public var address: String { addresses.first ?? "" }

        /// What Pacemaker 2 and later call the node; nil if they fall back to `uname -n`.
        package var pacemakerName: String? { givenName ?? hostName }

        /// `ring0_addr` if it is a host name. Pacemaker 1.1 prefers it to `name`.
        package var hostName: String? { IPAddress(address) == nil ? address : nil }
    }

    /// `totem.cluster_name`.
    public var clusterName: String?
    /// `totem.transport`.
    public var transport: Transport
    /// The daemon generation that the file is for.
    public var generation: TotemGeneration
    /// The networks, one for each `interface`; one with the defaults when there is none.
    public var networks = [TotemNetwork(port: TotemNetwork.defaultPort)]
    /// With knet, the number of the link of each network. corosync needs no link 0, and allows gaps.
    package internal(set) var linkNumbers = [0]
    /// `totem.rrp_mode` and related settings, with node id 0.
    public var redundantRing: RedundantRingConfiguration
    /// The knet settings; nil with another transport.
    public var knet: KnetSettings?
    /// `totem.secauth`, `totem.crypto_cipher` and the like.
    package var security = SecuritySettings()
    /// Addresses that are used for host names instead of querying the resolver.
    package var standIns: [String: IPAddress] = [:]
    /// `totem.ip_version`.
    package internal(set) var addressOrder = AddressOrder.ipv4First
    /// `totem.netmtu`.
    public var networkMTU: Int
    /// `totem.config_version`.
    public var configVersion: UInt64 = 0
    /// The effective timers: they include the token coefficient, and are derived from the token timeout unless they are
    /// set.
    public var timers: TotemTimers
    /// `totem.token`, before the coefficient is added.
    package internal(set) var baseToken: Interval
    /// `totem.token_coefficient`: what each node from the third on adds to the token timeout.
    package internal(set) var tokenCoefficient = CorosyncConf.defaultTokenCoefficient
    /// The nodelist, in the file's order; without one, the members of the interfaces.
    public var nodes: [Node] = []
    /// `quorum.provider` is corosync_votequorum.
    public var hasVoteQuorum = false
    /// `quorum.expected_votes`; nil where it is the sum of the nodelist's votes.
    public var configuredExpectedVotes: UInt32?
    /// `quorum.votes`: the votes of the node that the file is for; only without a nodelist.
    var ownVotes: UInt32?
    /// How votes are counted.
    public var quorumOptions = VoteQuorumOptions()
    /// Whether the daemon gives itself real-time priority (`system.sched_rr`).
    public var usesRealTimePriority = true
    /// `totem.vsftype` of openais 0.80 is `ykd`.
    package var usesYKD = false
    /// The number of the cluster whose cman runs above the ring; nil without cman.
    package var cmanClusterID: UInt16?
    /// Warnings about settings that have no effect.
    public var warnings: [ConfigurationWarning] = []
    /// The totem section.
    public var place: ConfigurationPlace

    /// The file as it was written.
    package internal(set) var root: CorosyncSection
    /// The effective line for each path, e.g. `totem.token`; without nodes and interfaces.
    package internal(set) var entries: [String: Entry] = [:]
    /// The sections of the nodelist, in the order of `nodes` if nothing is `unread`.
    package internal(set) var nodeSections: [CorosyncSection] = []
    /// The `interface` sections by ring or link number.
    package internal(set) var interfaces: [Int: [CorosyncSection]] = [:]
    /// Every `ringN_addr`, or every `memberaddr` if there is no nodelist.
    package internal(set) var addressEntries: [Entry] = []
    /// Errors that left a value unknown: a default replaces the value, or the node is missing from `nodes`.
    package internal(set) var unread: [ConfigurationError] = []
    /// Those of `unread` that concern the transport, the nodes or their votes.
    package internal(set) var unreadMembership: [ConfigurationError] = []
    /// Errors in values that are known, but with which a ring member that Ringbridge runs does not start.
    var conflicts: [ConfigurationError] = []
    /// Why the daemon does not start with this file, on at least one of its nodes. For corosync 3, this is all that
    /// `corosync -t` refuses in the file itself, and none of Ringbridge's own limits.
    package internal(set) var refusals: [ConfigurationError] = []
    /// Quorum options that the daemon does not accept together.
    package internal(set) var quorumConflicts: [ConfigurationError] = []

    /// Reads the text of a corosync.conf of `generation`; `file` is for messages.
    public init(text: String, file: String, generation: TotemGeneration = .corosync3) throws(ConfigurationError) {
        try self.init(tolerating: text, file: file, generation: generation)
        try refuseFaults()
    }

    /// Reads the file at `path`.
    public init(contentsOf path: String, generation: TotemGeneration = .corosync3) throws(ConfigurationError) {
        try self.init(text: try ConfigurationFile.text(of: path), file: path, generation: generation)
    }

    /// Reads as much as possible, and leaves `faults` to the caller. Throws only for broken syntax, which includes text
    /// in place of a number.
    ///
    /// With `knownIDs`, missing ids are looked up there by node name, and the resolver is not queried.
    package init(
        tolerating text: String,
        file: String,
        generation: TotemGeneration,
        knownIDs: [String: UInt32]? = nil
    ) throws(ConfigurationError) {
        self = try CorosyncConfReader.read(
            try CorosyncSection.parse(text, file: file, generation: generation),
            generation,
            knownIDs
        )
        if generation == .corosync3 { refusals += Self.overlongLines(in: text, file: file) }
    }

    package var pacemakerPlugIn: CorosyncSection? {
        root.sections.first { $0.name == "service" && $0.value("name")?.value == "pacemaker" }
    }

    /// The defaults of `generation`, without nodes.
    init(generation: TotemGeneration, transport: Transport, place: ConfigurationPlace) {
        self.generation = generation
        self.transport = transport
        self.place = place
        root = CorosyncSection(name: "", place: place)
        networkMTU = transport == .knet ? KnetSettings.largestPacket : 1500
        let timers = TotemTimers(generation, nodes: 0)
        self.timers = timers
        baseToken = timers.token
        redundantRing = RedundantRingConfiguration(
            nodeID: 0,
            mode: .none,
            generation: generation,
            tokenRetransmit: timers.tokenRetransmit
        )
    }

    static let defaultTokenCoefficient =
        TotemTimers(.corosync2, nodes: 3).token - TotemTimers(.corosync2, nodes: 2).token

    /// Why the file cannot be used; empty unless it was read with `init(tolerating:)`.
    package var faults: [ConfigurationError] { unread + quorumConflicts + conflicts }

    func refuseFaults() throws(ConfigurationError) {
        if let error = ConfigurationError(faults) { throw error }
    }

    /// The effective line for `path`, e.g. `quorum.device.model`.
    package subscript(_ path: String) -> Entry? { entries[path] }

    /// The line of `path`, or else the file.
    package func place(of path: String) -> ConfigurationPlace { entries[path]?.place ?? file }

    /// The file as a whole.
    package var file: ConfigurationPlace { ConfigurationPlace(file: place.file) }

    /// The quorum section as it was written, by path below `quorum.`, e.g. `device.net.algorithm`.
    package var quorumSection: [String: Entry] {
        let prefix = "quorum."
        let pairs = entries.filter { $0.key.hasPrefix(prefix) }.map {
            (String($0.key.dropFirst(prefix.count)), $0.value)
        }
        return Dictionary(pairs) { first, _ in first }
    }

    /// The votes that the whole cluster expects.
    public var expectedVotes: UInt32 { configuredExpectedVotes ?? votesOfNodes }

    var votesOfNodes: UInt32 { UInt32(clamping: nodes.reduce(UInt64(0)) { $0 + UInt64($1.votes) }) }

    /// UDP port of the first network.
    public var port: UInt16 { networks[0].port }
    /// The multicast address of the first network; nil with udpu.
    public var multicast: IPAddress? { networks[0].group }
    /// Hop limit of multicasts on the first network.
    public var hops: Int { networks[0].hops }

    /// Whether any address needs the resolver.
    package var hasHostNames: Bool { addressEntries.contains { IPAddress($0.value) == nil } }

    /// Whether the ring runs over IPv6, as far as the file shows it.
    package var usesIPv6: Bool { addressOrder == .ipv6 || addressEntries.contains { $0.value.contains(":") } }

    /// The cipher and hash of the ring; nil if packets are neither encrypted nor authenticated.
    package var protection: SecurityScheme? {
        security.scheme(of: generation, over: transport).flatMap { $0.needsKey ? $0 : nil }
    }

    /// Where the daemon looks for its key, if it needs one.
    package var keyPath: String { security.keyPath(of: generation) }
}
