/// A side that has quorum without any proxy regards the other side's nodes as dead. If the bridge went on lending its
/// votes to those nodes, they would be a second quorate partition
/// (docs/internals/bridge-design.md#when-the-kernels-have-quorum-without-the-ring).
extension Bridge {
    /// Whether `side` has quorum by itself after it has dropped or refused a proxy, and not merely before the first join.
    package func isRejected(by side: SideID) -> Bool {
        isExcluding[side] && proxies[side].values.contains { $0.isMember || $0.failures > 0 }
    }

    mutating func noteOwnQuorum(of side: SideID, members: Int, into actions: inout [BridgeAction]) {
        // Members that still list the proxies of an earlier bridge have not given those nodes up.
        let lacksOtherSide = members + max(1, natives[side.other].count) <= nodes.count
        setExcluding(lacksOtherSide && configuration.limits.withholdsVotes, side, into: &actions)
    }

    mutating func setExcluding(_ excludes: Bool, _ side: SideID, into actions: inout [BridgeAction]) {
        guard isExcluding[side] != excludes else { return }
        isExcluding[side] = excludes
        for node in proxies[side.other].keys.sorted() { updateVotes(of: node, on: side.other, into: &actions) }
    }

    /// The votes that the proxy of `node` should have on `side`.
    func votes(of node: UInt32, on side: SideID) -> UInt32 {
        guard !isExcluding[side.other], witnesses[side] != node else { return 0 }
        return natives[side.other][node]?.votes ?? nodes[node]?.votes ?? 0
    }

    /// The proxy stays a member, so that its queue and its place in the groups are kept.
    mutating func updateVotes(of node: UInt32, on side: SideID, into actions: inout [BridgeAction]) {
        let votes = votes(of: node, on: side)
        guard let proxy = proxies[side][node], proxy.isMember, proxy.votes != votes,
            natives[side.other][node] != nil || votes == 0
        else { return }
        proxies[side][node]?.votes = votes
        actions.append(.order(.setVotes(votes, proxy: node), on: side))
    }
}
