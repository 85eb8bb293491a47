/// The actions that `crm_simulate` lists under "Transition Summary". That text is the one form that all versions since 1.1 print.
public struct Transition: Sendable {
    /// One line, e.g. `* Move  web  ( node1 -> node2 )  due to ...` or `* Fence (reboot) node3 'node is unclean'`.
    struct Action: Sendable {
        /// The line with single spaces.
        var text: String
        /// What is the same whichever version plans the action.
        var key: String
        /// It interrupts a resource or a node. A verb that is not known counts as that.
        var isDisruptive: Bool
    }

    /// Without those that are blocked, and so would not happen.
    var actions: [Action] = []

    /// Nil if `output` has no summary.
    public init?(output: String) {
        let lines = output.split(separator: "\n", omittingEmptySubsequences: false).drop { $0 != "Transition Summary:" }
        guard !lines.isEmpty else { return nil }
        for line in lines.dropFirst().prefix(while: { $0.first?.isWhitespace == true }) {
            let words = line.split(whereSeparator: \.isWhitespace).drop { $0 == "*" }
            guard let verb = words.first, let last = words.last else { continue }
            guard !["blocked", "(blocked)", "blocked)"].contains(last) || words.count < 4 else { continue }
            // The reason is worded differently by each version.
            let essence = words.prefix { $0 != "due" && !$0.hasPrefix("'") }.flatMap { $0.split { $0 == "(" || $0 == ")" } }
            actions.append(
                Action(
                    text: words.joined(separator: " "),
                    key: essence.map(Self.neutral).joined(separator: " "),
                    isDisruptive: !["Start", "Promote", "Reload", "Shutdown"].contains(verb)
                )
            )
        }
    }

    /// The actions that `other` does not have too.
    func actions(beyond other: Transition) -> [Action] {
        var expected = Dictionary(other.actions.map { ($0.key, 1) }, uniquingKeysWith: +)
        return actions.filter { action in
            expected[action.key, default: 0] -= 1
            return expected[action.key, default: 0] < 0
        }
    }

    /// Without the number of a clone instance, which is arbitrary, and with today's names of roles.
    private static func neutral(_ word: Substring) -> Substring {
        word == "Master" ? "Promoted" : word == "Slave" ? "Unpromoted" : word.prefix { $0 != ":" }
    }
}
