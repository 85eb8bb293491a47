import EngineKit

/// A case that is drawn from a seed: the number of nodes, options of Totem and votequorum, and steps. The same seed
/// draws the same case on every machine.
struct DrawnCase: Sendable, Hashable, CustomStringConvertible {
    let seed: UInt64
    let nodes: Int
    let rule: QuorumRule?
    /// Lines of the section `totem`.
    let totemOptions: [String]
    let steps: [ClusterStep]

    private static let stepCount = 8
    /// Each option is set in one case of three.
    private static let options: [(name: String, values: [Int])] = [
        ("netmtu", [1000, 1400, 1500]), ("window_size", [10, 150]), ("max_messages", [3, 10, 25]),
        ("miss_count_const", [1, 10]), ("token_retransmits_before_loss_const", [6, 20]), ("send_join", [20]),
        ("token_coefficient", [0, 300]),
    ]

    init(seed: UInt64) {
        var dice = Dice(seed: seed)
        self.seed = seed
        let nodes = dice.pick([2, 3, 3, 4, 4, 5])
        self.nodes = nodes
        let rules = QuorumRule.allCases.filter { $0 != .twoNode || nodes == 2 }
        rule = dice.pick([nil] + rules)
        totemOptions = Self.options.compactMap { name, values in
            dice.pick([true, false, false]) ? "\(name): \(dice.pick(values))" : nil
        }
        var drawing = StepDrawing(nodes: nodes, dice: dice)
        steps = (0..<Self.stepCount).map { _ in drawing.next() } + drawing.repairs()
    }

    var description: String {
        "seed \(seed): " + (["\(nodes) nodes"] + (rule?.settings ?? []) + totemOptions).joined(separator: ", ")
    }

    /// Whether a timer changes the quorum, so that it can change during any step.
    var hasTimedQuorum: Bool { rule == .lastManStanding }

    /// What is wrong with the quorum of a node that can reach the nodes of `part` (votequorum.5). Where the options
    /// make it depend on rings that the faults may or may not have caused, either answer is accepted.
    func problem(in report: QuorumReport, part: [Int]) -> String? {
        let quorum = report.quorum
        let votes = report.totalVotes
        if rule != .lastManStanding, rule != .allowDownscale, quorum.expectedVotes != nodes {
            return "expects \(quorum.expectedVotes) votes; expected \(nodes)"
        }
        guard let isQuorate = isQuorate(part, expecting: quorum.expectedVotes), isQuorate != quorum.isQuorate else {
            return nil
        }
        return "is \(quorum.isQuorate ? "" : "not ")quorate with \(votes) of \(quorum.expectedVotes) votes"
    }

    private func isQuorate(_ part: [Int], expecting expected: Int) -> Bool? {
        if part.count == nodes { return true }
        let isMajority = 2 * part.count > expected
        switch rule {
        case nil: return isMajority
        case .twoNode: return nil
        case .waitForAll: return isMajority ? nil : false
        // A node that has stayed remembers the votes that were expected before.
        case .lastManStanding, .allowDownscale: return 2 * part.count > nodes ? true : isMajority ? nil : false
        // It also decides between the halves of what was left of the cluster.
        case .tieBreaker: return 2 * part.count == nodes ? part.contains(1) : isMajority ? nil : false
        }
    }
}

/// Picks elements in a way that does not depend on the standard library's algorithms.
struct Dice {
    private var source: RandomSource

    init(seed: UInt64) { source = RandomSource(seed: seed) }

    mutating func pick<Element>(_ elements: [Element]) -> Element {
        elements[Int(source.next() % UInt64(elements.count))]
    }
}
