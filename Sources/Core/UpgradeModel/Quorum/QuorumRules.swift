/// How a cluster counts votes: the options that are in effect once votequorum has read them (votequorum.c:1243@cs3,
/// votequorum_readconfig).
package struct QuorumRules: Sendable, Hashable {
    /// Which half of an evenly split cluster keeps quorum.
    package enum TieBreaker: Sendable, Hashable {
        case lowest, highest
        /// The first of these that was a member before the split.
        case nodes([UInt32])

        /// Nil if `text` names no node.
        init?(_ text: String) {
            let ids = text.split(whereSeparator: \.isWhitespace).map { UInt32($0) ?? 0 }.prefix { $0 > 0 }
            switch text {
            case "lowest": self = .lowest
            case "highest": self = .highest
            case _ where ids.isEmpty: return nil
            default: self = .nodes(Array(ids))
            }
        }

        /// The node of `members` that decides.
        package func node(among members: Set<UInt32>) -> UInt32? {
            switch self {
            case .lowest: members.min()
            case .highest: members.max()
            case .nodes(let ids): ids.first(where: members.contains)
            }
        }
    }

    /// A setting that a daemon refuses.
    package struct Refusal: Sendable, Hashable {
        /// Its path below `quorum.`.
        package var key: String
        package var problem: String
        package var remedy: String
    }

    /// By node id.
    package var votes: [UInt32: UInt32]
    /// `expected_votes`, where it is written and has an effect.
    package private(set) var expectedVotes: UInt64?
    package private(set) var twoNode = false
    package private(set) var waitsForAll = false
    package private(set) var tieBreaker: TieBreaker?
    package private(set) var lastManStanding = false
    package private(set) var allowsDownscale = false
    package private(set) var device: QuorumDevice?
    /// A key that corosync ignores, and that looks as if `two_node` was meant.
    package private(set) var misspeltTwoNode: String?
    /// Why corosync does not start with these settings.
    package private(set) var refusal: Refusal?

    /// The votes of all nodes.
    package var nodeVotes: UInt64 { votes(of: votes.keys) }

    package func votes(of nodes: some Sequence<UInt32>) -> UInt64 { nodes.reduce(0) { $0 + UInt64(votes[$1] ?? 0) } }

    /// The rules of corosync. `section` has the values of its `quorum` section by their paths, e.g.
    /// `device.net.algorithm`.
    package init(votes: [UInt32: UInt32], section: [String: String]) {
        func number(_ key: String) -> UInt64? { section[key].flatMap { UInt32($0) }.map { UInt64($0) } }
        func isOn(_ key: String) -> Bool { number(key) ?? 0 != 0 }
        self.votes = votes
        misspeltTwoNode = section.keys.filter {
            $0 != "two_node" && $0.lowercased().filter(\.isLetter).hasPrefix("twonode")
        }.min()
        let written = isOn("expected_votes") ? number("expected_votes") : nil
        twoNode = isOn("two_node")
        lastManStanding = isOn("last_man_standing")
        allowsDownscale = isOn("allow_downscale")
        waitsForAll = section["wait_for_all"] == nil ? twoNode : isOn("wait_for_all")
        // Tracking replaces it with the most votes that were ever seen.
        expectedVotes = allowsDownscale || isOn("expected_votes_tracking") ? nil : written
        tieBreaker = isOn("auto_tie_breaker") ? TieBreaker(section["auto_tie_breaker_node"] ?? "lowest") : nil
        if tieBreaker != nil { twoNode = false }
        if tieBreaker != nil, nodeVotes % 2 == 1, !waitsForAll {
            if lastManStanding {
                let problem =
                    """
                    auto_tie_breaker and last_man_standing need wait_for_all with an odd number of votes (\(nodeVotes))
                    """
                refusal = Refusal(key: "auto_tie_breaker", problem: problem, remedy: "set wait_for_all: 1")
            }
            tieBreaker = nil
        }
        device = QuorumDevice(section, nodes: votes)
        if let device {
            let others = [
                ("two_node", isOn("two_node")), ("last_man_standing", lastManStanding),
                ("auto_tie_breaker", tieBreaker != nil),
                ("allow_downscale", allowsDownscale),
            ]
            if let key = others.first(where: \.1)?.0 {
                refusal = Refusal(
                    key: key,
                    problem: "\(key) cannot be combined with a quorum device",
                    remedy: "remove one of them"
                )
            } else if number("device.votes") == nil, written != nil || nodeVotes != votes.count {
                let problem =
                    """
                    quorum.device.votes is missing, and has no default with expected_votes or with quorum_votes other \
                    than 1
                    """
                refusal = Refusal(key: "device.model", problem: problem, remedy: "set votes in the device section")
            } else if let written, device.votes > 0, written < device.votes + 2 {
                let problem =
                    "expected_votes is \(written), and must be at least \(device.votes + 2) with this quorum device"
                refusal = Refusal(key: "expected_votes", problem: problem, remedy: "remove expected_votes")
            }
        }
        if votes.values.contains(where: { $0 > 1 }) { lastManStanding = false }
    }

    /// The rules of cman, whose quorum disk adds `diskVotes` (docs/protocol/cman-membership.md#quorum).
    package init(votes: [UInt32: UInt32], expected: UInt32, twoNode: Bool, diskVotes: UInt32 = 0) {
        self.votes = votes
        expectedVotes = UInt64(expected)
        self.twoNode = twoNode
        device = diskVotes > 0 ? QuorumDevice(diskVotes: diskVotes) : nil
    }
}
