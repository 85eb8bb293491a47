/// One requirement of a gate. The raw values appear in JSON and in `--accept`.
package enum Check: String, Codable, Sendable, CaseIterable, CodingKeyRepresentable {
    case consent, storage, scheduler, agents, resources, schema, disconnected, system, prerequisites, links, wire
    case replication, replicas, firewall, certificates, packages, serving, alone, probes, capabilities, ports
    /// Only `plan` and a handover have this one.
    case fencing
    /// No gate has this one. Accepting it is the administrator's word to go on after the loss of an updated node.
    case lostNode = "lost-node"
    /// Only `plan` has this one.
    case bundlePromotion = "bundle-promotion"
    case follow
    case hostSettings = "host-settings"
    /// The part of `validation` that compares the data with the new system.
    case data
    case primaryRuns = "primary"
    case switchedOver = "switched-over"
    case replicaCanStart = "replica-can-start"
    case servicesHome = "failback"
    case clusterHealthy = "cluster-healthy"
    case clusterRecovered = "cluster-recovered"
    case othersHealthy = "others-healthy"
    case nodeAnswers = "node-answers"
    case othersAnswer = "others-answer"
    case filesUnchanged = "files-unchanged"
    case canRejoin = "can-rejoin"
    case quorumMargin = "quorum-margin"
    case takeover = "standby"
    case application = "healthy"
    case applicationInStandby = "healthy-in-standby"
    case resourcesMoved = "resources-moved"
    case servicesSurvive = "services-survive"
    case lockspacesReleased = "lockspaces-released"
    case stackStopped = "stack-stopped"
    case pacemakerVersion = "pacemaker-version"
    case joinedRing = "joined-ring"
    case joinedPacemaker = "joined-pacemaker"
    case standbyEnded = "standby-ended"
    case relaysBypassed = "relays-bypassed"
    case relaysReopened = "relays-reopened"
    case remainingLinks = "remaining-links"
    case dcKnown = "dc-known"
    case caughtUp = "caught-up"
    case servicesRun = "services-run"
    // Only a `CmanCheck` has these names.
    case published, validation, monitored, served, departed, inactive, tags, mounted
    case convertedData = "converted-data"
    case oneVersion = "one-version"
    case fencingIdle = "fencing-idle"
    case quorumLowered = "quorum-lowered"
    case proxiesAdmitted = "proxies-admitted"
    case cmanAnswers = "cman-answers"
    case cmanHealthy = "cman-healthy"
    case clusterConf = "cluster-conf"
    case joinedCman = "joined-cman"
    case bridgeSpared = "bridge-spared"
    case stoppedByRgmanager = "stopped-by-rgmanager"
    case startedByRgmanager = "started-by-rgmanager"
    case stoppedByPacemaker = "stopped-by-pacemaker"
    case storageReleased = "storage-released"
    case devicesKnown = "devices-known"
    case devicesReleased = "devices-released"
    case oneOwner = "one-owner"
    /// No gate has this one. Accepting it is the administrator's word that a double mount has been repaired.
    case fsck
    case disksHidden = "disks-hidden"
    case oldNodesPresent = "old-nodes-present"
    case quorumDisk = "quorum-disk"
    case quorumServer = "quorum-server"

    /// When a gate evaluates a check.
    enum Phase {
        /// On every survey.
        case always
        /// Once the checks before it have passed. Until then its answer would mislead.
        case dependent
        /// Last, because it sends requests of its own, which may take long.
        case probe
    }

    /// The checks that the administrator may override.
    package static let acceptable: [Check] = [
        .scheduler, .agents, .takeover, .storage, .applicationInStandby, .servicesSurvive, .replication, .replicas,
        .primaryRuns, .replicaCanStart, .servicesHome, .firewall, .certificates, .packages, .serving, .caughtUp,
        .probes, .capabilities, .fencing, .validation, .ports, .inactive, .data, .tags, .convertedData,
        .lostNode, .follow, .hostSettings, .oldNodesPresent, .quorumServer, .bundlePromotion, .devicesKnown, .fsck,
    ]

    var phase: Phase {
        switch self {
        case .cmanAnswers, .cmanHealthy, .clusterConf, .published, .joinedCman, .bridgeSpared, .served, .departed,
            .oneVersion, .fencingIdle, .quorumLowered, .proxiesAdmitted, .convertedData, .oldNodesPresent, .quorumDisk:
            .always
        case .monitored, .mounted, .ports: .dependent
        case .validation, .stoppedByRgmanager, .startedByRgmanager, .stoppedByPacemaker, .inactive, .data, .tags,
            .storageReleased, .disksHidden, .devicesKnown, .devicesReleased, .oneOwner, .fsck, .fencing, .quorumServer:
            .probe
        case .clusterHealthy, .clusterRecovered, .othersHealthy, .nodeAnswers, .othersAnswer, .filesUnchanged,
            .resourcesMoved, .servicesSurvive, .disconnected, .stackStopped, .system, .joinedRing, .joinedPacemaker,
            .relaysReopened, .links, .dcKnown, .switchedOver, .servicesHome, .servicesRun, .alone, .lostNode, .follow,
            .bundlePromotion:
            .always
        case .consent, .canRejoin, .quorumMargin, .lockspacesReleased, .prerequisites, .relaysBypassed, .remainingLinks,
            .primaryRuns:
            .dependent
        case .storage, .takeover, .application, .applicationInStandby, .scheduler, .agents, .resources, .schema,
            .pacemakerVersion, .standbyEnded, .wire, .replication, .replicas, .replicaCanStart, .firewall,
            .certificates, .packages, .serving, .caughtUp, .probes, .capabilities, .hostSettings:
            .probe
        }
    }

    /// Completes "waiting until".
    var requirement: String {
        switch self {
        case .clusterHealthy: "the cluster is healthy and idle"
        case .clusterRecovered: "the cluster is healthy and idle again"
        case .othersHealthy: "the other nodes are healthy and idle"
        case .nodeAnswers: "the node answers, and no earlier step runs there"
        case .othersAnswer: "the cluster nodes answer"
        case .filesUnchanged: "corosync.conf and the key are as planned"
        case .consent: "the node is not the last with the old Pacemaker or cman, or --past-point-of-no-return is given"
        case .canRejoin: "another node has a Pacemaker as old as this node's"
        case .quorumMargin: "the other nodes keep quorum and can run resources"
        case .storage: "the cluster nodes have free space, and the current CIB on disk"
        case .takeover: "crm_simulate finds a node to take over every resource"
        case .replication: "the applications report their replicas in sync"
        case .replicas: "the CIB shows the replicas in sync"
        case .primaryRuns: "the returning copy has a primary to follow"
        case .switchedOver: "the replicas have taken over"
        case .replicaCanStart: "a former primary needs nothing more from the administrator"
        case .servicesHome: "the services are back on their nodes"
        case .firewall: "the firewall passes the cluster's traffic, and what it passed before"
        case .packages: "the node has its former packages and sources"
        case .certificates: "the quorum device's certificates can be read"
        case .application: "the hook healthy succeeds"
        case .applicationInStandby: "the hook healthy succeeds on the new system"
        case .serving: "the hook serving succeeds on the new system"
        case .scheduler: "the new scheduler would stop and move nothing"
        case .agents: "the new system has the resource and fence agents that may run there"
        case .resources: "the new Pacemaker supports every resource"
        case .schema: "the new Pacemaker accepts the CIB's schema"
        case .pacemakerVersion: "the new Pacemaker can share a cluster with the DC"
        case .resourcesMoved: "the resources run on other nodes"
        case .servicesSurvive: "every resource survives a monitor interval on the new system"
        case .lockspacesReleased: "the node has no DLM lockspace"
        case .disconnected: "the cluster has disconnected from the node"
        case .stackStopped: "the node is out of the cluster"
        case .system: "the node is up with the expected system"
        case .prerequisites: "the node has its host name, addresses, cluster packages and SBD device"
        case .joinedRing: "the node has joined the ring"
        case .joinedPacemaker: "the node has joined Pacemaker"
        case .standbyEnded: "the node's standby attribute is restored"
        case .relaysBypassed: "all relays are bypassed"
        case .relaysReopened: "all relays listen to old nodes"
        case .remainingLinks: "the links that stay connect all nodes"
        case .links: "every link connects all nodes"
        case .wire: "the packets have the planned key and addresses"
        case .published: "every old node has the new cluster.conf, on disk and in effect"
        case .served: "every ccsd serves the new cluster.conf"
        case .oneVersion: "every disk, ccsd and cman has the same version of cluster.conf"
        case .fencingIdle: "fenced has no node to fence"
        case .quorumLowered: "cman no longer expects the votes of the node"
        case .proxiesAdmitted: "cman has admitted the bridge's proxies"
        case .departed: "the lost node is no member, and its side has fenced it"
        case .validation: "the resources answer correctly on both sides"
        case .monitored: "Pacemaker has started and monitored each resource"
        case .cmanAnswers: "the old nodes answer, and have quorum"
        case .cmanHealthy: "the old nodes have quorum, and rgmanager is idle"
        case .clusterConf: "the configuration files are as planned"
        case .joinedCman: "the node has joined cman"
        case .bridgeSpared: "the node does not have the only bridge"
        case .stoppedByRgmanager: "no resource is active on an old node without rgmanager"
        case .startedByRgmanager: "rgmanager runs the services, and their resources are active"
        case .stoppedByPacemaker: "no resource is active on an upgraded node"
        case .caughtUp: "the returning copy is known to have caught up"
        case .lostNode: "no node has been lost since its update"
        case .bundlePromotion: "no bundle has a single primary"
        case .follow: "no older copy would have to follow a primary on an updated node"
        case .hostSettings: "the node has its watchdog and its dlm.conf"
        case .servicesRun: "every service runs again"
        case .alone: "the node has a ring of its own, and the other node is silent"
        case .probes: "the agents probe and validate the resources as before the update"
        case .capabilities: "the node has its former links, units and instances, and can run what it could"
        case .fencing: "Pacemaker can fence every node"
        case .ports: "each service answers on the ports that it had at `plan`"
        case .inactive: "nothing of a service is active on the node, or would start there at boot"
        case .data: "the new system can use the data"
        case .tags: "each volume has the tag of the node that uses it"
        case .mounted: "Pacemaker has started the storage"
        case .convertedData: "no service has started on converted data, or with a newer MySQL"
        case .storageReleased: "no old node runs clvmd, or would mount GFS2 after a reboot"
        case .devicesKnown: "the kernels show each file system as in use by its service, and nowhere else"
        case .devicesReleased: "the kernels of the side that gives the storage up no longer use it"
        case .oneOwner: "no side has a mount, a volume or a primary of DRBD that belongs to the other"
        case .fsck: "no file system needs a check after a double mount"
        case .disksHidden: "LVM cannot use the disk below DRBD"
        case .oldNodesPresent: "no old node is fenced"
        case .quorumDisk: "cman counts the votes of the quorum disk"
        case .quorumServer: "every node reaches the port of corosync-qnetd"
        case .dcKnown: "the DC's version is known"
        }
    }
}
