import Reporting
import UpgradeModel

/// The report as JSON. The names of its fields are stable.
private struct RehearsalDocument: Encodable {
    struct Step: Encodable {
        var step: Int
        var node: String
        var id: UInt32
        var oldAddress: String
        var newAddress: String
        var reason: String
        /// The votes of the remaining nodes during the step.
        var quorum: [UpgradeSchedule.Quorum]
        /// The other nodes whose loss during the step would cost quorum.
        var indispensable: [String]
        var instructions: [String]
    }

    struct Finding: Encodable {
        var severity: Reporting.Finding.Severity
        var step: Int?
        var isOnTheWayBack: Bool
        var node: String?
        var summary: String
        var cause: String
        var remedy: String
        var details: [String]
        /// The command that reproduces the finding.
        var command: String?
    }

    struct Outcome: Encodable {
        /// From 1; nil before the first one.
        var step: Int?
        var isOnTheWayBack: Bool
        /// Nil for the step without faults.
        var fault: InjectedFault?
        var count: Int
        var broken: Int
    }

    var held: Bool
    var kind: UpgradeSchedule.Kind
    var cluster: String?
    var steps: [Step]
    var findings: [Finding]
    var outcomes: [Outcome]
    var seeds: [UInt64]
    /// The steps that got faults, from 1; nil unless the size of the cluster has reduced the faults.
    var sampledSteps: [Int]?
    var virtualSeconds: Int
    var command: String
}

extension RehearsalReport {
    /// The report as one JSON object.
    public func json() throws -> String {
        let document = RehearsalDocument(
            held: hasPassed,
            kind: plan.kind,
            cluster: plan.cluster,
            steps: plan.steps.enumerated().map { index, step in
                let node = plan.nodes[step.node]
                return RehearsalDocument.Step(
                    step: index + 1,
                    node: node.name,
                    id: node.id,
                    oldAddress: node.oldAddress,
                    newAddress: node.newAddress,
                    reason: step.reason,
                    quorum: step.quorum,
                    indispensable: step.indispensable.map { plan.nodes[$0].name },
                    instructions: instructions[step.node]
                )
            },
            findings: findings.map {
                RehearsalDocument.Finding(
                    severity: $0.finding.severity,
                    step: $0.step,
                    isOnTheWayBack: $0.isRollback,
                    node: $0.node,
                    summary: $0.finding.summary,
                    cause: $0.cause,
                    remedy: $0.finding.remedy ?? "",
                    details: $0.finding.details,
                    command: repetition(of: $0)
                )
            },
            outcomes: outcomes.map {
                RehearsalDocument.Outcome(
                    step: $0.step.map { $0 + 1 },
                    isOnTheWayBack: $0.isRollback,
                    fault: $0.fault,
                    count: $0.count,
                    broken: $0.broken
                )
            },
            seeds: seeds,
            sampledSteps: sample?.steps.map { $0 + 1 },
            virtualSeconds: virtualSeconds,
            command: command
        )
        return try JSON.line(document)
    }
}
