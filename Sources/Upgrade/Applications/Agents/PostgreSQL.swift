/// Asks a PostgreSQL primary about its standbys. Both agents make the node name the `application_name`.
struct PostgreSQL {
    /// One WAL segment. A busy primary is always a little ahead, and sends the rest when it shuts down.
    private static let lagLimit: Int64 = 16 << 20
    /// Version 10 renamed the functions and columns.
    private static let firstVersionWithLSN = 100_000
    private static let firstWithCollationVersion = 150_000
    /// Distinguishes our rows from warnings.
    private static let marker = "row"

    var user: String
    var psql: String
    var socketDirectory: String?
    var port: String
    var database: String

    func ask(about service: ReplicatedService, on host: ApplicationHost) throws -> ApplicationAnswer {
        let settings =
            "current_setting('server_version_num'), pg_is_in_recovery(), current_setting('synchronous_commit'), "
            + "extract(epoch FROM pg_last_xact_replay_timestamp()), current_setting('synchronous_standby_names')"
        guard let server = try select(settings, columns: 5, on: host).first, let version = Int(server[0]) else {
            throw QueryFailure.unreadable("psql")
        }
        guard server[1] == "f" else { throw QueryFailure("the primary is in recovery") }
        let names = WALNames(hasLSN: version >= Self.firstVersionWithLSN)
        let lag = "\(names.difference)(\(names.current), \(names.replayed))"
        let columns = "state, sync_state, \(lag), extract(epoch FROM now() - backend_start), lower(application_name)"
        let rows = try select("\(columns) FROM pg_stat_replication", columns: 5, on: host)
        let listedAt = ContinuousClock.now
        var answer = ApplicationAnswer([host.node: .inSync])
        answer.lastReplayedCommit = Self.seconds(server[3])
        var trailing: [String] = []
        for copy in service.copies where copy.node != host.node {
            // The sender of a standby that has crashed can linger beside the new one.
            let own = rows.filter { $0[4] == copy.node.lowercased() }
            let newest = own.min { Double($0[3]) ?? 0 < Double($1[3]) ?? 0 }
            answer.states[copy.node] =
                newest.map { Self.state($0[0], lag: Int64($0[2])) } ?? .notInSync("it is not in pg_stat_replication")
            if answer.states[copy.node] == .inSync, newest?[2] != "0" { trailing.append(copy.node) }
        }
        answer.states.merge(try awaitReplay(on: trailing, names, host)) { $1 }
        if !server[4].isEmpty, !["off", "local"].contains(server[2]) {
            let candidates = rows.filter { $0[0] == "streaming" && $0[1] != "async" }
            let waited = listedAt.duration(to: .now) / .seconds(1)
            let ages = candidates.map { (String($0[4]), (Self.seconds($0[3]) ?? 0) + waited) }
            answer.commitQuorum = .init(
                required: Self.requiredStandbys(server[4]),
                standbys: Dictionary(ages, uniquingKeysWith: min)
            )
        }
        return answer
    }

    /// The states of those `nodes` that do not replay the primary's present position. A standby whose receiver hangs
    /// is listed as streaming until `wal_sender_timeout`, and may be only a little behind.
    private func awaitReplay(on nodes: [String], _ names: WALNames, _ host: ApplicationHost) throws -> [String:
        SyncState]
    {
        guard let sleep = host.sleep, !nodes.isEmpty else { return [:] }
        let position = try select("\(names.difference)(\(names.current), '0/0')", columns: 1, on: host)
        guard let goal = position.first.flatMap({ UInt64($0[0]) }) else { throw QueryFailure.unreadable("psql") }
        let query = "\(names.difference)(\(names.replayed), '0/0'), lower(application_name) FROM pg_stat_replication"
        return try Replay.laggards(sleep: sleep) {
            let rows = try select(query, columns: 2, on: host)
            var lags: [String: String] = [:]
            for node in nodes {
                let replayed = rows.filter { $0[1] == node.lowercased() }.compactMap { UInt64($0[0]) }.max() ?? 0
                if replayed < goal { lags[node] = "\(goal - replayed) bytes behind" }
            }
            return lags
        }
    }

    /// A server that does not record the version of a collation leaves every database with a locale in doubt.
    func staleDatabases(on host: ApplicationHost) throws -> [String] {
        let server = try select("current_setting('server_version_num')", columns: 1, on: host)
        guard let version = server.first.flatMap({ Int($0[0]) }) else { throw QueryFailure.unreadable("psql") }
        let condition =
            version >= Self.firstWithCollationVersion
            ? "datcollversion IS DISTINCT FROM pg_database_collation_actual_version(oid)"
            : "datcollate NOT IN ('C', 'POSIX')"
        let query = "datname FROM pg_database WHERE datallowconn AND \(condition) ORDER BY datname"
        return try select(query, columns: 1, on: host).map { String($0[0]) }
    }

    private static func seconds(_ field: Substring) -> Double? { Double(field).flatMap { $0.isFinite ? $0 : nil } }

    private static func state(_ state: Substring, lag: Int64?) -> SyncState {
        guard let lag else { return .catchingUp("its state is \(state)") }
        return state == "streaming" && lag <= lagLimit ? .inSync : .catchingUp("\(state), \(lag >> 10) KiB behind")
    }

    /// From `ANY 2 (a, b)`, `FIRST 2 (a, b)` or `2 (a, b)`. A plain list means one.
    private static func requiredStandbys(_ setting: Substring) -> Int {
        guard let list = setting.firstIndex(of: "(") else { return 1 }
        return setting[..<list].split(separator: " ").last.flatMap { Int($0) } ?? 1
    }

    /// Only the last column may contain the separator.
    func select(_ query: String, columns: Int, on host: ApplicationHost) throws -> [[Substring]] {
        var command = ["runuser", "-u", user, "--", psql, "-XAtw", "--port=\(port)", "--dbname=\(database)"]
        if let socketDirectory { command.append("--host=\(socketDirectory)") }
        command.append("--command=SELECT '\(Self.marker)', \(query)")
        return try host.lines(of: "psql", command).compactMap { line -> [Substring]? in
            let fields = line.split(separator: "|", maxSplits: columns, omittingEmptySubsequences: false)
            guard fields.count == columns + 1, fields[0] == Self.marker else { return nil }
            return Array(fields.dropFirst())
        }
    }
}

private struct WALNames {
    let hasLSN: Bool

    var difference: String { hasLSN ? "pg_wal_lsn_diff" : "pg_xlog_location_diff" }
    var current: String { hasLSN ? "pg_current_wal_lsn()" : "pg_current_xlog_location()" }
    var replayed: String { hasLSN ? "replay_lsn" : "replay_location" }
}
