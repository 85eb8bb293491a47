/// Which node moves next. `ringbridge status` names it during an upgrade, and `ringbridge rehearse` plans all of them beforehand.
package enum UpgradeOrder {
    /// Of `candidates`, ascending by id, the last one that all of `sides` can spare. The lowest id is the one that others look to, and goes
    /// last. Nil when each of them would take quorum from the others.
    package static func next<Node>(of candidates: [Node], votes: (Node) -> UInt32, from sides: [QuorumMargin]) -> Node? {
        candidates.last { node in sides.allSatisfy { $0.without(votes(node)).isQuorate } }
    }

    /// The same beside a relay. Of `count` nodes that are two, one always has to go on alone.
    package static func nextBesideRelay<Node>(
        of candidates: [Node],
        votes: (Node) -> UInt32,
        from ring: QuorumMargin,
        count: Int
    ) -> Node? {
        next(of: candidates, votes: votes, from: [ring]) ?? (count == 2 ? candidates.last : nil)
    }
}
