/// The checks of the services and of their replicas.
extension Check {
    static let ofServices: [Check] = [
        .takeover, .resourcesMoved, .servicesRun, .servicesSurvive, .servicesHome, .ports, .application,
        .applicationInStandby, .applicationInRollback, .serving, .replication, .replicas, .primaryRuns, .caughtUp,
        .follow, .switchover, .switchedOver, .replicaCanStart, .bundlePromotion, .collation,
    ]

    /// A node that is locked out runs nothing, and the application cannot recover until it is upgraded.
    package static let takeover = Check(
        "standby",
        requires: "crm_simulate finds a node to take over every resource",
        remedy: "Let another node run the resources",
        risk: "A service stops with no node to take it.",
        phase: .probe
    ) { $0.isLockedOut ? [] : try $0.takeover(from: $0.node) }

    static let resourcesMoved = Check(
        "resources-moved",
        requires: "the resources run on other nodes",
        remedy: "Fix what keeps the resources from moving"
    ) {
        try $0.snapshot.moves(
            from: $0.node,
            expendable: $0.options.expendable,
            toleratingFailures: $0.toleratesFailures
        )
    }

    static let servicesRun = Check("services-run", requires: "every service runs again", remedy: "Start the services") {
        $0.snapshot.unrecoveredServices(expendable: $0.options.expendable)
    }

    /// A survivor that starts alone needs its new system in order to serve at all.
    static let othersServe = servicesRun.variant {
        $0.options.fencedNode == nil ? try $0.snapshot.needs(for: $0.node, expendable: $0.options.expendable) : []
    }

    package static let servicesSurvive = Check(
        "services-survive",
        requires: "every resource survives a monitor interval on the new system",
        remedy: "Repair the service on the new system",
        risk: "The last unchanged node leaves before the services have proved themselves."
    ) { try $0.snapshot.failedServices(besides: $0.node) }

    package static let servicesHome = Check(
        "failback",
        requires: "the services are back on their nodes",
        remedy: "Remove what keeps the services away",
        risk: "The services stay where the upgrade has put them."
    ) { $0.snapshot.strays(primaries: false) }

    package static let ports = Check(
        "ports",
        requires: "each service answers on the ports that it had at `plan`",
        remedy: "Repair the service or its firewall",
        risk: "A service that refuses its clients counts as running. At `plan`, no port is recorded for any check.",
        phase: .dependent
    ) { $0.followsMove ? $0.snapshot.silentPortsAfterMove : $0.snapshot.silentPorts }

    static let application = Check(
        "healthy",
        requires: "the hook healthy succeeds",
        remedy: "Fix what the hook reports",
        phase: .probe
    ) { $0.isLockedOut ? [] : try $0.application(on: $0.node) }

    package static let applicationInStandby = Check(
        "healthy-in-standby",
        requires: "the hook healthy succeeds on the new system",
        remedy: "Fix what the hook reports",
        risk: "The point of no return passes without the hook's verdict on the new system.",
        phase: .probe
    ) { try $0.applicationInStandby() }

    /// Unlike `application`, it has a waiver, because the hook's complaint may be the reason for the rollback.
    package static let applicationInRollback = Check(
        "healthy-in-rollback",
        requires: "the hook healthy allows the rollback to go on",
        remedy: "Fix what the hook reports",
        risk: "Can lose writes: a primary moves although your hook has not confirmed that its replica is in sync.",
        phase: .probe
    ) { $0.applicationInRollback() }

    package static let serving = Check(
        "serving",
        requires: "the hook serving succeeds, before a stop and on the new system",
        remedy: "Fix what the hook reports",
        risk: "A service that fails your own test counts as running.",
        phase: .probe
    ) { try $0.askInStandby(.serving).map($0.snapshot.blamingUpdate) }

    // MARK: Replicas

    package static let replication = Check(
        "replication",
        requires: "the applications report their replicas in sync",
        remedy: "Repair the replication",
        risk:
            "Can lose writes: a primary moves although the application has not confirmed that its replica is in sync.",
        phase: .probe
    ) { $0.hasNothingToHandOver ? [] : try $0.replication() }

    package static let replicas = Check(
        "replicas",
        requires: "the CIB shows the replicas in sync",
        remedy: "Repair the replica",
        risk: "Can lose writes: a primary moves although the agent has marked its replica as behind.",
        phase: .probe
    ) { $0.hasNothingToHandOver ? [] : try $0.replicas() }

    package static let primaryRuns = Check(
        "primary",
        requires: "the returning replica has a primary to follow",
        remedy: "Recover the primary",
        risk: "Gives up writes: a stale replica is promoted, and the writes that it has missed are lost.",
        phase: .dependent
    ) { try $0.snapshot.missingPrimaries(for: $0.node, clock: $0.site.clock) }

    package static let caughtUp = Check(
        "caught-up",
        requires: "the returning replica is known to have caught up",
        remedy: "Verify that the replica is in sync",
        risk: "Can lose writes: a replica that may be behind can be promoted.",
        phase: .probe
    ) { $0.snapshot.unverifiableCopies() }

    package static let follow = Check(
        "follow",
        requires: "no older replica would have to follow a primary on an updated node",
        remedy: "Move the primary to an unchanged node",
        risk: "Can destroy the unchanged replica, and with it the rollback."
    ) { $0.snapshot.endangeredCopies() }

    package static let switchover = Check(
        "switchover",
        requires: "a hook or you have verified the replicas that Ringbridge cannot query",
        remedy: "Verify that the replicas are in sync",
        risk: "Can lose writes: a primary moves on your word alone. It covers only the next switchover of that run.",
        phase: .probe,
        parts: [.bundlePromotion]
    ) { $0.hasNothingToHandOver ? [] : try $0.unguardedBundles() + $0.unprovenSwitchovers() }

    static let switchedOver = Check(
        "switched-over",
        requires: "the replicas have taken over",
        remedy: "Repair the replica"
    ) { $0.gate.node.map($0.snapshot.pendingSwitchovers) ?? $0.snapshot.strays(primaries: true) }

    package static let replicaCanStart = Check(
        "replica-can-start",
        requires: "a former primary needs nothing more from the administrator",
        remedy: "Prepare the former primary",
        risk: "The former primary fails to start, and needs a cleanup.",
        phase: .probe
    ) { try $0.manualSteps() }

    package static let bundlePromotion = Check(
        "bundle-promotion",
        requires: "no bundle has a replica that could be promoted",
        remedy: "Upgrade this cluster by hand",
        risk: "Can lose writes: a returning replica in a bundle can be promoted before it has caught up."
    )
}
