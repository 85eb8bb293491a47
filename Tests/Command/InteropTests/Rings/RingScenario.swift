import Compat
import Testing

/// One ring test: the implementation on each node, and the steps in order.
struct RingScenario: Sendable, CustomTestStringConvertible {
    /// What runs on a node.
    enum Kind: Character, Sendable {
        /// A real corosync daemon with a libcpg client.
        case corosync = "c"
        /// `ringbridge node`.
        case ringbridge = "r"
        /// An old node of an upgrade: a real daemon over udp or udpu, unless ``RingScenario/emulatesOldNodes(with:)``.
        case old = "o"
        /// An upgraded node: corosync 3 and a relay.
        case upgraded = "n"
    }

    /// The transport and address family.
    enum Network: String, Sendable, CaseIterable {
        case udp
        case udpu
        case udp6
        case udpu6
        case knet
        case knet6

        /// `totem.transport` of corosync.conf.
        var transport: String { isIPv6 ? String(rawValue.dropLast()) : rawValue }
        /// Whether it is IPv6.
        var isIPv6: Bool { rawValue.hasSuffix("6") }
        /// Whether packets go through links of knet, which corosync 3 alone has.
        var isKnet: Bool { transport == "knet" }
    }

    /// Features beyond unencrypted packets over one network. corosync 3 has them only with knet, where two networks are
    /// two links.
    enum Extra: String, Sendable {
        case none
        case sober
        case nss
        case aes256 = "aes256/sha1"
        case aes128 = "aes128/sha256"
        case knetAES256 = "aes256/sha256"
        /// cman above openais or corosync 1.
        case cman
        /// Two networks, used alternately.
        case passive
        /// Two networks that both carry every packet.
        case active
        /// The daemons compress what they send over knet.
        case zlib, zstd
        /// Two knet links, used alternately, unlike knet's passive mode.
        case roundRobin = "rr"

        /// Whether there are two networks.
        var isRedundant: Bool { [.passive, .active, .roundRobin].contains(self) }

        /// The features that these daemons support.
        static func all(of installation: DaemonInstallation) -> [Extra] {
            let cman: [Extra] = installation.hasCman ? [.cman] : []
            return switch installation.dialect {
            case .openais080: [.none, .sober, .passive, .active] + cman
            case .corosync1: [.none, .sober, .nss, .passive, .active] + cman
            case .corosync2: [.none, .aes256, .aes128, .passive, .active]
            case .corosync3: [.none, .knetAES256, .zlib, .zstd, .passive, .active, .roundRobin]
            }
        }

        /// Whether daemons of `dialect` have it over `network`.
        func isPossible(over network: Network, of dialect: DaemonInstallation.Dialect) -> Bool {
            switch self {
            case .none: true
            case .cman: network == .udp
            case .knetAES256, .zlib, .zstd, .roundRobin: network == .knet
            case .passive, .active: dialect == .corosync3 ? network == .knet : !network.isIPv6
            case .sober, .nss, .aes256, .aes128: !network.isIPv6
            }
        }

        /// Its settings in the `totem` section.
        func settings(of dialect: DaemonInstallation.Dialect, keyFile: String) -> [String] {
            let key = "keyfile: \(keyFile)"
            switch self {
            case .sober: return ["secauth: on", key]
            case .nss: return ["secauth: on", "crypto_accept: new", "crypto_type: nss", key]
            case .aes256, .aes128, .knetAES256:
                let words = rawValue.split(separator: "/")
                return ["crypto_cipher: \(words[0])", "crypto_hash: \(words[1])", key]
            case .zlib, .zstd: return ["knet_compression_model: \(rawValue)"]
            // cluster.conf has all the settings.
            case .cman: return []
            case .none, .passive, .active, .roundRobin:
                let plain = dialect < .corosync2 ? ["secauth: off"] : ["crypto_cipher: none", "crypto_hash: none"]
                return plain + (isRedundant ? ["\(dialect == .corosync3 ? "link_mode" : "rrp_mode"): \(rawValue)"] : [])
            }
        }
    }

    /// One event in the ring. All nodes send during it. Afterwards the memberships are compared, all nodes send again,
    /// and all must receive every message in the same order.
    enum Step: Sendable, Hashable {
        /// A node starts, for the first time or again.
        case start(Int)
        /// A stopped node starts with another implementation.
        case change(Int, to: Kind)
        /// The relay of an upgraded node dies, and is restarted immediately.
        case replaceRelay(Int)
        /// The relay of an upgraded node is dead or stalled for less than half the token timeout.
        case delayRelay(Int, isKilled: Bool)
        /// The routing rules that redirect an upgraded node's packets to its relay are removed.
        case loseRules(Int)
        /// The relay of a node hangs, and the guard's stand-in takes its place.
        case hangRelay(Int)
        /// The relay of an upgraded node dies permanently.
        case loseRelay(Int)
        /// A node leaves cleanly.
        case leave(Int)
        /// A node dies.
        case kill(Int)
        /// A node is paused for this many seconds.
        case freeze(Int, Double)
        /// The network is partitioned.
        case part([[Int]])
        /// The partition heals.
        case heal
        /// One of two networks fails for all nodes.
        case fail(network: Int)
        /// The failed network recovers.
        case restoreLink
        /// This percentage of all datagrams is lost until every node has received a hundred messages from each. If the
        /// loss is more than a ring must withstand, it lasts a few seconds instead.
        case lose(Int)
        /// Every node sends a burst of this many messages of this size.
        case burst(Int, bytes: Int)
        /// An administrator sets the expected votes on this node.
        case expect(Int, by: Int)
        /// Only checks that these nodes report this quorum state.
        case quorum(RingQuorum, of: [Int])

        /// A step of a case of `ringbridge compat`. A long pause lasts `longPause` seconds.
        init(_ step: ClusterStep, longPause: Double = 6) {
            switch step {
            case .start(let node): self = .start(node)
            case .leave(let node): self = .leave(node)
            case .kill(let node): self = .kill(node)
            case .pause(let node, let isLong): self = .freeze(node, isLong ? longPause : 0.7)
            case .part(let parts): self = .part(parts)
            case .heal: self = .heal
            case .fail(let network): self = .fail(network: network)
            case .restoreLink: self = .restoreLink
            case .lose(let percent): self = .lose(percent)
            case .burst(let count, let bytes): self = .burst(count, bytes: bytes)
            case .expect(let votes, let node): self = .expect(votes, by: node)
            case .quorum(let quorum, let nodes): self = .quorum(quorum, of: nodes)
            case .install, .restartQuickly, .joinStale, .reload, .request, .changeKey, .sendInParts, .setLoss,
                .killDuringLoss, .killMidMessage, .killDuringSync, .replayJoins, .sendEverySize, .pacemaker, .overlap,
                .wait, .freeze, .thaw, .idle, .overflowRetransmitList:
                preconditionFailure("only `ringbridge compat` can \(step)")
            }
        }

        /// Whether connected nodes may temporarily form separate rings.
        var mayBreakTheRing: Bool {
            switch self {
            case .freeze: true
            case .lose(let percent): percent > 5
            case .start, .change, .replaceRelay, .delayRelay, .loseRules, .hangRelay, .loseRelay, .leave, .kill, .part,
                .heal,
                .fail, .restoreLink,
                .burst,
                .expect,
                .quorum:
                false
            }
        }
    }

    /// Name of the list of steps.
    var name: String
    /// What runs on nodes 1, 2, 3, ...
    var kinds: [Kind]
    var network: Network
    var extra: Extra
    /// The quorum rule, if it is not a simple majority.
    var rule: QuorumRule?
    /// Whether the node with the lowest id has the highest address, so that old and upgraded nodes elect different
    /// representatives.
    var reversesAddresses = false
    /// The transport and features of the nodes before the upgrade.
    private var old: (network: Network, extra: Extra) = (.udpu, .none)
    /// Whether the old nodes must send the packets of corosync 2, although corosync 3 could run with their
    /// configuration.
    private var insistsOnCorosync2 = false
    /// The steps, which begin once all nodes have formed a ring, except those that a `start` step starts first.
    var steps: [Step]

    init(_ procedure: RingProcedure, _ kinds: String, _ network: Network, _ extra: Extra = .none) {
        name = procedure.rawValue
        self.kinds = kinds.compactMap(Kind.init)
        self.network = network
        self.extra = extra
        // A knet link goes down after two consecutive lost pings. At 5 % loss that happens every few seconds, even
        // among daemons.
        steps = procedure.steps(nodes: kinds.count).map { network.isKnet && $0 == .lose(5) ? .lose(1) : $0 }
    }

    init(_ rule: QuorumRule, _ kinds: String, _ network: Network) {
        name = rule.rawValue
        self.kinds = kinds.compactMap(Kind.init)
        self.network = network
        extra = .none
        self.rule = rule
        steps = rule.steps.map { Step($0) }
    }

    /// Old nodes over `old` that become nodes of corosync 3 over `network`. Where that is encrypted, old nodes with one
    /// network are, too.
    init(
        _ upgrade: UpgradeProcedure,
        _ kinds: String,
        from old: Network = .udpu,
        _ oldExtra: Extra = .none,
        to network: Network,
        _ extra: Extra = .none
    ) {
        name = upgrade.rawValue
        self.old = (old, extra == .knetAES256 && oldExtra == .none ? .aes256 : oldExtra)
        self.kinds = kinds.compactMap(Kind.init)
        self.network = network
        self.extra = extra
        reversesAddresses = upgrade == .againstAddresses
        steps = upgrade.steps(nodes: kinds.count)
    }

    /// The scenario of the old nodes before the upgrade.
    var beforeUpgrade: RingScenario {
        var old = self
        (old.network, old.extra) = self.old
        return old
    }

    /// Whether corosync 3 can play the old nodes. Over udp and udpu it has neither encryption nor redundant rings, and
    /// it elects the representative by node ID where corosync 2 does so by address.
    private var allowsCorosync3: Bool { old.extra == .none && !reversesAddresses && !insistsOnCorosync2 }

    /// The same upgrade with old nodes that send the packets of corosync 2, which relays have to translate.
    var fromCorosync2: RingScenario {
        var scenario = self
        scenario.insistsOnCorosync2 = true
        return scenario
    }

    /// Whether `ringbridge node` plays corosync 2 on the old nodes, because the real daemons of `installation` cannot.
    func emulatesOldNodes(with installation: DaemonInstallation) -> Bool {
        isUpgrade && installation.dialect != .corosync2 && !(installation.dialect == .corosync3 && allowsCorosync3)
    }

    /// `token` of corosync.conf, in milliseconds. If steps take a fraction of it, it is long enough for a busy machine
    /// to meet that.
    var token: Int { name == UpgradeProcedure.slowRelay.rawValue ? 6000 : 1000 }

    /// Whether relays connect old and upgraded nodes.
    var isUpgrade: Bool { kinds.contains { $0 == .old || $0 == .upgraded } }

    var testDescription: String {
        let emulation = emulatesOldNodes(with: DaemonInstallation.ofRings ?? .system) ? "emulated " : ""
        let before =
            isUpgrade ? "\(emulation)\(old.network)\(old.extra == .none ? "" : " \(old.extra.rawValue)") to " : ""
        return
            "\(name) \(String(kinds.map(\.rawValue))) \(before)\(network)\(extra == .none ? "" : " \(extra.rawValue)")"
    }

    /// Whether a node may rejoin in the middle of one of its fragmented messages.
    var mayLoseBeginnings: Bool { steps.contains { $0.mayBreakTheRing || $0 == .heal } }

    /// The nodes that run from the beginning: all except those whose first step is a start.
    var initialNodes: [Int] {
        var touched: Set<Int> = []
        var late: Set<Int> = []
        for step in steps {
            switch step {
            case .start(let node):
                if touched.insert(node).inserted { late.insert(node) }
            case .change(let node, _), .replaceRelay(let node), .delayRelay(let node, _), .loseRules(let node),
                .hangRelay(let node), .loseRelay(let node),
                .leave(let node),
                .kill(let node),
                .freeze(let node, _):
                touched.insert(node)
            case .part, .heal, .fail, .restoreLink, .lose, .burst, .expect, .quorum: break
            }
        }
        return (1...kinds.count).filter { !late.contains($0) }
    }
}

/// The cases of `ringbridge compat` that every generation of daemons can run, and heavier ones, for rings of any size.
enum RingProcedure: String, Sendable, CaseIterable {
    case form
    case joinAndLeave = "join and leave"
    case kill
    case freeze
    case partition
    case loss
    case heavyLoss = "heavy loss"
    case burst
    case networkFailure = "network failure"
    case networkFailures = "failures of both networks"
    case everything

    /// Whether a ring has the networks for this procedure. openais does not re-enable networks automatically.
    func isPossible(with extra: RingScenario.Extra, of dialect: DaemonInstallation.Dialect) -> Bool {
        switch self {
        case .networkFailure: extra.isRedundant
        case .networkFailures: extra.isRedundant && dialect > .openais080
        // RHEL 5's cman expels nodes that return with their old state.
        case .freeze, .partition, .heavyLoss, .everything: extra != .cman || dialect > .openais080
        default: true
        }
    }

    /// The steps for nodes 1 to `nodes`.
    func steps(nodes: Int) -> [RingScenario.Step] {
        let all = Array(1...nodes)
        let (first, last) = (1, nodes)
        // Until the others have a ring of their own.
        let long: Double = nodes > 4 ? 8 : 6
        func steps(of scenario: CompatCase) -> [RingScenario.Step] {
            scenario.steps(nodes: nodes).map { .init($0, longPause: long) }
        }
        switch self {
        case .form: return steps(of: .form)
        case .joinAndLeave: return steps(of: .leave)
        case .kill: return steps(of: .kill)
        case .freeze: return steps(of: .pause)
        case .partition: return steps(of: .partition)
        case .loss: return steps(of: .loss)
        case .heavyLoss: return [.lose(10), .lose(20)]
        case .burst: return [.burst(1000, bytes: 100), .burst(60, bytes: 60_000), .burst(20, bytes: 100_000)]
        case .networkFailure: return [.fail(network: 1), .restoreLink]
        case .networkFailures: return [.fail(network: 0), .restoreLink, .fail(network: 1), .restoreLink]
        case .everything:
            return [
                .start(last), .burst(20, bytes: 100_000), .lose(5), .kill(first), .start(first), .leave(last),
                .start(last),
                .part([[first], Array(all[1...])]), .heal, .freeze(last, long),
            ]
        }
    }
}

extension RingScenario {
    /// Every step, with real daemons and ours, with ours as the lowest id and as another, over
    /// every transport.
    static let usual: [RingScenario] = [
        //           procedure      nodes    network
        RingScenario(.everything, "rcc", .udpu),
        RingScenario(.everything, "ccr", .udp),
        RingScenario(.joinAndLeave, "rc", .udp),
        RingScenario(.joinAndLeave, "cr", .udpu6),
        RingScenario(.kill, "crrcc", .udpu),
        RingScenario(.kill, "rcr", .udp6),
        RingScenario(.freeze, "rcc", .udp),
        RingScenario(.freeze, "ccr", .udpu),
        RingScenario(.partition, "rccrc", .udp),
        RingScenario(.partition, "cr", .udpu),
        RingScenario(.loss, "rcc", .udpu6),
        RingScenario(.heavyLoss, "crc", .udpu),
        RingScenario(.heavyLoss, "rcr", .udp),
        RingScenario(.burst, "rccrr", .udpu),
        RingScenario(.burst, "crc", .udp6),
        RingScenario(.upgrade, "ooo", to: .udpu),
        RingScenario(.upgradeFromFirst, "oooo", to: .knet, .knetAES256),
        RingScenario(.slowRelay, "ooo", to: .knet),
        RingScenario(.againstAddresses, "ooo", to: .udpu),
        RingScenario(.upgrade, "ooo", from: .udp, to: .knet),
        RingScenario(.networkFailures, "oooo", from: .udpu, .passive, to: .knet, .passive),
        RingScenario(.upgradeFromFirst, "ooo", from: .udpu, .active, to: .udpu),
        RingScenario(.half, "nnoooonn", to: .knet),
        RingScenario(.relays, "ooo", from: .udp, to: .knet).fromCorosync2,
        RingScenario(.upgrade, "ooo", from: .udpu6, to: .knet6).fromCorosync2,
        RingScenario(.half, "oooonnnn", to: .knet).fromCorosync2,
        RingScenario(.form, "rcc", .knet, .zstd),
        RingScenario(.burst, "rcc", .knet, .knetAES256),
        RingScenario(.networkFailure, "ccr", .knet, .active),
    ]

    /// Every procedure over every transport with two to five nodes: one or several of ours first, last and in the
    /// middle, and each implementation alone as a control. Also the extra features that these daemons support.
    static func whole(of installation: DaemonInstallation) -> [RingScenario] {
        let dialect = installation.dialect
        let networks = Network.allCases.filter {
            (dialect > .openais080 || $0 == .udp) && (dialect == .corosync3 || !$0.isKnet)
        }
        let rings = Extra.all(of: installation).flatMap { extra in
            RingProcedure.allCases.filter { $0.isPossible(with: extra, of: dialect) }.flatMap { procedure in
                networks.filter { extra.isPossible(over: $0, of: dialect) }.flatMap { network in
                    ["rc", "cr", "rcc", "ccr", "crr", "rrcc", "crcrc", "rccrr", "ccc", "rrr"].map {
                        RingScenario(procedure, $0, network, extra)
                    }
                }
            }
        }
        // Votes do not depend on the network.
        let rules = dialect < .corosync2 ? [] : QuorumRule.allCases
        typealias Way = (network: Network, extra: Extra)
        let beginnings: [Way] = [
            (.udpu, .none), (.udp, .none), (.udpu, .passive), (.udpu, .active), (.udp, .passive), (.udp, .active),
        ]
        let ends: [Way] = [(.udpu, .none), (.knet, .none), (.knet, .knetAES256)]
        let ways =
            beginnings.flatMap { old in ends.map { (old: old, new: $0) } } + [
                ((.udpu, .passive), (.knet, .passive)), ((.udp, .active), (.knet, .active)),
                ((.udpu6, .none), (.udpu6, .none)),
                ((.udpu6, .none), (.knet6, .none)),
            ]
        let upgrades =
            dialect < .corosync2
            ? []
            : ways.flatMap { old, new in
                UpgradeProcedure.allCases.filter { $0 != .networkFailures || old.extra.isRedundant }.flatMap {
                    procedure in
                    (procedure == .half ? ["oooonnnn"] : ["ooo", "oooo", "ooooo"]).map {
                        RingScenario(procedure, $0, from: old.network, old.extra, to: new.network, new.extra)
                    }
                }
            }
        let emulated = upgrades.filter { dialect == .corosync3 && $0.allowsCorosync3 }.map(\.fromCorosync2)
        return rings + upgrades + emulated + rules.flatMap { rule in rule.rings.map { RingScenario(rule, $0, .udpu) } }
    }
}
