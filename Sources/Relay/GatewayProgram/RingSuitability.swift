import ClusterServices
import Configuration
import Reporting
import TotemWire

extension NodeConfiguration {
    /// The ring of this node, unless one more member would harm it (docs/upgrade/gateway.md#rings-that-are-refused).
    func ringForGateway() throws(ConfigurationError) -> Totem {
        func refusal(_ problem: String, _ remedy: String) -> ConfigurationError {
            ConfigurationError(ConfigurationPlace(file: place.file), problem, remedy: remedy)
        }
        guard case .totem(let totem) = side, totem.cman == nil, totem.generation > .totem2005 else {
            throw refusal(
                "a gateway cannot join this cluster: it runs cman, whose fenced fences unknown nodes, or has no CPG",
                "use a ring of plain openais or corosync"
            )
        }
        guard !totem.hasPacemaker else {
            throw refusal(
                "the ring's file has a section service for Pacemaker, which would fence the gateway's node",
                "use a ring without Pacemaker, or remove that section if nothing uses it"
            )
        }
        guard totem.hasQuorum, totem.generation >= .corosync1 else { return totem }
        guard votes == 0 else {
            throw refusal(
                "the gateway's node \(name.visible) has \(votes) votes, so its failure would change quorum",
                "set its quorum_votes to 0 on all nodes"
            )
        }
        let options = totem.quorumOptions
        let counters = [
            ("a quorum device", totem.hasQuorumDevice), ("last_man_standing", options.lastManStanding),
            ("allow_downscale", options.allowDownscale), ("auto_tie_breaker", options.tieBreaker != nil),
        ]
        if let (feature, _) = counters.first(where: { $0.1 }) {
            throw refusal(
                "the ring uses \(feature), which counts members instead of votes, so a gateway would change quorum",
                "remove the gateway's node from the nodelist, or disable \(feature)"
            )
        }
        // two_node holds while at most two members are present (votequorum.c:974@ne): a survivor and one gateway.
        guard !options.twoNode || (totem.generation >= .corosync2 && totem.peers.count <= 3) else {
            throw refusal(
                """
                with two_node, a ring can have one member without votes, and none before corosync 2, \
                or the surviving node loses quorum
                """,
                "remove the gateway's node from the nodelist, or add a third voting node and remove two_node"
            )
        }
        return totem
    }
}
