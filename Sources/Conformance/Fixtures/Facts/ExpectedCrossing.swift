import Crossing
import YAMLReading

/// Something that a node's proxy does on its behalf in every recording of a scenario.
struct ExpectedCrossing: Sendable, Hashable {
    enum Kind: String, Sendable, CaseIterable {
        case join, departure, votes, message
        /// Messages were lost, and their receivers saw the sender leave.
        case gap
    }

    var kind: Kind
    var node: UInt32
    /// Where the node is native.
    var side: Side

    /// Nil for a passage that shows none of these.
    init?(_ passage: Passage) {
        switch (passage.subject, passage.outcome) {
        case (.join, .crossed): kind = .join
        case (.departure, .crossed): kind = .departure
        case (.votes, .crossed): kind = .votes
        case (.message, .crossed): kind = .message
        case (.message, .lostInGap) where passage.announcement != nil: kind = .gap
        default: return nil
        }
        node = passage.node
        side = passage.side
    }

    init(_ entry: YAMLFile) throws {
        try entry.allowOnly(["what", "node", "from"])
        kind = try entry.choice("what")
        let from = try entry.requiredText("from")
        guard let side = Side.allCases.first(where: { "\($0.name)" == from }) else {
            throw entry.error("\(from) is unknown", key: "from", remedy: "write legacy or ring")
        }
        self.side = side
        node = try entry.requiredNumber("node")
    }

    var yaml: String { "{what: \(kind.rawValue), node: \(node), from: \(side.name)}" }
}
