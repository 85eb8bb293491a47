/// The checks of the cluster as a whole.
extension Check {
    static let ofCluster: [Check] = [
        .clusterHealthy, .clusterRecovered, .othersHealthy, .othersAnswer, .filesUnchanged, .quorumMargin, .storage,
        .fencing, .dcKnown, .lostNode, .consent, .canRejoin, .scheduler, .agents, .resources, .schema,
        .pacemakerVersion, .relaysBypassed, .relaysReopened, .remainingLinks, .links, .wire,
    ]

    static let clusterHealthy = Check(
        "cluster-healthy",
        requires: "the cluster is healthy and idle",
        remedy: "Fix the cause"
    ) { $0.gate.node.map($0.snapshot.healthBeforeLeaving) ?? $0.snapshot.health() }

    /// Only its own visit can bring back a node that has been locked out meanwhile.
    static let clusterRecovered = Check(
        "cluster-recovered",
        requires: "the cluster is healthy and idle again",
        remedy: "Fix the cause"
    ) { $0.snapshot.health(excusing: $0.snapshot.lockedOut.first, toleratingFailures: $0.gate.isForRollback) }

    static let othersHealthy = Check(
        "others-healthy",
        requires: "the other nodes are healthy and idle",
        remedy: "Repair the other nodes"
    ) { try $0.snapshot.others(sparing: $0.node, toleratingFailures: $0.toleratesFailures) }

    static let othersAnswer = Check(
        "others-answer",
        requires: "the cluster nodes answer",
        remedy: "Restore ssh to every node"
    ) { $0.snapshot.unavailability(of: $0.snapshot.plan.peers(of: $0.gate.node)) }

    static let filesUnchanged = Check(
        "files-unchanged",
        requires: "corosync.conf and the key are as planned",
        remedy: "Restore the files from the plan's directory"
    ) { $0.snapshot.changedFiles(besides: $0.gate.isForRollback || $0.isLockedOut ? $0.gate.node : nil) }

    static let quorumMargin = Check(
        "quorum-margin",
        requires: "the other nodes keep quorum and can run resources",
        remedy: "Bring the other nodes back",
        phase: .dependent
    ) { try $0.snapshot.margin(without: $0.node) }

    package static let storage = Check(
        "storage",
        requires: "the cluster nodes have free space, and the current CIB on disk",
        remedy: "Free some space, or let Pacemaker write its CIB",
        risk: "corosync exits on a full disk, and a restart can lose changes to the CIB.",
        phase: .probe
    ) { $0.storage() }

    package static let fencing = Check(
        "fencing",
        requires: "each node can use the fence devices of the others",
        remedy: "Repair the fence agent, or the node's access to the device",
        risk: "After the loss of a node, its services stay down until you fence it by hand.",
        phase: .probe
    ) { $0.fenceFaults() }

    static let dcKnown = Check("dc-known", requires: "the DC's version is known", remedy: "Bring the DC back") {
        try $0.snapshot.unknownDC(besides: $0.node)
    }

    /// Accepting it is the administrator's word to go on after a loss that has happened.
    package static let lostNode = Check(
        "lost-node",
        requires: "no node has been lost since its update",
        remedy: "Find out why the node was lost",
        risk: "The update that may have crashed one node goes to the next."
    )

    // MARK: The point of no return

    static let consent = Check(
        "consent",
        requires: "the node is not the last with the old Pacemaker or cman, or --past-point-of-no-return is given",
        remedy: "Test every service",
        phase: .dependent
    ) {
        $0.options.passesPointOfNoReturn
            ? [] : try $0.snapshot.lockout(of: $0.node, remedy: "pass --past-point-of-no-return")
    }

    static let canRejoin = Check(
        "can-rejoin",
        requires: "another node has a Pacemaker as old as this node's",
        remedy: "Upgrade the node's system",
        phase: .dependent
    ) { try $0.snapshot.lockout(of: $0.node, remedy: "upgrade its system first") }

    package static let scheduler = Check(
        "scheduler",
        requires: "the new scheduler would stop and move nothing",
        remedy: "Correct the CIB",
        risk: "Resources stop or move when a new node becomes the DC.",
        phase: .probe
    ) { try $0.preflight() }

    package static let agents = Check(
        "agents",
        requires: "the new system has the resource and fence agents that may run there",
        remedy: "Install the agents",
        risk: "A resource or a fence device cannot run on the new system.",
        phase: .probe
    ) { try $0.preflight() }

    package static let resources = Check(
        "resources",
        requires: "the new Pacemaker supports every resource",
        remedy: "Replace the unsupported resources",
        phase: .probe
    ) { try $0.preflight() }

    package static let schema = Check(
        "schema",
        requires: "the new Pacemaker accepts the CIB's schema",
        remedy: "Upgrade the CIB's schema",
        phase: .probe
    ) { try $0.preflight() }

    package static let pacemakerVersion = Check(
        "pacemaker-version",
        requires: "the new Pacemaker can share a cluster with the DC",
        remedy: "Upgrade to an intermediate release first",
        phase: .probe
    ) { try $0.preflight() }

    // MARK: The transport

    static let relaysBypassed = Check(
        "relays-bypassed",
        requires: "all relays are bypassed",
        remedy: "Follow the advice of `ringbridge status` on each node",
        phase: .dependent
    ) { $0.snapshot.relaysInUse() }

    static let relaysReopened = Check(
        "relays-reopened",
        requires: "all relays listen to old nodes",
        remedy: "Run `ringbridge reopen` on each node"
    ) { try $0.snapshot.bypassedRelays(besides: $0.node) }

    static let remainingLinks = Check(
        "remaining-links",
        requires: "the links that stay connect all nodes",
        remedy: "Repair the links that stay",
        phase: .dependent
    ) { try $0.snapshot.disconnectedLinks($0.stage.links.filter($0.snapshot.verifiedStage.links.contains)) }

    static let links = Check(
        "links",
        requires: "every link connects all nodes",
        remedy: "Correct the addresses or the firewall"
    ) { try $0.snapshot.disconnectedLinks($0.stage.links) }

    static let wire = Check(
        "wire",
        requires: "the packets have the planned key and addresses",
        remedy: "Fix what corosync's log reports",
        phase: .probe
    ) { try $0.wire(in: $0.stage) }
}
