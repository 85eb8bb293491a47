/// Why the other nodes lose quorum when one leaves, and what to do about it.
package struct Shortage: Sendable {
    package var cause: String
    package var remedy: String
    /// The setting to look at, by its path below `quorum.`.
    package var key: String?
}

extension Partition {
    /// Nil if the others can spare `node`, whose name is `name`.
    package func shortage(without node: UInt32, called name: String) -> Shortage? {
        let rest = stopping(node)
        guard !rest.isSafe else { return nil }
        let count =
            rest.margin.total >= rest.margin.needed
            ? "wait_for_all withholds quorum"
            : "without \(name), the others have \(rest.margin.total) of the \(rest.margin.needed) votes that they need"
        let all = rules.nodeVotes + (rules.device?.votes ?? 0)
        if rest.margin.isQuorate {
            let cause =
                """
                without \(name), the others depend on the quorum device, \
                and wait_for_all can block them while lms decides
                """
            return Shortage(cause: cause, remedy: "remove wait_for_all for the upgrade", key: "wait_for_all")
        }
        if margin.expected > all {
            return Shortage(
                cause: "\(count), because \(margin.expected) votes are expected and the cluster has only \(all)",
                remedy: "remove expected_votes from corosync.conf, and run `corosync-quorumtool -e \(all)`",
                key: "expected_votes"
            )
        }
        if rules.device != nil, !hasDevice {
            return Shortage(
                cause: "\(count), because the quorum device does not vote",
                remedy: "fix the quorum device",
                key: "device.model"
            )
        }
        if rules.votes.count == 2, Set(rules.votes.values).count == 1 {
            if let key = rules.misspeltTwoNode {
                return Shortage(
                    cause: "\(count), because corosync ignores the key \(key)",
                    remedy: "spell it two_node: 1",
                    key: key
                )
            }
            guard rules.tieBreaker != nil else {
                return Shortage(
                    cause: count,
                    remedy: "add a quorum device, or set two_node: 1 with power fencing or an SBD disk"
                )
            }
            let remedy =
                "replace auto_tie_breaker with a quorum device, or with two_node: 1 and power fencing or an SBD disk"
            return Shortage(cause: "\(count), and \(name) is the tie-breaker", remedy: remedy, key: "auto_tie_breaker")
        }
        return Shortage(
            cause: "\(count), because \(name) has \(rules.votes[node] ?? 0) of all \(all)",
            remedy: "give every node one vote for the upgrade (quorum_votes: 1), or schedule downtime for this step"
        )
    }
}
