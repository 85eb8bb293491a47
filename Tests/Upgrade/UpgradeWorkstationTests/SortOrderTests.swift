import Applications
import CmanTools
import EngineKit
import Glibc
import LinuxRuntime
import Reporting
import TestSupport
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver
@testable import UpgradeWorkstation

/// A real PostgreSQL on the shared storage of a model cluster. Its old and its new systems have a locale of the same
/// name, from different definitions.
private final class SharedServer {
    static let programs = "/usr/lib/postgresql/15/bin"
    static let isAvailable =
        geteuid() == 0
        && access(programs + "/pg_amcheck", F_OK) == 0 && access("/usr/share/i18n/locales/da_DK", F_OK) == 0

    private let folder: TemporaryFolder
    private var isOnNewSystem: Bool?
    private var orders = 0
    /// How often a client has written under the new order.
    private(set) var newWrites = 0

    var data: String { "\(folder.path)/data" }

    init() throws {
        folder = try TemporaryFolder()
        try run(
            """
            set -e; mkdir old new; chown postgres .; chmod 755 .
            localedef -i en_US -f UTF-8 old/en_US.UTF-8; localedef -i da_DK -f UTF-8 new/en_US.UTF-8
            LOCPATH=$PWD/old runuser -u postgres -- initdb -N -E UTF8 --no-locale --lc-collate=en_US.UTF-8 data
            """
        )
        try start(onNewSystem: false)
        try sql("CREATE ROLE client LOGIN", in: "postgres")
        try sql("CREATE DATABASE shop OWNER client", in: "postgres")
        try sql("CREATE EXTENSION amcheck")
        try sql("CREATE TABLE orders (id int PRIMARY KEY, name text)", as: "client")
    }

    deinit { try? stop() }

    @discardableResult
    func run(_ script: String) throws -> String {
        let whole = "cd \(folder.path); PATH=\(Self.programs):$PATH; export PGHOST=$PWD; \(script)"
        return try ClusterTool.output(of: "sh", ["-c", whole], timeout: .seconds(120))
    }

    @discardableResult
    func sql(_ text: String, in database: String = "shop", as user: String = "postgres") throws -> String {
        try run(Shell.line(["psql", "-XAtq", "-U", user, "-c", text, database]))
    }

    private func stop() throws {
        if isOnNewSystem != nil { try run("runuser -u postgres -- pg_ctl stop -D data -m fast") }
    }

    func restart() throws {
        try stop()
        isOnNewSystem = nil
        try start(onNewSystem: false)
    }

    func start(onNewSystem isNew: Bool) throws {
        guard isNew != isOnNewSystem else { return }
        try stop()
        let options = "-c listen_addresses= -c fsync=off -k $PWD"
        try run("\(locales(isNew)) runuser -u postgres -- pg_ctl start -D data -l log -o \"\(options)\" > /dev/null")
        isOnNewSystem = isNew
    }

    /// Returns whether the server has let the client in. It overrides what a default of the database would forbid.
    @discardableResult
    func write(as user: String = "client") -> Bool {
        orders += 200
        let rows = "SELECT n, md5(n::text) FROM generate_series(\(orders), \(orders + 199)) n"
        let isAdmitted = (try? sql("BEGIN READ WRITE; INSERT INTO orders \(rows); COMMIT", as: user)) != nil
        if isAdmitted, isOnNewSystem == true { newWrites += 1 }
        return isAdmitted
    }

    var isSound: Bool { (try? run("pg_amcheck -U postgres --heapallindexed --schema=public shop")) != nil }

    func reply(to query: CollationQuery, isNew: Bool) -> AgentReply {
        let setting = "export \(locales(isNew))\n"
        let shell = NodeShell { NodeShell.local.transport(setting + $0, $1, $2) }
        do { return .collations(try shell.collations(query)) } catch { return .failure(error) }
    }

    private func locales(_ isNew: Bool) -> String { "LOCPATH=\(folder.path)/\(isNew ? "new" : "old")" }
}

@Suite(.slow, .enabled(if: SharedServer.isAvailable, "it needs root, PostgreSQL 15 and the package locales"))
struct SortOrderTests {
    private func cluster(around server: SharedServer) -> ModelCluster {
        let cluster = ModelCluster(size: 2)
        cluster.interceptor = { [unowned cluster] node, request, reply in
            func isNew(_ name: String?) -> Bool? { cluster.nodes.first { $0.name == name }?.hasNewSystem }
            if let isNew = isNew(cluster.serviceNode) {
                #expect(throws: Never.self) { try server.start(onNewSystem: isNew) }
            }
            if case .change = request { for user in ["client", "postgres"] { server.write(as: user) } }
            guard case .query(.readCollations(let query)) = request else { return reply }
            return server.reply(to: query, isNew: isNew(node) == true)
        }
        return cluster
    }

    private func survey(of server: SharedServer, in cluster: ModelCluster) -> CollationSurvey {
        var survey = CollationSurvey(site: cluster, accepted: [], failover: "") { $0.count == 2 }
        let service = PostgresService("database", in: [server.data], on: ["node1", "node2"])
        survey.examine(.init(service: service, holder: cluster.serviceNode))
        return survey
    }

    /// Runs each command that the driver prints, and returns how many there were.
    private func upgrade(
        _ cluster: ModelCluster,
        _ server: SharedServer,
        with services: [PostgresService]?,
        beforeRebuild: (String) throws -> Void = { _ in }
    ) throws
        -> Int
    {
        var plan = cluster.plan(.rolling)
        _ = plan.reorder(in: cluster.survey(plan), chosen: [])
        plan.postgres = services
        var options = Driver.Options()
        (options.settle, options.passesPointOfNoReturn) = (0, true)
        var count = 0
        for _ in 0..<6 {
            let progress = UpgradeProgress(cluster.journal)
            let outcome = try Driver(plan, progress: progress, site: cluster, options: options).apply()
            guard outcome.outcome == .held else {
                #expect(outcome.outcome == .finished, "\(outcome.text)")
                break
            }
            for command in outcome.commands ?? [] {
                if command.command.contains("REINDEX") { try beforeRebuild(command.command) }
                try server.run(command.command)
                count += 1
            }
        }
        return count
    }

    @Test func theDriverKeepsTheIndexesSoundWhereAnUncheckedMoveDoesNot() throws {
        let server = try SharedServer()
        try server.sql("CREATE INDEX ON orders (name COLLATE \"C\"); CREATE INDEX ON orders (name text_pattern_ops)")
        try server.sql("CREATE INDEX ON orders USING hash (name)")
        let checked = cluster(around: server)
        let harmless = survey(of: server, in: checked)
        #expect(
            harmless.question == nil && harmless.findings.map(\.summary) == ["no index of database depends on a locale"]
        )

        try server.sql("CREATE UNIQUE INDEX names ON orders (name); CREATE INDEX ON orders (name COLLATE \"de-x-icu\")")
        let planned = survey(of: server, in: checked)
        #expect(planned.question?.text.contains("shop (database)") == true)
        #expect(planned.findings.allSatisfy { $0.severity == .notice }, "\(planned.findings)")
        #expect(planned.findings.first?.summary.hasSuffix("icu:de and libc:en_US.UTF-8") == true)
        checked.store(planned.record)
        let commands = try upgrade(checked, server, with: planned.services) { rebuild in
            #expect(server.newWrites == 0)
            // The agents' monitors and a replica still get in, and a backup does not omit the database silently.
            for database in ["postgres", "template1"] { try server.sql("SELECT 1", in: database) }
            try server.run("pg_basebackup -U postgres --checkpoint=fast --no-sync -D replica")
            #expect(throws: (any Error).self) { try server.run("pg_dumpall -U postgres > /dev/null") }
            // A duplicate that the index does not know fails the rebuild, which leaves the database closed.
            func repair(_ text: String) throws {
                try server.run(
                    "PGOPTIONS='-c local_preload_libraries=' psql -X -U postgres -c \(Shell.word(text)) shop"
                )
            }
            try repair("UPDATE pg_index SET indisready = false WHERE indexrelid = 'names'::regclass")
            try repair("INSERT INTO orders SELECT -1, min(name) FROM orders")
            #expect(throws: (any Error).self) { try server.run(rebuild) }
            #expect(!server.write(as: "postgres"))
            try repair("DELETE FROM orders WHERE id = -1")
        }
        #expect(commands == 2)
        #expect(server.write(as: "postgres"))
        #expect(server.write())
        #expect(server.isSound)

        try server.start(onNewSystem: false)
        try server.sql("REINDEX DATABASE shop")
        // A connection limit alone does not stop the superuser.
        try server.sql("ALTER DATABASE shop CONNECTION LIMIT 0")
        #expect(try upgrade(cluster(around: server), server, with: nil) == 0)
        #expect(!server.isSound)
        try server.sql("REINDEX DATABASE shop")
        #expect(server.isSound)
    }

    @Test func planRefusesADatabaseThatASuperuserCouldEnter() throws {
        let server = try SharedServer()
        let cluster = cluster(around: server)
        func refusals() -> [String] {
            survey(of: server, in: cluster).findings.filter { $0.severity == .critical }.map(\.summary)
        }
        try server.sql("CREATE INDEX ON orders (name)")
        try server.sql("CREATE SUBSCRIPTION feed CONNECTION 'host=/nowhere' PUBLICATION feed WITH (connect = false)")
        try server.sql("ALTER SYSTEM SET shared_preload_libraries = pg_stat_statements, '$libdir/auto_explain'")
        try server.restart()
        #expect(refusals() == [])
        let changes = [
            ("ALTER SYSTEM SET shared_preload_libraries = amcheck", "may start a worker"),
            ("ALTER SUBSCRIPTION feed ENABLE", "has a subscription"),
            ("ALTER ROLE client SET local_preload_libraries = own", "its own local_preload_libraries"),
        ]
        try server.sql(changes[0].0)
        try server.restart()
        for (change, cause) in changes {
            try server.sql(change)
            #expect(refusals().map { $0.contains(cause) } == [true], "\(change)")
        }
        try server.sql("CREATE TABLE names (name text PRIMARY KEY)", in: "postgres")
        #expect(refusals().contains { $0.contains("stay open for the resource's monitor") })
    }

    @Test func aServerThatCannotBeAskedFailsThePlan() {
        let service = PostgresService("database", in: ["/nowhere"], on: ["node1", "node2"])
        let cases: [(String?, Bool)] = [(nil, true), ("node1", true), ("node1", false)]
        for (holder, isCertain) in cases {
            var survey = CollationSurvey(site: ModelCluster(size: 2), accepted: [], failover: "") { _ in true }
            survey.examine(.init(service: service, holder: holder, isCertain: isCertain))
            #expect(survey.findings.map(\.severity) == (isCertain ? [.critical] : []))
        }
    }
}
