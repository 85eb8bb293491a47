import ClusterServices
import Configuration
import PacemakerPreflight
import RelayConfiguration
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
