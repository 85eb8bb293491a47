import Reporting

/// Keeps the clients out of a database until its indexes are rebuilt. All of it is part of the data, and so holds on
/// whichever node has that.
///
/// A connection limit of 0 stops ordinary users. The seal stops superusers too: it is a library that every session of
/// the database has to load, and that does not exist. Only a login with `passage` gets in. `datallowconn` would have to
/// be lifted for the rebuild, and makes pg_dumpall omit the database without a word.
package struct DatabaseClosure {
    /// postgres_indexes.py has the same name.
    private static let seal = "local_preload_libraries = closed_until_reindex"
    private static let passage = "-c local_preload_libraries="
    /// The agents and the driver log in to these as a superuser.
    private static let administrative = ["postgres", "template1"]

    let database: IndexedDatabase
    let service: PostgresService

    package init(_ database: IndexedDatabase, of service: PostgresService) {
        self.database = database
        self.service = service
    }

    /// The administrator's statement that nothing uses the `loophole`.
    package var waiver: Waiver { Waiver(.collation, of: "superusers-of-\(service.name)") }

    /// The administrator's promise to check the rows of what is `unrepairable`.
    package var rowsWaiver: Waiver { Waiver(.collation, of: "rows-of-\(service.name)") }

    /// What would stay wrong after a rebuild if the order of `collations` changed, and what to do about that.
    package func unrepairable(under collations: [String]) -> (summary: String, remedy: String)? {
        let known: [String: [String]] = database.unrepairable ?? [:]
        let objects: [String] = Set(collations.flatMap { known[$0] ?? [] }).sorted()
        guard !objects.isEmpty else { return nil }
        let summary =
            "another sort order can invalidate \(Phrase.shortList(objects)) in the database \(database.name) of "
            + "\(service.name), which REINDEX does not repair"
        let remedy = "use the collation C there, or remove that until the rebuild, or else check the rows yourself"
        return (summary, remedy)
    }

    /// Whether even the connection limit could make the agent's monitor fail.
    package var breaksMonitor: Bool { service.monitor?.database == database.name && service.monitor?.user != nil }

    /// Why a superuser could write to the closed database, and what to do about that. Nil if it cannot be closed at
    /// all.
    package var loophole: (summary: String, remedy: String)? {
        guard isPossible, let loophole = loopholes.first else { return nil }
        let summary =
            "a superuser could write to the invalid indexes of the database \(database.name) of \(service.name), "
            + "because \(loophole.cause)"
        let statement = "make sure that none writes to it until the rebuild"
        return (summary, loophole.remedy.map { "\($0), or else \(statement)" } ?? statement)
    }

    var isInForce: Bool { database.limit == 0 && database.sessions <= 0 && (database.isSealed || !seals) }

    /// Nil if the database cannot be closed.
    var closingCommand: String? { isPossible ? command(closing) : nil }

    /// For a replica, whose sessions could write after its promotion.
    var evictingCommand: String { command(eviction) }

    /// It stops at the first error, so a failed rebuild leaves the database closed.
    func rebuildingCommand(reopeningWith limit: Int) -> String {
        let unsealing = seals || database.isSealed ? [altering("RESET local_preload_libraries")] : []
        return command(closing + ["REINDEX DATABASE \(identifier)"] + unsealing + [limiting(to: limit)])
    }

    /// Completes "log in".
    var wayIn: String { "as a superuser" + (seals ? " with PGOPTIONS=\(Shell.word(Self.passage))" : "") }

    private var isPossible: Bool { has([8, 1]) && !breaksMonitor }
    private var seals: Bool { loopholes.allSatisfy { $0 == .subscription || $0 == .workers } }

    private var loopholes: [IndexedDatabase.Loophole] {
        let isMonitored = Self.administrative.contains(database.name) || service.monitor?.database == database.name
        return (has([9, 5]) ? [] : [.version]) + (isMonitored ? [.monitor] : []) + database.loopholes
    }

    private var closing: [String] { (seals ? [altering("SET \(Self.seal)")] : []) + [limiting(to: 0)] + eviction }

    private var eviction: [String] {
        let column = has([9, 2]) ? "pid" : "procpid"
        let statement =
            "SELECT pg_terminate_backend(\(column)) FROM pg_stat_activity "
            + "WHERE datname = current_database() AND \(column) <> pg_backend_pid()"
        return has([8, 4]) ? [statement] : []
    }

    private var identifier: String { "\"\(database.name.replacing("\"", with: "\"\""))\"" }

    private func has(_ version: [Int]) -> Bool { !database.version.lexicographicallyPrecedes(version) }
    private func altering(_ change: String) -> String { "ALTER DATABASE \(identifier) \(change)" }
    private func limiting(to limit: Int) -> String { altering("CONNECTION LIMIT \(limit)") }

    private func command(_ statements: [String]) -> String {
        let login = database.login
        let settings = ["PGDATABASE=\(database.name)"] + (has([9, 5]) ? ["PGOPTIONS=\(Self.passage)"] : [])
        let options = ["-X", "-v", "ON_ERROR_STOP=1", "-h", login.host, "-p", login.port]
        let client = Shell.line(["env"] + settings + [login.psql] + options)
        let input = Shell.line(["printf", "%s; "] + statements)
        return "\(input) | \(Shell.line(["su", "-s", "/bin/sh", "-c", client, login.user]))"
    }
}

extension IndexedDatabase {
    /// Why the seal would not keep every superuser out.
    enum Loophole: String, Codable, Sendable {
        case version, monitor, setting, subscription, workers

        fileprivate var cause: String {
            switch self {
            case .version: "PostgreSQL before 9.5 can be closed only to other users"
            case .monitor: "it has to stay open for the resource's monitor and for the driver"
            case .setting: "that database or a role has its own local_preload_libraries"
            case .subscription: "it has a subscription, whose worker cannot be kept out"
            case .workers: "shared_preload_libraries may start a worker, which cannot be kept out"
            }
        }

        fileprivate var remedy: String? {
            switch self {
            case .version: nil
            case .monitor: "move its tables to a database that is not postgres, template1 or the resource's pgdb"
            case .setting: "move that setting to postgresql.conf"
            case .subscription: "disable the subscription until the rebuild"
            case .workers: "remove such libraries until the rebuild"
            }
        }
    }
}
