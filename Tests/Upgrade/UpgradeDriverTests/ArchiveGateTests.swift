import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

@Suite(.slow) struct ArchiveGateTests {
    /// As the real one, it sends a supplement only on the boot of its base.
    private final class Archives: NodeArchives {
        unowned let cluster: TwoSidedCluster
        let path = "/plan/archives"
        var taken: [NodeArchive] = []
        var unreadable: [String: String] = [:]
        var failure: String?

        init(_ cluster: TwoSidedCluster) { self.cluster = cluster }

        var names: [String] { taken.map { String($0.path.dropFirst(path.count + 1)) } }

        func all(of node: String) -> [NodeArchive] { taken.filter { $0.subject.node == node } }

        func take(_ subject: NodeArchive.Subject, after base: NodeArchive?, progress: (Int) -> Void) throws
            -> NodeArchive
        {
            let node = cluster[subject.node]
            #expect(node.isOn && !node.hasCman && node.units.isEmpty && node.active.isEmpty)
            #expect(node.isNew == (subject.system == .new))
            if let failure { throw DriverFinding(.stepFailed, failure) }
            // Longer than any gate waits.
            cluster.now += 7200
            progress(1 << 30)
            let isSupplement = base?.summary.mark == "\(node.boots)"
            let summary = NodeArchive.Summary(
                mark: "\(node.boots)",
                isSupplement: isSupplement,
                bytes: 3 << 29,
                entries: 1,
                unreadable: isSupplement ? [:] : unreadable,
                unsettled: [:]
            )
            let name = "\(path)/\(subject.node)/\(subject.system.rawValue)\(isSupplement ? "-changes" : "")"
            taken.append(NodeArchive(subject, path: name, summary: summary))
            return taken[taken.count - 1]
        }
    }

    private let cluster = TwoSidedCluster(.cutover, size: 2)
    private let archives: Archives

    init() {
        archives = Archives(cluster)
        cluster.archives = archives
    }

    private var notices: String { cluster.events.filter { $0.event == .notice }.map(\.text).joined(separator: "\n") }

    @Test(arguments: [UpgradePlan.Method.cutover, .bridge])
    func whereverTheDriverIsKilledNoSystemIsErasedWithoutAnArchive(method: UpgradePlan.Method) throws {
        for life in stride(from: 0, to: 90, by: 2) {
            let cluster = TwoSidedCluster(method, size: 3)
            let archives = Archives(cluster)
            cluster.archives = archives
            cluster.onEntry = { [unowned archives] entry in
                guard entry.step == .upgradeSystem else { return }
                #expect(archives.names.contains("\(entry.node ?? "")/old"))
            }
            cluster.life = life
            for _ in 0..<2 { _ = try? cluster.driver(passing: true).apply() }
            cluster.life = .max
            for _ in 0..<2 { _ = try cluster.driver(passing: true).apply() }
            #expect(cluster.nodes.allSatisfy { $0.isNew })
            #expect(archives.names.filter { $0.hasSuffix("/old") } == ["n1/old", "n2/old", "n3/old"])
        }
    }

    @Test func aFailureKeepsTheOldSystemUntilItIsWaived() throws {
        archives.failure = "this host is full"
        let outcome = try cluster.driver().apply()
        #expect(outcome.gate == .system)
        #expect(outcome.text.contains("this host is full"))
        #expect(!cluster.nodes[0].isNew)
        let waiver = try #require(outcome.seen.first?.waiver)
        #expect(try cluster.driver { $0.accepted = Waivers([waiver]) }.apply().reason == .firstNode)
    }

    @Test func eachUnreadableFileNeedsItsOwnWaiverWhichCostsNoSecondCopy() throws {
        archives.unreadable = ["/a": "cannot be read", "/b\u{1B}": "cannot be read"]
        let waivers = try cluster.driver().apply().seen.compactMap(\.waiver)
        try #require(waivers.count == 2)
        #expect(try cluster.driver { $0.accepted = Waivers([waivers[0]]) }.apply().seen.count == 1)
        #expect(try cluster.driver { $0.accepted = Waivers(waivers) }.apply().reason == .firstNode)
        #expect(archives.names == ["n1/old", "n1/old", "n1/old-changes"])
    }

    @Test func thePromptSaysWhereTheFilesAreAndARepeatedRunAddsTheChanges() throws {
        cluster.hooks = []
        #expect(try cluster.driver().apply().text.contains("`tar -xf /plan/archives/n1/old -C DIRECTORY ./PATH`"))
        #expect(try cluster.driver().apply().text.contains("later changes in /plan/archives/n1/old-changes (1.5 GiB)"))
        cluster.nodes[0].isOn = false
        #expect(try cluster.driver().apply().outcome == .waiting)
        #expect(archives.names == ["n1/old", "n1/old-changes"])
    }

    @Test func aNodeThatAnEarlierReleaseLeftWaitingIsArchived() throws {
        cluster.hooks = []
        cluster.archives = nil
        try #require(try cluster.driver().apply().outcome == .waiting)
        cluster.archives = archives
        #expect(try cluster.driver().apply().outcome == .waiting)
        #expect(archives.names == ["n1/old"])
    }

    @Test func aRollbackArchivesTheNewSystemAndASecondAttemptTheOldOneAgain() throws {
        try #require(try cluster.driver().apply().reason == .firstNode)
        try #require(try cluster.driver().rollBack("n1").outcome == .rolledBack)
        _ = try cluster.driver { $0.limit = 1 }.apply()
        #expect(archives.names == ["n1/old", "n1/new", "n1/old"])
    }

    @Test func aFailedInstallationIsRolledBackWithoutAWaiver() throws {
        cluster.hooks = [.restoreSystem]
        try #require(try cluster.driver().apply().outcome == .waiting)
        cluster.nodes[0].isOn = false
        #expect(try cluster.driver().rollBack("n1").outcome == .rolledBack)
    }

    @Test func aDeadNodeNeedsOnlyAConfirmation() throws {
        cluster.onEntry = { [unowned cluster] in
            if $0.step == .stop, $0.state == .done { cluster.nodes[0].isOn = false }
        }
        let outcome = try cluster.driver().apply()
        #expect(outcome.text.contains("--confirm-fenced n1`. The files on the local disks of n1"), "\(outcome.text)")
        #expect(!cluster.nodes[0].isNew)
        #expect(try cluster.driver(fenced: "n1").apply().reason == .firstNode)
        #expect(notices.contains("are lost with its system"))
        #expect(archives.taken.isEmpty)
    }

    @Test func aSnapshotReplacesTheArchiveOfTheOldSystem() throws {
        func isListed() throws -> Bool { try cluster.driver().dryRun().text.contains("gate system: archived") }
        #expect(try isListed())
        cluster.hooks.insert(.snapshot)
        #expect(try !isListed())
    }

    @Test func aBackupReplacesOnlyTheArchiveOfTheOldSystem() throws {
        cluster.plan.answers.backupExists = true
        try #require(try cluster.driver().apply().reason == .firstNode)
        try #require(try cluster.driver().rollBack("n1").outcome == .rolledBack)
        #expect(archives.names == ["n1/new"])
    }

    @Test func sizesAreRoundedUp() {
        #expect(
            [0, 1, 1 << 20, 1 << 30, (1 << 30) + 1].map(NodeArchive.size) == [
                "0 MiB", "1 MiB", "1 MiB", "1.0 GiB", "1.1 GiB",
            ]
        )
    }
}
