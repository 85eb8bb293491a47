import EngineKit
import Simulation
import UpgradeModel

/// A fault that the rehearsal injects.
public enum InjectedFault: String, Sendable, Hashable, CaseIterable, Encodable {
    /// The network briefly drops all packets, as when a switch port restarts, and some packets afterwards.
    case loss
    /// A node other than the step's node hangs for longer than its peers' timeout.
    case freeze
    /// The step's node crashes and restarts.
    case crash
    /// The bridge or relay is killed and restarted at once.
    case gatewayRestart
    /// The bridge or relay is killed and stays down for a while. A relay's guard then kills corosync.
    case gatewayDeath
    /// The network splits into two partitions.
    case partition

    /// The duration of the total loss, and of the partial loss after it.
    static let outage = (length: Interval.seconds(1), aftermath: Interval.seconds(3))
    /// The fraction of packets that is lost in the aftermath.
    static let aftermathLoss = 0.02

    /// A short description, which names the bridge or the relay.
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
