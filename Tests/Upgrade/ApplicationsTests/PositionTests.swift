import EngineKit
import Testing

@testable import Applications

/// Redis and MySQL, whose replicas must reach a position of the primary.
@Suite struct PositionTests {
    private static let redisPrimary = "OK\nrole:master\nmaster_replid:abc\nmaster_repl_offset:5000"
    private static let mysqlPrimary = "server_id: 1\n    File: bin.000009\nPosition: 5000"

    private static func redis(at offset: Int) -> String {
        "loading:0\nrole:slave\nmaster_link_status:up\nmaster_sync_in_progress:0\nmaster_replid:abc\n"
            + "slave_repl_offset:\(offset)"
    }

    private static func mysql(at offset: Int) -> String {
        "server_id: 2\n Master_Log_File: bin.000099\n Relay_Master_Log_File: bin.000009\n Slave_IO_Running: Yes\n"
            + " Slave_SQL_Running: Yes\n Last_IO_Errno: 0\n Last_SQL_Errno: 0\n Master_Server_Id: 1\n"
            + " Exec_Master_Log_Pos: \(offset)"
    }

    /// `replica` gets the number of pauses so far.
    private func verdict(_ kind: ApplicationKind, replica: @escaping (Int) -> String) -> String {
        var service = ReplicatedService(kind, resource: "db", topLevel: "db-clone")
        let primary = ApplicationHost(node: "node1") { _ in (0, kind == .redis ? Self.redisPrimary : Self.mysqlPrimary)
        }
        service.goal = try? kind.application.ask(about: service, on: primary).position
        var pauses = 0
        var host = ApplicationHost(node: "node2") { _ in (0, replica(pauses)) }
        host.sleep = { _ in pauses += 1 }
        switch (try? kind.application.ask(about: service, on: host))?.states["node2"] {
        case .inSync?: return "in sync"
        case .catchingUp?: return "catching up"
        case .notInSync?: return "not in sync"
        case nil: return "unknown"
        }
    }

    @Test(
        arguments: [ApplicationKind.redis, .mysql, .mariadb],
        [(400, "in sync"), (1, "catching up"), (0, "not in sync")]
    )
    func aReplicaMustReachThePosition(_ kind: ApplicationKind, pace: (step: Int, verdict: String)) {
        let output = kind == .redis ? Self.redis : Self.mysql
        #expect(verdict(kind) { output(4000 + $0 * pace.step) } == pace.verdict)
    }

    @Test(arguments: [
        ("status:up", "status:down", "not in sync"), ("replid:abc", "replid:abd", "not in sync"),
        ("role:slave", "role:master", "not in sync"), ("progress:0", "progress:1", "catching up"),
        ("loading:0", "loading:1", "catching up"), ("role:slave", "NOAUTH Authentication required.", "unknown"),
    ])
    func redisNeedsMoreThanTheOffset(old: String, new: String, expected: String) {
        #expect(verdict(.redis) { _ in Self.redis(at: 5000).replacing(old, with: new) } == expected)
    }

    @Test(arguments: [
        ("IO_Running: Yes", "IO_Running: Connecting", "not in sync"), ("Id: 1", "Id: 3", "not in sync"),
        ("SQL_Running: Yes", "SQL_Running: No", "not in sync"), ("bin.000009", "bin.000008", "not in sync"),
        ("bin.000009", "other.000009", "not in sync"), ("bin.000009", "bin.1000000", "in sync"),
        ("bin.000009", "", "catching up"), ("Last_IO_Errno: 0", "Slave_IO_Running: Yes", "unknown"),
    ])
    func mysqlNeedsMoreThanTheOffset(old: String, new: String, expected: String) {
        #expect(verdict(.mysql) { _ in Self.mysql(at: 5000).replacing(old, with: new) } == expected)
    }

    @Test func theNamesOfMySQL8AreRead() {
        let output = Self.mysql(at: 5000).replacing("Master", with: "Source").replacing("Slave", with: "Replica")
        #expect(verdict(.mysql) { _ in output } == "in sync")
    }

    @Test(arguments: [ApplicationKind.redis, .mysql], 1...20 as ClosedRange<UInt64>)
    func outputThatIsCutShortIsNeverInSync(_ kind: ApplicationKind, seed: UInt64) {
        var random = RandomSource(seed: seed)
        let output = kind == .redis ? Self.redis(at: 5000) : Self.mysql(at: 5000)
        let cut = String(output.prefix(Int.random(in: 0..<output.count, using: &random)))
        #expect(verdict(kind) { _ in cut } != "in sync")
    }
}
