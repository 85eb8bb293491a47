/// A resource that keeps copies of its data on several nodes, as the CIB shows it.
package struct ReplicatedService: Codable, Sendable, Equatable {
    package var kind: ApplicationKind
    /// The id of the primitive.
    package var resource: String
    /// The id of the clone, bundle or group around it, which constraints name.
    package var topLevel: String
    /// The primitive of the replica, if that is another one.
    package var replicaResource: String?
    /// Its copies run in containers, whose names stand in for the nodes.
    package var isInBundle = false
    package var cloneMax: Int?
    package var parameters: [String: String] = [:]
    /// The active instances.
    package var copies: [Copy] = []
    /// How many further instances hold no data.
    package var clients = 0
    /// The nodes in service that lack an instance, although the configuration has one for them.
    package var vacantNodes: [String] = []
    /// The node attributes that location rules refer to.
    package var ruleAttributes: Set<String> = []
    /// The promotion scores, by node.
    package var scores: [String: Int] = [:]
    /// The agent's other node attributes, by node.
    package var attributes: [String: [String: String]] = [:]
    /// The agent's cluster properties.
    package var properties: [String: String] = [:]
    /// The ids of its location constraints.
    package var constraints: [String] = []
    /// In a question to a replica, the position that was just read from the primary.
    package var goal: LogPosition?

    package init(_ kind: ApplicationKind, resource: String, topLevel: String) {
        self.kind = kind
        self.resource = resource
        self.topLevel = topLevel
    }

    package var application: any Application { kind.application }
    package var primaries: [String] { copies.filter(\.isPrimary).map(\.node) }
    package var scoreAttribute: String { "master-\(resource)" }

    /// Whether it has redundancy to lose. A site that only follows another has no primary.
    package var isRedundant: Bool { !primaries.isEmpty && (copies.count > 1 || replicaResource != nil) }

    /// The nodes on which the application can be asked.
    package var respondents: [String] {
        switch isInBundle ? .nobody : application.respondents {
        case .nobody: []
        case .primary: primaries
        case .everyCopy: copies.map(\.node)
        }
    }

    /// How the failed actions begin that a switchover leaves by design: with ENSA1, ERS exits once ASCS has taken its
    /// lock table.
    package var expectedFailure: String? {
        let usesENSA1 = SAPEnqueue.replicaAttribute(of: self).map(ruleAttributes.contains) == true
        return usesENSA1 ? replicaResource.map { "\($0)_monitor_" } : nil
    }

    /// Whether an agent may keep the state of its replication in a node attribute or property of this name.
    package static func isStateAttribute(_ name: String) -> Bool {
        name.hasPrefix("master-") || name.hasPrefix("hana_") || name.hasSuffix("-status")
    }

    /// Like `ocf_is_true`.
    func isTrue(_ parameter: String) -> Bool {
        ["yes", "true", "1", "YES", "TRUE", "True", "ja", "on", "ON"].contains(parameters[parameter])
    }

    func describeScore(of copy: Copy) -> String {
        scores[copy.node].map { "its promotion score is \($0)" } ?? "it has no promotion score"
    }
}

package struct Copy: Codable, Sendable, Equatable {
    package var node: String
    package var isPrimary: Bool

    package init(on node: String, isPrimary: Bool) {
        self.node = node
        self.isPrimary = isPrimary
    }
}

/// Each text is the evidence.
package enum SyncState: Codable, Sendable, Equatable {
    case inSync
    /// Waiting will help.
    case catchingUp(String)
    case notInSync(String)
}

/// A service before the upgrade, as plan.json holds it.
package struct ServiceBaseline: Codable, Sendable, Equatable {
    package var kind: ApplicationKind
    package var resource: String
    package var topLevel: String
    package var replicaResource: String?
    package var copies: [Copy]
    package var clients: Int
    package var scores: [String: Int]
    package var isInBundle: Bool
    package var mayNeedOperator: Bool
    package var commitPause: CommitPause?
    package var expectedFailure: String?

    package init(_ service: ReplicatedService) {
        kind = service.kind
        resource = service.resource
        topLevel = service.topLevel
        replicaResource = service.replicaResource
        copies = service.copies
        clients = service.clients
        scores = service.scores
        isInBundle = service.isInBundle
        mayNeedOperator = service.application.mayNeedOperator(service)
        commitPause = service.application.commitPause(of: service)
        expectedFailure = service.expectedFailure
    }

    package var nodes: [String] { copies.map(\.node) }
    package var canBeQueried: Bool { !isInBundle && kind.application.respondents != .nobody }

    /// Nil if there are several, so that none has to switch over.
    package var primary: String? {
        copies.count(where: \.isPrimary) == 1 && !isInBundle ? copies.first(where: \.isPrimary)?.node : nil
    }
}
