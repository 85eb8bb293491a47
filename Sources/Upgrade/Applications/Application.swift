import Reporting

/// The rules for one replicated application. To add one, write a file in Agents, and list it below.
package protocol Application: Sendable {
    var switchover: Switchover { get }
    var olderReplica: OlderReplica { get }
    /// The nodes on which `ask` works.
    var respondents: Respondents { get }
    /// Whether `ask` is fast enough for `ringbridge status`. A login shell of SAP or Db2 is not.
    var answersQuickly: Bool { get }
    /// Whether the agent would promote any replica that is in sync.
    var promotesAnyReplica: Bool { get }
    /// Whether the driver gives the successor its promotion score, because the agent gives a replica none.
    var needsAppointedSuccessor: Bool { get }
    /// For how many seconds commits still wait for a replica after Pacemaker has stopped or promoted the last one.
    var commitTimeout: Double { get }
    /// The part that Ringbridge cannot verify, and a `healthy` hook should.
    var blindSpot: String? { get }
    /// The resource parameters that it reads. None of them may be a secret.
    var parameterNames: [String] { get }

    /// Whether it is the application of a promotable clone whose agent has this type.
    func manages(agentType: String) -> Bool
    /// False for an instance that is only a client of the others.
    func holdsData(_ copy: Copy, of service: ReplicatedService) -> Bool
    /// The state that the agent has written to the CIB. `baseline` is the service before the upgrade, if that is known.
    func state(of copy: Copy, in service: ReplicatedService, baseline: ServiceBaseline?) -> SyncState
    /// Asks the application itself, because the CIB can be stale.
    func ask(about service: ReplicatedService, on host: ApplicationHost) throws -> ApplicationAnswer
    /// Whether a former primary may need `manualStep`.
    func mayNeedOperator(_ service: ReplicatedService) -> Bool
    /// The replicas of which the agent gives one a promotion score only once the primary has gone.
    func lateCandidates(of service: ReplicatedService) -> [String]
    /// Makes the agent on the primary's node update the replicas' promotion scores, ahead of its next monitor.
    func scoringCommand(for resource: String) -> [String]?
    /// Lets the copy on `node` be promoted, although the agent has marked it as stale.
    func promotionCommand(for resource: String, on node: String) -> [String]?
    /// Marks the copy on `node` as stale, in a way that the agent undoes once the copy replicates again.
    func staleCommand(for resource: String, on node: String) -> [String]?
    /// When commits can wait although there is a primary.
    func commitPause(of service: ReplicatedService) -> CommitPause?
    /// The step that the administrator must take before the stopped copy on `host` can start.
    func manualStep(for service: ReplicatedService, on host: ApplicationHost) throws -> ManualStep?
    /// Warnings for the administrator before the upgrade.
    func findings(for service: ReplicatedService) -> [Finding]
    /// Asks the primary on `host` why a replica that is away for `seconds` might never catch up.
    func risks(to service: ReplicatedService, ofAbsence seconds: Double, on host: ApplicationHost) throws -> [Finding]
    /// Asks the primary on `host` which databases need new indexes after a change of glibc.
    func staleDatabases(of service: ReplicatedService, on host: ApplicationHost) throws -> [String]
}

extension Application {
    package var switchover: Switchover { .standby }
    package var answersQuickly: Bool { false }
    package var promotesAnyReplica: Bool { false }
    package var needsAppointedSuccessor: Bool { false }
    package var commitTimeout: Double { 0 }
    package var blindSpot: String? { nil }
    package var parameterNames: [String] { [] }

    package func holdsData(_ copy: Copy, of service: ReplicatedService) -> Bool { true }
    package func mayNeedOperator(_ service: ReplicatedService) -> Bool { false }
    package func lateCandidates(of service: ReplicatedService) -> [String] { [] }
    package func scoringCommand(for resource: String) -> [String]? { nil }
    package func promotionCommand(for resource: String, on node: String) -> [String]? { nil }
    package func staleCommand(for resource: String, on node: String) -> [String]? { nil }
    package func commitPause(of service: ReplicatedService) -> CommitPause? { nil }
    package func manualStep(for service: ReplicatedService, on host: ApplicationHost) -> ManualStep? { nil }
    package func findings(for service: ReplicatedService) -> [Finding] { [] }

    package func staleDatabases(of service: ReplicatedService, on host: ApplicationHost) throws -> [String] { [] }

    package func risks(to service: ReplicatedService, ofAbsence seconds: Double, on host: ApplicationHost) throws
        -> [Finding]
    {
        []
    }

    package func ask(about service: ReplicatedService, on host: ApplicationHost) throws -> ApplicationAnswer {
        throw QueryFailure("Ringbridge has no query for this application")
    }
}

/// The applications, by their names in plan.json.
package enum ApplicationKind: String, Codable, Sendable, CaseIterable {
    case pgsqlms, pgsql, drbd, galera, db2, redis, mysql, mariadb
    case sapHANA = "sap-hana"
    case sapEnqueue = "sap-enqueue"
    case sqlServer = "sql-server"
    case other

    package static let parameterNames = Set(allCases.flatMap(\.application.parameterNames))

    package init(promotableAgent type: String) {
        self = Self.allCases.first { $0.application.manages(agentType: type) } ?? .other
    }

    package var application: any Application {
        switch self {
        case .pgsqlms: PAF()
        case .pgsql: PgsqlAgent()
        case .drbd: DRBD()
        case .galera: Galera()
        case .db2: Db2()
        case .redis: Redis()
        case .mysql: MySQL(agent: .mysql)
        case .mariadb: MySQL(agent: .mariadb)
        case .sapHANA: SAPHANA()
        case .sapEnqueue: SAPEnqueue()
        case .sqlServer: SQLServer()
        case .other: UnknownAgent()
        }
    }
}

/// How the primary leaves its node.
package enum Switchover: Sendable {
    case standby
    /// A ban of the promoted role, so that the old primary keeps running during the promotion.
    case roleBan
    /// A ban of the whole clone, so that the old primary stops before the promotion.
    case cloneBan
}

/// What becomes of an unchanged copy once an updated node has the primary.
package enum OlderReplica: Sendable, Equatable {
    case follows
    case cannotFollow(reason: String)
    /// Trying may destroy it, as when a newer Redis sends an older one a dump that it cannot read.
    case unknown
}

/// Sets an attribute of `node`, until its next boot unless it `isPermanent`.
func attributeCommand(_ name: String, _ value: String, on node: String, isPermanent: Bool) -> [String] {
    let lifetime = isPermanent ? "forever" : "reboot"
    return ["crm_attribute", "--node=\(node)", "--lifetime=\(lifetime)", "--name=\(name)", "--update=\(value)"]
}

package enum CommitPause: String, Codable, Sendable {
    case whenReplicaStops = "replica-stops"
    case whenPrimariesChange = "primaries-change"
}

package enum Respondents: Sendable {
    case nobody, primary, everyCopy
}
