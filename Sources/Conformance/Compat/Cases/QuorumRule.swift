/// The result of the vote calculation for a ring.
package struct RingQuorum: Sendable, Hashable, CustomStringConvertible {
    package var expectedVotes = 0
    package var neededVotes = 0
    package var isQuorate = false

    package init(expectedVotes: Int = 0, neededVotes: Int = 0, isQuorate: Bool = false) {
        self.expectedVotes = expectedVotes
        self.neededVotes = neededVotes
        self.isQuorate = isQuorate
    }

    package var description: String { "\(neededVotes) votes of \(expectedVotes) needed, quorate \(isQuorate)" }
}

/// The votequorum options since corosync 2, with their required results (votequorum.5). Rings of real daemons alone
/// report the same numbers.
package enum QuorumRule: String, Sendable, CaseIterable {
    case twoNode = "two_node"
    case waitForAll = "wait_for_all"
    case lastManStanding = "last_man_standing"
    case allowDownscale = "allow_downscale"
    case tieBreaker = "auto_tie_breaker"

    /// Its lines in the `quorum` section.
    package var settings: [String] {
        switch self {
        case .lastManStanding: ["last_man_standing: 1", "last_man_standing_window: 2000"]
        case .twoNode, .waitForAll, .allowDownscale, .tieBreaker: ["\(rawValue): 1"]
        }
    }

    /// How many nodes the steps need.
    package var nodes: Int {
        switch self {
        case .twoNode: 2
        case .waitForAll: 3
        case .lastManStanding, .allowDownscale, .tieBreaker: 4
        }
    }

    /// Failures that exercise the option, each with the quorum that must result.
    package var steps: [ClusterStep] {
        switch self {
        case .twoNode:
            [
                .quorum(1, of: 2, true, [1, 2]), .kill(2), .quorum(1, of: 2, true, [1]),
                .start(2), .quorum(1, of: 2, true, [1, 2]),
                // A node that starts alone waits for its peer.
                .leave(1), .leave(2), .start(1), .quorum(1, of: 2, false, [1]),
                .start(2), .quorum(1, of: 2, true, [1, 2]),
            ]
        case .waitForAll:
            [
                .quorum(2, of: 3, false, [1, 2]), .start(3), .quorum(2, of: 3, true, [1, 2, 3]),
                .kill(3), .quorum(2, of: 3, true, [1, 2]),
                .expect(2, by: 1), .quorum(2, of: 2, true, [1, 2]), .expect(3, by: 2), .quorum(2, of: 3, true, [1, 2]),
            ]
        case .lastManStanding:
            [
                .quorum(3, of: 4, true, [1, 2, 3, 4]), .kill(4), .quorum(2, of: 3, true, [1, 2, 3]),
                .kill(1), .quorum(2, of: 2, true, [2, 3]), .start(1), .quorum(2, of: 3, true, [1, 2, 3]),
            ]
        case .allowDownscale:
            [
                .quorum(3, of: 4, true, [1, 2, 3, 4]), .leave(4), .quorum(3, of: 3, true, [1, 2, 3]),
                // Expected votes cannot be set below the votes present, but they drop when a node leaves cleanly.
                .expect(3, by: 1), .quorum(3, of: 4, true, [1, 2, 3]), .leave(3), .quorum(2, of: 2, true, [1, 2]),
            ]
        case .tieBreaker:
            [
                .quorum(3, of: 4, true, [1, 2, 3, 4]), .part([[1, 2], [3, 4]]), .quorum(3, of: 4, true, [1, 2]),
                .quorum(3, of: 4, false, [3, 4]), .heal, .quorum(3, of: 4, true, [1, 2, 3, 4]),
            ]
        }
    }
}
