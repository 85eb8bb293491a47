import UpgradeModel

/// Something that was promised and did not hold in a run.
struct Breach: Sendable, Hashable {
    /// What the files and the plan promise.
    enum Promise: Sendable, Hashable {
        /// The cluster becomes one again when nothing is in its way.
        case becomesWhole
        /// Nobody is lost to whom nothing happened.
        case keepsMembers
        /// Those who are left may work.
        case keepsQuorum
        /// Of several parts only one may work.
        case worksOnce
        /// Messages come whole, in one order, and none is lost. The words are those of the checker.
        case delivers(String)
    }

    var promise: Promise
    /// Where in the run.
    var place: Episode
    /// Nodes that it hit.
    var nodes: [Int]
    /// What was seen.
    var detail: String
    /// The seed of its faults; nil for a run without any.
    var seed: UInt64?
}

/// A part of a run: a move, or a fault around it.
struct Episode: Sendable, Hashable {
    /// Which way nodes move.
    enum Passage: String, Sendable, Hashable, Encodable {
        /// From the old side to the new one.
        case upgrade
        /// Back.
        case back
    }

    var passage: Passage
    /// Place in the plan's steps; nil before the first one.
    var step: Int?
    /// nil for the move itself.
    var fault: NightFault?
    /// Whether the node that moves is away meanwhile.
    var isAway = false
}
