import EngineKit
import Foundation
import LinuxRuntime
import ModelClusters
import Reporting
import TestSupport
import Testing
import UpgradeDriver

@testable import UpgradeAgent
@testable import UpgradeWorkstation

/// The plan's directory, hooks, locks and quoting.
@Suite struct WorkstationTests {
    private let folder: TemporaryFolder
    private let node = UpgradePlan.Node(name: "$(touch x); 'node' 1", destination: "root@node1")

    init() throws { folder = try TemporaryFolder() }

    private var hooks: Hooks {
        var plan = UpgradePlan(id: "", method: .rolling)
        plan.hooks = "\(folder.path)/a=b"
        return Hooks(plan: plan, planDirectory: folder.path)
    }

    private func text(_ name: String) throws -> String {
        try String(contentsOfFile: "\(folder.path)/\(name)", encoding: .utf8)
    }

    private func failure(_ result: HookResult) -> String? { if case .failed(let text) = result { text } else { nil } }

    @Test func aHookOutlivesItsCallerAndRunsOnce() throws {
        let script =
            #"printf '%s|%s\n' "$1" "$RINGBRIDGE_SSH" >>"$RINGBRIDGE_PLAN/runs"; "#
            + #"until [ -e "$RINGBRIDGE_PLAN/go" ]; do sleep 0.05; done"#
        try folder.writeScript("a=b/upgrade-system", script)
        for _ in 1...2 {
            let result = hooks.run(.upgradeSystem, for: node, named: "1", timeout: .zero)
            #expect({ if case .running = result { true } else { false } }())
        }
        try folder.write("go", "")
        for _ in 1...2 {
            #expect(failure(hooks.run(.upgradeSystem, for: node, named: "1", timeout: .seconds(120))) == nil)
        }
        #expect(try text("runs") == "\(node.name)|root@node1\n")
    }

    @Test func aFailedOrKilledHookIsNoSuccess() throws {
        try folder.writeScript("a=b/snapshot", "echo no space; exit 7")
        try folder.writeScript("a=b/after-node", "kill -9 $PPID")
        try folder.writeScript("a=b/healthy", "echo lagging; exit 1")
        #expect(
            failure(hooks.run(.snapshot, for: node, named: "1", timeout: .seconds(120)))?.contains(
                "exited with 7 (no space)"
            ) == true
        )
        #expect(
            failure(hooks.run(.afterNode, for: node, named: "2", timeout: .seconds(120)))?.contains("was killed")
                == true
        )
        #expect(
            failure(hooks.ask(.healthy, about: node, timeout: .seconds(120)))?.contains("exited with 1 (lagging)")
                == true
        )
    }

    @Test func aPlanIsOneDriversAndItsFilesCannotChange() throws {
        let directory = try PlanDirectory.create("\(folder.path)/plan")
        var plan = ModelCluster(size: 2).plan(.rolling)
        let file = try directory.store([1, 2], as: "authkey", for: "/etc/corosync/authkey", isSecret: true)
        for index in plan.nodes.indices { plan.nodes[index].files = [file] }
        try directory.save(plan)
        let other = try PlanDirectory(directory.path)
        #expect(try other.plan().order == ["node2", "node1"] && other.isBeingDriven)
        #expect("\(try #require(throws: (any Error).self) { try other.acquire() })".contains("another driver"))
        #expect(
            try FileManager.default.attributesOfItem(atPath: "\(directory.path)/authkey")[.posixPermissions] as? Int
                == 0o600
        )
        try directory.write([3], as: "authkey")
        #expect("\(try #require(throws: (any Error).self) { try other.plan() })".contains("has changed"))
    }

    @Test func aJournalSurvivesBeingCutAnywhere() throws {
        let cluster = ModelCluster(size: 2)
        _ = try Driver(cluster.plan(.rolling), progress: UpgradeProgress(), site: cluster).apply()
        let directory = try PlanDirectory.create("\(folder.path)/plan")
        for entry in cluster.journal.prefix(3) { try directory.append(entry) }
        let path = "\(directory.path)/journal.ndjson"
        let whole = try SmallFile.read("\(directory.path)/journal.ndjson")
        for length in stride(from: 0, through: whole.count, by: 11) {
            try SmallFile.replace(path, with: Array(whole[..<length]))
            _ = try directory.progress()
            #expect(try SmallFile.read(path).last ?? 10 == 10)
        }
        try SmallFile.replace(path, with: Array("damage\n".utf8) + whole)
        #expect("\(try #require(throws: (any Error).self) { try directory.progress() })".contains("journal.ndjson:1"))
        #expect(throws: (any Error).self) { try PlanDirectory.create(directory.path) }
    }

    @Test func aNodeBelongsToOneDriver() throws {
        let lock = NodeLock(directory: "\(folder.path)/state")
        let log = CommandLog(node: "node1", path: "\(folder.path)/log")
        let first = AgentProtocol.Owner(plan: "a", driver: "here")
        let second = AgentProtocol.Owner(plan: "a", driver: "there")
        try lock.holding(for: first, log: log) { #expect(lock.isBusy) }
        #expect(throws: DriverFinding(.locked, "is being upgraded by a copy of this plan, at here")) {
            try lock.holding(for: second, log: log) {}
        }
        var releases = 0
        try lock.unlessForeign(to: second) { releases += 1 }
        #expect(releases == 0)
        try lock.holding(for: second, takesOver: true, log: log) {}
        try lock.unlessForeign(to: second) { releases += 1 }
        #expect(releases == 1 && log.records.count == 2)
    }

    @Test func aReplacedFileKeepsItsModeAndItsLink() throws {
        let real = try folder.write("real.conf", "old")
        try #require(chmod(real, 0o640) == 0 && symlink(real, "\(folder.path)/link.conf") == 0)
        try NodeFiles.write(Array("new".utf8), to: "\(folder.path)/link.conf", mode: 0o644)
        #expect(
            try text("real.conf") == "new"
                && FileManager.default.attributesOfItem(atPath: real)[.posixPermissions] as? Int == 0o640
        )
        try NodeFiles.write([1], to: real, mode: 0o400)
        #expect(try FileManager.default.attributesOfItem(atPath: real)[.posixPermissions] as? Int == 0o400)
    }

    @Test func namesNeverBecomeOptionsOrCommands() throws {
        for name in ["-oProxyCommand=x", "a b", "a;b", "$(x)", "`x`", "root@-x", "a\nb", ""] {
            #expect(!SSHSession.isDestination(name))
        }
        for name in ["node1", "root@db-1.example.org", "admin@fd00::1"] { #expect(SSHSession.isDestination(name)) }
        let awkward = #"it's "$HOME" `id` \ end"#
        #expect(
            try ClusterTool.output(of: "sh", ["-c", "printf %s \(Shell.quoted(awkward))"], timeout: .seconds(120))
                == awkward
        )
    }
}
