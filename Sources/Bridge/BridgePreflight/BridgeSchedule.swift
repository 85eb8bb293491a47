import BridgeConfiguration
import ClusterServices
import Configuration
import Reporting
import UpgradeModel

extension UpgradeSchedule {
    /// The upgrade from cman with the bridge.
    package init(bridge settings: BridgeSettings) {
        let cman = settings.clusterConf
        let corosync = settings.corosyncConf
        let legacy = QuorumRules(
            votes: Dictionary(uniqueKeysWithValues: settings.nodes.map { ($0.id, UInt32($0.legacyVotes)) }),
            expected: cman.expectedVotes,
            twoNode: cman.twoNode,
            diskVotes: cman.quorumDiskVotes
        )
        // The bridge refuses the options that would make the ring count differently.
        let totem = QuorumRules(
            votes: Dictionary(uniqueKeysWithValues: settings.nodes.map { ($0.id, UInt32($0.totemVotes)) }),
            expected: corosync.expectedVotes,
            twoNode: corosync.quorumOptions.twoNode
        )
        self.init(
            kind: .bridge,
            cluster: settings.cluster,
            nodes: settings.nodes.map {
                Node(id: $0.id, name: $0.name, oldAddress: "\($0.legacyAddress)", newAddress: "\($0.totemAddress)")
            },
            sides: [Side("legacy", legacy) { _ in cman.place }]
                + (corosync.hasVoteQuorum ? [Side("totem", totem) { _ in corosync.place }] : [])
        )
    }
}
