import UpgradeModel

/// An invariant that was violated in a run.
struct InvariantViolation: Sendable, Hashable {
    /// The guarantees that follow from the files and the plan.
    enum Invariant: Sendable, Hashable {
        /// The cluster merges into one membership again after a fault has ended.
        case converges
        /// No healthy node is lost.
        case keepsMembers
        /// The remaining nodes keep quorum.
        case keepsQuorum
        /// At most one partition has quorum.
        case singleQuoratePartition
        /// Messages arrive intact, in one order and without loss. The text is the checker's name for the invariant.
        case delivers(String)
    }

    var invariant: Invariant
    /// The episode in which it was violated.
    var place: Episode
    /// The affected nodes.
    var nodes: [Int]
    /// The observation, in words.
    var detail: String
    /// The seed of the run's faults; nil for a run without faults.
    var seed: UInt64?
}

/// A part of a run: the upgrade or rollback of one node, or a fault around it.
struct Episode: Sendable, Hashable {
    enum Direction: String, Sendable, Hashable, Encodable {
        case upgrade
        case back
    }

    var direction: Direction
    /// The index in the plan's steps; nil before the first one.
    var step: Int?
    /// Nil for the step without faults.
    var fault: InjectedFault?
    /// Whether the step's node is offline during the fault.
    var isAway = false
}
