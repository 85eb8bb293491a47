import CmanTools
import TestSupport
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// Clusters with GFS2, DRBD, a quorum disk, or a service that is tied to one node.
@Suite(.slow) struct ClusterKindTests {
    private let all = Set(TwoSidedCluster.services)

    /// Through both holds.
    private func upgrade(_ cluster: TwoSidedCluster) throws -> DriverOutcome {
        for _ in 0..<2 { _ = try cluster.driver().apply() }
        return try cluster.driver(passing: true).apply()
    }

    // MARK: GFS2

    /// The driver dies at each step in turn, and the old nodes then reboot.
    @Test(.slow, arguments: [false, true], [nil] + DualPrimaryDisks.Start.allCases)
    func gfs2IsNeverOnBothSides(rollsBack: Bool, replicas: DualPrimaryDisks.Start?) throws {
        for life in (0...).lazilySampled {
            let cluster = TwoSidedCluster(.cutover, size: 2)
            let disks = SharedDisks(cluster, replicas: replicas)
            disks.mountsAtBoot = true
            cluster.life = life
            for _ in 0..<2 { _ = try? cluster.driver().apply() }
            if cluster.life >= 0, rollsBack { _ = try? cluster.driver().rollBack(nil) }
            guard cluster.life < 0 else { return #expect(life > 50) }
            cluster.life = .max
            disks.rebootOldNodes()
            if !rollsBack { _ = try cluster.insist { try $0.apply() } }
            let outcome = try cluster.insist { try rollsBack ? $0.rollBack(nil) : $0.apply() }
            try #require(
                outcome.exitStatus == 0 && cluster.active(onNew: !rollsBack) == all,
                "\(life): \(outcome.text)"
            )
            let mounts: Set<String> = rollsBack ? ["n1", "n2"] : []
            #expect(disks.hasNewMounts != rollsBack, "\(life)")
            #expect(disks.oldMounts == mounts && disks.armed == mounts, "\(life): \(disks.oldMounts), \(disks.armed)")
            if let replicas = disks.replicas { #expect(replicas.oldPrimaries == mounts, "\(life)") }
        }
    }

    @Test func aNodeThatReturnsAfterTheHandoverMountsNothing() throws {
        let cluster = TwoSidedCluster(.cutover, size: 4)
        let disks = SharedDisks(cluster)
        for _ in 0..<2 { _ = try cluster.driver().apply() }
        _ = try cluster.driver().rollBack("n3")
        disks.rebootOldNodes()
        #expect(!cluster["n3"].isNew && disks.hasNewMounts && disks.oldMounts.isEmpty)
        #expect(try cluster.driver().rollBack(nil).outcome == .rolledBack && disks.oldMounts.count == 4)
    }

    @Test(arguments: [false, true]) func storageThatIsNotSeenToBeFreeReturns(isBusy: Bool) throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        let disks = SharedDisks(cluster)
        _ = try cluster.driver().apply()
        if isBusy { disks.busy = ["n2"] } else { disks.hasProbes = false }
        let outcome = try cluster.driver().apply()
        #expect(outcome.text.contains(isBusy ? "target is busy" : "not checked"), "\(outcome.text)")
        #expect(cluster.active(onNew: false) == all && disks.armed == ["n2"] && !disks.isCloneStarted)
    }

    @Test(arguments: [false, true], [nil, DualPrimaryDisks.Start.boot])
    func aRollbackAsksTheKernelsOfTheNewSide(isMounted: Bool, replicas: DualPrimaryDisks.Start?) throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        let disks = SharedDisks(cluster, replicas: replicas)
        for _ in 0..<2 { _ = try cluster.driver().apply() }
        if isMounted { disks.lingering = ["n1"] } else { disks.hasProbes = false }
        let outcome = try cluster.driver { $0.accepted = Waivers(whole: Check.acceptable) }.rollBack(nil)
        #expect(outcome.text.contains(isMounted ? "still has GFS2 www mounted" : "not checked"), "\(outcome.text)")
        #expect(disks.oldMounts.isEmpty && disks.locks == .lvmlockd)
        disks.lingering = []
        disks.hasProbes = true
        #expect(try cluster.driver().rollBack(nil).outcome == .rolledBack && disks.oldMounts.count == 2)
    }

    @Test func gfs2StaysWhileAnOldNodeIsFenced() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        let disks = SharedDisks(cluster)
        _ = try cluster.driver().apply()
        cluster["n2"].isOn = false
        let outcome = try cluster.driver(fenced: "n2").apply()
        #expect(outcome.seen.contains { $0.check == .oldNodesPresent } && !disks.isCloneStarted, "\(outcome.text)")
    }

    @Test func aNodeThatJoinsAfterTheHandoverMustBeFitForGFS2() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        let disks = SharedDisks(cluster)
        cluster.editProbe = { node, resource, result in
            if node.name == "n2", resource == "gfs2" { result.mismatches = [.init(.system, "dlm_stonith needs it")] }
        }
        let outcome = try upgrade(cluster)
        #expect(outcome.text.contains("dlm_stonith needs it") && disks.hasNewMounts, "\(outcome.text)")
        #expect(!cluster["n2"].units.contains(.pacemaker))
        cluster.editProbe = { _, _, _ in }
        #expect(try cluster.driver(passing: true).apply().outcome == .upgraded)
    }

    // MARK: DRBD

    @Test func drbdChangesOwnerOnlyWithTwoGoodCopies() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        var storage = CmanPlan.Storage()
        storage.replicas = [.init("r0", clone: "drbd-clone", nodes: cluster.plan.order)]
        cluster.plan.cman?.handovers[0].storage = storage
        var isInSync = true
        cluster.interceptor = { _, request in
            guard case .query(.probeByShell(let probes)) = request,
                probes.values.contains(where: { $0.rawValue.hasSuffix(" r0") })
            else { return nil }
            let good = [StorageProbe.isInSync("r0"), StorageProbe.hasLatestCopy("r0")]
            return .answers(probes.mapValues { ProbeAnswer(isInSync && good.contains($0)) })
        }
        func roles() -> [Substring] {
            cluster.trace.filter { $0.contains("drbd-clone") }.flatMap {
                $0.matches(of: /Started|Unpromoted/).map(\.output)
            }
        }
        _ = try cluster.driver().apply()
        isInSync = false
        #expect(try cluster.driver().apply().seen.first?.check == .replication && cluster.active(onNew: false) == all)
        isInSync = true
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn && roles() == ["Started"])
        isInSync = false
        #expect(try cluster.driver(passing: true).apply().seen.first?.check == .replication && cluster["n2"].hasCman)
        #expect(
            try cluster.driver().rollBack(nil).seen.first?.check == .replication
                && cluster.active(onNew: true).contains("db")
        )
        isInSync = true
        #expect(try cluster.driver().rollBack(nil).outcome == .rolledBack && roles() == ["Started", "Unpromoted"])
    }

    @Test(arguments: DualPrimaryDisks.Start.allCases)
    func storageReturnsIfPacemakerDoesNotPromoteIt(start: DualPrimaryDisks.Start) throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        let disks = SharedDisks(cluster, replicas: start)
        disks.replicas?.canPromote = false
        _ = try cluster.driver().apply()
        let outcome = try cluster.driver().apply()
        #expect(outcome.text.contains("is not yet a primary of DRBD's r0"), "\(outcome.text)")
        #expect(cluster.active(onNew: false) == all && disks.locks == .clvmd && disks.replicas?.oldPrimaries == ["n2"])
        disks.replicas?.canPromote = true
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn && disks.hasNewMounts)
        #expect(try cluster.driver(passing: true).apply().outcome == .upgraded)
    }

    @Test(arguments: [[], Check.acceptable]) func aNewSystemMustHideTheDiskBelowDRBDFromLVM(accepted: [Check]) throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        let disks = SharedDisks(cluster, replicas: .boot)
        disks.replicas?.exposesDisk = true
        let outcome = try cluster.driver { $0.accepted = Waivers(whole: accepted) }.apply()
        #expect(outcome.text.contains("global_filter") && cluster["n1"].units.isEmpty)
    }

    // MARK: The quorum disk

    @Test func theQuorumDiskGoesFirstAndReturnsLast() throws {
        let cluster = TwoSidedCluster(.cutover, size: 3)
        cluster.plan.cman?.quorumDiskVotes = 2
        for name in cluster.plan.order {
            cluster.plan.cman?.nodes[name]?.quorumDaemon = .init(isEnabledAtBoot: false)
        }
        var running = Set(cluster.plan.order)
        cluster.interceptor = { [unowned cluster] node, request in
            switch request {
            case .change(.shell(.stopQuorumDisk)): running.remove(node.name)
            case .change(.shell(.startQuorumDisk)) where !node.file.lacksQuorumDisk: running.insert(node.name)
            case .change(.shell(.stop)): #expect(running.isEmpty && node.file.lacksQuorumDisk)
            case .query(.observeCman) where running.contains(node.name):
                var report = cluster.oldSide.report(of: node)
                report.membership?.votes += 2
                return .cman(report)
            default: break
            }
            return nil
        }
        #expect(try cluster.driver().apply().reason == .firstNode && running.isEmpty)
        #expect(try cluster.driver().rollBack(nil).outcome == .rolledBack && running.count == 3)
    }

    @Test func aQuorumDeviceNeedsItsServerAndAHealthyCluster() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        let server = Endpoint("192.0.2.9", port: 5403)
        cluster.plan.cman?.finalRing = .init(name: "final", path: "/file", digest: "")
        cluster.plan.cman?.startsQuorumDevice = true
        cluster.plan.cman?.quorumServer = server
        cluster.hostSetup.certificates = .readable
        _ = try upgrade(cluster)
        var answer = PortRound.Answer.refused
        var canStart = false
        var failures: [String] = []
        var reloads = 0
        cluster.interceptor = { [unowned cluster] node, request in
            switch request {
            case .query(.probePorts): return .rounds([PortRound(from: node.name, at: 0, [server: .init(answer)])])
            case .change(.reload): reloads += 1
            case .change(.start([.quorumDevice])) where !canStart:
                return .failure(DriverFinding(.stepFailed, "it failed"))
            case .query(.observe):
                var report = cluster.report(of: node)
                report.units[.quorumDevice, default: .init()].isInstalled = true
                report.editPacemaker { $0.failures = failures }
                guard var ring = report.observed.corosync.value, reloads > 0 else { return .report(report) }
                let votes = node.units.contains(.quorumDevice)
                ring.quorum = QuorumMargin(total: votes ? 3 : 2, expected: 3)
                if !votes { ring.members[0].device = .notRunning }
                report.observed.corosync = .running(ring)
                return .report(report)
            default: break
            }
            return nil
        }
        func finish() throws -> DriverOutcome { try cluster.driver().finish(restarts: false) }
        #expect(try finish().text.contains("cannot reach corosync-qnetd") && reloads == 0)
        let unchecked = try cluster.driver { $0.accepted = [.certificates] }.finish(restarts: false)
        #expect(unchecked.seen.first?.check == .quorumServer && reloads == 0)
        answer = .open
        #expect(try finish().outcome == .failed && reloads == 1)
        canStart = true
        failures = ["db_monitor_0 on n1"]
        #expect(try finish().seen.first?.check == .clusterHealthy && reloads == 1)
        failures = []
        #expect(try finish().outcome == .finished)
    }

    // MARK: Shared resources

    @Test(arguments: [false, true]) func onlyAServiceThatSharesAResourceMayKeepItActive(isShared: Bool) throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.editServices { service in
            guard service.group != "app" else { return }
            service.probes["script of \(service.group)"] = ShellProbe(rawValue: "web")
            service.subjects = ["script of \(service.group)": isShared ? "/etc/init.d/common" : service.group]
        }
        _ = try cluster.driver().apply()
        let outcome = try cluster.driver().apply()
        #expect(cluster.active(onNew: true) == (isShared ? all : []), "\(outcome.text)")
    }

    // MARK: Fence devices

    @Test func aReturningNodeThatFindsNoPeerCannotFence() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.plan.cman?.nodes["n1"]?.scripts = InitScript.allCases
        _ = try cluster.driver().apply()
        var mayFence = false
        cluster.interceptor = { [unowned cluster] node, request in
            if case .change(.shell(.start)) = request { mayFence = true }
            guard case .query(.observeCman) = request, node.name == "n1", node.hasCman else { return nil }
            var report = cluster.oldSide.report(of: node)
            report.membership?.members["n2"] = nil
            return .cman(report)
        }
        let outcome = try cluster.driver().rollBack(nil)
        #expect(outcome.seen.first?.check == .joinedCman && !mayFence, "\(outcome.text)")
        cluster.interceptor = { _, _ in nil }
        #expect(try cluster.driver().rollBack(nil).outcome == .rolledBack)
    }

    @Test func nothingMovesWhileAPlugCannotBeAsked() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        var broken = ProbeResult(monitor: nil, validation: nil)
        broken.mismatches = [.init(.system, "the plug of n2 on pdu fails")]
        var mute = broken
        mute.mismatches = []
        mute.reason = "Not checked: the plugs of kdump."
        cluster.interceptor = { _, request in
            if case .query(.probeFencing) = request { .probes(["pdu": broken, "kdump": mute]) } else { nil }
        }
        let notes = try cluster.driver().apply().notes.joined()
        #expect(notes.contains("the plug of n2 on pdu fails") && notes.contains("Not checked: the plugs of kdump"))
        #expect(try cluster.driver().apply().seen.first?.check == .fencing && cluster.active(onNew: false) == all)
        #expect(try cluster.driver { $0.accepted = [.fencing] }.apply().reason == .pointOfNoReturn)
    }

    // MARK: Tied services

    private func cluster(_ method: UpgradePlan.Method, tyingWebTo node: Int) -> TwoSidedCluster {
        let cluster = TwoSidedCluster(method, size: 3)
        cluster.editServices { if $0.group == "web" { $0.nodes = ["n\(node)"] } }
        cluster.plan.cman?.handovers[1].position = node
        cluster.rebootOldNodes()
        return cluster
    }

    @Test(arguments: [UpgradePlan.Method.cutover, .bridge], 1...3)
    func aTiedServiceMovesWithItsNode(_ method: UpgradePlan.Method, node: Int) throws {
        let moved = cluster(method, tyingWebTo: node)
        let outcome = try upgrade(moved)
        #expect(outcome.outcome == .upgraded && moved["n\(node)"].active.contains("web"), "\(outcome.text)")
        #expect(try moved.driver().finish(restarts: false).outcome == .finished && moved.active(onNew: true) == all)

        let returned = cluster(method, tyingWebTo: node)
        for _ in 0..<2 { _ = try returned.driver().apply() }
        let rollback = try returned.driver().rollBack(nil)
        #expect(rollback.outcome == .rolledBack && returned["n\(node)"].active.contains("web"), "\(rollback.text)")
    }

    @Test func theOnlyNodeStopsOnlyWithConsent() throws {
        let cluster = TwoSidedCluster(.cutover, size: 1)
        let held = try cluster.driver().apply()
        #expect(held.reason == .pointOfNoReturn && cluster.active(onNew: false) == all, "\(held.text)")
        let outcome = try cluster.driver(passing: true).apply()
        #expect(outcome.outcome == .upgraded && cluster.active(onNew: true) == all, "\(outcome.text)")
        #expect(try cluster.driver().finish(restarts: false).outcome == .finished)
    }

    @Test func aServiceThatHasMovedBeforeItsNodeStartsWithIt() throws {
        let cluster = cluster(.cutover, tyingWebTo: 3)
        cluster.plan.cman?.handovers[1].position = 2
        let outcome = try upgrade(cluster)
        #expect(outcome.outcome == .upgraded && cluster["n3"].active == ["web"], "\(outcome.text)")
    }
}
