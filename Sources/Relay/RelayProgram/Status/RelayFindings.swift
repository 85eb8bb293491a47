import Configuration
import EngineKit
import RelayConfiguration
import RingRelay

/// The relay's problems in words for the administrator, each with its cause and remedy.
struct RelayFindings {
    /// The facts that the relay's process knows and its engine does not.
    struct Host {
        var hasDaemon: Bool
        var isWatched: Bool
        var ring: RingWatch.State
        /// Whether the engine's completion is on disk.
        var isRecorded: Bool
        var recordFailure: String?
        var problems: [String]
        /// The guard's limit, if it is shorter than the files specify.
        var shortenedLimit: Interval?
    }

    var problems: [String] = []
    /// Remarks that are not problems.
    var notes: [String] = []
    /// The nodes that would not remember the bypass after a reboot.
    var unrecorded: [String] = []
}

extension RelayFindings {
    /// `isRefusingKeys` is whether datagrams have recently failed authentication.
    init(_ setup: RelaySetup, _ host: Host, _ peers: PeerFindings, _ completion: RelayCompletion, isRefusingKeys: Bool)
    {
        let settings = setup.settings
        func names(_ nodes: [UInt32]) -> String { nodes.map(settings.name).joined(separator: ", ") }
        problems = host.problems
        if host.hasDaemon, !completion.isBypassed,
            let problem = Self.problem(of: host.ring, settings, isRefusingKeys: isRefusingKeys)
        {
            problems.append(problem)
        }
        problems += peers.blocked.map { Self.describe($0, settings) }
        if !peers.otherConfigurations.isEmpty, completion.phase != .committed {
            problems.append(
                """
                the relay of \(names(peers.otherConfigurations)) has a different nodelist: \
                give all upgraded nodes the same two files
                """
            )
        }
        if !peers.holdouts.isEmpty {
            problems.append(
                completion.isBypassed
                    ? """
                    this relay is bypassed, but that of \(names(peers.holdouts)) is not: if any node is still old, \
                    run `ringbridge reopen`
                    """
                    : """
                    the bypass is waiting for \(names(peers.holdouts)): \
                    run `ringbridge status` there to see which port is blocked
                    """
            )
        }
        if let failure = host.recordFailure {
            problems.append("the state of the upgrade would not survive a reboot of this node: \(failure)")
        }
        if !peers.outdatedRelays.isEmpty {
            problems.append(
                """
                the relay of \(names(peers.outdatedRelays)) is too old to take part in the bypass: \
                install this release there, and restart its guard and its relay
                """
            )
        }
        if let limit = host.shortenedLimit, !completion.isBypassed {
            notes.append(
                """
                the timeouts were edited: until corosync is restarted here, the guard uses the shorter ones, \
                and acts after \(limit)
                """
            )
        }
        unrecorded = ((host.isRecorded ? [] : [setup.node.id]) + peers.unrecorded).sorted().map(settings.name)
    }

    private static func problem(of ring: RingWatch.State, _ settings: RelaySettings, isRefusingKeys: Bool) -> String? {
        switch ring {
        case .running: nil
        case .withoutToken:
            "no token reaches this node, so its corosync is alone or hung: "
                + (isRefusingKeys
                    ? "incoming packets fail authentication; copy the cluster's authkey to this node"
                    : "check that the other nodes are up, and that UDP port \(settings.oldNetworks[0].port) is open in both directions")
        case .stalled(_, let waiting):
            """
            the ring is stalled, because a packet does not reach \(settings.name(of: waiting)): \
            if the network drops IP fragments, let them through, or use the netmtu that `ringbridge convert` writes
            """
        }
    }

    private static func describe(_ blocked: BlockedPath, _ settings: RelaySettings) -> String {
        let pair = "from \(settings.name(of: blocked.from)) to \(settings.name(of: blocked.to))"
        switch blocked.path {
        case .oldPort:
            return "UDP port \(settings.oldNetworks[0].port) is blocked \(pair): open it, the old nodes use it too"
        case .relayPort:
            return "UDP port \(settings.relayPort) is blocked \(pair): open it, the relays need it for the bypass"
        case .direct(let link):
            return
                """
                UDP port \(settings.newPorts[link]) is blocked \(pair) on link \(link): open it, \
                corosync 3 needs it after the bypass
                """
        }
    }
}
