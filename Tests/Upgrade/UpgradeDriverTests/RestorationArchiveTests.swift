import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// The hook `restore-system` erases whatever a node has written since its snapshot.
@Suite struct RestorationArchiveTests {
    private final class Archives: NodeArchives {
        unowned let cluster: ModelCluster
        let path = "/plan/archives"
        var taken: [NodeArchive] = []
        var failure: String?

        init(_ cluster: ModelCluster) { self.cluster = cluster }

        func all(of node: String) -> [NodeArchive] { taken.filter { $0.subject.node == node } }

        func take(_ subject: NodeArchive.Subject, after base: NodeArchive?, progress: (Int) -> Void) throws
            -> NodeArchive
        {
            let node = try #require(cluster.nodes.first { $0.name == subject.node })
            #expect(node.isOn && node.active.isEmpty && cluster.serviceNode != nil)
            if let failure { throw DriverFinding(.stepFailed, failure) }
            // Longer than any gate waits.
            cluster.sleep(7200)
            let summary = NodeArchive.Summary(
                mark: node.hasNewSystem ? "new" : "old",
                isSupplement: base != nil,
                bytes: 1,
                entries: 1,
                unreadable: [:],
                unsettled: [:]
            )
            taken.append(NodeArchive(subject, path: "\(path)/\(subject.node)", summary: summary))
            return taken[taken.count - 1]
        }
    }

    private func upgradedOnce(hasSnapshot: Bool = true) throws -> (Administrator, Archives) {
        let admin = Administrator(.rolling)
        let archives = Archives(admin.cluster)
        admin.cluster.archives = archives
        if hasSnapshot { admin.cluster.hooks.insert(.snapshot) }
        admin.cluster.sleep(1000)
        try #require(try admin.apply().reason == .firstNode)
        #expect(archives.taken.isEmpty)
        return (admin, archives)
    }

    @Test(.slow) func whereverTheDriverIsKilledNoSystemIsRestoredWithoutAnArchive() throws {
        for moment in 1... {
            let (admin, archives) = try upgradedOnce()
            let snapshot = try #require(admin.cluster.journal.first { $0.step == .snapshot })
            let before = admin.cluster.journal.count
            admin.cluster.hookFault = { [unowned archives] hook in
                guard hook == .restoreSystem else { return nil }
                #expect(archives.taken.first?.summary.mark == "new", "moment \(moment)")
                #expect((1000...Int(snapshot.time)).contains(archives.taken.first?.subject.changedSince ?? 0))
                return nil
            }
            admin.at(moment) { throw Administrator.Killed() }
            #expect(try admin.insist { try admin.driver().rollBack(nil) }.outcome == .rolledBack, "moment \(moment)")
            #expect(admin.cluster.hookRuns[.restoreSystem] == 1)
            #expect(archives.taken.count { !$0.summary.isSupplement } == 1)
            admin.expectRestored(isUpgraded: false)
            if moment > 2 * (admin.cluster.journal.count - before) { break }
        }
    }

    @Test func withoutASnapshotOfOursEveryAgeCounts() throws {
        let (admin, archives) = try upgradedOnce(hasSnapshot: false)
        #expect(try admin.driver().rollBack(nil).outcome == .rolledBack)
        #expect(archives.taken.map(\.subject.changedSince) == [0])
    }

    @Test(arguments: [false, true]) func aNodeThatHasServedKeepsItsSystemUntilItIsWaived(isDead: Bool) throws {
        let (admin, archives) = try upgradedOnce()
        archives.failure = "this host is full"
        let index = try #require(admin.cluster.nodes.firstIndex { $0.hasNewSystem })
        if isDead { (admin.cluster.nodes[index].isOn, admin.cluster.nodes[index].active) = (false, []) }
        let outcome = try admin.driver().rollBack(nil)
        #expect(admin.cluster.hookRuns[.restoreSystem] == nil)
        #expect(admin.cluster.serviceNode != nil)
        let waiver = try #require(outcome.seen.first { $0.check == .archived }?.waiver, "\(outcome.text)")
        #expect(try admin.driver { $0.accepted = Waivers([waiver]) }.rollBack(nil).outcome == .rolledBack)
    }

    @Test func aNodeThatNeverCameBackNeedsNoWaiver() throws {
        let admin = Administrator(.rolling)
        admin.cluster.archives = Archives(admin.cluster)
        admin.cluster.hookFault = { [unowned cluster = admin.cluster] hook in
            guard hook == .upgradeSystem, let index = cluster.nodes.firstIndex(where: \.isMasked) else { return nil }
            cluster.nodes[index].isOn = false
            return .failed("it does not boot")
        }
        try #require(try admin.apply().outcome == .failed)
        #expect(try admin.driver().rollBack(nil).outcome == .rolledBack)
    }
}
