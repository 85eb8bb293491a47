import Reporting
import UpgradePreparation

extension RehearsalPlan {
    /// For `ringbridge check`: the first step that costs quorum, or at which the loss of one more node would.
    package var margin: Finding {
        let subject = "margin"
        func during(_ step: Int) -> String { "in step \(step + 1), while \(nodes[steps[step].node].name) is away," }
        if let step = steps.firstIndex(where: { !$0.quorum.allSatisfy(\.isQuorate) }) {
            return .fail("\(during(step)) the others have no quorum", remedy: "add a vote, or spread the votes evenly", about: subject)
        }
        guard let step = steps.firstIndex(where: { !$0.indispensable.isEmpty }) else {
            return .ok("at every step one more node may fail", about: subject)
        }
        let names = steps[step].indispensable.map { nodes[$0].name }.joined(separator: " or ")
        return .warn(
            "\(during(step)) the loss of \(names) would cost quorum",
            remedy: "do nothing else to the cluster meanwhile; `ringbridge rehearse` lists every step",
            about: subject
        )
    }
}
