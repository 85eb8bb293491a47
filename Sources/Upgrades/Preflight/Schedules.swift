import ClusterServices
import Configuration
import PacemakerPreflight
import Reporting
import UpgradeModel

extension PreflightInput {
    /// The order of the nodes, and the quorum at each step.
    package var schedule: UpgradeSchedule {
        let votes = Dictionary(nodes.map { ($0.id, $0.votes) }) { first, _ in first }
        let sides = [("old nodes", old), ("upgraded nodes", new)].compactMap { name, file -> UpgradeSchedule.Side? in
            guard file["quorum.provider"] != nil else { return nil }
            let section = file.quorumSection.mapValues(\.value)
            return UpgradeSchedule.Side(name, QuorumRules(votes: votes, section: section)) { key in
                key.flatMap { file["quorum.\($0)"] }?.place ?? file.file
            }
        }
        var schedule = UpgradeSchedule(
            kind: .relay,
            cluster: new.clusterName ?? old.clusterName,
            nodes: nodes.map { .init(id: $0.id, name: $0.name, oldAddress: $0.address, newAddress: $0.address) },
            sides: sides,
            first: first,
            order: order
        )
        schedule.ignoresQuorum = pacemaker?.noQuorumPolicy == "ignore" && pacemaker?.whereDLMIs == nil
        return schedule
    }
}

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
