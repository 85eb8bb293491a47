/// Which node is upgraded next. `status` names it during an upgrade, and `check` and `rehearse` plan all of them
/// beforehand.
package enum UpgradeOrder {
    /// Of `candidates`, ascending by id, the last one that the others can spare. The lowest id goes last, because rings
    /// and tie-breakers prefer it. Nil if each of them would cost the others quorum.
    package static func next<Node>(of candidates: [Node], canSpare: (Node) -> Bool) -> Node? {
        candidates.last(where: canSpare)
    }

    /// Whether `upgraded` of `count` nodes are exactly half, so that a partition between old and upgraded nodes would
    /// leave no majority.
    package static func isHalfWay(upgraded: Int, of count: Int) -> Bool { 2 * upgraded == count }
}
