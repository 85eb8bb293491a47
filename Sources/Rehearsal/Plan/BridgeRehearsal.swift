import ClusterServices
import Configuration
import TotemNode
import UpgradePreparation

extension UpgradeRehearsal {
    /// An upgrade from cman to corosync with the bridge, as `ringbridge run` is told of it.
    public init(bridge settings: BridgeSettings) throws(ConfigurationError) {
        guard settings.nodes.count > 1 else {
            throw ConfigurationError(
                settings.clusterConf.place,
                "has one node, and nobody goes on while it moves",
                remedy: "upgrade it without the bridge"
            )
        }
        let (cman, corosync) = (settings.clusterConf, settings.corosyncConf)
        premises = []
        let votes = settings.nodes.reduce((legacy: UInt64(0), totem: UInt64(0))) {
            ($0.legacy + UInt64($1.legacyVotes), $0.totem + UInt64($1.totemVotes))
        }
        plan = RehearsalPlan(
            kind: .bridge,
            cluster: settings.cluster,
            nodes: settings.nodes.map {
                .init(
                    id: $0.id,
                    name: $0.name,
                    oldAddress: "\($0.legacyAddress)",
                    newAddress: "\($0.totemAddress)",
                    votes: UInt32($0.legacyVotes)
                )
            },
            rules: [
                VoteRules(
                    side: "legacy",
                    expected: UInt64(cman.expectedVotes),
                    all: votes.legacy,
                    isOneEnough: cman.twoNode,
                    deviceVotes: UInt64(cman.quorumDiskVotes)
                ),
                VoteRules(
                    side: "totem",
                    expected: UInt64(corosync.expectedVotes),
                    all: votes.totem,
                    isOneEnough: corosync.quorumOptions.twoNode && settings.nodes.count == 2,
                    counts: corosync.hasVoteQuorum
                ),
            ],
            instructions: { MoveInstructions.fromCman($0.id, legacyAddress: $0.oldAddress, totemAddress: $0.newAddress, settings) }
        )
        let isTwoNode = cman.twoNode || corosync.quorumOptions.twoNode
        words = FileWords(
            token: corosync.timers.token,
            twoNode: isTwoNode ? "\(cman.twoNode ? cman.place : corosync.place): " : nil,
            expectedVotes: "",
            waitsForAll: corosync.quorumOptions.waitForAll ?? corosync.quorumOptions.twoNode,
            options: isTwoNode ? "two_node" : "expected_votes"
        )
        let files = BridgeFiles(settings)
        cluster = { moved, seed in RehearsedBridge(files, moved: moved, seed: seed) }
    }
}
