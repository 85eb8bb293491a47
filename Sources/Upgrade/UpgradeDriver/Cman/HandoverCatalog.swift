/// The checks of the services and the storage that change sides.
extension Check {
    static let ofHandovers: [Check] = [
        .validation, .inactive, .testStart, .tags, .data, .stoppedByRgmanager, .stopKnown, .mounted, .monitored,
        .convertedData,
        .stoppedByPacemaker, .startedByRgmanager, .devicesKnown, .oneDisk, .sameDisk, .lockTables, .devicesReleased,
        .oneOwner, .fsck, .storageReleased, .oldNodesPresent, .disksHidden,
    ]

    // MARK: Before the services stop

    package static let validation = Check(
        "validation",
        requires: "the resources answer correctly on both sides",
        remedy: "Correct the new system or the resource",
        risk: "A service is stopped, and then fails to start on the new system.",
        phase: .probe
    )

    package static let inactive = Check(
        "inactive",
        requires: "nothing of a service is active on the node, or would start there at boot",
        remedy: "Stop and disable it on the new system",
        risk: "Can destroy data: a service or its storage is active on two nodes.",
        phase: .probe
    )

    static let fitToJoin = inactive.variant(parts: [.stopKnown, .validation, .data, .firewall, .devicesKnown]) {
        try $0.newSystem.harm(from: $0.node)
    }

    static let fitToTakeOver = validation.variant(parts: [
        .stoppedByRgmanager, .stopKnown, .inactive, .data, .firewall, .devicesKnown,
    ]) { try $0.handover.disagreements() + $0.handover.invalidOnNewNodes() }

    static let stillFitToTakeOver = validation.variant(parts: fitToTakeOver.parts) {
        try $0.handover.invalidOnNewNodes()
    }

    package static let testStart = Check(
        "test-start",
        requires: "each service starts, answers and stops in isolation on the new systems",
        remedy: "Correct the new system or the resource",
        risk: "A service first runs on the new system while its clients wait, and may fail there.",
        phase: .probe
    ) { try $0.failedStartsOfHandover() }

    /// Pacemaker can move its services to the node as soon as that has joined.
    static let testStartBeforeJoin = testStart.variant {
        try $0.failedStarts(of: $0.sides.state.journal.released.sorted())
    }

    static let placeable = takeover.variant { try $0.handover.unplaced() }

    package static let tags = Check(
        "tags",
        requires: "each volume has the tag of the node that uses it",
        remedy: "Add the tag again",
        risk: "rgmanager stops the service at its next status check.",
        phase: .probe
    ) { try HandoverChecks(snapshot: $0.sides, site: $0.site, services: $0.sides.state.oldServices).missingTags() }

    package static let data = Check(
        "data",
        requires: "the new system can use the data",
        remedy: "Install the version and the accounts that the data needs",
        risk: "An application cannot read its data, or starts with an empty directory.",
        phase: .probe
    ) { try $0.handover.unusableData() }

    // MARK: While they move

    static let stoppedByRgmanager = Check(
        "stopped-by-rgmanager",
        requires: "no resource or process of a service is active on an old node without rgmanager",
        remedy: "Stop the resource on the old node",
        phase: .probe
    ) { try $0.handover.activeOnOldNodes() }

    /// rgmanager starts a service as soon as its script has returned, so this can only end a double run.
    static let relocatedProcessesEnded = stoppedByRgmanager.variant { evaluation in
        let (sides, node) = try (evaluation.sides, evaluation.node.name)
        let processes = ServiceProcesses(snapshot: sides, site: evaluation.site, side: .old)
        return sides.state.oldServices.filter { $0.nodes.contains(node) }.flatMap {
            processes.remains(of: $0, on: [node])
        }
    }

    /// The checks that probe the resources report its findings.
    package static let stopKnown = Check(
        "stop-known",
        requires: "each script, agent and tool says whether its resource has stopped, and its processes have ended",
        remedy: "Repair the script or the tool, and end the processes",
        risk: "Can destroy data: a resource that may still run is started on the other side."
    )

    static let mounted = Check(
        "mounted",
        requires: "Pacemaker has started the storage",
        remedy: "Repair the storage on the new system",
        phase: .dependent
    ) { try $0.handover.unmounted() }

    static let monitored = Check(
        "monitored",
        requires: "Pacemaker has started and monitored each resource",
        remedy: "Repair the service on the new system",
        phase: .dependent
    ) { try $0.handover.unmonitored() }

    static let portsOnTrial = ports.variant { try $0.snapshot.silentPorts(onTrial: $0.handover.has) }

    static let greetings = ports.variant(phase: .probe) { try $0.handover.wrongGreetings() }

    // MARK: The rollback

    package static let convertedData = Check(
        "converted-data",
        requires: "no data is converted, and the old programs may open what the new ones have used",
        remedy: "Keep the service under Pacemaker, or let the old programs open its data",
        risk: "Gives up the writes since the conversion, or lets an old server damage upgraded data."
    ) { try $0.handover.writesToConvertedData(in: $0.stageIndex, isRollback: $0.options.isRollback) }

    static let stoppedByPacemaker = Check(
        "stopped-by-pacemaker",
        requires: "no resource or process of a service is active on an upgraded node",
        remedy: "Stop the resource on the upgraded node",
        phase: .probe
    ) { try $0.handover.activeOnNewNodes() }

    /// Before Pacemaker starts services again that it may have stopped.
    static let noRemainsBesidePacemaker = stoppedByPacemaker.variant {
        try $0.handover.processes(on: .new).remainsBesidePacemaker(of: $0.handover.services)
    }

    static let startedByRgmanager = Check(
        "started-by-rgmanager",
        requires: "rgmanager runs the services, and their resources are active",
        remedy: "Fix what rgmanager's log reports",
        phase: .probe
    ) { try $0.handover.notStartedByRgmanager() }

    static let agreesWithRgmanager = stoppedByRgmanager.variant { try $0.handover.disagreements() }

    static let portsAfterReturn = ports.variant {
        try $0.snapshot.survey.ports.filter($0.handover.has).compactMap(\.finding)
    }

    // MARK: Storage

    package static let devicesKnown = Check(
        "devices-known",
        requires: "the kernels show each file system as in use by its service, and nowhere else",
        remedy: "Check the node's disks",
        risk: "Can destroy data: no kernel confirms which disk has the file system, and that only one node has it "
            + "mounted.",
        phase: .probe,
        parts: [.oneOwner, .oneDisk, .sameDisk, .lockTables, .replication]
    ) { try $0.devices.blindSpots(of: $0.handovers) }

    static let oneDisk = Check(
        "one-disk",
        requires: "no node finds a file system or a volume group of the services on two disks",
        remedy: "Set multipath up, or unmap the copy",
        phase: .probe
    )

    /// Once the services have stopped, the side that has given them up has no say.
    static func disksReady(on side: ClusterSide) -> Check {
        oneDisk.variant { try $0.devices.unfitDisks(of: [$0.stageIndex], on: $0.sides.state.nodes(of: side)) }
    }

    static let disksReadyToJoin = oneDisk.variant(parts: [.sameDisk]) {
        try $0.devices.unfitDisks(of: $0.sides.state.journal.released.sorted(), on: [$0.node])
            + $0.devices.otherContents(on: $0.node)
    }

    static let sameDisk = Check(
        "same-disk",
        requires: "each node that gets a disk sees what was last written to it",
        remedy: "Map the original disk to the node",
        phase: .probe
    )

    static func sameDisks(givenUpBy side: ClusterSide, needsProof: Bool = false) -> Check {
        sameDisk.variant(parts: needsProof ? [.devicesKnown] : []) {
            try $0.devices.otherContents(
                of: $0.stageIndex,
                givenUpBy: side,
                needsProof: needsProof,
                into: $0.diskVerdicts
            )
        }
    }

    package static let lockTables = Check(
        "lock-tables",
        requires: "both sides can reach and change the lock tables of GFS2",
        remedy: "Install gfs2-utils, and connect the disks",
        risk: "The handover of GFS2 stops half way, with its services down."
    )

    static let devicesReleased = Check(
        "devices-released",
        requires: "the kernels of the side that gives the storage up no longer use it",
        remedy: "End whatever still uses the device",
        phase: .probe
    )

    static func released(by side: ClusterSide, _ extent: DeviceChecks.Extent) -> Check {
        devicesReleased.variant { try $0.devices.remains(of: $0.stageIndex, on: side, extent) }
    }

    static let oneOwner = Check(
        "one-owner",
        requires: "no side has a mount, a volume or a primary of DRBD that belongs to the other",
        remedy: "Release the storage on the wrong side",
        phase: .probe
    ) { try $0.devices.intrusions(besides: $0.gate.isForRollback && $0.gate.name == .leave ? $0.gate.node : nil) }

    /// Accepting it is the administrator's word that a double mount has been repaired.
    package static let fsck = Check(
        "fsck",
        requires: "no file system needs a check after a double mount",
        remedy: "Run fsck",
        risk: "Can destroy data: a damaged file system stays in use, unless you have checked it."
    )

    static let storageReleased = Check(
        "storage-released",
        requires: "no old node runs clvmd, or would mount GFS2 after a reboot",
        remedy: "Stop clvmd, and disable GFS2 in /etc/fstab",
        phase: .probe
    ) { try $0.sharedStorage.locksOnOldNodes() }

    package static let oldNodesPresent = Check(
        "old-nodes-present",
        requires: "no old node is fenced",
        remedy: "Boot the fenced node without cman",
        risk: "Can destroy data: the fenced node may use the storage if it boots its old system."
    ) { try $0.sharedStorage.fencedOldNodes() }

    // MARK: DRBD

    static let disksHidden = Check(
        "disks-hidden",
        requires: "LVM cannot use the disk below DRBD",
        remedy: "Reject the disk in lvm.conf",
        phase: .probe
    ) { try $0.sharedStorage.exposedDisks(on: $0.node) }

    static let replicasInSync = replication.variant { try $0.replicaLag() }

    static let latestCopiesStay = replication.variant { try $0.outdatedCopies() }

    static let promoted = mounted.variant {
        try $0.sharedStorage.secondaries(of: $0.sides.state.cman.dualPrimaries, on: $0.newSide)
    }

    static let demotedOnOldSide = storageReleased.variant {
        try $0.sharedStorage.primaries(of: $0.sides.state.cman.dualPrimaries, on: $0.oldSide)
    }

    static let demotedOnNewSide = stoppedByPacemaker.variant {
        try $0.sharedStorage.primaries(of: $0.sides.state.cman.dualPrimaries, on: $0.newSide)
    }
}
