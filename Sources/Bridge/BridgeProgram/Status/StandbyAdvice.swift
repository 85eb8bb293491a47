import BridgeStandby
import BridgeStatusAPI
import Reporting

extension StandbyStatus {
    var referral: String { "run `ringbridge status` on \(peer), where the bridge is active" }

    /// The next step for the pair. `config` is the path of bridge.yaml.
    func remedy(config: String) -> String {
        let confirm = "`\(Shell.line(["ringbridge", "bridge", "--config", config, "--confirm-fenced", peer]))`"
        let byHand = awaitsConfirmation ? "; if \(peer) has failed, power it off and run \(confirm)" : ""
        // This host may be the one that is cut off.
        let ifOff = awaitsConfirmation ? "; only if you find that \(peer) is already off, run \(confirm)" : ""
        return switch state {
        case .ready: referral
        case .active, .starting: "wait a few seconds"
        case .waiting, .fencing: "wait until the standby has taken over"
        case .stopped where role == .standby: "none: the bridge on \(host) is stopping"
        case .noContact, .stopped:
            "start the bridge on \(peer), or check the network and the firewalls between \(host) and \(peer)\(ifOff)"
        case .stillHeard where awaitsConfirmation:
            """
            wait for the takeover; if this lasts a minute, check the network and the firewalls between \(host) and \
            \(peer)\(ifOff)
            """
        case .stillHeard: "check the network and the firewalls between \(host) and \(peer)"
        case .differentFiles: "give both hosts the same files, and restart the standby"
        case .noQuorum where needsActiveHost == true:
            "start the nodes that are down; if all are members, compare their votes with those in cluster.conf"
        case .noQuorum:
            """
            if this lasts, start the nodes that are down, and check that \(role == .active ? peer : host) receives \
            cman's broadcasts, can send to cman's port, and can ping the upgraded nodes
            """
        case .manual where isPeerDeaf == true:
            "nothing is bridged: repair the network of \(peer), or power it off and run \(confirm)"
        case .spared, .manual: "start the bridge on \(peer), or check its network\(ifOff)"
        case .failed: "fix the error in the bridge's log\(byHand)"
        }
    }
}

extension StatusDocument {
    /// The pair, if its standby should be ready but is not. A node can run the standby only once it is upgraded.
    var missingStandby: StandbyStatus? {
        guard let standby, !standby.isReady, !legacy.natives.isEmpty else { return nil }
        guard let node = nodes.first(where: { $0.name == standby.peer }) else { return standby }
        return totem.natives.contains { $0.id == node.id } ? standby : nil
    }
}
