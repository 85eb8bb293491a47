import EngineKit

/// The bridge sees a side's membership only through a proxy, and loses the last one when the other side's last node
/// fails. A witness restores that view: it is the proxy of a failed node, with no votes and no open ports.
extension Bridge {
    /// Makes the proxy of `node` the witness on `side`, or with nil withdraws the witness. A member cannot be one.
    package mutating func setWitness(
        _ node: UInt32?,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        let witness = node.flatMap { natives.legacy[$0] == nil && natives.totem[$0] == nil ? $0 : nil }
        guard witnesses[side] != witness else { return }
        witnesses[side] = witness
        reconcileAll(at: now, into: &actions)
    }

    /// Withdraws the witness of a node that returns, so that its proxy joins again with the node's votes.
    mutating func dismissWitness(_ node: UInt32, at now: Instant, into actions: inout [BridgeAction]) {
        for side in SideID.allCases where witnesses[side] == node {
            setWitness(nil, on: side, at: now, into: &actions)
        }
    }
}
