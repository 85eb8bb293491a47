import Applications
import CmanTools
import Reporting
import TestSupport
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// A database that notes each moment at which a client could write under another order than that of its indexes.
private final class SortedDatabase {
    private static let collation = "libc:en_US.UTF-8"

    var newOrder = "new"
    var hasIndexes = true
    var limit = 20
    var sessions = 0
    var isSealed = false
    var loopholes: [IndexedDatabase.Loophole] = []
    var version = [15]
    var unrepairable: [String: [String]]?
    /// Whether a client is a superuser.
    var hasSuperuser = true
    var isAnswering = true
    var holds: [String] = []
    private(set) var built = "old"
    private(set) var isCorrupt = false
    private var file: UInt32 = 1

    func report(isNew: Bool, hasServer: Bool) -> CollationReport {
        var report = CollationReport()
        report.orders[Self.collation] = isNew ? newOrder : "old"
        report.hasServer = hasServer
        guard hasServer, hasIndexes else { return report }
        let login = IndexedDatabase.Login(user: "postgres", psql: "psql", host: "/tmp", port: "5432")
        report.databases = [
            IndexedDatabase(
                name: "shop",
                collations: [Self.collation],
                files: [file],
                limit: limit,
                isSealed: isSealed,
                loopholes: loopholes,
                sessions: sessions,
                login: login,
                version: version,
                unrepairable: unrepairable
            )
        ]
        return report
    }

    func reply(to request: AgentRequest, isNew: Bool) -> AgentReply? {
        guard case .query(.readCollations(let query)) = request else { return nil }
        guard isAnswering || !isNew else { return .failure(DriverFinding(.stepFailed, "python is broken")) }
        return .collations(report(isNew: isNew, hasServer: !query.directories.isEmpty))
    }

    func serve(onNewSystem isNew: Bool?) {
        guard let isNew, hasIndexes, !isSealed && (limit != 0 || hasSuperuser) || sessions > 0 else { return }
        if built != (isNew ? newOrder : "old") { isCorrupt = true }
    }

    /// Repeats `command`, and does what it asks for the database in between.
    func attend(isOnNewSystem: () -> Bool?, _ command: () throws -> DriverOutcome) throws -> DriverOutcome {
        var outcome = try command()
        for _ in 0..<10 where outcome.outcome == .held {
            if let text = outcome.commands?.first?.command, outcome.seen.first?.check == .collation {
                holds.append(text.contains("REINDEX") ? "rebuild" : "close")
                (limit, sessions, isSealed) = (0, 0, text.contains("SET local_preload_libraries = "))
                if text.contains("REINDEX"), text.contains("LIMIT 20"), let isNew = isOnNewSystem() {
                    (built, file, limit) = (isNew ? newOrder : "old", file + 1, 20)
                    if text.contains("RESET local_preload_libraries") { isSealed = false }
                }
            }
            outcome = try command()
        }
        return outcome
    }
}

@Suite(.slow) struct CollationTests {
    private let database = SortedDatabase()

    private func record(of name: String) -> CollationRecord {
        var record = CollationRecord()
        record.note(database.report(isNew: false, hasServer: true), of: name)
        return record
    }

    private func prepared(_ admin: Administrator) -> (Administrator, isOnNewSystem: () -> Bool?) {
        var admin = admin
        let (cluster, database) = (admin.cluster, self.database)
        func isNew(_ name: String?) -> Bool? { name.map { cluster.update.nodes.contains($0) } }
        admin.plan.postgres = [PostgresService("database", in: ["/data"], on: admin.plan.order)]
        cluster.store(record(of: "database"))
        cluster.interceptor = { node, request, reply in
            database.serve(onNewSystem: isNew(cluster.serviceNode))
            return database.reply(to: request, isNew: isNew(node) == true) ?? reply
        }
        return (admin, { isNew(cluster.serviceNode) })
    }

    private func administrator(patching: Bool, size: UInt32, kind: ApplicationKind?) -> Administrator {
        patching ? .patching(size: size, replicating: kind) : Administrator(.relay, size: size, replicating: kind)
    }

    @Test func withoutTheCheckTheIndexesAreCorrupted() throws {
        var (admin, _) = prepared(.patching(replicating: .pgsqlms))
        admin.plan.postgres = nil
        #expect(try admin.complete().outcome == .finished)
        #expect(database.isCorrupt)
    }

    @Test(arguments: [(false, UInt32(2)), (false, 3), (true, 2), (true, 3)], [nil, ApplicationKind.pgsqlms])
    func aNewOrderNeedsOneClosureAndOneRebuild(_ shape: (Bool, UInt32), _ kind: ApplicationKind?) throws {
        let (admin, isNew) = prepared(administrator(patching: shape.0, size: shape.1, kind: kind))
        let outcome = try database.attend(isOnNewSystem: isNew) { try admin.apply(noWayBack: true) }
        #expect(outcome.outcome == .upgraded || outcome.outcome == .finished, "\(outcome.text)")
        #expect(database.holds == ["close", "rebuild"])
        #expect(!database.isCorrupt && database.built == "new" && database.limit == 20)
    }

    @Test(arguments: [false, true], [nil, ApplicationKind.pgsqlms])
    func anEqualOrderOrNoIndexCostsNothing(hasIndexes: Bool, _ kind: ApplicationKind?) throws {
        database.hasIndexes = hasIndexes
        if hasIndexes { database.newOrder = "old" } else { database.isAnswering = false }
        let (admin, _) = prepared(.patching(replicating: kind))
        #expect(try admin.apply().outcome == .finished)
    }

    @Test func anIndexFromAfterThePlanCounts() throws {
        database.hasIndexes = false
        let (admin, _) = prepared(.patching())
        database.hasIndexes = true
        #expect(try admin.apply().seen.map(\.check) == [.collation])
    }

    @Test(arguments: ["unknown", CollationReport.missing, "sessions", "unsealed"])
    func onlyAProofOpensTheGate(fault: String) throws {
        database.isAnswering = fault != "unknown"
        switch fault {
        case "sessions": (database.limit, database.isSealed, database.sessions) = (0, true, 1)
        case "unsealed": database.limit = 0
        default: database.newOrder = fault
        }
        let (admin, _) = prepared(.patching(replicating: .pgsqlms))
        let outcome = try admin.apply()
        #expect(outcome.seen.map(\.check) == [.collation], "\(outcome.text)")
        #expect(admin.cluster.settings[.standby(node: "node1")] == "on")
        #expect(try admin.driver().rollBack(nil).outcome == .rolledBack)
        #expect(!database.isCorrupt)
    }

    @Test func anOpeningWithoutARebuildIsNoticed() throws {
        let (admin, _) = prepared(.patching())
        (database.limit, database.isSealed) = (0, true)
        #expect(try admin.apply().commands?.first?.command.contains("REINDEX") == true)
        (database.limit, database.isSealed) = (20, false)
        #expect(try admin.apply().text.contains("too early"))
    }

    @Test(arguments: [IndexedDatabase.Loophole.version, .monitor, .setting, .subscription, .workers])
    func aDatabaseThatASuperuserCouldEnterNeedsAStatement(_ loophole: IndexedDatabase.Loophole) throws {
        var (admin, isNew) = prepared(.patching(replicating: .pgsqlms))
        switch loophole {
        case .version: database.version = [9, 4]
        case .monitor: admin.plan.postgres?[0].monitor = .init(database: "shop", user: nil)
        default: database.loopholes = [loophole]
        }
        let refusal = try admin.apply()
        #expect(refusal.exitStatus == 1 && refusal.commands == nil, "\(refusal.text)")
        admin.plan.accepted = Waivers(refusal.seen.compactMap(\.waiver))
        #expect(admin.plan.accepted.all.map(\.text) == ["collation:superusers-of-database"])
        database.hasSuperuser = false
        let command = try #require(try admin.apply().commands?.first?.command)
        #expect(command.contains("closed_until_reindex") == [.subscription, .workers].contains(loophole))
        #expect(try database.attend(isOnNewSystem: isNew) { try admin.apply() }.outcome == .finished)
        #expect(!database.isCorrupt && !database.isSealed && database.holds == ["close", "rebuild"])
    }

    @Test func whatNoRebuildRepairsIsRefusedBeforeTheDatabaseIsClosed() throws {
        var (admin, isNew) = prepared(.patching(replicating: .pgsqlms))
        database.unrepairable = ["libc:en_US.UTF-8": ["the constraint early of public.orders"]]
        let refusal = try admin.apply()
        #expect(refusal.exitStatus == 1, "\(refusal.text)")
        #expect(refusal.commands == nil)
        admin.plan.accepted = Waivers(refusal.seen.compactMap(\.waiver))
        #expect(admin.plan.accepted.all.map(\.text) == ["collation:rows-of-database"])
        #expect(try database.attend(isOnNewSystem: isNew) { try admin.apply() }.outcome == .finished)
        #expect(database.holds == ["close", "rebuild"])
    }

    @Test func whatNoRebuildRepairsNeedsNoWaiverWhileTheOrderStays() throws {
        let (admin, _) = prepared(.patching(replicating: .pgsqlms))
        database.unrepairable = ["libc:en_US.UTF-8": ["the constraint early of public.orders"]]
        database.newOrder = "old"
        #expect(try admin.complete().outcome == .finished)
    }

    @Test func aDatabaseThatTheMonitorCouldNotEnterIsNeverClosed() throws {
        var (admin, _) = prepared(.patching())
        admin.plan.postgres?[0].monitor = .init(database: "shop", user: "monitor")
        let outcome = try admin.apply()
        #expect(outcome.commands == nil && outcome.text.contains("--accept collation:database@node1"))
    }

    @Test func aSessionOnAReplicaEndsBeforeItsPromotion() throws {
        let (admin, _) = prepared(.patching(replicating: .pgsqlms))
        (database.limit, database.isSealed) = (0, true)
        let usual = admin.cluster.interceptor
        admin.cluster.interceptor = { node, request, reply in
            let reply = usual(node, request, reply)
            guard node == "node1", var report = reply?.asCollations, report.hasServer else { return reply }
            report.databases[0].sessions = 1
            return .collations(report)
        }
        let outcome = try admin.apply()
        #expect(outcome.commands?.map(\.node) == ["node1"] && admin.cluster.serviceNode == "node2", "\(outcome.text)")
        let primary = admin.cluster.nodes[1].active
        admin.cluster.nodes[1].active = []
        #expect(admin.cluster.serviceNode == nil)
        admin.cluster.nodes[1].active = primary
        admin.cluster.interceptor = usual
        #expect(try admin.apply().commands?.first?.command.contains("REINDEX") == true)
    }

    @Test(arguments: [false, true], [nil, ApplicationKind.pgsqlms])
    func aRollbackIsTheSameMove(afterRebuild: Bool, _ kind: ApplicationKind?) throws {
        let (admin, isNew) = prepared(.patching(replicating: kind))
        var runs = 0
        _ = try database.attend(isOnNewSystem: isNew) {
            runs += 1
            guard runs < 3 else { return DriverOutcome(.unusable, "") }
            let outcome = try admin.apply()
            return runs == 2 && !afterRebuild ? DriverOutcome(.unusable, "") : outcome
        }
        #expect(database.built == (afterRebuild ? "new" : "old"))
        let outcome = try database.attend(isOnNewSystem: isNew) { try admin.driver().rollBack(nil) }
        #expect(outcome.outcome == .rolledBack, "\(outcome.text)")
        let once = ["close", "rebuild"]
        #expect(database.holds == (afterRebuild ? once + once : once))
        #expect(!database.isCorrupt && database.built == "old" && database.limit == 20)
    }

    @Test(arguments: ["old", "new"]) func aSurvivorIsComparedWithTheLastReport(order: String) throws {
        database.newOrder = order
        let (admin, _) = prepared(.patching())
        admin.kill(after: .upgradeSystem)
        _ = try? admin.apply()
        admin.cluster.nodes[1].isOn = false
        let outcome = try admin.driver { $0.fencedNode = "node2" }.apply()
        #expect(admin.cluster.serviceNode == (order == "old" ? "node1" : nil), "\(outcome.text)")
        #expect(outcome.text.contains("--accept collation:database@node1") == (order == "new"))
    }

    @Test(
        arguments: ["old", "new"],
        [(UpgradePlan.Method.cutover, 2), (.cutover, 4), (.bridge, 2), (.bridge, 3), (.bridge, 5)]
    )
    func aHandoverAndItsRollback(order: String, _ shape: (UpgradePlan.Method, Int)) throws {
        let (cluster, database) = (TwoSidedCluster(shape.0, size: shape.1), self.database)
        // With equal votes, no node of two could leave a bridged cluster.
        if shape == (.bridge, 2) { cluster.planVotes([1, 2]) }
        database.newOrder = order
        cluster.plan.postgres = [PostgresService("service:db", in: ["/data"], on: cluster.plan.order)]
        cluster.store(record(of: "service:db"))
        func isNew() -> Bool? {
            let isInPacemaker = cluster.nodes.contains { $0.isNew && $0.active.contains("db") }
            return isInPacemaker ? true : cluster.nodes.contains { $0.active.contains("db") } ? false : nil
        }
        cluster.onChange = { database.serve(onNewSystem: isNew()) }
        cluster.interceptor = { database.reply(to: $1, isNew: $0.isNew) }
        let expected: [String] = order == "old" ? [] : ["close", "rebuild"]
        let first = try database.attend(isOnNewSystem: isNew) { try cluster.driver().apply() }
        #expect(isNew() == true && database.holds == expected && database.built == order, "\(first.text)")
        let outcome = try database.attend(isOnNewSystem: isNew) { try cluster.driver().rollBack(nil) }
        #expect(outcome.outcome == .rolledBack, "\(outcome.text)")
        #expect(database.holds == expected + expected)
        #expect(!database.isCorrupt && database.built == "old" && database.limit == 20)
    }
}
