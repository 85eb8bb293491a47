import EngineKit
import Testing

@testable import Applications

/// What each application makes of the CIB and of its own tools.
@Suite struct ApplicationTests {
    /// With the primary on node1.
    private func service(_ kind: ApplicationKind, scores: [Int] = [1, 1], _ parameters: [String: String] = [:])
        -> ReplicatedService
    {
        var service = ReplicatedService(kind, resource: "db", topLevel: "db-clone")
        for (index, score) in scores.enumerated() {
            service.copies.append(Copy(on: "node\(index + 1)", isPrimary: index == 0))
            service.scores["node\(index + 1)"] = score
        }
        service.parameters = parameters
        return service
    }

    private func ask(_ service: ReplicatedService, on node: String = "node1", status: Int32 = 0, _ outputs: String...)
        throws -> ApplicationAnswer
    {
        var rest = outputs[...]
        return try service.application.ask(
            about: service,
            on: ApplicationHost(node: node) { _ in (status, rest.popFirst() ?? "") }
        )
    }

    private func verdict(_ state: SyncState?) -> String {
        switch state {
        case .inSync: "in sync"
        case .catchingUp: "catching up"
        case .notInSync, nil: "not in sync"
        }
    }

    @Test(arguments: [
        ("row|streaming|quorum|0|9.5|node2", "in sync"),
        ("row|streaming|quorum|99000000|9.5|node2", "catching up"),
        ("row|catchup|async|100|1|node2", "catching up"),
        ("row|streaming|quorum||1|node2", "catching up"),
        ("row|streaming|quorum|0|90|node2\nrow|catchup|async|5|1|node2", "catching up"),
        ("row|streaming|quorum|0|9.5|node22", "not in sync"),
        ("", "not in sync"),
    ])
    func postgreSQLAsksThePrimary(rows: String, expected: String) throws {
        for kind in [ApplicationKind.pgsqlms, .pgsql] {
            let answer = try ask(service(kind), "could not change directory\nrow|150008|f|on||", rows)
            #expect(verdict(answer.states["node2"]) == expected)
        }
    }

    @Test(arguments: [("1800000000.25", 1_800_000_000.25), ("", nil), ("Infinity", nil)] as [(String, Double?)])
    func aPromotedPostgreSQLKnowsTheLastCommitOfItsPredecessor(field: String, time: Double?) throws {
        #expect(try ask(service(.pgsqlms), "row|150008|f|on|\(field)|").lastReplayedCommit == time)
    }

    /// The primary is at 5000, and the standby replays `step` bytes between two queries.
    @Test(arguments: [(400, "in sync"), (1, "catching up"), (0, "not in sync")])
    func aStandbyMustReplayThePresentPosition(step: Int, expected: String) throws {
        var outputs = ["row|150008|f|on||", "row|streaming|async|1000|9|node2", "row|5000"][...]
        var replayed = 4000
        var host = ApplicationHost(node: "node1") { _ in (0, outputs.popFirst() ?? "row|\(replayed)|node2") }
        host.sleep = { _ in replayed += step }
        #expect(verdict(try PAF().ask(about: service(.pgsqlms), on: host).states["node2"]) == expected)
    }

    /// Bytes kept, the limit of a slot, slots, an archive, and bytes per second.
    @Test(arguments: [
        ("0|-1|0|0|0", 1), ("1073741824|-1|0|0|1000", 0), ("1073741824|-1|0|0|1000000", 1),
        ("0|-1|1|0|1000000", 0), ("0|1048576|1|0|1000000", 1), ("0|-1|0|1|1000000", 0),
    ])
    func theWALMustOutlastAnAbsence(row: String, warnings: Int) throws {
        let host = ApplicationHost(node: "node1") { _ in (0, "row|\(row)") }
        for kind in [ApplicationKind.pgsqlms, .pgsql] {
            #expect(try kind.application.risks(to: service(kind), ofAbsence: 1800, on: host).count == warnings)
        }
    }

    @Test func aStandbyThatCommitsWaitForMayNotLeave() throws {
        let database = service(.pgsqlms, scores: [1001, 1000, 990])
        let rows = "row|streaming|quorum|0|9|node2\nrow|streaming|quorum|0|9|node3"
        for (names, faults) in [("ANY 1 (*)", 0), ("FIRST 2 (node2, node3)", 1)] {
            let answer = try ask(database, "row|150008|f|on||\(names)", rows)
            #expect(database.faults(in: answer, from: "node1", leaving: "node3").count == faults)
        }
    }

    @Test func aBrokenReplicaMayLeaveAndNoOtherNode() {
        let baseline = ServiceBaseline(service(.pgsqlms, scores: [1001, 1000, 990]))
        var database = service(.pgsqlms, scores: [1001, 1000, -1000])
        #expect(
            ["node1", "node2", "node3", nil].map { database.faults(since: baseline, leaving: $0).count } == [
                1, 1, 0, 1,
            ]
        )
        database.copies.removeLast()
        #expect(database.faults(since: baseline, leaving: "node2").map(\.node) == ["node3"])
        #expect(!database.faults(since: baseline).contains { $0.text.contains("allow-stop") })
    }

    @Test(arguments: [
        ("UpToDate", "Connected role:Primary", "Established", "in sync"),
        ("Inconsistent", "Connected role:Primary", "SyncTarget", "catching up"),
        ("UpToDate", "StandAlone role:Unknown", "Off", "not in sync"),
        ("Diskless", "Connected role:Primary", "Established", "not in sync"),
    ])
    func drbdAsksEachNode(disk: String, connection: String, replication: String, expected: String) throws {
        let events = """
            exists resource name:r0 role:Secondary suspended:no
            exists connection name:r0 conn-name:peer connection:\(connection)
            exists device name:r0 volume:0 minor:0 disk:\(disk)
            exists peer-device name:r0 conn-name:peer volume:0 replication:\(replication) out-of-sync:4096
            exists -
            """
        let answer = try ask(service(.drbd, ["drbd_resource": "r0"]), on: "node2", events)
        #expect(verdict(answer.states["node2"]) == expected)
    }

    @Test func aSilentDRBDHasNotSaidThatItHasNoResource() throws {
        #expect(try DRBDResource.all(on: ApplicationHost(node: "node1") { _ in (0, "exists -\n") }).isEmpty)
        #expect(throws: (any Error).self) { try DRBDResource.all(on: ApplicationHost(node: "node1") { _ in (0, "") }) }
    }

    @Test func drbdMayLoseItsDisklessTiebreaker() {
        var drbd = service(.drbd, scores: [10_000, 1000])
        drbd.clients = 1
        let baseline = ServiceBaseline(drbd)
        #expect(drbd.faults(since: baseline, leaving: "node3").count == 1)
        drbd.clients = 0
        #expect(drbd.faults(since: baseline, leaving: "node3").isEmpty)
    }

    @Test func aBundleMayLackOnlyTheCopyOfANodeThatHasLeft() {
        var bundle = service(.other, scores: [1, 1, 1])
        bundle.isInBundle = true
        let baseline = ServiceBaseline(bundle)
        bundle.copies.removeLast()
        #expect([false, true].map { bundle.faults(since: baseline, leaving: "host", hadCopy: $0).count } == [1, 0])
    }

    @Test func drbdScoresFollowTheAgentsParameter() {
        #expect(
            [10_000, 1000, 10].map { service(.drbd, scores: [10_000, $0]).faults(since: nil).count } == [0, 1, 1]
        )
        #expect(service(.drbd, scores: [50, 50], ["adjust_master_score": "0 1 5 50"]).faults(since: nil).isEmpty)
    }

    @Test(arguments: [
        ("Primary", "Synced", 2, "in sync"), ("Primary", "Donor/Desynced", 2, "catching up"),
        ("non-Primary", "Initialized", 1, "not in sync"), ("Primary", "Synced", 1, "not in sync"),
    ])
    func galeraAsksEachNode(status: String, state: String, size: Int, expected: String) throws {
        var database = service(.galera)
        database.copies[1].isPrimary = true
        let rows = "wsrep_cluster_size\t\(size)\nwsrep_cluster_status\t\(status)\nwsrep_local_state_comment\t\(state)\n"
        #expect(verdict(try ask(database, rows + "wsrep_local_recv_queue\t3").states["node1"]) == expected)
    }

    @Test func hanaTrustsNeitherItsScoreNorItsHookAlone() throws {
        var hana = service(.sapHANA, scores: [150, 100], ["SID": "PRD", "InstanceNumber": "00"])
        hana.attributes["node2"] = ["hana_prd_site": "B", "hana_prd_sync_state": "SFAIL"]
        hana.properties["hana_prd_site_srHook_B"] = "SOK"
        #expect(hana.faults(since: nil).count == 1)
        hana.attributes["node2"]?["hana_prd_sync_state"] = "SOK"
        #expect(hana.faults(since: nil).isEmpty)
        #expect(
            try [15, 14, 11].map { verdict(try ask(hana, status: $0, "ACTIVE").states["node2"]) } == [
                "in sync", "catching up", "not in sync",
            ]
        )
        #expect(verdict(try ask(hana, status: 15, "ERROR").states["node2"]) == "not in sync")
        #expect(throws: QueryFailure.self) { try ask(hana, status: 0) }
        hana.attributes["node2"]?["hana_prd_clone_state"] = "WAITING4LPA"
        #expect(hana.faults(since: nil).map(\.isCatchingUp) == [true])
        #expect(verdict(try ask(hana, status: 11).states["node2"]) == "catching up")
    }

    @Test func aFormerHANAPrimaryGetsItsExactRegistration() throws {
        var hana = service(.sapHANA, ["SID": "PRD", "InstanceNumber": "00"])
        hana.attributes["node2"] = ["hana_prd_site": "B", "hana_prd_srmode": "sync", "hana_prd_op_mode": "logreplay"]
        func command(_ mode: String) throws -> [String]? {
            try hana.application.manualStep(
                for: hana,
                on: ApplicationHost(node: "node2") { _ in (0, "mode: \(mode)") }
            )?.command
        }
        let options = "--remoteHost=node1 --remoteInstance=00 --replicationMode=sync --operationMode=logreplay --name=B"
        #expect(try command("primary") == ["su", "-", "prdadm", "-c", "hdbnsutil -sr_register \(options)"])
        #expect(try command("sync") == nil)
        hana.attributes["node2"]?["hana_prd_site"] = "B; reboot"
        #expect(throws: QueryFailure.self) { try command("primary") }
    }

    @Test func db2AndTheEnqueueServerAreAsked() throws {
        let db2 = service(.db2, ["instance": "db2inst1"])
        let states = try [
            ("PEER", "CONNECTED"), ("REMOTE_CATCHUP", "CONNECTED"), ("DISCONNECTED_PEER", "DISCONNECTED"),
        ].map {
            verdict(try ask(db2, " HADR_STATE = \($0)\n HADR_CONNECT_STATUS = \($1)\n").states["node2"])
        }
        #expect(states == ["in sync", "catching up", "not in sync"])
        var central = service(.sapEnqueue, scores: [0], ["InstanceName": "PRD_ASCS00_a"])
        var replica = service(.sapEnqueue, scores: [0], ["InstanceName": "PRD_ERS10_b"])
        replica.resource = "ers"
        #expect(SAPEnqueue.pairs(among: [central, replica]).first?.faults(since: nil).count == 1)
        replica.copies = [Copy(on: "node2", isPrimary: false)]
        central = try #require(SAPEnqueue.pairs(among: [central, replica]).first)
        #expect(central.faults(since: nil).isEmpty && central.expectedFailure == nil)
        central.ruleAttributes = ["runs_ers_PRD"]
        #expect(central.expectedFailure == "ers_monitor_")
        #expect(
            verdict(try ask(central, "ERROR, SAP STATE, Enqueue replication state, off").states["node2"])
                == "not in sync"
        )
    }

    @Test func anUnknownAgentMustRegainItsScores() {
        let baseline = ServiceBaseline(service(.other, scores: [100, 50]))
        #expect(
            [50, 5, -1].map { service(.other, scores: [100, $0]).faults(since: baseline).map(\.isCatchingUp) } == [
                [], [true], [false],
            ]
        )
    }

    /// No tool's output is "in sync" once the word that says so is damaged, or for any other application.
    @Test(arguments: 1...20 as ClosedRange<UInt64>) func damagedOutputIsNeverInSync(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let samples = [
            ("HADR_STATE = PEER\nHADR_CONNECT_STATUS = CONNECTED\n", "PEER"),
            ("SUCCESS, SAP STATE, Enqueue replication state, active\n", "SUCCESS"),
            ("exists connection connection:Connected role:Primary\nexists device disk:UpToDate\n", "UpToDate"),
        ]
        for (output, word) in samples {
            #expect(ApplicationOutput.acceptances(of: output) == 1)
            var damaged = Array(word)
            damaged[Int.random(in: damaged.indices, using: &random)] = "?|: \n".randomElement(using: &random)!
            #expect(ApplicationOutput.acceptances(of: output.replacing(word, with: String(damaged))) == 0)
            let cut = output.prefix(Int.random(in: 0..<25, using: &random))
            #expect(ApplicationOutput.acceptances(of: String(cut)) == 0)
        }
    }
}
