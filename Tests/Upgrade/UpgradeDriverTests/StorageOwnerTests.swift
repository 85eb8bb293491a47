import TestSupport
import Testing

@testable import CmanTools
@testable import ModelClusters
@testable import UpgradeDriver

@Suite(.slow) struct StorageOwnerTests {
    enum DiskFault: CaseIterable {
        case copy, copyOfVolume, namesake, loneCopy, loneCopyOfVolume, noDisk, noVolume, notInDevicesFile

        var text: String {
            switch self {
            case .copy: "the file system of /m on /dev/sdb and /dev/sdz"
            case .copyOfVolume: "the physical volume p of my-vg on /dev/sdc and /dev/sdz"
            case .namesake: "a volume group my-vg on /dev/sdc and /dev/sdz"
            case .loneCopy: "the file system of /m is on different disks"
            case .loneCopyOfVolume: "the physical volume p of my-vg is on different disks"
            case .noDisk: "has no disk with the file system of /m"
            case .noVolume: "has no disk with the physical volume p"
            case .notInDevicesFile: "`lvmdevices --adddev /dev/sdc`"
            }
        }

        func apply(to report: inout DeviceReport) {
            switch self {
            case .copy: report.fileSystems += report.fileSystems.map { .init("/dev/sdz", name: $0.name, isBusy: false) }
            case .copyOfVolume, .namesake:
                guard var twin = report.volumes.first else { return }
                twin.path = "/dev/sdz"
                if self == .namesake { (twin.id, twin.groupID) = ("q", "h") }
                report.volumes.append(twin)
            case .loneCopy: report.wwids["/dev/sdb"] = ["6009"]
            case .loneCopyOfVolume: report.wwids["/dev/sdc"] = ["6009"]
            case .noDisk: report.fileSystems = []
            case .noVolume: report.volumes = []
            case .notInDevicesFile: for index in report.volumes.indices { report.volumes[index].isHidden = true }
            }
        }
    }

    @Test(arguments: DiskFault.allCases, [false, true])
    func nothingStopsUnlessTheReceiverHasExactlyOneDisk(_ fault: DiskFault, isRollback: Bool) throws {
        let kernels = Kernels()
        let cluster = kernels.cluster
        for _ in 0..<(isRollback ? 2 : 1) { _ = try cluster.driver().apply() }
        kernels.edit = { node, report in
            report.wwids = ["/dev/sdb": ["6001"], "/dev/sdc": ["6002"]]
            if node == (isRollback ? "n2" : "n1") { fault.apply(to: &report) }
        }
        let isAmbiguous = [.copy, .copyOfVolume, .namesake].contains(fault)
        let driver = isAmbiguous ? careless(cluster) : cluster.driver()
        let outcome = try isRollback ? driver.rollBack(nil) : driver.apply()
        #expect(outcome.exitStatus == 1 && outcome.text.contains(fault.text), "\(outcome.text)")
        #expect(cluster.active(onNew: isRollback).contains("db"))
    }

    @Test func aResumedHandoverLooksForCopiesAgain() throws {
        let kernels = Kernels()
        let cluster = kernels.cluster
        _ = try cluster.driver().apply()
        cluster.onEntry = { [unowned cluster] in if $0.step == .removeService, $0.state == .done { cluster.life = 0 } }
        #expect(throws: TwoSidedCluster.Killed.self) { try cluster.driver().apply() }
        (cluster.life, cluster.onEntry) = (.max, { _ in })
        kernels.edit = { node, report in if node == "n1" { DiskFault.copy.apply(to: &report) } }
        #expect(try careless(cluster).apply().seen.map(\.check) == [.oneDisk])
        #expect(cluster["n2"].active.contains("db") && cluster.started.isEmpty)
    }

    @Test func aNodeThatSeesOnlyACopyJoinsOnlyWithAWaiver() throws {
        let kernels = Kernels()
        let cluster = kernels.cluster
        for _ in 0..<2 { _ = try cluster.driver().apply() }
        kernels.edit = { node, report in report.wwids["/dev/sdb"] = [node == "n2" ? "6009" : "6001"] }
        let waiver = try #require(cluster.driver(passing: true).apply().seen.first?.waiver)
        #expect(waiver.text == "devices-known:copy-6001-6009" && cluster["n2"].units.isEmpty)
        #expect(try cluster.driver(passing: true) { $0.accepted = Waivers([waiver]) }.apply().outcome == .upgraded)
    }

    @Test func aNodeWithACopyDoesNotJoin() throws {
        let kernels = Kernels()
        let cluster = kernels.cluster
        for _ in 0..<2 { _ = try cluster.driver().apply() }
        kernels.edit = { node, report in if node == "n2" { DiskFault.copy.apply(to: &report) } }
        #expect(
            try cluster.driver(passing: true).apply().seen.map(\.check) == [.oneDisk] && cluster["n2"].units.isEmpty
        )
    }

    private func careless(_ cluster: TwoSidedCluster) -> Driver {
        cluster.driver { $0.accepted = Waivers(whole: Check.acceptable.filter { $0 != .fsck }) }
    }

    @Test(arguments: Remnant.allCases, [false, true]) func aHandoverAsksTheOldKernels(
        _ remnant: Remnant,
        isMeasured: Bool
    )
        throws
    {
        let kernels = Kernels(isMeasured: isMeasured)
        let cluster = kernels.cluster
        _ = try cluster.driver().apply()
        kernels.leave(remnant, on: "n2", at: .disableService)
        let outcome = try careless(cluster).apply()
        #expect(outcome.text.contains(remnant.text) && cluster.active(onNew: true).isEmpty, "\(outcome.text)")
        if remnant == .mount {
            #expect(try careless(cluster).rollBack(nil).exitStatus == 1 && !cluster["n2"].active.contains("db"))
        }
        kernels.repair()
        _ = try cluster.driver().apply()
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn)
    }

    @Test(arguments: Remnant.allCases, [false, true]) func aReturnAsksTheNewKernels(
        _ remnant: Remnant,
        isAutomatic: Bool
    )
        throws
    {
        let kernels = Kernels()
        let cluster = kernels.cluster
        _ = try cluster.driver().apply()
        if isAutomatic { cluster.failsToStart = ["app"] }
        cluster.onEntry = { [unowned kernels] in
            if $0.step == .stopService, $0.stage == 0 { kernels.remnants["n1"] = remnant }
        }
        var outcome = try careless(cluster).apply()
        if !isAutomatic { outcome = try careless(cluster).rollBack(nil) }
        #expect(outcome.text.contains(remnant.text) && !cluster["n2"].active.contains("db"), "\(outcome.text)")
        kernels.repair()
        #expect(try cluster.driver().rollBack(nil).outcome == .rolledBack)
    }

    @Test func theLastServiceWaitsForAnAnswerOfClustat() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        _ = try cluster.driver().apply()
        cluster.interceptor = { [unowned cluster] node, request in
            guard case .query(.observeCman) = request else { return nil }
            var report = cluster.oldSide.report(of: node)
            if report.services == nil { report.clustatFailure = "Timed out" }
            return .cman(report)
        }
        #expect(try cluster.driver().apply().seen.map(\.check) == [.published] && !cluster.started.contains("web"))
    }

    @Test func aBrokenClustatIsNoInterruption() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        _ = try cluster.driver().apply()
        cluster.interceptor = { [unowned cluster] node, request in
            guard case .query(.observeCman) = request else { return nil }
            var report = cluster.oldSide.report(of: node)
            (report.services, report.clustatFailure) = (nil, "Timed out")
            return .cman(report)
        }
        let outcome = try cluster.driver().apply()
        #expect(outcome.exitStatus == 1 && outcome.interruptions.allSatisfy { $0.end != nil }, "\(outcome.text)")
    }

    @Test func aBusyFileSystemBesideGFS2OnlyDelaysTheHandover() throws {
        let kernels = Kernels()
        let cluster = kernels.cluster
        cluster.plan.cman?.handovers[0].storage = CmanPlan.Storage()
        cluster.plan.cman?.handovers[0].storage?.hasLocks = true
        _ = try cluster.driver().apply()
        kernels.leave(.mount, on: "n2", at: .disableService)
        #expect(try cluster.driver().apply().seen.map(\.check) == [.devicesReleased])
        kernels.repair()
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn)
    }

    @Test func aRunningServiceDoesNotExcuseTheMountOfAnother() throws {
        let kernels = Kernels()
        let cluster = kernels.cluster
        _ = try cluster.driver().apply()
        cluster.oldSide.stop("db")
        kernels.remnants["n2"] = .mount
        let sides = try #require(cluster.driver().surveyCluster().cman)
        let seen = DeviceChecks(snapshot: sides, site: cluster).remains(of: 0, on: .new, .mounts)
        #expect(cluster["n2"].active.contains("app") && seen.contains { $0.text.contains(Remnant.mount.text) })
    }

    @Test func aProbeThatMissesTheRunningServiceIsNotTrusted() throws {
        let kernels = Kernels()
        kernels.isBlind = true
        #expect(try kernels.cluster.driver().apply().seen.map(\.check) == [.devicesKnown])
        #expect(kernels.cluster.journal.isEmpty)
    }

    @Test func pacemakerDoesNotStartBesideAnActiveVolume() throws {
        let kernels = Kernels()
        kernels.leave(.volume, on: "n1", at: .upgradeSystem)
        #expect(try careless(kernels.cluster).apply().seen.map(\.check) == [.oneOwner])
        #expect(kernels.cluster["n1"].units.isEmpty)
    }

    @Test(arguments: [1, 2], [false, true]) func aDoubleMountDemandsACheck(holds: Int, isSeenByStatus: Bool) throws {
        let kernels = Kernels()
        let cluster = kernels.cluster
        for _ in 1...holds { _ = try cluster.driver().apply() }
        cluster.plan.accepted = [.fsck]
        kernels.remnants["n\(holds)"] = .mount
        let driver = cluster.driver(passing: true)
        let seen = try isSeenByStatus ? driver.status(isRunning: false).problems : driver.apply().seen
        #expect(seen.first?.node == "n\(holds)" && seen.first?.isOf(.twoOwners) == true)
        kernels.repair()
        #expect(try careless(cluster).rollBack(nil).text.contains("run fsck"))
        #expect(try cluster.driver(passing: true).apply().text.contains("run fsck"))
        #expect(try cluster.driver { $0.accepted = [.fsck] }.rollBack(nil).outcome == .rolledBack)
        #expect(cluster.journal.count { $0.step == .confirmRepair } == 1)
    }

    @Test func aDoubleMountOfGFS2IsRecordedBehindAnotherFinding() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        let disks = SharedDisks(cluster)
        for _ in 0..<2 { _ = try cluster.driver().apply() }
        disks.allowsDoubleMount = true
        disks.oldMounts = ["n2"]
        #expect(try cluster.driver(passing: true).apply().exitStatus == 1)
        disks.oldMounts = []
        #expect(try cluster.driver().rollBack(nil).text.contains("GFS2 www was mounted on both sides"))
    }

    @Test func aSecondPrimaryIsSeen() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        let disks = SharedDisks(cluster, replicas: .boot)
        for _ in 0..<2 { _ = try cluster.driver().apply() }
        disks.replicas?.strayPrimary = "n2"
        let status = try cluster.driver().status(isRunning: false)
        for seen in try [
            status.problems, cluster.driver(passing: true).apply().seen, careless(cluster).rollBack(nil).seen,
        ] {
            #expect(seen.contains { $0.node == "n2" && $0.text.contains("`drbdadm secondary r0`") })
        }
    }

    @Test func anEarlierPlanKeepsItsNameAndGainsTheProbe() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        let disks = SharedDisks(cluster)
        cluster.plan.cman?.handovers[0].storage?.lockTables = []
        cluster.plan.missingSafeguards.append(.lockTables)
        #expect(try cluster.driver().dryRun().text.contains("no lock table protects GFS2"))
        _ = try cluster.driver().apply()
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn && disks.table == "old:www")
        disks.lingering = ["n1"]
        #expect(try cluster.driver().rollBack(nil).seen.map(\.check) == [.devicesReleased])
    }

    @Test(arguments: [
        ("5.1.73", "11.8.3-MariaDB-0+deb13u1", false), ("5.5.68", "5.5.68-MariaDB", false), ("8.0.30", "8.0.41", false),
        ("", "", false), ("10.11.6-MariaDB", "10.11.14-MariaDB-log", true),
    ])
    func dataReturnsOnlyToTheSameMySQL(old: String, new: String, mayReturn: Bool) throws {
        let kernels = Kernels()
        let cluster = kernels.cluster
        kernels.servers = [false: old, true: new]
        cluster.editServices { if $0.group == "db" { $0.subjects = ["db": "script mysqld"] } }
        _ = try cluster.driver().apply()
        cluster.failsToStart = ["db"]
        let outcome = try cluster.driver().apply()
        #expect(cluster["n2"].active.contains("db") == mayReturn, "\(outcome.text)")
        guard !mayReturn else { return }
        kernels.servers[true] = old
        #expect(try cluster.driver().rollBack(nil).seen.map(\.check) == [.convertedData])
        #expect(try cluster.driver { $0.accepted = [.convertedData] }.rollBack(nil).outcome == .rolledBack)
    }
}
