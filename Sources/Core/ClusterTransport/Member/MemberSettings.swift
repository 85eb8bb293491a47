import ClusterServices
import CmanNode
import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import Reporting
import TotemNode
import TotemSecurity
import TotemWire
import WireFormat

extension ProcessorConfiguration {
    /// Derives the engine's settings from `configuration`.
    package init(_ configuration: NodeConfiguration, _ totem: NodeConfiguration.Totem) {
        self.init(nodeID: configuration.id, nodes: totem.peers.map(\.id).sorted())
        self.totem.timers = totem.timers
        self.totem.addresses = Dictionary(
            totem.peers.map { ($0.id, $0.addresses) },
            uniquingKeysWith: { first, _ in first }
        )
        self.totem.networkMTU = totem.generation.networkMTU(
            ofPackets: totem.networkMTU,
            family: configuration.local.address.family,
            networks: totem.networks.count,
            envelope: totem.security.map { $0.scheme.largestOverhead } ?? 0
        )
        // MESSAGE_QUEUE_MAX: as many packets as hold four of the largest messages.
        self.totem.queueLimit = min(self.totem.queueLimit, (4 << 20) / self.totem.networkMTU)
        configurationVersion = totem.configVersion == 0 ? nil : totem.configVersion
        usesYKD = totem.usesYKD
        addCman(configuration, totem)
        if totem.hasQuorum, totem.generation >= .corosync1 {
            quorum = VoteQuorumConfiguration(
                votes: configuration.votes,
                expectedVotes: configuration.expectedVotes,
                options: totem.quorumOptions
            )
        } else {
            quorum = nil
        }
    }

    /// The settings of a processor that starts now, with the values that `state` kept from its last run.
    package init(
        starting configuration: NodeConfiguration,
        _ totem: NodeConfiguration.Totem,
        state: StateFile?,
        lastRing: UInt64 = 0
    ) {
        self.init(configuration, totem)
        bootTime = UInt64(max(0, WallClock.now()))
        self.totem.storedRingSequence = state?.all(.ringSequence)[configuration.id] ?? lastRing
        quorum?.storedExpectedVotes = UInt32(clamping: state?.all(.expectedVotes)[configuration.id] ?? 0)
    }

    /// Adds the cman layer if `totem` configures one. Each start is a new incarnation with its own join time.
    private mutating func addCman(_ configuration: NodeConfiguration, _ totem: NodeConfiguration.Totem) {
        guard let cman = totem.cman else { return }
        guard totem.generation > .totem2005 else {
            var settings = FirstCmanConfiguration(
                clusterName: configuration.cluster,
                nodeName: configuration.name,
                nodeID: cman.nodeID,
                votes: configuration.votes,
                expectedVotes: configuration.expectedVotes
            )
            settings.clusterID = cman.clusterID
            settings.twoNode = totem.quorumOptions.twoNode
            settings.configVersion = UInt32(clamping: totem.configVersion)
            firstCman = settings
            return
        }
        var settings = CmanOnTotemConfiguration(
            totem.generation == .openais080 ? .cman2 : .cman3,
            clusterName: configuration.cluster,
            votes: Dictionary(totem.peers.map { ($0.id, $0.votes) }, uniquingKeysWith: { first, _ in first }),
            joinTime: UInt64(time(nil))
        )
        settings.clusterID = cman.clusterID
        settings.expectedVotes = configuration.expectedVotes
        settings.twoNode = totem.quorumOptions.twoNode
        settings.configVersion = UInt32(clamping: totem.configVersion)
        self.cman = settings
    }
}

extension NodeConfiguration.Totem {
    /// The part of a reloaded configuration that the running processor `id` can apply: its ports, groups and security
    /// stay unchanged. Nil if `new` changes the dialect, the number of networks or the processor's address.
    package func reloaded(from new: NodeConfiguration, of id: UInt32, logger: Logger) -> Self? {
        guard case .totem(var ring) = new.side, ring.generation == generation, ring.networks.count == networks.count,
            let own = peers.first(where: { $0.id == id }),
            ring.peers.contains(where: { $0.id == id && $0.addresses == own.addresses })
        else {
            logger.error(
                "\(new.place.file): this node's id, address or dialect has changed, or networks were added: restart it"
            )
            return nil
        }
        if ring.networks != networks || ring.security != security {
            logger.warning(
                """
                \(new.place.file): changes to ports, groups and security take effect only after this process is \
                restarted
                """
            )
        }
        ring.networks = networks
        ring.security = security
        ring.redundantRing = redundantRing
        return ring
    }
}
