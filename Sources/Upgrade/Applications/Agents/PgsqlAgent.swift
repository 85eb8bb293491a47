import Glibc
import Reporting

/// PostgreSQL under `pgsql` with a `rep_mode`. Lines refer to heartbeat/pgsql of resource-agents 4.12.0.
struct PgsqlAgent: Application {
    let olderReplica = OlderReplica.cannotFollow(reason: "its agent locks a former primary")
    let respondents = Respondents.primary
    let answersQuickly = true
    let parameterNames = ["pgdba", "psql", "pghost", "socketdir", "pgport", "pgdb", "tmpdir", "rep_mode"]

    func manages(agentType: String) -> Bool { agentType == "pgsql" }

    /// The data status survives a reboot, and the status does not (`control_slave_status`).
    func state(of copy: Copy, in service: ReplicatedService, baseline: ServiceBaseline?) -> SyncState {
        guard !copy.isPrimary else { return .inSync }
        let data = service.attributes[copy.node]?["\(service.resource)-data-status"] ?? "unset"
        let status = service.attributes[copy.node]?["\(service.resource)-status"] ?? "unset"
        let evidence = "its status is \(status), and its data status \(data)"
        if data.hasPrefix("CATCHUP|") { return .catchingUp(evidence) }
        let isStreaming = data.hasPrefix("STREAMING|") && ["HS:sync", "HS:async", "HS:potential"].contains(status)
        return isStreaming ? .inSync : .notInSync(evidence)
    }

    private func server(of service: ReplicatedService) -> PostgreSQL {
        PostgreSQL(
            user: service.parameters["pgdba"] ?? "postgres",
            psql: service.parameters["psql"] ?? "/usr/bin/psql",
            socketDirectory: service.parameters["pghost"] ?? service.parameters["socketdir"],
            port: service.parameters["pgport"] ?? "5432",
            database: service.parameters["pgdb"] ?? "template1"
        )
    }

    func staleDatabases(of service: ReplicatedService, on host: ApplicationHost) throws -> [String] {
        try server(of: service).staleDatabases(on: host)
    }

    func risks(to service: ReplicatedService, ofAbsence seconds: Double, on host: ApplicationHost) throws -> [Finding] {
        try server(of: service).retentionRisks(to: service, ofAbsence: seconds, on: host)
    }

    func ask(about service: ReplicatedService, on host: ApplicationHost) throws -> ApplicationAnswer {
        var answer = try server(of: service).ask(about: service, on: host)
        // The agent turns synchronous commits off when the standby stops.
        answer.commitQuorum = nil
        return answer
    }

    /// `have_master_right` refuses a copy that the primary has marked as disconnected (line 1278).
    func promotionCommand(for resource: String, on node: String) -> [String]? {
        attributeCommand("\(resource)-data-status", "LATEST", on: node, isPermanent: true)
    }

    func mayNeedOperator(_ service: ReplicatedService) -> Bool { true }

    /// Several asynchronous standbys all have -INFINITY (`control_slave_status`), until `have_master_right` elects one.
    func lateCandidates(of service: ReplicatedService) -> [String] {
        guard service.parameters["rep_mode"] == "async" else { return [] }
        return service.copies.filter { state(of: $0, in: service, baseline: nil) == .inSync }.map(\.node)
    }

    /// The agent turns synchronous commits off only in the notification that follows the stop.
    func commitPause(of service: ReplicatedService) -> CommitPause? {
        service.parameters["rep_mode"] == "sync" ? .whenReplicaStops : nil
    }

    /// A promotion creates the file (line 716), and a start fails while it exists (line 653).
    func manualStep(for service: ReplicatedService, on host: ApplicationHost) throws -> ManualStep? {
        guard access(lockFile(of: service), F_OK) == 0 else {
            guard errno == ENOENT else { throw QueryFailure("\(lockFile(of: service)) cannot be examined") }
            return nil
        }
        let reason =
            "the former primary of \(service.resource) is locked: verify its data against the new primary, "
            + "or rebuild it with pg_basebackup, and then remove the lock"
        return ManualStep(reason, command: ["rm", lockFile(of: service)])
    }

    func findings(for service: ReplicatedService) -> [Finding] {
        let summary =
            "after the switchover, \(lockFile(of: service)) keeps the old primary of \(service.resource) stopped"
        let remedy = "verify or rebuild that copy and remove the file when `apply` holds, or in a before-online hook"
        return [.warn(nil, summary, remedy: remedy)]
    }

    private func lockFile(of service: ReplicatedService) -> String {
        "\(service.parameters["tmpdir"] ?? "/var/lib/pgsql/tmp")/PGSQL.lock"
    }
}
