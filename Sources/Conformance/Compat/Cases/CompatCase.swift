/// A scenario that two builds must get through together. The names are stable: files of known results refer to them.
package enum CompatCase: String, Sendable, CaseIterable {
    case form
    case rollForward = "roll-forward"
    case rollBack = "roll-back"
    case leave
    case quickRestart = "quick-restart"
    case staleConfig = "stale-config"
    case reload
    case kill
    case pause
    case partition
    case loss
    case largeMessages = "large-messages"
    case linkFailure = "link-failure"
    case twoNode = "two-node"
    case waitForAll = "wait-for-all"
    case lastManStanding = "last-man-standing"
    case allowDownscale = "allow-downscale"
    case autoTieBreaker = "auto-tie-breaker"
    case cfgKill = "cfg-kill"
    case cfgShutdown = "cfg-shutdown"
    case keyChange = "key-change"
    case votes
    case cancelWait = "cancel-wait"
    case quorumDevice = "quorum-device"
    case groupLeave = "group-leave"
    case partialMessages = "partial-messages"
    case bursts
    case lossAndKill = "loss-and-kill"
    case lossAndJoin = "loss-and-join"
    case twoNodeStale = "two-node-stale"
    case twoNodeFaults = "two-node-faults"
    case messageSizes = "message-sizes"
    case killMidMessage = "kill-mid-message"
    case killInSync = "kill-in-sync"
    case restartOrder = "restart-order"
    case lateJoins = "late-joins"
    case idle
    case retransmitBurst = "retransmit-burst"
    case staleClient = "stale-client"
    case groupRejoin = "group-rejoin"
    /// Its nodes, options and steps are a `DrawnCase`.
    case seeded
    case pacemakerJoin = "pacemaker-join"
    case pacemakerChanges = "pacemaker-changes"
    case pacemakerFencing = "pacemaker-fencing"

    /// The `netmtu` of `message-sizes`. Every size up to knet's default of 64 kB would add up to 2 GB.
    static let smallPacket = 1500

    var usesPacemaker: Bool { [.pacemakerJoin, .pacemakerChanges, .pacemakerFencing].contains(self) }

    /// `stale-client` and `group-rejoin` show defects that corosync's releases have on their own, so they would fail
    /// any pair (docs/protocol/daemon-defects.md).
    var runsOnlyIfNamed: Bool { [.staleClient, .groupRejoin, .seeded].contains(self) }

    /// The cases of `--quick`. Together they send nearly every kind of message, and have each kind of fault.
    static let quickSet: Set<CompatCase> = [
        .form, .rollForward, .reload, .kill, .partition, .linkFailure, .waitForAll, .cfgKill, .votes, .quorumDevice,
        .groupLeave, .partialMessages, .bursts, .lossAndKill, .twoNodeStale, .idle, .retransmitBurst, .keyChange,
    ]

    /// Whether the case needs many packets, and so sets `netmtu`.
    var needsSmallPackets: Bool { self == .messageSizes || self == .retransmitBurst }

    /// What the case uses that not every build has.
    var feature: BuildFeature? {
        switch self {
        case .keyChange: .keyChange
        case .cancelWait: .cancelWait
        case .quorumDevice: .quorumDevice
        case .partialMessages: .partialMessages
        default: nil
        }
    }

    /// The votequorum option that the case exercises.
    package var rule: QuorumRule? {
        switch self {
        case .twoNode: .twoNode
        case .waitForAll, .cancelWait: .waitForAll
        case .lastManStanding: .lastManStanding
        case .allowDownscale: .allowDownscale
        case .autoTieBreaker: .tieBreaker
        default: nil
        }
    }

    package var nodes: Int {
        switch self {
        // In a ring of three, a stale node completes the synchronisation before it exits.
        case .staleConfig, .staleClient: 5
        case .twoNodeStale, .twoNodeFaults, .messageSizes, .lateJoins: 2
        default: rule?.nodes ?? 3
        }
    }

    /// Whether corosync.conf needs a `config_version`.
    package var usesConfigVersion: Bool {
        [.staleConfig, .staleClient, .twoNodeStale, .reload, .keyChange, .seeded].contains(self)
    }

    /// What happens, and the ids in docs/protocol/requirements.md that this tests.
    package var purpose: (summary: String, requirements: [String]) {
        switch self {
        case .form: ("all nodes start at once", ["SRP-3-1", "SRP-4-1", "SRP-5.5-1", "SVC-7.1-3"])
        case .rollForward: ("every node is upgraded in turn", ["SRP-2-2", "SRP-7-2", "SVC-7.2-5"])
        case .rollBack: ("all nodes but one are upgraded, then rolled back", ["SRP-2-2", "SRP-7-2", "SVC-7.2-5"])
        case .leave: ("the first node, then the last, stops and returns", ["SRP-8-1", "SVC-7.2-4"])
        case .quickRestart: ("a killed node returns within the token timeout", ["SRP-2-2", "SRP-6-1"])
        case .staleConfig:
            ("a node with an old config_version joins and exits", ["SVC-7.5-1", "SVC-7.2-4", "SVC-7.2-5"])
        case .reload: ("config_version is raised and reloaded", ["SVC-7.5-1"])
        case .kill: ("the first node, then the last, is killed and returns", ["SRP-8-2", "SRP-3-2", "SRP-6-2"])
        case .pause: ("the first node, then the last, gets SIGSTOP", ["SRP-3-2", "SRP-7-2", "SVC-7.2-4"])
        case .partition: ("two different partitions, each healed", ["SRP-7-1", "SRP-7-2", "SRP-6-2"])
        case .loss: ("every node sends during packet loss", ["SRP-5.3-1", "SRP-5.5-1"])
        case .largeMessages: ("messages of 60 and 300 kB", ["TOTEM-1.3-1", "TOTEM-5.3-2", "TOTEM-6.1-2"])
        case .linkFailure: ("each link in turn fails and recovers", ["TOTEM-6.2-1", "TOTEM-6.3-1"])
        case .twoNode: ("two_node: one node keeps quorum, but cannot gain it", ["SVC-7.3-1", "SVC-7.3-2"])
        case .waitForAll: ("wait_for_all: no quorum until every node was seen", ["SVC-7.3-1", "SVC-7.3-2"])
        case .lastManStanding: ("last_man_standing: expected votes follow failures", ["SVC-7.3-1", "SVC-7.3-2"])
        case .allowDownscale: ("allow_downscale: expected votes follow clean stops", ["SVC-7.3-1", "SVC-7.3-3"])
        case .autoTieBreaker: ("auto_tie_breaker: the lowest id wins an even split", ["SVC-7.3-1", "SVC-7.3-2"])
        case .cfgKill: ("each build kills the other with corosync-cfgtool -k", ["SVC-7.4-1"])
        case .cfgShutdown: ("each build shuts down with corosync-cfgtool -H", ["SRP-8-1", "SVC-7.0-2"])
        case .keyChange: ("a new authkey is reloaded, and a node restarts with it", ["SVC-7.0-2"])
        case .votes: ("corosync-quorumtool sets votes and expected votes", ["SVC-7.3-1"])
        case .cancelWait: ("wait_for_all is cancelled while a node is missing", ["SVC-7.3-2"])
        case .quorumDevice: ("a quorum device registers, votes, is renamed and leaves", ["SVC-7.3-1"])
        case .groupLeave: ("CPG clients exit and return", ["SVC-7.2-1", "SVC-7.2-2"])
        case .partialMessages: ("CPG messages are sent in parts", ["SVC-7.2-6"])
        case .bursts: ("1,000 small messages at once, then one of 1 MB", ["TOTEM-5.3-1", "TOTEM-5.3-2"])
        case .lossAndKill: ("a node dies while another loses large packets", ["SRP-6-1", "SRP-6-2"])
        case .lossAndJoin: ("nodes stop and return during packet loss", ["SRP-5.3-1", "SRP-6-2"])
        case .twoNodeStale: ("a node with an old config_version meets a lone node", ["SVC-7.5-1"])
        case .twoNodeFaults: ("a pause, a quick restart and a partition of two nodes", ["SRP-6-2", "SRP-7-2"])
        case .messageSizes: ("messages of every size up to a full packet", ["TOTEM-5.3-1", "TOTEM-5.3-2"])
        case .killMidMessage: ("the ring changes between the fragments of a message", ["TOTEM-5.3-2", "SRP-6-2"])
        case .killInSync: ("a second failure interrupts the synchronisation", ["SVC-7.1-3", "SVC-7.2-5"])
        case .restartOrder: ("a restarted node becomes the representative", ["SRP-2-1", "SRP-3-3"])
        case .lateJoins: ("joins of earlier rings arrive again", ["SRP-2-2", "SRP-3-1"])
        case .idle: ("no client sends, and the token timeout is not shortened", ["SRP-5.1-2"])
        case .retransmitBurst: ("a burst of loss fills the token's retransmit list", ["SRP-5.3-1"])
        case .staleClient: ("stale-config with a CPG client; runs only if named", ["SVC-7.2-4", "SVC-7.2-5"])
        case .groupRejoin: ("cpg_leave, then cpg_join on that handle; runs only if named", ["SVC-7.2-1", "SVC-7.2-2"])
        case .seeded: ("options, client calls and overlapping faults from --seeds", ["SRP-6-2", "SVC-7.2-4"])
        case .pacemakerJoin: ("each build joins under a DC of the other", ["SVC-7.2-3"])
        case .pacemakerChanges: ("CIB changes, attributes, moves and the DC's shutdown", ["SVC-7.2-3"])
        case .pacemakerFencing: ("each build fences the other", ["SVC-7.2-3"])
        }
    }

    /// The build that a node begins with. Node 1 is the representative; in a rolling upgrade it changes first or last.
    package func initialRole(of node: Int, representative: BuildRole) -> BuildRole {
        if self == .rollForward || self == .rollBack { return .old }
        // The second representative inherits the order of the members from the first, so both run the same build.
        if self == .restartOrder { return node < nodes ? representative : representative.other }
        return node % 2 == 1 ? representative : representative.other
    }

    /// The steps that follow the first ring, for the nodes 1 to `nodes`. A quorum rule has a fixed number of nodes.
    ///
    /// Nodes 1 and 2 run different builds. `leaders` are those of the two that have the case's feature, or that can
    /// be the DC of both.
    package func steps(nodes: Int, representative: BuildRole = .old, leaders: [Int] = [1, 2], links: Int = 2)
        -> [ClusterStep]
    {
        let all = Array(1...nodes)
        let first = 1
        let last = nodes
        let leader = leaders.first ?? first
        let order = representative == .new ? all : all.reversed()
        func install(_ role: BuildRole, on nodes: [Int]) -> [ClusterStep] {
            nodes.flatMap { [.leave($0), .install($0, role)] }
        }
        switch self {
        case .form, .seeded: return []
        case .rollForward: return install(.new, on: order)
        case .rollBack: return install(.new, on: order.dropLast()) + install(.old, on: order.dropLast().reversed())
        case .leave: return [.leave(first), .start(first), .leave(last), .start(last)]
        case .quickRestart: return [.restartQuickly(first), .restartQuickly(last)]
        // Where in the synchronisation the node exits is a race, so it gets several attempts.
        case .staleConfig: return Self.staleSteps(on: first, attempts: 2, withClient: false)
        case .staleClient: return Self.staleSteps(on: first, attempts: 8, withClient: true)
        case .reload: return [.reload, .leave(last), .start(last)]
        case .kill: return [.kill(first), .start(first), .kill(last), .start(last)]
        case .pause: return [first, last].flatMap { [.pause($0, isLong: false), .pause($0, isLong: true)] }
        case .partition:
            let middle = (nodes + 1) / 2
            return [
                .part([Array(all[..<middle]), Array(all[middle...])]), .heal,
                .part([all.filter { $0 % 2 == 1 }, all.filter { $0 % 2 == 0 }]), .heal,
            ]
        case .loss: return [.lose(1), .lose(5)]
        case .largeMessages: return [.burst(3, bytes: 60_000), .burst(1, bytes: 300_000)]
        // The settings and the build decide which link carries the traffic.
        case .linkFailure: return (0..<links).flatMap { [.fail(network: $0), .restoreLink] }
        case .twoNode, .waitForAll, .lastManStanding, .allowDownscale, .autoTieBreaker: return rule?.steps ?? []
        // Nodes 1 and 2 run different builds, so each build both sends and receives these requests.
        case .cfgKill: return [.request(.kill(2), on: 1), .start(2), .request(.kill(1), on: 2)]
        case .cfgShutdown: return [.request(.shutDown, on: 2), .start(2), .request(.shutDown, on: 1)]
        case .groupLeave: return [1, 2].flatMap { [.request(.leaveGroup, on: $0), .request(.joinGroup, on: $0)] }
        case .groupRejoin: return [1, 2].flatMap { [.request(.callLeave, on: $0), .request(.callJoin, on: $0)] }
        case .votes:
            return [
                .request(.setVotes(3), on: 2), .request(.setVotes(2), on: 1), .quorum(4, of: 6, true, all),
                .expect(9, by: 1), .quorum(5, of: 9, true, all), .expect(7, by: 2), .quorum(4, of: 7, true, all),
            ]
        case .quorumDevice: return zip(leaders, ["first", "second"]).flatMap(Self.deviceSteps)
        case .cancelWait:
            return [
                .quorum(2, of: 3, false, [1, 2]), .request(.cancelWaitForAll, on: leader),
                .quorum(2, of: 3, true, [1, 2]), .start(3),
            ]
        // The restarted node knows only the new key, so it can join only if all other nodes use that key.
        case .keyChange: return [.changeKey, .leave(last), .start(last)]
        case .partialMessages: return [.sendInParts]
        case .bursts: return [.burst(1000, bytes: 300), .burst(1, bytes: 1_000_000)]
        case .lossAndKill:
            return [.killDuringLoss(last, lagging: 2), .start(last), .killDuringLoss(first, lagging: last)]
        case .lossAndJoin: return [.setLoss(1), .leave(2), .start(2), .leave(first), .start(first)]
        // A node compares versions only in its first ring with others, so node 1 begins alone.
        case .twoNodeStale: return [.joinStale(last, withClient: false), .start(last)]
        case .twoNodeFaults: return [.pause(first, isLong: true), .restartQuickly(first), .part([[1], [2]]), .heal]
        case .messageSizes: return [.sendEverySize(upTo: Self.smallPacket)]
        case .killMidMessage: return [.killMidMessage(last)]
        case .killInSync: return [.killDuringSync(last, restarting: 2)]
        case .restartOrder: return [.leave(2), .start(2), .leave(first)]
        // Without the restart, knet would discard the joins as duplicates.
        case .lateJoins: return [.leave(last), .start(last), .replayJoins(of: first)]
        case .idle: return [.idle]
        case .retransmitBurst: return [1, 2].map { .overflowRetransmitList(of: $0) }
        case .pacemakerJoin: return PacemakerScript(firstDC: leader).joins
        case .pacemakerChanges: return PacemakerScript(firstDC: leader).changes
        case .pacemakerFencing: return PacemakerScript(firstDC: leader).fencing
        }
    }

    private static func staleSteps(on node: Int, attempts: Int, withClient: Bool) -> [ClusterStep] {
        let joins = [ClusterStep](repeating: .joinStale(node, withClient: withClient), count: attempts)
        return [.leave(node)] + joins + [.start(node)]
    }

    private static func deviceSteps(on node: Int, name: String) -> [ClusterStep] {
        let newName = "renamed-" + name
        let requests: [NodeRequest] = [
            .device(.register, name: name), .device(.castVote, name: name),
            .device(.rename(to: newName), name: name), .device(.unregister, name: newName),
        ]
        return requests.map { .request($0, on: node) }
    }

    /// The profiles that the case can run with.
    package var profiles: [CompatProfile] {
        switch self {
        case .linkFailure: [.twoLinks]
        case .keyChange: [.hashed, .encrypted, .twoLinks]
        default: CompatProfile.allCases
        }
    }

    /// Whether it can run with a user's own settings.
    func runs(with settings: UserSettings) -> Bool {
        switch self {
        case .linkFailure: settings.links > 1
        case .keyChange: settings.hasKey
        default: true
        }
    }

    /// The profiles of the default set. Encryption is the one setting that every corosync accepts.
    package var defaultProfiles: [CompatProfile] {
        [.form, .largeMessages, .linkFailure].contains(self) ? profiles : [.encrypted]
    }
}

/// A kind of corosync.conf.
package enum CompatProfile: String, Sendable, CaseIterable {
    /// Sets no transport, timer or cipher, so that a changed default shows.
    case defaults
    case plain
    /// A hash without a cipher.
    case hashed
    case encrypted
    /// Encrypted, on two links.
    case twoLinks = "two-links"
    /// The settings of `--config`.
    case config

    /// Those that need no file.
    package static let allCases: [CompatProfile] = [.defaults, .plain, .hashed, .encrypted, .twoLinks]
}
