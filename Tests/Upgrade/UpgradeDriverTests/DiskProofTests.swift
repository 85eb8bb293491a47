import TestSupport
import Testing
import UpgradeModel

@testable import CmanTools
@testable import ModelClusters
@testable import UpgradeDriver

/// A node gets a service only on a disk that has shown it a fresh write. No disk has a WWID.
@Suite struct DiskProofTests {
    private static let paths = ["/dev/sdb", "/dev/sdc"]

    /// The commands of a move of three nodes, of which the last is upgraded after the handovers.
    enum Command: CaseIterable {
        case first, handover, last, failover, finish, rollback

        func run(on cluster: TwoSidedCluster, accepting waivers: [Waiver] = []) throws -> DriverOutcome {
            let driver = cluster.driver(passing: self == .last || self == .failover) {
                $0.testsFailover = self == .failover
                $0.accepted = Waivers(waivers)
                $0.timeout = 60
            }
            switch self {
            case .finish: return try driver.finish(restarts: false)
            case .rollback: return try driver.rollBack(nil)
            default: return try driver.apply()
            }
        }
    }

    /// The installations, and the first steps of each kind of move.
    private static let openings: Set<UpgradeStep> = [
        .upgradeSystem, .restoreSystem, .proveDisks, .confirmDisks, .validate, .disableService, .handBack, .stopService,
        .testFailover, .returnService,
    ]
    private static let upgrade: [Command] = [.first, .handover, .last, .failover, .finish]
    private static let retreat: [Command] = [.first, .handover, .rollback]

    /// Each start and stop changes the originals, and no copy. No change may leave the service on a copy.
    private func kernels(after commands: some Sequence<Command> = []) throws -> Kernels {
        let kernels = Kernels(size: 3)
        let cluster = kernels.cluster
        kernels.hasWWIDs = false
        var users: [String] = []
        var content = 0
        var frozen: [String: Int] = [:]
        kernels.edit = { [unowned kernels] node, report in
            for path in Self.paths {
                report.contents[path] = "\(kernels.copies[node] == path ? frozen[node] ?? content : content)"
            }
        }
        cluster.onChange = { [unowned kernels, unowned cluster] in
            frozen = frozen.filter { kernels.copies[$0.key] != nil }
            for node in kernels.copies.keys where frozen[node] == nil { frozen[node] = content }
            let present = cluster.nodes.filter { $0.isOn && $0.active.contains("db") }.map(\.name)
            if present != users { content += 1 }
            users = present
            #expect(present.allSatisfy { kernels.copies[$0] == nil }, "\(present) run the service on a copy")
        }
        for command in commands {
            let outcome = try command.run(on: cluster)
            try #require(outcome.exitStatus == 0, "\(command): \(outcome.text)")
        }
        return kernels
    }

    private func owner(in cluster: TwoSidedCluster) -> String? {
        cluster.nodes.first { $0.isOn && $0.active.contains("db") }?.name
    }

    @Test(arguments: [upgrade, retreat]) func aSoundClusterNeedsNoWaiver(commands: [Command]) throws {
        let kernels = try kernels(after: commands)
        #expect(kernels.proof == nil)
        #expect(kernels.cluster.placement.bans.isEmpty)
        #expect(!kernels.cluster.events.contains { $0.text.contains("not compared") })
    }

    /// The snapshot appears at the start of any of the `openings`, on any node but the owner.
    @Test(.slow, arguments: [upgrade, retreat], ["n1", "n2", "n3"])
    func noCommandStartsTheServiceOnASnapshot(commands: [Command], node: String) throws {
        for (index, command) in commands.enumerated() {
            for moment in 0... {
                let kernels = try kernels(after: commands.prefix(index))
                let cluster = kernels.cluster
                var entries = 0
                cluster.onEntry = { [unowned kernels, unowned cluster] entry in
                    guard entry.state == .started, Self.openings.contains(entry.step) else { return }
                    if entries == moment, owner(in: cluster) != node { kernels.copies[node] = Self.paths[moment % 2] }
                    entries += 1
                }
                let outcome = try command.run(on: cluster)
                guard entries > moment else { break }
                #expect(owner(in: cluster) != nil, "\(command) \(moment): \(outcome.text)")
                guard outcome.exitStatus != 0 else { continue }
                #expect(outcome.seen.contains { $0.check == .sameDisk && $0.node == node }, "\(outcome.text)")
                cluster.onEntry = { _ in }
                kernels.copies = [:]
                let repeated = try command.run(on: cluster)
                #expect(repeated.exitStatus == 0, "\(command) \(moment): \(repeated.text)")
                #expect(kernels.proof == nil)
            }
        }
    }

    @Test func theHoldAndTheDryRunReportASnapshot() throws {
        let kernels = try kernels()
        kernels.cluster.onEntry = { [unowned kernels] in
            if $0.step == .upgradeSystem { kernels.copies["n1"] = "/dev/sdb" }
        }
        let hold = try Command.first.run(on: kernels.cluster)
        #expect(hold.laterFindings?.map(\.check) == [.sameDisk], "\(hold.text)")
        #expect(kernels.cluster.driver().examineUpgradedNodes()?.contains { $0.contains("snapshot") } == true)
        #expect(try Command.handover.run(on: kernels.cluster).exitStatus == 1)
        #expect(!kernels.cluster.journal.contains { $0.step == .disableService })
    }

    @Test func finishReportsASnapshotAndKeepsTheServiceOffIt() throws {
        let kernels = try kernels(after: Self.upgrade.prefix(3))
        kernels.copies["n2"] = "/dev/sdc"
        #expect(try Command.finish.run(on: kernels.cluster).seen.map(\.check) == [.sameDisk])
        #expect(kernels.cluster.placement.bans.keys.map(\.node) == ["n2"])
        kernels.copies = [:]
        #expect(try Command.finish.run(on: kernels.cluster).outcome == .finished)
        #expect(kernels.cluster.placement.bans.isEmpty)
    }

    /// The driver is killed anywhere while the last node joins. Its snapshot cannot be told, and then the others die.
    @Test(.slow) func noFailoverReachesAnUnprovedNode() throws {
        for life in stride(from: 0, to: Int.max, by: 1).lazilySampled {
            let kernels = try kernels(after: Self.upgrade.prefix(2))
            let cluster = kernels.cluster
            kernels.hasRoom = { false }
            kernels.copies["n3"] = "/dev/sdb"
            cluster.life = life
            _ = try? Command.last.run(on: cluster)
            let wasKilled = cluster.life < 0
            cluster.life = .max
            for name in ["n1", "n2"] { cluster[name].isOn = false }
            if cluster["n3"].units.contains(.pacemaker) { _ = cluster.make(.start([.pacemaker]), on: ["n3"]) }
            #expect(owner(in: cluster) == nil, "\(life)")
            guard wasKilled else { return #expect(cluster["n3"].units.contains(.pacemaker)) }
        }
    }

    @Test func statusGivesTheCommandThatLiftsTheConstraint() throws {
        let kernels = try kernels(after: Self.upgrade.prefix(2))
        let cluster = kernels.cluster
        kernels.hasRoom = { false }
        #expect(
            try Command.last.run(on: cluster).notes.contains { $0.contains("a constraint keeps service:db off it") }
        )
        let refusal = try Command.finish.run(on: cluster)
        #expect(Set(refusal.seen.compactMap(\.waiver?.text)) == ["devices-known:same-disks@n3"])
        for name in ["n1", "n2"] { cluster[name].isOn = false }
        let ban = try #require(cluster.driver().status(isRunning: false).problems.first { $0.isOf(.ban) })
        #expect(ban.text.hasSuffix("`ringbridge upgrade apply --accept devices-known:same-disks@n3`"))
        _ = try Command.last.run(on: cluster, accepting: [Waiver(.devicesKnown, of: "same-disks@n3")])
        #expect(owner(in: cluster) == "n3")
    }

    /// The file reaches only one of a group's disks.
    @Test func theFailoverTestProvesWhatTheFileCannot() throws {
        let kernels = try kernels(after: Self.upgrade.prefix(2))
        let cluster = kernels.cluster
        kernels.reachedByProof = ["/dev/sdb"]
        _ = try Command.last.run(on: cluster)
        #expect(cluster.placement.bans.keys.map(\.node) == ["n3"])
        #expect(try Command.failover.run(on: cluster).exitStatus == 0)
        #expect(cluster.placement.bans.isEmpty)
        let end = try Command.finish.run(on: cluster)
        #expect(end.outcome == .finished)
        #expect(!end.text.contains("Nothing has shown"))
    }

    @Test(arguments: [false, true]) func afterTheDeathOfTheOwnerOnlyAStoredProofCounts(hasProof: Bool) throws {
        let kernels = Kernels()
        let cluster = kernels.cluster
        kernels.hasWWIDs = false
        kernels.hasRoom = { hasProof }
        _ = try cluster.driver().apply()
        cluster["n2"].isOn = false
        let outcome = try cluster.driver(fenced: "n2").apply()
        #expect(cluster["n1"].active.contains("db") == hasProof, "\(outcome.text)")
        guard !hasProof else { return }
        _ = try cluster.driver { $0.accepted = Waivers(outcome.seen.compactMap(\.waiver)) }.apply()
        #expect(cluster["n1"].active.contains("db"))
    }

    @Test(arguments: [false, true]) func aReplicaThatNoResourceNamesIsCheckedToo(isInSync: Bool) throws {
        let kernels = Kernels()
        let cluster = kernels.cluster
        cluster.facts.fileSystems[0].device = "/dev/drbd0"
        cluster.editServices { if $0.group == "db" { $0.facts = cluster.facts } }
        kernels.edit = { _, report in report.replicas = ["/dev/drbd0": "r0"] }
        var isConnected = true
        let others = cluster.interceptor
        cluster.interceptor = { node, request in
            guard case .query(.probeByShell(let probes)) = request, probes.keys.contains("has DRBD's r0 up to date")
            else { return others(node, request) }
            return .answers(probes.mapValues { ProbeAnswer(isConnected && $0 == StorageProbe.isInSync("r0")) })
        }
        _ = try cluster.driver().apply()
        isConnected = isInSync
        let outcome = try cluster.driver().apply()
        #expect(outcome.seen.map(\.check) == (isInSync ? [] : [.replication]), "\(outcome.text)")
        #expect(cluster.journal.contains { $0.step == .disableService } == isInSync)
    }
}
