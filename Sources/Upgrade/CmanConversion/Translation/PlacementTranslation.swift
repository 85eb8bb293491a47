/// Turns the failover domain of a service into constraints.
struct PlacementTranslation {
    /// The distance between the scores of two priorities. It outweighs the stickiness of the largest group.
    private static let scoreStep = 2 * ConversionLimits.resourcesPerService

    private let service: RgmanagerService
    private let domain: FailoverDomain
    /// The priorities, from the worst to the best.
    private let ranking: [Int]
    private let log: ConversionLog

    /// Nil for a service without a domain.
    init?(of service: RgmanagerService, log: ConversionLog) {
        guard let domain = service.domain else { return nil }
        self.service = service
        self.domain = domain
        ranking = Set(domain.priorities.values).sorted(by: >)
        self.log = log
    }

    /// `index` is that of the service's group.
    func add(to cib: inout PacemakerConfiguration, group index: Int) {
        let id = cib.groups[index].id
        let nodes = cib.nodes.map(\.name)
        let lowest = nodes.filter(service.mayRun).map(score).min() ?? 0
        let preferred = nodes.filter { score(of: $0) > lowest }
        for node in nodes {
            if !service.mayRun(on: node) {
                cib.add(.ban(resource: id, node: node), named: "\(id)-avoids-\(node)")
            } else if !preferred.isEmpty, domain.priorities[node] != nil {
                cib.add(.prefer(resource: id, node: node, score: score(of: node)), named: "\(id)-prefers-\(node)")
            }
        }
        if !domain.failsBack {
            cib.groups[index].meta["resource-stickiness"] = "\(decisiveScore)"
        } else if !preferred.isEmpty {
            addFailback(of: cib.groups[index], to: preferred, in: &cib)
        }
    }

    private var decisiveScore: Int { (ranking.count + 1) * Self.scoreStep }

    private func score(of node: String) -> Int {
        domain.priorities[node].flatMap(ranking.firstIndex).map { ($0 + 1) * Self.scoreStep } ?? 0
    }

    /// rgmanager fails back only to a node that joins, but scores alone would do so whenever a failure expires.
    ///
    /// A node attribute is therefore 1 where the service runs, 0 where it has run, and gone once the node has left. Its
    /// resource is outside the group, where it would prevent a live migration.
    private func addFailback(
        of group: PacemakerConfiguration.Group,
        to preferred: [String],
        in cib: inout PacemakerConfiguration
    ) {
        let id = cib.identifiers.make("\(group.id)-placement")
        let recorder = PacemakerConfiguration.Primitive(
            id: id,
            agent: .init(standard: "ocf", provider: "pacemaker", type: "attribute"),
            parameters: ["name": id],
            meta: ["target-role": "Started", "failure-timeout": "\(RecoveryTranslation.shortestExpiry)s"],
            operations: OperationTranslation.defaults(for: nil)
        )
        cib.primitives.append(recorder)
        cib.add(.colocate(resource: id, with: group.members[0].id), named: "\(id)-with-\(group.id)")
        let score = "\(decisiveScore)"
        cib.add(.score(score, resource: group.id, where: [.init(id, .equals, "1")]), named: "\(group.id)-stays")
        for node in preferred {
            cib.add(
                .score(score, resource: group.id, where: [.init("#uname", .equals, node), .init(id, .isUndefined)]),
                named: "\(group.id)-returns-to-\(node)"
            )
        }
        guard preferred.count > 1 else { return }
        let text = "among its preferred nodes, the service now first tries those that it has not left since they joined"
        log.note(.behaviour, service.line, text)
    }
}
