import CmanTools
import EngineKit
import Reporting
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// When the driver asks for test starts, and what follows from them. lab/isolation runs real ones.
@Suite final class TestStartTests {
    private static let failure = TestStart.Result(.failed, "its start exits with 1", details: ["no my.cnf"])

    private let cluster = TwoSidedCluster(.cutover, size: 3)
    /// By `GROUP@NODE`. Any other test start passes.
    private var replies: [String: AgentReply] = [:]
    private var requests: [(name: String, request: TestStart)] = []
    private var ringFaults: [String] = []

    init() {
        cluster.addBaseline()
        cluster.interceptor = { [unowned self] node, request in
            if case .query(.checkRingNames) = request { return .faults(ringFaults) }
            guard case .query(.testStart(let start)) = request else { return nil }
            let name = "\(start.groups.last?.id ?? "")@\(node.name)"
            requests.append((name, start))
            return replies[name]
        }
    }

    private func apply(accepting waivers: String...) throws -> DriverOutcome {
        try cluster.driver(passing: true) { $0.accepted = Waivers(waivers.compactMap(Waiver.init(parsing:))) }.apply()
    }

    @Test func aRunTestsEachServiceOnceOnEachOfItsNodes() throws {
        cluster.editServices { if $0.group == "web" { $0.nodes = ["n1", "n3"] } }
        cluster.editServices { if $0.group == "app" { $0.prerequisite = "service:db" } }
        try #require(apply().reason == .firstNode)
        requests = []
        let outcome = try apply()
        #expect(outcome.outcome == .upgraded, "\(outcome.text)")
        let expected = ["app@n1", "app@n2", "app@n3", "db@n1", "db@n2", "db@n3", "web@n1", "web@n3"]
        #expect(requests.map(\.name).sorted() == expected)
        let dependent = try #require(requests.first { $0.name == "app@n3" }).request
        #expect(dependent.groups.map(\.id) == ["db", "app"] && dependent.ports.map(\.address) == ["10.0.2.2"])
    }

    @Test(arguments: [
        AgentReply.testStart(failure), .testStart(.init(output: "")), .done,
        .failure(DriverFinding(.stepFailed, "no tar")),
    ])
    func noServiceStopsWithoutAPass(reply: AgentReply) throws {
        replies = ["db@n2": reply, "web@n1": reply]
        #expect(try apply().notes.contains { $0.hasPrefix("This will stop a handover. n1: service:web") })
        let outcome = try apply()
        #expect(outcome.seen.map(\.waiver?.text) == ["test-start:db@n2", "test-start:web@n1"], "\(outcome.text)")
        #expect(try apply(accepting: "test-start:db@n1", "validation").exitStatus == 1)
        #expect(!cluster.journal.contains { $0.step == .disableService })
        #expect(try apply(accepting: "test-start:db@n2", "test-start:web").outcome == .upgraded)
    }

    @Test func theLastNodeJoinsOnlyAfterItsRepair() throws {
        replies["db@n3"] = .testStart(Self.failure)
        try #require(apply().reason == .firstNode)
        #expect(try apply().seen.map { $0.text.contains("no my.cnf") } == [true] && cluster["n3"].units.isEmpty)
        replies = [:]
        #expect(try apply().outcome == .upgraded)
    }

    @Test func convertedDataIsTestedAgainAndNeverReturnedForThat() throws {
        cluster.hooks.insert(.convertData)
        cluster.facts.databases = [.init(.postgresql, version: "8.4", in: .init("/data", uid: 26, user: "postgres"))]
        cluster.editServices { if $0.group == "db" { $0.facts = cluster.facts } }
        cluster.conversion = { [unowned self] _, _ in
            replies["db@n1"] = .testStart(Self.failure)
            return .succeeded(HookOutput())
        }
        try #require(apply().reason == .firstNode)
        let outcome = try apply()
        #expect(outcome.gate == .trial && outcome.seen.map(\.check) == [.testStart], "\(outcome.text)")
        #expect(!cluster.journal.contains { $0.step == .handBack || $0.step == .startApplication })
        #expect(try apply(accepting: "test-start:db@n1").outcome == .upgraded)
    }

    /// `plan` gives a clone facts, but no `storage`.
    @Test(arguments: [false, true]) func aServiceGetsASampleOfGFS2(cloneHasApplication: Bool) throws {
        var clone = CmanPlan.Service(name: "gfs2-clone", group: "gfs2")
        clone.nodes = cluster.plan.order
        clone.resources = ["volume", "mount"] + (cloneHasApplication ? ["script"] : [])
        clone.hiddenVolumes = ["volume"]
        clone.facts = ServiceFacts()
        let measured = #"[{"device": "/dev/ubde", "mount": "/srv/plain", "type": "gfs2"}]"#
        clone.facts?.fileSystems = try JSON.read([ServiceFacts.FileSystem].self, from: measured.utf8)
        var storage = CmanPlan.Storage()
        storage.clones = [clone]
        cluster.plan.cman?.handovers[0].storage = storage
        let service = try #require(cluster.plan.cman?.handovers[0].services.first)
        _ = try apply()
        let group = try #require(requests.first { $0.name == "\(service.group)@n1" }?.request.groups.last)
        #expect(group.mounts.contains("/srv/plain") && group.sample != nil)
        #expect(requests.contains { $0.name == "gfs2@n1" } == cloneHasApplication)
    }

    @Test func oneDecisionAboutTheIsolationCoversEveryNodeButNoOtherFault() throws {
        let hindered = AgentReply.testStart(.init(.hindered, "a test start reaches no other host"))
        replies = ["db@n1": hindered, "db@n2": hindered, "db@n3": .testStart(Self.failure)]
        try #require(apply().reason == .firstNode)
        let outcome = try apply()
        #expect(Set(outcome.seen.map(\.waiver?.text)) == ["test-start:db"] && !outcome.text.contains("failed its"))
        let waivers = Waivers(outcome.seen.compactMap(\.waiver))
        try #require(cluster.driver { $0.accepted = waivers }.apply().reason == .pointOfNoReturn)
        #expect(try apply().seen.map(\.waiver?.text) == ["test-start:db@n3"])
        replies["db@n3"] = hindered
        #expect(try apply().outcome == .upgraded)
    }

    @Test func aFailureHasOneBlockForEachServiceAndTheRestInAFile() throws {
        let logs = ["no my.cnf", "aborting", "the third line"]
        let failure = AgentReply.testStart(.init(.failed, "its start exits with 1", details: logs))
        replies = ["db@n1": failure, "db@n2": failure, "web@n2": failure]
        var hold = try apply()
        hold.findingsFile = "plan/file"
        #expect(hold.text.contains("will stop a handover:\n\nservice:db on n1\n  no my.cnf\n"), "\(hold.text)")
        var outcome = try apply()
        outcome.findingsFile = "plan/file"
        let block = "\n  no my.cnf\n  aborting\n  Its test start has failed, because its start exits with 1.\n\n"
        #expect(outcome.text.contains("service:db on n1 and n2\(block)service:web on n2\(block)plan/file"))
        for text in [logs[2], "--accept test-start:web@n2"] {
            #expect(outcome.findingsInFull.contains(text) && !outcome.text.contains(text) && !hold.text.contains(text))
        }
    }

    @Test func aDryRunOfOneServicePrintsOnlyItsFindings() throws {
        let failure = AgentReply.testStart(.init(.failed, "its start exits with 5"))
        replies = ["db@n1": failure, "app@n1": failure, "web@n1": failure]
        _ = try apply()
        cluster.events = []
        let lines = try cluster.driver().dryRun(of: "app").text.split(separator: "\n")
        #expect(lines.count == 1 && lines[0].contains("service:app has failed its test start"), "\(lines)")
        #expect(cluster.events.allSatisfy { $0.text.contains("service:app") })
        replies["app@n1"] = nil
        #expect(try cluster.driver().dryRun(of: "service:app").text.hasSuffix("passed these checks for service:app.\n"))
        #expect(throws: DriverOutcome.self) { try cluster.driver().dryRun(of: "mail") }
    }

    @Test func whatCannotRunInIsolationIsNamed() throws {
        replies["web@n1"] = .testStart(.init(.unsuited, "it is a unit"))
        #expect(try apply().notes.contains("Not tested: service:web on n1, because it is a unit."))
    }

    @Test func oneRunListsAllThatANewSystemLacks() throws {
        ringFaults = ["corosync would take 127.0.1.1"]
        replies["web@n1"] = .testStart(Self.failure)
        cluster.editProbe = { _, name, result in
            if name == "db" { result.bootStarts = ["the unit mariadb is enabled"] }
            if name == "app" { result.mismatches = [.init(.data, "another uid")] }
        }
        let outcome = try apply()
        #expect(outcome.seen.map(\.check) == [.ringAddress, .inactive, .data, .testStart], "\(outcome.text)")
        #expect(cluster["n1"].units.isEmpty)
    }

    @Test(arguments: 0..<20 as Range<UInt64>) func onlyAWholeVerdictCounts(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let pass = "ringbridge-test-start " + (try JSON.line(TestStart.Result(.passed, "")))
        let cut = String(pass.prefix(Int.random(in: 0..<pass.count - 1, using: &random)))
        #expect(TestStart.Result(output: cut).verdict == .unknown)
        #expect(TestStart.Result(output: "\(cut)\n\(pass)").verdict == .passed)
        let quoting = try JSON.line(TestStart.Result(.failed, "\n\(pass)"))
        #expect(TestStart.Result(output: "ringbridge-test-start \(quoting)").verdict == .failed)
        #expect(StorageSample.archive(in: ShellAnswer(status: 0, output: "\(cut)\nH4sI\nend")) == "H4sI")
        #expect(StorageSample.archive(in: ShellAnswer(status: 0, output: "H4sI\n\(cut)")) == nil)
    }
}
