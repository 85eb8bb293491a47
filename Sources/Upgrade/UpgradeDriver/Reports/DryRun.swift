import Reporting

/// The output of `ringbridge upgrade apply --dry-run`.
package struct DryRun: Encodable, Sendable {
    private enum CodingKeys: CodingKey {
        case event, steps, cost, notes, missingSafeguards
    }

    let event = "dry-run"
    package var steps: [StepListing]
    /// In a move from cman, what the checks of the upgraded nodes have found.
    package var notes: [String]?
    var holdsAfterFirstNode: Bool
    /// `finish` begins with the first of these.
    var finishingSteps: [UpgradeStep] = []
    var mayFenceEarly = false
    /// With `--test-failover`.
    var cost: [String]?
    var missingSafeguards: [MissingSafeguard]?
    var isOfOneService = false

    package var text: String {
        guard !isOfOneService else { return (notes ?? []).map { "\($0.visible)\n" }.joined() }
        guard !steps.isEmpty else { return "No step remains.\n" }
        var lines = [
            "Dry run: nothing is changed. Before its first change to a node, `apply` writes \(NodePaths.lockOwner),",
            "and without the package \(NodePaths.program(digest: "SHA256")). It logs to \(NodePaths.commandLog).",
            "All remaining steps follow. A run also holds at --limit or --node, and before a point of no return.",
        ]
        if mayFenceEarly {
            lines.append("If the updated node is lost while the other is busy, `apply` fences it with stonith_admin.")
        }
        lines.append("")
        if let cost, !cost.isEmpty { lines += cost.map(\.visible) + [""] }
        let firstUpgrade = steps.firstIndex { $0.step == .end && $0.purpose == .upgrade }
        let firstOfFinish = steps.firstIndex { finishingSteps.contains($0.step) }
        for (index, step) in steps.enumerated() {
            if index == firstOfFinish {
                lines += ["`apply` ends here. The rest is for `ringbridge upgrade finish`.", ""]
            }
            lines += step.lines
            if step.step == .end { lines.append("") }
            if holdsAfterFirstNode, index == firstUpgrade { lines += ["`apply` holds here, for your tests.", ""] }
        }
        let checks = Set(steps.flatMap(\.gates).flatMap(\.checks)).sorted { $0.name < $1.name }
        if !checks.isEmpty {
            lines += [""] + TextTable.lines([["check", "passes when"]] + checks.map { [$0.name, $0.requirement] })
        }
        if let missingSafeguards { lines += [""] + missingSafeguards.map(\.sentence) }
        if let notes, !notes.isEmpty { lines += [""] + notes.map(\.visible) }
        return (lines + [""]).joined(separator: "\n")
    }
}

extension Driver {
    /// Lists the remaining steps. It only reads from the nodes, and throws a `DriverOutcome` if they cannot answer.
    package func dryRun() throws -> DryRun {
        if let refusalOfFailoverTest { throw refusalOfFailoverTest }
        guard !progress.hasEnded else { return DryRun(steps: [], holdsAfterFirstNode: false) }
        do {
            try refuseDuringRollback()
            try resolveExpendable()
            let steps = try method.remainingSteps(on: surveyCluster(), isExact: true).map {
                StepListing($0, in: plan, accepted: options.accepted)
            }
            return DryRun(
                steps: steps,
                holdsAfterFirstNode: !plan.isPatchRun && !progress.hasDone(.hold) && progress.upgraded.isEmpty,
                finishingSteps: method.finishingSteps,
                mayFenceEarly: method.hasFenceRace,
                cost: options.testsFailover ? method.costOfFailoverTest : nil,
                missingSafeguards: missingSafeguards
            )
        } catch let lost as LostConnection {
            throw lost.outcome
        }
    }
}
