/// MySQL or MariaDB with a binary log, under `ocf:heartbeat:mysql` or `ocf:heartbeat:mariadb`.
struct MySQL: Application {
    enum Agent: String {
        case mysql, mariadb
    }

    let agent: Agent
    let respondents = Respondents.primary
    /// In the order of the script's arguments.
    let parameterNames = ["client_binary", "replication_user", "socket", "replication_require_ssl"]

    /// While a former primary runs, the agent `mariadb` may elect that one again, and then no other.
    var olderReplica: OlderReplica {
        agent == .mysql ? .unknown : .cannotFollow(reason: "its agent needs the former primary to stop")
    }

    /// Its election waits for a monitor, and never begins on Pacemaker 3.0.0 under a DC with 2.1.5, where a deleted
    /// score remains as an empty one.
    var needsAppointedSuccessor: Bool { agent == .mariadb }

    func manages(agentType: String) -> Bool { agentType == agent.rawValue }

    /// A replica keeps its score after its replication has failed, and under `mariadb` it has none.
    func state(of copy: Copy, in service: ReplicatedService, baseline: ServiceBaseline?) -> SyncState { .inSync }

    /// The agent `mariadb` holds its election once no node has a score (`attempt_to_set_master`).
    func lateCandidates(of service: ReplicatedService) -> [String] {
        agent == .mariadb ? service.copies.filter { !$0.isPrimary }.map(\.node) : []
    }

    /// The agent `mariadb` turns semi-synchronous replication on, whose commits wait for a replica until they time out.
    func commitPause(of service: ReplicatedService) -> CommitPause? { agent == .mariadb ? .whenReplicaStops : nil }

    /// The default of `rpl_semi_sync_master_timeout`.
    var commitTimeout: Double { agent == .mariadb ? 10 : 0 }

    func promotionCommand(for resource: String, on node: String) -> [String]? {
        UnknownAgent().promotionCommand(for: resource, on: node)
    }

    /// A replica knows its place in the primary's binary log with or without GTIDs. `Seconds_Behind_Master` would be 0
    /// on one whose link hangs.
    func ask(about service: ReplicatedService, on host: ApplicationHost) throws -> ApplicationAnswer {
        func read(_ statements: String...) throws -> ReportedFields {
            let script = EmbeddedFiles.mysql_password_sh + "\n" + EmbeddedFiles.ask_mysql_sh
            let arguments = [service.resource] + parameterNames.map { service.parameters[$0] ?? "" } + statements
            return ReportedFields(of: "mysql", try host.lines(of: "mysql", ["sh", "-c", script, "sh"] + arguments))
        }
        if let goal = service.goal {
            return try Replay.answer(ofReplica: host, goal: goal) {
                try Self.reading(in: read("SHOW SLAVE STATUS", "SHOW REPLICA STATUS"))
            }
        }
        let status = try read("SHOW MASTER STATUS", "SHOW BINARY LOG STATUS")
        let server = try status.number("server_id")
        guard let file = status["File"] else { throw QueryFailure("the primary writes no binary log") }
        return Replay.answer(ofPrimary: host, at: try Self.position(status.number("Position"), in: file, of: server))
    }

    /// MySQL 8.4 has only the second name of each statement and field.
    private static func reading(in status: ReportedFields) throws -> Replay.Reading {
        _ = try status.number("server_id")
        let receivers = status.all(["Slave_IO_Running", "Replica_IO_Running"])
        guard !receivers.isEmpty else { return .interrupted(.notInSync("it does not run as a replica")) }
        guard receivers.count == 1 else { throw QueryFailure("the replica has several sources") }
        // The text of an error can quote the site's data, so only its number is passed on.
        guard try status.text("Slave_SQL_Running", "Replica_SQL_Running") == "Yes" else {
            return .interrupted(
                .notInSync("its SQL thread has stopped, with error \(try status.number("Last_SQL_Errno"))")
            )
        }
        guard receivers == ["Yes"] else {
            return .interrupted(.notInSync("it is not connected, with error \(try status.number("Last_IO_Errno"))"))
        }
        guard let file = status.all(["Relay_Master_Log_File", "Relay_Source_Log_File"]).first, !file.isEmpty else {
            return .interrupted(.catchingUp("it has applied nothing yet"))
        }
        let offset = try status.number("Exec_Master_Log_Pos", "Exec_Source_Log_Pos")
        return .follows(try position(offset, in: file, of: status.number("Master_Server_Id", "Source_Server_Id")))
    }

    /// A file's name ends in its number, as in `mysql-bin.000012`.
    private static func position(_ offset: UInt64, in file: String, of server: UInt64) throws -> LogPosition {
        guard let dot = file.lastIndex(of: "."), let number = UInt64(file[dot...].dropFirst()) else {
            throw QueryFailure.unreadable("mysql")
        }
        return LogPosition(history: "\(server) \(file[..<dot])", offset: [number, offset])
    }
}
