import UpgradeModel

/// The checks of the two sides, and of a node that changes sides.
extension Check {
    static let ofSides: [Check] = [
        .cmanAnswers, .cmanHealthy, .quorumLowered, .quorumDisk, .quorumServer, .clusterConf, .published, .served,
        .oneVersion, .fencingIdle, .proxiesAdmitted, .bridgeSpared, .joinedCman, .departed, .recorded, .prepared,
        .archived, .ringAddress, .votesAsDue, .rgmanagerRuns,
    ]

    static let cmanAnswers = Check(
        "cman-answers",
        requires: "the old nodes answer, and have quorum",
        remedy: "Bring the old nodes back"
    ) { try $0.sides.membership(of: $0.oldSide) }

    static let cmanHealthy = Check(
        "cman-healthy",
        requires: "the old nodes have quorum, and rgmanager is idle",
        remedy: "Repair cman or rgmanager"
    ) { try $0.oldSideFaults() }

    package static let rgmanagerRuns = Check(
        "rgmanager-runs",
        requires: "rgmanager runs on the old nodes that are to take the services",
        remedy: "Start rgmanager",
        phase: .probe
    ) { try $0.handover.stoppedManagers() }

    static let bothSidesHealthy = clusterHealthy.variant { try $0.sideFaults() }

    static let healthyBesidesQuorumDevice = clusterHealthy.variant {
        try $0.sideFaults().filter { !$0.isOf(problem: .quorumDevice) }
    }

    static let newSideHealthy = othersHealthy.variant { try $0.newSideFaults() }

    /// Pacemaker stops services without quorum, so their return needs no bridge.
    static let newSideInReturn = othersHealthy.variant { try $0.newSideFaults(isReturning: true) }

    static let newSideFences = fencing.variant { try $0.fenceFaultsOfNewSide() }

    static let servicesRunOnEitherSide = servicesRun.variant { try $0.outagesOnEitherSide() }

    static let portsAsPlanned = ports.variant { $0.snapshot.silentPorts }

    // MARK: Quorum

    static let quorumLowered = Check(
        "quorum-lowered",
        requires: "cman no longer expects the votes of the node",
        remedy: "Lower cman's expected votes"
    ) { try $0.sides.excessQuorum(over: $0.sides.state.votesOfOldSide) }

    static let votesAsDue = Check(
        "votes",
        requires: "both sides count the planned votes for each node",
        remedy: "Start the bridge, and repeat the command"
    )

    static let votesKnown = votesAsDue.variant {
        try $0.sides.wrongVotes(beside: $0.sides.state.settledVotes) { _, _ in false }
    }

    static func votes(atMost due: [Int]) -> Check { votesAsDue.variant { try $0.sides.wrongVotes(beside: due, >) } }

    static func votes(exactly due: [Int]) -> Check {
        votesAsDue.variant { try $0.sides.wrongVotes(beside: due, !=) + $0.sides.raisedQuorums() }
    }

    static let quorumDisk = Check(
        "quorum-disk",
        requires: "cman counts the votes of the quorum disk",
        remedy: "Repair qdiskd"
    ) { try $0.sides.missingDiskVotes() }

    static let quorumDeviceSetUp = certificates.variant(parts: [.prerequisites]) {
        try $0.sides.missingDeviceSetup(site: $0.site)
    }

    package static let quorumServer = Check(
        "quorum-server",
        requires: "every node reaches the port of corosync-qnetd",
        remedy: "Start corosync-qnetd, and open its port",
        risk: "Quorum needs every node until the device votes.",
        phase: .probe
    ) { try $0.sides.silentQuorumServer(site: $0.site) }

    static let quorumDeviceVotes = clusterHealthy.variant { try $0.sides.missingDeviceVotes() }

    // MARK: A publication of cluster.conf

    static let clusterConf = Check(
        "cluster-conf",
        requires: "the configuration files are as planned",
        remedy: "Undo the edit"
    ) { try $0.sides.foreignEdits() }

    static let published = Check(
        "published",
        requires: "every old node has the new cluster.conf, on disk and in effect",
        remedy: "Fix what the logs of cman and rgmanager report"
    ) { try $0.sides.unpublished() }

    static let served = Check(
        "served",
        requires: "every ccsd serves the new cluster.conf",
        remedy: "Start ccsd on each old node"
    ) { try $0.sides.staleVersions(on: $0.members, asksCman: false) }

    static let oneVersion = Check(
        "one-version",
        requires: "every disk, ccsd and cman has the same version of cluster.conf",
        remedy: "Fix what the logs of cman and ccsd report"
    ) { try $0.sides.staleVersions(on: $0.members) }

    static let fencingIdle = Check(
        "fencing-idle",
        requires: "fenced has no node to fence",
        remedy: "Let fenced complete its work"
    ) { try $0.sides.pendingFencing(on: $0.members) }

    static let proxiesAdmitted = Check(
        "proxies-admitted",
        requires: "cman has admitted the bridge's proxies",
        remedy: "Fix what the bridge's log reports"
    ) { try $0.sides.rejectedProxies() }

    // MARK: A node that changes sides, or is lost

    static let shellAnswers = nodeAnswers.variant {
        try $0.sides.state.journal.fencedNodes.contains($0.node.name) ? [] : $0.sides.findings(on: [$0.node])
    }

    static let consentToLastCman = consent.variant { try $0.missingConsent() }

    static let applicationOnEitherSide = application.variant { try $0.ask(.healthy, about: $0.hookSubjects) }

    static let applicationInReturn = applicationInRollback.variant {
        try $0.vetoes(ofRollback: $0.ask(.healthy, about: $0.hookSubjects))
    }

    static let marginOfBothSides = quorumMargin.variant {
        try $0.sides.margin(without: $0.node, onRing: !$0.isRingExpendable)
    }

    static let bridgeSpared = Check(
        "bridge-spared",
        requires: "the node does not have the only bridge",
        remedy: "Start the standby bridge"
    ) { try $0.isRingExpendable ? [] : $0.sides.bridgeDependence(on: $0.node) }

    static let servicesRelocated = resourcesMoved.variant { try $0.sides.remainingServices(on: $0.node) }

    static let outOfBothSides = stackStopped.variant { try $0.sides.presence(of: $0.node) }

    static let systemOfItsSide = system.variant { try $0.sides.wrongSystem(on: $0.node) }

    static let stackInstalled = prerequisites.variant { try $0.sides.missingPackages(on: $0.node) }

    static let clusterPortsOpen = firewall.variant {
        try $0.firewalls(
            passing: $0.sides.state.ports(neededBy: $0.node),
            usesDLM: $0.sides.state.cman.lockHandover != nil
        )
    }

    package static let ringAddress = Check(
        "ring-address",
        requires: "the names in corosync.conf resolve to the addresses that cman used",
        remedy: "Correct /etc/hosts or the address on the new system",
        risk: "The upgraded nodes do not reach each other, which may show only after the next node is erased.",
        phase: .probe
    ) { try $0.newSystem.wrongRingAddresses(on: $0.node) }

    static let joinedNewRing = joinedRing.variant { try $0.sides.ringMembership(of: $0.node) }

    static let joinedNewPacemaker = joinedPacemaker.variant { try $0.sides.pacemakerMembership(of: $0.node) }

    static let joinedCman = Check(
        "joined-cman",
        requires: "the node has joined cman",
        remedy: "Let the node reach the other old nodes"
    ) { try $0.sides.cmanMembership(of: $0.node, site: $0.site) }

    /// The services that have waited for the node.
    static let resumed = servicesRun.variant {
        try $0.sides.unresumedServices(on: $0.node, $0.visit.purpose, expendable: $0.options.expendable)
    }

    static let departed = Check(
        "departed",
        requires: "the lost node is no member, and its side has fenced it",
        remedy: "Repair the node's fence device"
    ) { try $0.members.flatMap($0.sides.remains) }
}
