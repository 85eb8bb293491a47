/// MariaDB under `galera`. Lines refer to heartbeat/galera of resource-agents 4.12.0.
struct Galera: Application {
    let olderReplica = OlderReplica.follows
    let respondents = Respondents.everyCopy
    let answersQuickly = true
    /// In the order of the script's arguments.
    let parameterNames = ["client_binary", "check_user", "socket", "check_passwd_use_empty"]

    func manages(agentType: String) -> Bool { agentType == "galera" }

    /// The server starts only with its promotion, which waits until it is synchronised (line 404).
    func state(of copy: Copy, in service: ReplicatedService, baseline: ServiceBaseline?) -> SyncState {
        copy.isPrimary ? .inSync : .notInSync("it has not been promoted, so it has not joined the others")
    }

    /// A new membership holds up every commit, and a state transfer those on its donor.
    func commitPause(of service: ReplicatedService) -> CommitPause? { .whenPrimariesChange }

    func ask(about service: ReplicatedService, on host: ApplicationHost) throws -> ApplicationAnswer {
        guard service.primaries.contains(host.node) else {
            return ApplicationAnswer([host.node: .notInSync("its server has not been started")])
        }
        let arguments = [service.resource] + parameterNames.map { service.parameters[$0] ?? "" }
        let script = EmbeddedFiles.mysql_password_sh + "\n" + EmbeddedFiles.ask_galera_sh
        let lines = try host.lines(of: "mysql", ["sh", "-c", script, "sh"] + arguments)
        func value(_ name: String) throws -> Substring {
            guard let line = lines.first(where: { $0.hasPrefix("\(name)\t") }) else {
                throw QueryFailure.unreadable("mysql")
            }
            return line.dropFirst(name.count + 1)
        }
        let local = try value("wsrep_local_state_comment")
        let size = try value("wsrep_cluster_size")
        let state: SyncState
        if try value("wsrep_cluster_status") != "Primary" || Int(size) ?? 0 < service.primaries.count {
            state = .notInSync("it is cut off from the others, with wsrep_cluster_size \(size)")
        } else if local == "Synced" {
            state = .inSync
        } else if local.hasPrefix("Join") || local.hasPrefix("Donor") {
            state = .catchingUp("\(local), \(try value("wsrep_local_recv_queue")) write sets queued")
        } else {
            state = .notInSync("its state is \(local)")
        }
        return ApplicationAnswer([host.node: state])
    }
}
