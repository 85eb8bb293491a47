/// The checks of a node that leaves the cluster or returns.
extension Check {
    static let ofNodes: [Check] = [
        .nodeAnswers, .lockspacesReleased, .disconnected, .stackStopped, .system, .prerequisites, .firewall, .packages,
        .certificates, .hostSettings, .probes, .capabilities, .joinedRing, .joinedPacemaker, .standbyEnded, .alone,
    ]

    static let nodeAnswers = Check(
        "node-answers",
        requires: "the node answers, and no earlier step runs there",
        remedy: "Restore ssh to the node, or let its step end"
    ) { try $0.snapshot.unavailability(of: [$0.node]) }

    static let lockspacesReleased = Check(
        "lockspaces-released",
        requires: "the node has no DLM lockspace",
        remedy: "Unmount what Pacemaker does not manage",
        phase: .dependent
    ) { try $0.snapshot.lockspaces(on: $0.node) }

    static let disconnected = Check(
        "disconnected",
        requires: "the cluster has disconnected from the node",
        remedy: "Stop the node's connection resource"
    ) { try $0.snapshot.isOut($0.node) ? [] : [DriverFinding(.notMoved, node: $0.node.name, "is connected")] }

    static let stackStopped = Check(
        "stack-stopped",
        requires: "the node is out of the cluster",
        remedy: "Stop the cluster stack on the node"
    ) { try $0.snapshot.absence(of: $0.node) }

    static let system = Check(
        "system",
        requires: "the node is up with the expected system",
        remedy: "Boot the expected system"
    ) { try $0.snapshot.wrongSystem(on: $0.node) }

    static let prerequisites = Check(
        "prerequisites",
        requires: "the node has its host name, addresses, cluster packages and SBD device",
        remedy: "Give the node what it lacks",
        phase: .dependent
    ) { try $0.snapshot.missingPrerequisites(on: $0.node, for: $0.visit.purpose) }

    package static let firewall = Check(
        "firewall",
        requires: "the firewall passes the cluster's traffic, and what it passed before",
        remedy: "Open the ports",
        risk: "The node cannot join, the DLM hangs, or clients cannot reach a service there.",
        phase: .probe
    ) { try $0.firewall(of: $0.node) }

    package static let packages = Check(
        "packages",
        requires: "the node has its former packages and sources",
        remedy: "Restore the node's system",
        risk: "A node that counts as rolled back keeps parts of the update.",
        phase: .probe
    ) { try $0.packages(of: $0.node) }

    package static let certificates = Check(
        "certificates",
        requires: "the quorum device's certificates can be read",
        remedy: "Install the certificates",
        risk: "The node gets no votes from the quorum device.",
        phase: .probe
    ) { try $0.certificates(of: $0.node) }

    package static let hostSettings = Check(
        "host-settings",
        requires: "the node has its watchdog and its dlm.conf",
        remedy: "Restore the settings",
        risk: "sbd or the DLM fails on the node.",
        phase: .probe
    ) { try $0.hostSettings(of: $0.node) }

    package static let probes = Check(
        "probes",
        requires: "the agents probe and validate the resources as before the update",
        remedy: "Repair the agent, or stop the resource there",
        risk: "Pacemaker restarts a running service when the node joins.",
        phase: .probe
    ) { try $0.changedProbes(of: $0.node) }

    package static let capabilities = Check(
        "capabilities",
        requires: "the node has its former links, units and instances, and can still run the same resources",
        remedy: "Restore what the update has removed",
        risk: "The node cannot take over, or lacks a link or a unit.",
        phase: .probe
    ) { try $0.lostCapabilities(of: $0.node) }

    static let joinedRing = Check(
        "joined-ring",
        requires: "the node has joined the ring",
        remedy: "Correct the node's network or firewall"
    ) { try $0.snapshot.ringMembership(of: $0.node, for: $0.visit.purpose) }

    static let joinedPacemaker = Check(
        "joined-pacemaker",
        requires: "the node has joined Pacemaker",
        remedy: "Fix what Pacemaker's log reports"
    ) { try $0.snapshot.pacemakerMembership(of: $0.node) }

    static let standbyEnded = Check(
        "standby-ended",
        requires: "the node's standby attribute is restored",
        remedy: "Let the other nodes rejoin",
        phase: .probe
    ) { try $0.leftoverStandby(of: $0.node) }

    static let alone = Check(
        "alone",
        requires: "the node has a ring of its own, and the other node is silent",
        remedy: "Make sure that the other node is off"
    ) { try $0.snapshot.signsOfPeer(of: $0.node) }
}
