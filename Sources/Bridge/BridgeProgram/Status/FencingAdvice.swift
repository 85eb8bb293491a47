import BridgeStandby
import BridgeStatusAPI
import Reporting

extension FencingStatus.Node {
    /// The command with which the administrator states that it is off. `config` is the path of bridge.yaml.
    func confirmation(config: String) -> String {
        "`\(Shell.line(["ringbridge", "bridge", "--config", config, "--confirm-fenced", name]))`"
    }

    /// The next step for a node that is not fenced; nil for one that is. `config` is the path of bridge.yaml.
    /// `hearsOthers` says whether the bridge hears a member on any other host.
    func remedy(config: String, hearsOthers: Bool) -> String? {
        let confirm = confirmation(config: config)
        let byHand = "power \(name) off and run \(confirm)"
        return switch state {
        case .fenced, .confirmed: nil
        case .waiting where hearsOthers, .running:
            "wait until \(name) is fenced, and do not start its services elsewhere before that"
        case .leftToPeers:
            """
            if the other nodes of the \(side) side still list \(name), leave it on, and repair its path to the \
            bridge's host; if they have fenced it, start it again, or run \(confirm)
            """
        case .failed: "fix the error in the bridge's log, or \(byHand)"
        case .unobserved:
            "check \(name), which may be healthy; only if you find that it is already off, run \(confirm)"
        case .waiting, .manual, .noQuorum, .notListening, .stillHeard:
            """
            check the network of the bridge's host first, because \(name) may be healthy; only if you find that it is \
            already off, run \(confirm)
            """
        }
    }
}
