import Reporting

/// What only the administrator can know. `plan` asks it once.
package enum PlanQuestion: Sendable {
    case oldPrograms, backup, reindex, splitPrograms, quorumOverlap

    /// How a script answers it.
    package var remedy: String {
        switch self {
        case .oldPrograms: "pass --old-programs-may-open-data yes, or no"
        case .backup: "pass --backup-exists, add a hook snapshot, or make room for the plan's directory"
        case .reindex: "pass --allow-reindex, or first give those indexes the collation C"
        case .splitPrograms:
            "pass --allow-split-programs, stop those programs, or see "
                + Documentation.path("docs/upgrade/bridge.md")
        case .quorumOverlap:
            "pass --allow-quorum-overlap, or first change those programs; see "
                + Documentation.path("docs/upgrade/cman-programs.md")
        }
    }
}

/// A question that applies to this cluster, and has no answer yet.
package struct OpenQuestion: Sendable {
    package var question: PlanQuestion
    /// Why it matters, and then the question.
    package var text: String

    package init(_ question: PlanQuestion, _ text: String) {
        self.question = question
        self.text = text
    }
}

package struct PlanAnswers: Codable, Sendable, Equatable {
    /// Nil if nobody has been asked, which permits nothing.
    package var oldProgramsMayOpenData: Bool?
    package var backupExists = false
    package var allowsReindex: Bool?
    package var allowsSplitPrograms: Bool?
    package var allowsQuorumOverlap: Bool?
    /// The promotable resources that keep no data, so that their switchover needs no proof.
    package var resourcesWithoutData: [String] = []

    package init() {}

    /// Returns whether the upgrade can go on with that answer.
    package mutating func give(_ answer: Bool, to question: PlanQuestion) -> Bool {
        switch question {
        case .oldPrograms: oldProgramsMayOpenData = answer
        case .backup: backupExists = answer
        case .reindex: allowsReindex = answer
        case .splitPrograms: allowsSplitPrograms = answer
        case .quorumOverlap: allowsQuorumOverlap = answer
        }
        return answer || question == .oldPrograms
    }
}
