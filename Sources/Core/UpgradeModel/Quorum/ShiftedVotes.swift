import Reporting

/// A shift of the votes, as `ringbridge status` and `ringbridge upgrade status` report it. The field names are stable.
package struct ShiftedVotes: Codable, Sendable, Equatable {
    package struct Node: Codable, Sendable, Equatable {
        package let name: String
        package let votes: UInt32
        package let configuredVotes: UInt32
    }

    /// The nodes that have other votes than their configured ones.
    package let nodes: [Node]
    /// The nodes without which no quorum is left, because of the shift.
    package let quorumDependsOn: [String]

    /// As in "node2 has 0 instead of 1, and node3 has 2 instead of 1; quorum depends on node3".
    package var summary: String {
        let changes = Phrase.list(nodes.map { "\($0.name) has \($0.votes) instead of \($0.configuredVotes)" })
        return changes + (quorumDependsOn.isEmpty ? "" : "; quorum depends on \(Phrase.list(quorumDependsOn))")
    }

    /// The advice while such a node is silent. Votes that were returned now could give both partitions quorum.
    package static func silence(of node: String, confirmation: String) -> String {
        "quorum depends on \(node), which may only be cut off and still serve clients: check its network; "
            + "to go on without it, switch it off, and only then run \(confirmation)"
    }
}
