import TotemWire

/// How the services of a generation are synchronised on a new ring (docs/protocol/totem-sync.md). openais 0.80 has
/// barriers without the services' numbers, corosync 1 the same and, behind it, a second synchronisation whose members
/// name their services, corosync 2 and 3 the second one alone.
struct SynchronisationPlan: Sendable {
    /// The services that barriers without numbers lead through, in order; nil where there are no such barriers.
    var rounds: [ClusterService]?
    /// The services that this member names, ascending by number; nil if the generation does not name services.
    var named: [ClusterService]?
    /// The Totem group in which services are named.
    var group = ServiceGroup.synchronisation

    /// The plan of a processor with `configuration` among daemons of `generation`.
    init(of generation: TotemGeneration, _ configuration: ProcessorConfiguration) {
        let hasQuorum = configuration.quorum != nil
        switch generation {
        case .totem2005:
            break
        case .openais080:
            rounds = Self.openaisRounds
        case .corosync1 where configuration.compatibility == .whitetank:
            // The second synchronisation covers the services that openais lacked, none of which sends messages
            // (docs/protocol/totem-sync.md#sync-v2).
            rounds = Self.openaisRounds
            named = []
            group = .syncv2
        case .corosync1:
            named = [.clm, .evt, .cpg]
            group = .syncv2
        case .corosync2:
            named = hasQuorum ? [.cmap, .cpg, .votequorum] : [.cmap, .cpg]
        case .corosync3:
            // `quorum` takes part since 3.1.0, but sends nothing (docs/protocol/totem-sync.md#sync-v2).
            named = hasQuorum ? [.cmap, .cpg, .quorum, .votequorum] : [.cmap, .cpg, .quorum]
        }
    }

    /// The services of a stock openais that take part, by number. corosync 1 has stand-ins for those that it lacks
    /// (docs/protocol/totem-sync.md#sync-v1).
    private static let openaisRounds: [ClusterService] = [.clm, .amf, .ckpt, .evt, .cpg]
}
