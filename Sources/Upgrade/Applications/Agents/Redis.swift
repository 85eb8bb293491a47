/// Redis under `ocf:heartbeat:redis`.
struct Redis: Application {
    let olderReplica = OlderReplica.unknown
    let respondents = Respondents.primary
    /// In the order of the script's arguments.
    let parameterNames = ["client_bin", "config", "rundir", "socket_name"]

    func manages(agentType: String) -> Bool { agentType == "redis" }

    /// The score counts the clients that a copy had when it started, and says nothing about its data.
    func state(of copy: Copy, in service: ReplicatedService, baseline: ServiceBaseline?) -> SyncState { .inSync }

    /// With `wait_last_known_master`, the agent sets no score while the former primary is away.
    func promotionCommand(for resource: String, on node: String) -> [String]? {
        UnknownAgent().promotionCommand(for: resource, on: node)
    }

    /// The primary lists its replicas only by address, which a tunnel hides, so each replica is asked itself.
    func ask(about service: ReplicatedService, on host: ApplicationHost) throws -> ApplicationAnswer {
        let command =
            ["sh", "-c", EmbeddedFiles.ask_redis_sh, "sh"] + parameterNames.map { service.parameters[$0] ?? "" }
        func read() throws -> ReportedFields {
            ReportedFields(of: "redis-cli", try host.lines(of: "redis-cli", command))
        }
        if let goal = service.goal {
            return try Replay.answer(ofReplica: host, goal: goal) { try Self.reading(in: read()) }
        }
        let info = try read()
        guard try info.text("role") == "master" else { throw QueryFailure("the primary runs as a replica") }
        return Replay.answer(ofPrimary: host, at: try Self.position("master_repl_offset", in: info))
    }

    private static func reading(in info: ReportedFields) throws -> Replay.Reading {
        guard try info.text("role") == "slave" else { return .interrupted(.notInSync("it does not run as a replica")) }
        if info["master_sync_in_progress"] == "1" || info["loading"] == "1" {
            return .interrupted(.catchingUp("it is loading a full copy"))
        }
        guard try info.text("master_link_status") == "up" else {
            return .interrupted(.notInSync("its link to the primary is down"))
        }
        return .follows(try position("slave_repl_offset", in: info))
    }

    /// Before version 4, the stream has no id.
    private static func position(_ name: String, in info: ReportedFields) throws -> LogPosition {
        LogPosition(history: info["master_replid"] ?? "", offset: [try info.number(name)])
    }
}
