/// The name of a step, in the journal and in `--json`.
package enum UpgradeStep: String, Codable, Sendable {
    case prepare, remember, hold
    // A node's steps.
    case begin, standby, disconnect, stop, reopen, snapshot, preconfigure, renumber
    case boot, stage, join, reconnect, online, enable, settle, end, abandon
    case download, skip, switchover, unban, probe
    case beforeStandby = "before-standby"
    case beforeOnline = "before-online"
    case saveCIB = "save-cib"
    case upgradeSystem = "upgrade-system"
    case restoreSystem = "restore-system"
    case stopAgain = "stop-again"
    case startCorosync = "start-corosync"
    case startPacemaker = "start-pacemaker"
    case afterNode = "after-node"
    case confirmFencing = "confirm-fencing"
    // A retreat's steps.
    case retreat, steer, recall, resync, withdraw, recover, readmit
    // A reload's steps.
    case write, reload, verify
    // The end.
    case failback, detach, retire, restore, release

    package var title: String {
        switch self {
        case .remember, .hold: ""
        case .prepare: "record the state of the nodes"
        case .begin: "begin"
        case .saveCIB: "save the CIB as \(Driver.lastCIB)"
        case .standby: "standby"
        case .disconnect: "disconnect from the cluster"
        case .stop: "stop the cluster stack"
        case .reopen: "let the relays listen to old nodes again"
        case .snapshot, .upgradeSystem, .restoreSystem, .afterNode, .beforeStandby, .beforeOnline: "hook \(rawValue)"
        case .download: "hook prepare"
        case .probe: "probe and validate the resources"
        case .skip: "nothing to install"
        case .switchover: "switch over"
        case .unban: "remove the bans"
        case .failback: "return the services to their nodes"
        case .preconfigure: "write the new configuration"
        case .renumber: "change the node id"
        case .boot: "wait for the system"
        case .stopAgain: "stop the cluster stack that started at boot"
        case .stage: "install the configuration"
        case .startCorosync: "start corosync"
        case .join: "wait for the ring"
        case .startPacemaker: "start pacemaker"
        case .reconnect: "reconnect to the cluster"
        case .online: "leave standby"
        case .enable: "enable the cluster stack at boot"
        case .settle: "wait for the cluster to settle"
        case .end: "end"
        case .abandon: "return to service"
        case .confirmFencing: "confirm that the other node is off"
        case .retreat: "retreat"
        case .steer: "stop any promotion that keeps failing"
        case .recall: "leave standby, without promoting a stale copy"
        case .resync: "let the copies be promoted again"
        case .withdraw: "put the failed node into standby"
        case .recover: "verify that the services run"
        case .readmit: "end the standby of the failed node"
        case .write: "write the configuration"
        case .reload: "reload corosync.conf"
        case .verify: "verify it on the wire"
        case .detach: "remove the drop-ins"
        case .retire: "stop and remove the relays"
        case .restore: "restore the fence delays and csync2"
        case .release: "remove Ringbridge from the nodes"
        }
    }
}
