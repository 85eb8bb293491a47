import EngineKit
import Simulation
import UpgradeModel

/// What goes wrong in an operator's night.
public enum NightFault: String, Sendable, Hashable, CaseIterable, Encodable {
    /// The network loses everything for a moment, as when a switch starts a port anew, and some packets afterwards.
    case loss
    /// Another node than the one that moves stands still for longer than the others wait.
    case freeze
    /// The node that has moved crashes, and comes back.
    case crash
    /// What joins the sides is killed, and started again at once.
    case gatewayRestart
    /// The same, and nobody starts it for a while. Beside a relay its guard ends corosync.
    case gatewayDeath
    /// The network falls into two parts.
    case partition

    /// For how long nothing passes at all, and then not everything.
    static let outage = (length: Interval.seconds(1), aftermath: Interval.seconds(3))
    /// The part of packets that is lost in the aftermath.
    static let aftermathLoss = 0.02

    /// In a few words, with the name of what joins the sides.
    func title(_ kind: UpgradeSchedule.Kind) -> String {
        switch self {
        case .loss: "packet loss"
        case .freeze: "a frozen node"
        case .crash: "a crash of the node being upgraded"
        case .gatewayRestart: "a crash and restart of the \(kind)"
        case .gatewayDeath: "a longer outage of the \(kind)"
        case .partition: "a partition"
        }
    }
}
