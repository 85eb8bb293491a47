/// Why a cluster had trouble. Where the evidence leaves several, the earlier ones are the more common.
package enum Cause: String, CaseIterable {
    case hostDown = "host-down"
    case nodeIsolated = "node-isolated"
    case daemonDied = "daemon-died"
    case nodePaused = "node-paused"
    case partition
    case oneWay = "one-way"
    case pairBlocked = "pair-blocked"
    case firewallReject = "firewall-reject"
    case linkDown = "link-down"
    case nodeOverloaded = "node-overloaded"
    case packetLoss = "packet-loss"
    case slowLink = "slow-link"
    case mtu
    case multicastBlocked = "multicast-blocked"
    case diskSlow = "disk-slow"
    case configMismatch = "config-mismatch"
    case foreignCluster = "foreign-cluster"
    case duplicateAddress = "duplicate-address"
    case duplicateNodeID = "duplicate-node-id"
    case qdeviceLost = "qdevice-lost"
    case nodeKilled = "node-killed"
    case plannedLeave = "planned-leave"
    case nodeJoined = "node-joined"
    case joinRefused = "join-refused"
    case transitionStuck = "transition-stuck"
    case resourceFailed = "resource-failed"
    case stopFailed = "stop-failed"
    case fenceRequested = "fence-requested"
    case startupFencing = "startup-fencing"
    case selfFenced = "self-fenced"
    case rejoinedEarly = "rejoined-early"
    case cmanCrashed = "cman-crashed"
    case pacemakerDied = "pacemaker-died"
    case outOfMemory = "out-of-memory"
    case storageError = "storage-error"
    case plannedMove = "planned-move"
    case maintenance
    case configRejected = "config-rejected"
    case versionLockout = "version-lockout"
    case electionLoop = "election-loop"
    case agentMissing = "agent-missing"
    case activeTwice = "active-twice"
    case attributeChanged = "attribute-changed"
    case relayFailed = "relay-failed"
    case bridgeDied = "bridge-died"
    case bridgeLostSide = "bridge-lost-side"
    case bridgeStopped = "bridge-stopped"
    case bridgeHandedOver = "bridge-handed-over"
    case bridgeMistranslated = "bridge-mistranslated"
    case messagesLost = "messages-lost"
    case nodeMoved = "node-moved"
    case unknown
    /// A finding about the input, and not about the cluster.
    case recording
    /// A fact that another finding explains.
    case symptom

    /// The causes that make a node fall silent.
    package static let silence: Set<Cause> = [.hostDown, .nodeIsolated, .daemonDied, .nodePaused, .oneWay]

    /// The causes that make answers late or lose some of them, and so can look like any brief outage.
    static let poorService: Set<Cause> = [.packetLoss, .slowLink, .nodeOverloaded]

    package var isPlanned: Bool {
        [.plannedLeave, .nodeJoined, .nodeMoved, .bridgeHandedOver, .plannedMove, .maintenance].contains(self)
    }

    /// The cause as one of several possibilities.
    package var possibility: String {
        switch self {
        case .hostDown: "the host went down"
        case .nodeIsolated: "its network connection failed"
        case .daemonDied: "corosync crashed or was killed"
        case .nodePaused: "corosync or its machine was frozen"
        case .partition: "the network split"
        case .oneWay: "packets pass in one direction only"
        case .pairBlocked: "two nodes cannot reach each other"
        case .firewallReject: "a firewall rejects the packets"
        case .linkDown: "one link failed"
        case .nodeOverloaded: "a node is overloaded"
        case .packetLoss: "the network loses packets"
        case .slowLink: "the network is slow"
        case .mtu: "large packets do not pass"
        case .multicastBlocked: "multicast does not pass"
        case .diskSlow: "a disk is slow"
        case .configMismatch: "the configurations differ"
        case .foreignCluster: "another cluster uses the same address and port"
        case .duplicateAddress: "two hosts share an address"
        case .duplicateNodeID: "two hosts share a node id"
        case .qdeviceLost: "the quorum device is unreachable"
        case .nodeKilled: "another node told it to exit"
        case .plannedLeave: "corosync was stopped"
        case .nodeJoined: "corosync was started"
        case .joinRefused: "its join was refused"
        case .transitionStuck: "a transition does not end"
        case .resourceFailed: "a resource failed"
        case .stopFailed: "a resource could not be stopped"
        case .fenceRequested: "somebody asked for the fencing"
        case .startupFencing: "the node had not joined when Pacemaker started"
        case .selfFenced: "a watchdog reset the host"
        case .rejoinedEarly: "the node rejoined before its fence was confirmed"
        case .cmanCrashed: "a packet crashed kernel cman"
        case .pacemakerDied: "a daemon of Pacemaker died"
        case .outOfMemory: "the host ran out of memory"
        case .storageError: "a disk failed or hung"
        case .plannedMove: "a resource was moved or stopped on purpose"
        case .maintenance: "the cluster is in maintenance mode"
        case .configRejected: "corosync rejected its configuration"
        case .versionLockout: "its Pacemaker does not fit the DC or the CIB"
        case .electionLoop: "the election of a DC does not end"
        case .agentMissing: "a resource agent is not installed"
        case .activeTwice: "a resource ran on two nodes"
        case .attributeChanged: "a node attribute changed"
        case .relayFailed: "Ringbridge's relay failed"
        case .bridgeDied: "the bridge died"
        case .bridgeLostSide: "the bridge lost one side"
        case .bridgeStopped: "the bridge was stopped"
        case .bridgeHandedOver: "the bridge handed over to its standby"
        case .bridgeMistranslated: "the bridge translated wrongly"
        case .messagesLost: "messages did not cross the bridge"
        case .nodeMoved: "a node changed sides"
        case .unknown: "no rule knows the cause"
        case .recording: "the recording is incomplete"
        case .symptom: "it follows from another fault"
        }
    }

    /// Where a cluster with cman and rgmanager needs other tools.
    package var adviceForCman: String {
        switch self {
        case .resourceFailed: "read the agent's messages, fix the cause, and run `clusvcadm -d` and `clusvcadm -e`"
        case .stopFailed: "stop what is left of the service by hand, and then run `clusvcadm -d` and `clusvcadm -e`"
        case .configRejected: "correct cluster.conf, and give every node the same `config_version`"
        case .startupFencing: "start cman on all nodes at about the same time, or raise `post_join_delay`"
        case .selfFenced, .qdeviceLost: "check the paths to the quorum disk, its timeouts, and the load of the node"
        case .unknown: "read the errors of that time, and add /var/log/messages of every node"
        default: advice
        }
    }

    package var advice: String {
        switch self {
        case .hostDown:
            "check the power supply, the management controller's event log, kernel dumps, "
                + "and whether the node was fenced"
        case .nodeIsolated: "check the node's cable, switch port, VLAN and firewall"
        case .daemonDied:
            "read corosync's last lines; if they give no reason, look for a crash, a kill, the OOM killer or a reboot"
        case .nodePaused: "look for a paused or migrated VM, a snapshot, swapping, a stuck disk or SIGSTOP"
        case .partition:
            "check the switches, routers and firewalls between the two sides, "
                + "and that one side has not lost power as a whole"
        case .oneWay: "look for a firewall that drops UDP, a wrong route, or one broken fibre of a pair"
        case .pairBlocked: "check routes, ARP entries and firewall rules between these two nodes"
        case .firewallReject:
            "open corosync's UDP ports there: by default 5405 to 5412, and 5404 too with transport udp"
        case .linkDown: "check that link's cable, switch port and address; `corosync-cfgtool -s` shows its state"
        case .nodeOverloaded: "check CPU steal, swapping and corosync's real-time priority on that host"
        case .packetLoss: "check the error and drop counters of interfaces and switches, and look for a saturated link"
        case .slowLink: "look for a saturated link or a detour, and give corosync a network of its own"
        case .mtu:
            "find the largest size that passes with `ping -M do -s SIZE`, then fix the MTU on the path or set `netmtu`"
        case .multicastBlocked:
            "run an IGMP querier or turn off snooping on the switches, or use transport knet or udpu"
        case .diskSlow: "check the disk under /var/lib/corosync for latency, errors, snapshots and backups"
        case .configMismatch:
            "compare corosync.conf and authkey on all nodes, correct those that are wrong, "
                + "and restart corosync where you changed them"
        case .foreignCluster:
            "give each cluster its own `mcastaddr` or `mcastport` and its own key; if these hosts belong here, "
                + "add them to the nodelist"
        case .duplicateAddress: "find the second host with `arping -D`, and change its address"
        case .duplicateNodeID: "give each host its own `nodeid`, and restart corosync on the one that was wrong"
        case .qdeviceLost:
            "check corosync-qnetd and the path to its TCP port 5403; `corosync-qdevice-tool -s` shows the state"
        case .nodeKilled: "look in the log of the node that sent the order: an administrator or a service asked for it"
        case .plannedLeave: "nothing, if the stop was intended"
        case .resourceFailed:
            "read the agent's and the service's messages at that time, fix the cause, and run `crm_resource --cleanup`"
        case .stopFailed:
            "find what kept the resource from stopping, or raise the timeout of its stop; "
                + "Pacemaker fences after a failed stop"
        case .fenceRequested: "find out who ran that program, from the shell history and the audit log of its node"
        case .startupFencing:
            "start the cluster on all nodes at about the same time, or set `wait_for_all` in corosync.conf"
        case .selfFenced:
            "check the sbd devices, the node's quorum and its load; compare the watchdog timeout with `token`"
        case .rejoinedEarly:
            "start corosync and Pacemaker on that node; to prevent this, delay corosync at boot for longer than the "
                + "fence agent takes (`ExecStartPre=/bin/sleep 60` in a drop-in), or do not start it at boot"
        case .cmanCrashed:
            "reboot these nodes, although they still report quorum; do not change a node's votes while it is cut off"
        case .pacemakerDied: "look in the node's journal for a crash, a kill or the OOM killer (`coredumpctl list`)"
        case .outOfMemory: "find the process that used up the memory in the kernel's report, and limit it"
        case .storageError: "check the disks and their paths (`multipath -ll`), and the storage system's log"
        case .maintenance: "nothing, if it is intended; Pacemaker recovers no resource until `maintenance-mode` is off"
        case .nodeJoined, .plannedMove, .recording: "nothing"
        case .configRejected:
            "correct the file or setting in that error, test it with `corosync -t`, and start the cluster on that node"
        case .versionLockout:
            "upgrade Pacemaker on the node if it is older than the DC's; if it is newer and rejects the schema, "
                + "run `cibadmin --upgrade` on a member, and remove the node's copy of the CIB"
        case .electionLoop:
            "stop Pacemaker on the node that joined last; if its CIB is newer than the DC can read, "
                + "move the files in its /var/lib/pacemaker/cib aside before you start it again"
        case .agentMissing:
            "install the agent and the software that it needs on that node, and run `crm_resource --refresh`"
        case .activeTwice:
            "check the service's data, and disable its own unit on every node, so that only Pacemaker starts it"
        case .attributeChanged:
            "check what that attribute measures on the node, such as its gateway, an interface or its health"
        case .relayFailed:
            "read `journalctl -u ringbridge-relay` on that node, and follow the advice of `ringbridge status`"
        case .bridgeDied:
            "read `journalctl -u 'ringbridge-bridge@*'` on the bridge's host, and check its power and network"
        case .bridgeLostSide: "check the network and the firewall between the bridge's host and that side"
        case .bridgeStopped:
            "run `ringbridge status` on the bridge's host; if no bridge runs and the upgrade is not over, start it"
        case .bridgeMistranslated:
            "resynchronise the programs on that port, and report this defect of Ringbridge with the capture"
        case .messagesLost: "`ringbridge status` and the bridge's log say why it refused or missed them"
        case .bridgeHandedOver: "nothing, if the handover was intended"
        case .nodeMoved: "nothing"
        case .unknown:
            "read the errors of that time, and add the whole logs of every node; "
                + "for a resource, `crm_resource --why` shows what keeps it stopped"
        case .symptom: "see the findings before this one"
        case .joinRefused:
            "compare the cluster name, config version, node id and node name with those of a member, "
                + "whose kernel log has the reason"
        case .transitionStuck: "find the member that does not answer the master, and fence or restart it"
        }
    }
}
