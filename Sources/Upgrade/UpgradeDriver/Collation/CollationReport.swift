/// A resource, or a service of rgmanager, that runs PostgreSQL.
package struct PostgresService: Codable, Sendable, Equatable {
    /// Where the agent `pgsql` logs in, and as which user if that is not the server's own.
    package struct Monitor: Codable, Sendable, Equatable {
        package var database: String
        package var user: String?

        package init(database: String, user: String?) {
            self.database = database
            self.user = user
        }
    }

    package var name: String
    /// Its servers are those whose data is in or below one of these.
    package var directories: [String]
    /// The nodes that can run it.
    package var hosts: [String]
    package var monitor: Monitor?

    package init(_ name: String, in directories: [String], on hosts: [String], monitor: Monitor? = nil) {
        self.name = name
        self.directories = directories
        self.hosts = hosts
        self.monitor = monitor
    }
}

/// Asks a node about the indexes of the servers in `directories`, and how it sorts under their collations and under
/// `collations`.
package struct CollationQuery: Codable, Sendable {
    package var directories: [String] = []
    package var collations: [String] = []
    /// The server's executable, which decides the version of ICU.
    package var program = ""

    package init(about service: PostgresService) { directories = service.directories }

    /// For the nodes that are to be compared with the one that has made `report`.
    package init(comparing report: CollationReport) {
        collations = report.orders.keys.sorted()
        program = report.program
    }

    /// For postgres_indexes.py.
    package var arguments: [String] {
        directories.map { "directory=\($0)" } + collations.map { "collation=\($0)" } + ["program=\(program)"]
    }
}

/// The answer of postgres_indexes.py. A collation is `libc:LOCALE` or `icu:LOCALE`.
package struct CollationReport: Codable, Sendable, Equatable {
    /// The order of a collation that the node does not have.
    package static let missing = "missing"

    package var hasServer = false
    /// Only those that depend on a collation.
    package var databases: [IndexedDatabase] = []
    /// By collation, a fingerprint of the node's sort order.
    package var orders: [String: String] = [:]
    package var program = ""
    package var glibc: [Int] = []

    package init() {}

    /// The collations of `database` under which `other` is not known to sort alike.
    package func differences(from other: CollationReport, in database: IndexedDatabase) -> [String] {
        database.collations.filter { orders[$0] == nil || orders[$0] == Self.missing || orders[$0] != other.orders[$0] }
    }

    package var missingCollations: [String] { orders.filter { $0.value == Self.missing }.keys.sorted() }
}

/// A database with indexes, or other objects, that depend on a collation.
package struct IndexedDatabase: Codable, Sendable, Equatable {
    struct Login: Codable, Sendable, Equatable {
        var user: String
        var psql: String
        var host: String
        var port: String
    }

    package var name: String
    package var collations: [String]
    /// The file of each of those indexes. A rebuild gives it another.
    var files: Set<UInt32>
    /// Its connection limit.
    var limit: Int
    var isSealed: Bool
    /// Those that the server knows of.
    var loopholes: [Loophole]
    var sessions: Int
    var login: Login
    var version: [Int]
    /// By collation, the objects that depend on it and that no rebuild repairs, such as check constraints.
    var unrepairable: [String: [String]]?

    var id: String { "\(login.port)/\(name)" }
    /// Whether any part of a `DatabaseClosure` is in place.
    var isShut: Bool { limit == 0 || isSealed }
}

/// What the driver knows about the indexes when their server cannot be asked.
package struct CollationRecord: PlanRecord {
    struct Service: Codable, Sendable {
        /// The latest report of the node that ran it.
        var report: CollationReport
        /// The databases that need a rebuild, by their `id`, with their index files when they were last seen closed.
        var closures: [String: Set<UInt32>] = [:]
        /// By database, the last connection limit other than 0.
        var limits: [String: Int] = [:]
        /// Whether an unchanged node may have another order than the indexes.
        var wasClosed = false
    }

    package static let fileName = "collations.json"

    var services: [String: Service] = [:]

    package init() {}

    var hasClosures: Bool { services.values.contains { !$0.closures.isEmpty } }

    package mutating func note(_ report: CollationReport, of name: String) {
        var service = services[name] ?? Service(report: report)
        service.report = report
        service.closures = service.closures.filter { id, _ in report.databases.contains { $0.id == id } }
        for database in report.databases where database.limit != 0 { service.limits[database.id] = database.limit }
        services[name] = service
    }
}
