import ClusterServices
import Configuration
import Reporting

/// Finds the settings with which both sides have quorum once the bridge stops.
extension BridgeSettings {
    /// Nil with `two_node`, which has a caution of its own.
    package var lowQuorum: Finding? {
        guard !isTwoNode, canBothSidesHaveQuorum else { return nil }
        let cause = hasOneSidedDisk ? "the quorum disk's votes" : "these expected votes"
        let change = hasOneSidedDisk ? "remove the quorum disk" : "remove expected_votes from both sides' files"
        return Finding(
            allowsSplitBrain ? .warning : .critical,
            about: "quorum",
            at: clusterConf.place,
            "with \(cause), both sides can have quorum without the bridge: a split brain",
            remedy: "\(change), or \(Self.alternatives)"
        )
    }

    /// Only starting a bridge is refused, so that the other commands can still read such a file.
    package func refuseSplitBrain() throws(ConfigurationError) {
        guard !allowsSplitBrain else { return }
        if let lowQuorum { throw ConfigurationError(place, lowQuorum.summary, remedy: lowQuorum.remedy ?? "") }
        guard isTwoNode else { return }
        throw ConfigurationError(place, UpgradeCautions.twoNodes, remedy: "add a third node, or \(Self.alternatives)")
    }

    private static let alternatives =
        "use `ringbridge upgrade plan --method cutover`; to accept the risk, set allowSplitBrain: true in bridge.yaml"

    private var isTwoNode: Bool { clusterConf.twoNode || corosyncConf.quorumOptions.twoNode }

    /// If the ring runs cman, both sides share the disk, and qdiskd decides between them.
    private var hasOneSidedDisk: Bool { clusterConf.quorumDiskVotes > 0 && totemClusterConf == nil }

    /// Members raise their expected votes only once they have seen more, so the files count after a cold start.
    private var canBothSidesHaveQuorum: Bool {
        let disk = hasOneSidedDisk ? Int(clusterConf.quorumDiskVotes) : 0
        // For each sum of votes that legacy nodes can have, the most that the other nodes have on the ring.
        var splits = [0: corosyncConf.nodes.reduce(0) { $0 + Int($1.votes) }]
        for node in nodes {
            let moved = splits.map { ($0.key + Int(node.legacyVotes), $0.value - Int(node.totemVotes)) }
            splits.merge(moved, uniquingKeysWith: max)
        }
        return splits.contains { legacy, ring in
            legacy > 0 && legacy + disk > Int(clusterConf.expectedVotes) / 2
                && ring > Int(corosyncConf.expectedVotes) / 2
        }
    }
}
