/// Something that an administrator must avoid while two builds share a cluster.
struct UpgradeRule: Sendable, Hashable, Encodable {
    var rule: String
    /// What a run has shown.
    var evidence: String

    var text: String { "\(rule): \(evidence)" }

    /// The rules that follow from a run in which each build has discarded these messages.
    static func rules(of trial: Trial, discarded: [String: Set<String>], hasFailed: Bool) -> [UpgradeRule] {
        let feature = trial.oneSidedFeature
        let rules = discarded.sorted { $0.key < $1.key }.flatMap { build, messages in
            messages.sorted().map { message in
                let rule = feature?.rule ?? "do not rely on \(message) while the cluster is mixed"
                return UpgradeRule(rule: rule, evidence: "\(build) discards \(message)")
            }
        }
        guard rules.isEmpty, hasFailed, let feature else { return rules }
        let lacking = feature.isOffered(by: trial.old.build) ? trial.new : trial.old
        return [
            UpgradeRule(rule: feature.rule, evidence: "\(lacking.build.name) lacks the feature, and the case fails")
        ]
    }
}
