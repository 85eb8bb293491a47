import Reporting

/// PostgreSQL under `pgsqlms`. Lines refer to script/pgsqlms of PAF 2.3.0.
struct PAF: Application {
    /// The agent verifies that the successor has the shutdown checkpoint only if the old primary does not stop in the
    /// same transition (`_is_switchover`, line 431).
    let switchover = Switchover.roleBan
    let olderReplica = OlderReplica.follows
    let respondents = Respondents.primary
    let answersQuickly = true
    let promotesAnyReplica = true
    let parameterNames = ["system_user", "bindir", "pghost", "pgport"]

    func manages(agentType: String) -> Bool { agentType == "pgsqlms" }

    /// A connected standby has a positive score even while it catches up (`_get_lag_scores`, line 213), and keeps it
    /// across a reboot.
    func state(of copy: Copy, in service: ReplicatedService, baseline: ServiceBaseline?) -> SyncState {
        copy.isPrimary || service.scores[copy.node, default: 0] > 0
            ? .inSync : .notInSync(service.describeScore(of: copy))
    }

    /// Any monitor of the primary does that (line 911). It needs an attribute that only the scheduler derives.
    func scoringCommand(for resource: String) -> [String]? {
        ["env", "OCF_RESKEY_CRM_meta_master_max=1", "crm_resource", "--resource=\(resource)", "--force-check"]
    }

    /// The primary's next monitor gives an absent standby a negative score, which outlasts a reboot.
    func promotionCommand(for resource: String, on node: String) -> [String]? {
        let primaryScore = 1001
        return attributeCommand("master-\(resource)", "\(primaryScore)", on: node, isPermanent: true)
    }

    /// What the primary's next monitor would do (line 809). It raises the score once the standby has connected.
    func staleCommand(for resource: String, on node: String) -> [String]? {
        let absentScore = -1000
        return attributeCommand("master-\(resource)", "\(absentScore)", on: node, isPermanent: true)
    }

    func ask(about service: ReplicatedService, on host: ApplicationHost) throws -> ApplicationAnswer {
        try withServer(of: service) { try $0.ask(about: service, on: host) }
    }

    func risks(to service: ReplicatedService, ofAbsence seconds: Double, on host: ApplicationHost) throws -> [Finding] {
        try withServer(of: service) { try $0.retentionRisks(to: service, ofAbsence: seconds, on: host) }
    }

    func staleDatabases(of service: ReplicatedService, on host: ApplicationHost) throws -> [String] {
        try withServer(of: service) { try $0.staleDatabases(on: host) }
    }

    private func withServer<Answer>(of service: ReplicatedService, _ ask: (PostgreSQL) throws -> Answer) throws
        -> Answer
    {
        var server = PostgreSQL(
            user: service.parameters["system_user"] ?? "postgres",
            psql: "\(service.parameters["bindir"] ?? "/usr/bin")/psql",
            socketDirectory: service.parameters["pghost"],
            port: service.parameters["pgport"] ?? "5432",
            database: "template1"
        )
        do {
            return try ask(server)
        } catch let error where server.socketDirectory == nil {
            // The agent's default is /tmp, which Debian patches to the default of psql.
            server.socketDirectory = "/tmp"
            guard let answer = try? ask(server) else { throw error }
            return answer
        }
    }
}
