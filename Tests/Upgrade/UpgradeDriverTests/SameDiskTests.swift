import TestSupport
import Testing

@testable import CmanTools
@testable import ModelClusters
@testable import UpgradeDriver

/// No node gets a service while it sees only a copy of its disk. `Disks` have no WWIDs, and no room for the file of a
/// proof, so only the comparison after a stop protects them.
@Suite(.slow) struct SameDiskTests {
    enum Device: String, CaseIterable {
        case fileSystem = "/dev/sdb"
        case physicalVolume = "/dev/sdc"
    }

    /// Each start and stop of service:db changes both of its devices, unless they are `isConstant`.
    private final class Disks {
        let kernels: Kernels
        var isConstant = false
        var unreadable: Set<String> = []
        private var copy: (node: String, device: Device, content: Int)?
        private var users: [String] = []
        private var content = 1

        var cluster: TwoSidedCluster { kernels.cluster }
        var notices: String { cluster.events.filter { $0.event == .notice }.map(\.text).joined(separator: "\n") }

        init(size: Int = 2) {
            kernels = Kernels(size: size)
            kernels.hasWWIDs = false
            // A restored node could not rejoin without that file.
            kernels.hasRoom = { [unowned self] in cluster.journal.contains { $0.step == .restoreSystem } }
            kernels.edit = { [unowned self] node, report in
                update()
                report.contents = [:]
                for device in Device.allCases where !unreadable.contains(node) {
                    let isCopy = copy?.node == node && copy?.device == device
                    report.contents[device.rawValue] = "\(isCopy ? copy?.content ?? 0 : content)"
                }
            }
        }

        /// A cold copy is older than the mount, whereas a snapshot has all that the running service has written.
        func giveCopy(of device: Device, to node: String, isCold: Bool) {
            update()
            copy = (node, device, isCold ? 0 : content)
        }

        func removeCopy() { copy = nil }

        private func update() {
            let present = cluster.plan.order.filter { cluster[$0].active.contains("db") }
            if present != users, !isConstant { content += 1 }
            users = present
        }
    }

    private func careless(_ cluster: TwoSidedCluster) -> Driver {
        cluster.driver { $0.accepted = Waivers(whole: Check.acceptable.filter { $0 != .fsck }) }
    }

    private func advance(_ cluster: TwoSidedCluster, untilHandedOver isHandedOver: Bool) throws {
        for _ in 0..<(isHandedOver ? 2 : 1) { _ = try cluster.driver().apply() }
    }

    @Test(arguments: Device.allCases, [(false, false), (false, true), (true, false), (true, true)])
    func theServiceEndsOnTheOriginal(device: Device, situation: (isRollback: Bool, isCold: Bool)) throws {
        let (isRollback, isCold) = situation
        let disks = Disks()
        let cluster = disks.cluster
        let (receiver, giver) = isRollback ? ("n2", "n1") : ("n1", "n2")
        try advance(cluster, untilHandedOver: isRollback)
        disks.giveCopy(of: device, to: receiver, isCold: isCold)
        var steps: Set<UpgradeStep> = []
        cluster.onEntry = { [unowned cluster] in
            if $0.stage == 0 { steps.insert($0.step) }
            #expect(!cluster[receiver].active.contains("db"))
        }
        let outcome = try isRollback ? careless(cluster).rollBack(nil) : careless(cluster).apply()
        #expect(outcome.exitStatus == 1)
        #expect(outcome.seen.map(\.check) == [.sameDisk], "\(outcome.text)")
        #expect(outcome.text.contains(device.rawValue))
        #expect(cluster[giver].active.contains("db"))
        #expect(steps.isDisjoint(with: [.disableService, .stopService]) == isCold)

        cluster.onEntry = { _ in }
        disks.removeCopy()
        let repeated = try isRollback ? cluster.driver().rollBack(nil) : cluster.driver().apply()
        #expect(repeated.exitStatus == 0, "\(repeated.text)")
        #expect(cluster[receiver].active.contains("db"))
        #expect(disks.notices.contains("\(receiver) sees the last change to the file system of /m, as \(giver) does"))
    }

    @Test(arguments: [false, true]) func aKilledDriverComparesAgain(isRollback: Bool) throws {
        for life in 1...40 {
            let disks = Disks()
            let cluster = disks.cluster
            let receiver = isRollback ? "n2" : "n1"
            try advance(cluster, untilHandedOver: isRollback)
            disks.giveCopy(of: .fileSystem, to: receiver, isCold: false)
            cluster.onEntry = { [unowned cluster] _ in #expect(!cluster[receiver].active.contains("db"), "\(life)") }
            let command = { try isRollback ? cluster.driver().rollBack(nil) : cluster.driver().apply() }
            cluster.life = life
            _ = try? command()
            cluster.life = .max
            let outcome = try command()
            #expect(outcome.exitStatus == 1, "\(life)")
            #expect(cluster.active(onNew: isRollback).contains("db"), "\(life): \(outcome.text)")
        }
    }

    enum Excuse: CaseIterable {
        case rollback, readOnly, wwid
    }

    @Test(arguments: Excuse.allCases) func equalBytesThatHaveNotChangedProveNothing(excuse: Excuse) throws {
        let disks = Disks()
        try advance(disks.cluster, untilHandedOver: excuse == .rollback)
        disks.isConstant = true
        disks.kernels.hasWWIDs = excuse == .wwid
        if excuse == .readOnly {
            disks.cluster.facts.fileSystems[0].isReadOnly = true
            disks.cluster.facts.fileSystems[0].device = "/dev/my-vg/data"
        }
        disks.cluster.events = []
        let outcome = try excuse == .rollback ? disks.cluster.driver().rollBack(nil) : disks.cluster.driver().apply()
        #expect(outcome.exitStatus == 0, "\(outcome.text)")
        let verdict = excuse == .readOnly ? "not compared:" : "an earlier proof or the WWID shows"
        #expect(disks.notices.contains("\(verdict) the file system of /m"))
        #expect(!disks.notices.contains("sees the last change"))
    }

    @Test func aWritableDiskThatNothingProvesIsNotMounted() throws {
        let disks = Disks()
        let cluster = disks.cluster
        try advance(cluster, untilHandedOver: false)
        disks.isConstant = true
        cluster.onEntry = { [unowned cluster] _ in #expect(!cluster["n1"].active.contains("db")) }
        let outcome = try cluster.driver().apply()
        #expect(outcome.seen.map(\.check) == [.devicesKnown, .devicesKnown], "\(outcome.text)")
        #expect(cluster["n2"].active.contains("db"))

        cluster.onEntry = { _ in }
        let waived = try cluster.driver { $0.accepted = Waivers(outcome.seen.compactMap(\.waiver)) }.apply()
        #expect(waived.exitStatus == 0, "\(waived.text)")
        #expect(cluster["n1"].active.contains("db"))
    }

    @Test(arguments: ["n1", "n2"], [false, true])
    func onlyARollbackGoesOnWithoutTheGiversDisk(node: String, isRollback: Bool) throws {
        let disks = Disks()
        let cluster = disks.cluster
        try advance(cluster, untilHandedOver: isRollback)
        cluster.onEntry = { [unowned disks] in
            if [.disableService, .stopService].contains($0.step) { disks.unreadable = [node] }
        }
        let outcome = try isRollback ? cluster.driver().rollBack(nil) : cluster.driver().apply()
        let goesOn = isRollback && node == "n1"
        #expect((outcome.exitStatus == 0) == goesOn, "\(outcome.text)")
        #expect(disks.notices.contains("an earlier proof or the WWID shows the file system of /m") == goesOn)
    }

    /// The direct read of the node that has a file system mounted writes its dirty blocks.
    @Test(arguments: [false, true]) func aBusyFileSystemIsNoCopy(isCopy: Bool) throws {
        let kernels = Kernels()
        try advance(kernels.cluster, untilHandedOver: false)
        var writes = 0
        kernels.edit = { [unowned kernels] node, report in
            let isOwner = kernels.cluster[node].active.contains("db")
            if isOwner { writes += 1 }
            report.contents["/dev/sdb"] = isOwner ? "\(writes)" : isCopy ? "copy" : "\(writes - 1)"
        }
        #expect(kernels.cluster.driver().deviceFindings().map(\.check) == (isCopy ? [.sameDisk] : []))
    }

    @Test func nothingStopsIfTheGiverCannotReadItsDisk() throws {
        let disks = Disks()
        try advance(disks.cluster, untilHandedOver: false)
        disks.unreadable = ["n2"]
        #expect(try disks.cluster.driver().apply().text.contains("past its cache"))
        #expect(!disks.cluster.journal.contains { $0.step == .disableService })
    }

    @Test func aNodeWithAColdCopyDoesNotJoin() throws {
        let disks = Disks()
        try advance(disks.cluster, untilHandedOver: true)
        disks.giveCopy(of: .fileSystem, to: "n2", isCold: true)
        #expect(try disks.cluster.driver(passing: true).apply().seen.map(\.check) == [.sameDisk])
        #expect(disks.cluster["n2"].units.isEmpty)
    }

    /// An unmount does not change the superblock of GFS2. With four nodes, each side has two.
    @Test(arguments: [(2, "n1"), (2, "n2"), (4, "n1"), (4, "n2"), (4, "n3"), (4, "n4")])
    func theLockTableShowsASnapshotOfGFS2(size: Int, node: String) throws {
        let cluster = TwoSidedCluster(.cutover, size: size)
        let disks = SharedDisks(cluster)
        let isRollback = cluster.plan.order.suffix(size / 2).contains(node)
        var isCopied = false
        cluster.onEntry = { [unowned disks] entry in
            guard entry.step == (isRollback ? .stopService : .disableService), !isCopied else { return }
            isCopied = true
            disks.copies[node] = disks.table
        }
        var outcome = try cluster.driver().apply()
        while outcome.exitStatus == 0, outcome.reason != .pointOfNoReturn, !disks.isCloneStarted {
            outcome = try cluster.driver().apply()
        }
        if isRollback { outcome = try cluster.driver().rollBack(nil) }
        #expect(outcome.seen.map(\.check) == [.sameDisk], "\(outcome.text)")
        #expect(disks.isCloneStarted == isRollback)
        #expect(disks.table == (isRollback ? "new:www" : "old:www"))
        #expect(cluster.active(onNew: isRollback).contains("db"))
    }

    @Test(arguments: [false, true]) func oneCommonIdentifierIsEnough(isShared: Bool) throws {
        let kernels = Kernels()
        try advance(kernels.cluster, untilHandedOver: false)
        kernels.edit = { node, report in
            report.wwids["/dev/sdb"] = node == "n1" ? ["3001", isShared ? "6001" : "6009"] : ["6001"]
        }
        #expect((try kernels.cluster.driver().apply().exitStatus == 0) == isShared)
    }

    @Test func aCommonShortIdentifierExcusesNoOtherLongOne() throws {
        let kernels = Kernels()
        try advance(kernels.cluster, untilHandedOver: false)
        kernels.edit = { node, report in report.wwids["/dev/sdb"] = ["60", node == "n1" ? "6009" : "6001"] }
        #expect(try kernels.cluster.driver().apply().seen.first?.waiver?.text == "devices-known:copy-6001-6009")
    }

    @Test(arguments: [false, true], [false, true])
    func aStoppedServiceNeedsAKnownDiskWithAWWID(isMeasured: Bool, hasWWIDs: Bool) throws {
        let kernels = Kernels(isMeasured: isMeasured)
        kernels.hasWWIDs = hasWWIDs
        kernels.cluster.oldSide.stop("db")
        kernels.cluster.editServices { if $0.group == "db" { $0.wasRunning = false } }
        _ = try kernels.cluster.driver().apply()
        let outcome = try kernels.cluster.driver().apply()
        let goesOn = isMeasured && hasWWIDs
        #expect((outcome.exitStatus == 0) == goesOn, "\(outcome.text)")
        #expect(kernels.cluster.journal.contains { $0.step == .disableService } == goesOn)
        let waived = try kernels.cluster.driver { $0.accepted = Waivers(outcome.seen.compactMap(\.waiver)) }.apply()
        #expect(waived.exitStatus == 0, "\(waived.text)")
    }

    @Test(arguments: ["/dev/sdb", "/dev/emcpowerz"]) func pathsAreNoCopiesBelowTheServicesDevice(upper: String) throws {
        let kernels = Kernels()
        try advance(kernels.cluster, untilHandedOver: false)
        kernels.edit = { _, report in
            report.fileSystems += report.fileSystems.map { .init("/dev/emcpowerz", name: $0.name, isBusy: false) }
            report.multipaths = [upper]
        }
        let checks = try kernels.cluster.driver().apply().seen.map(\.check)
        #expect(checks.contains(.oneDisk) == (upper != "/dev/sdb"))
    }

    @Test(arguments: [false, true]) func pathsOfAPhysicalVolumeAreNoCopiesUnderAnyDriver(isMultipath: Bool) throws {
        let kernels = Kernels()
        try advance(kernels.cluster, untilHandedOver: false)
        kernels.edit = { _, report in
            report.volumes += report.volumes.map { volume in
                var upper = volume
                upper.path = "/dev/sddlmaa"
                return upper
            }
            report.multipaths = isMultipath ? ["/dev/sddlmaa"] : []
        }
        #expect(try kernels.cluster.driver().apply().seen.map(\.check).contains(.oneDisk) != isMultipath)
    }
}
