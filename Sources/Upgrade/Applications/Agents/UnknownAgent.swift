/// Any other promotable clone. Only its promotion scores are known.
struct UnknownAgent: Application {
    let olderReplica = OlderReplica.unknown
    let respondents = Respondents.nobody
    let blindSpot: String? = "that its replicas are in sync: their promotion scores prove little"

    func manages(agentType: String) -> Bool { false }

    /// An agent may set no score while the former primary is away.
    func promotionCommand(for resource: String, on node: String) -> [String]? {
        attributeCommand("master-\(resource)", "1", on: node, isPermanent: false)
    }

    func state(of copy: Copy, in service: ReplicatedService, baseline: ServiceBaseline?) -> SyncState {
        guard !copy.isPrimary, !service.isInBundle else { return .inSync }
        let evidence = service.describeScore(of: copy)
        // Some replicas are never promoted by design, and some clones are promoted by constraints alone.
        guard let baseline else {
            let hasSuccessor = service.copies.contains { !$0.isPrimary && service.scores[$0.node, default: 0] >= 0 }
            return hasSuccessor ? .inSync : .notInSync(evidence)
        }
        let replicas = baseline.copies.filter { !$0.isPrimary }
        guard !replicas.isEmpty else { return .notInSync("it was promoted before the upgrade, and is not now") }
        let lowest = replicas.compactMap { baseline.scores[$0.node] }.filter { $0 > 0 }.min()
        guard let lowest, let own = baseline.scores[copy.node], own > 0 else { return .inSync }
        let score = service.scores[copy.node, default: 0]
        guard score < min(lowest, own) else { return .inSync }
        return score > 0 ? .catchingUp("\(evidence), and was \(min(lowest, own))") : .notInSync(evidence)
    }
}
