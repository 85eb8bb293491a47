/// Decides which partition keeps quorum after an even split (`auto_tie_breaker`; docs/protocol/votequorum.md#quorum).
struct TieBreaker: Sendable {
    /// Nil while the tie breaker is off.
    var rule: VoteQuorumOptions.TieBreaker?
    /// The lowest and highest node id of the last quorate cluster; nil before there was one. A node that never had
    /// quorum cannot win a tie.
    private var lowest: UInt32?
    private var highest: UInt32?
    private var members: [UInt32] = []
    private var previousMembers: [UInt32] = []

    /// A tie breaker with `rule`; nil for none.
    init(_ rule: VoteQuorumOptions.TieBreaker?) { self.rule = rule }

    var isOn: Bool { rule != nil }

    /// How many members the current ring has lost; negative if it has grown.
    var goneCount: Int { previousMembers.count - members.count }

    /// A new ring of `members`.
    mutating func enter(members: [UInt32]) {
        previousMembers = self.members
        self.members = members
    }

    /// The nodes `present` have quorum without a tie breaker.
    mutating func noteQuorate(_ present: [UInt32]) {
        lowest = present.min() ?? lowest
        highest = present.max() ?? highest
    }

    /// Whether the lowest node of the last quorate cluster is among `present`.
    func hasLowest(among present: [UInt32]) -> Bool { lowest.map(present.contains) ?? false }

    /// Whether the half that consists of `present` keeps quorum.
    func decides(for present: [UInt32]) -> Bool {
        switch rule {
        case nil: false
        case .lowest: hasLowest(among: present)
        case .highest: highest.map(present.contains) ?? false
        case .nodes(let nodes):
            // The first listed node in this half wins, unless an earlier one was in the previous ring and may now be in
            // the other half.
            nodes.firstIndex { members.contains($0) }.map { first in
                !nodes[..<first].contains { previousMembers.contains($0) }
            } ?? false
        }
    }
}
