import ClusterServices
import Configuration
import EngineKit
import RelayConfiguration
import Simulation
import TotemNode

/// The simulator's settings from the two corosync.conf files of an upgrade.
struct RingFiles: Sendable {
    /// The settings from one of the two files.
    struct Side: Sendable {
        var timers: TotemTimers
        var configVersion: UInt64
        /// Whether the file names votequorum.
        var countsVotes: Bool
        var expectedVotes: UInt32
        var options: VoteQuorumOptions

        init(_ conf: CorosyncConf) {
            timers = conf.timers
            configVersion = conf.configVersion
            countsVotes = conf.hasVoteQuorum
            expectedVotes = conf.expectedVotes
            options = conf.quorumOptions
        }

        /// The votequorum configuration of a node with `votes`; nil without votequorum.
        func quorum(of votes: UInt32, stored: UInt32) -> VoteQuorumConfiguration? {
            guard countsVotes else { return nil }
            var quorum = VoteQuorumConfiguration(votes: votes, expectedVotes: expectedVotes, options: options)
            quorum.storedExpectedVotes = stored
            return quorum
        }
    }

    var old: Side
    var new: Side
    /// By node.
    var votes: [UInt32]
    /// Addresses and ids of all nodes.
    var networks: RelayedNetworks

    init(old: CorosyncConf, new: CorosyncConf, _ settings: RelaySettings) {
        self.old = Side(old)
        self.new = Side(new)
        votes = settings.nodes.map(\.votes)
        let rings = settings.nodes.first?.addresses.count ?? 1
        // corosync 3 may have links where the old nodes have no network; the relay carries nothing over them.
        networks = RelayedNetworks(
            nodes: settings.nodes.map { ($0.id, $0.addresses) },
            mode: rings > 1 ? old.redundantRing.mode : .none,
            links: settings.knet == nil ? 0 : min(rings, settings.nodes.first?.links.count ?? 1)
        )
    }

    var timeouts: RehearsalTimeouts {
        let timers = [old.timers, new.timers]
        let loss = (timers.map(\.token).max() ?? .zero) + (timers.map(\.consensus).max() ?? .zero)
        // With last_man_standing, the expected votes drop only after the window, which counts as part of the step.
        let window = old.options.lastManStanding ? old.options.lastManStandingWindow : .zero
        return RehearsalTimeouts(
            loss: loss * 2 + .seconds(1),
            recovery: loss * 8 + .seconds(10),
            move: window + .seconds(2),
            // Each message keeps the token rotating for a while, and large clusters have long timeouts.
            pace: max(.milliseconds(100), loss / 30)
        )
    }
}
