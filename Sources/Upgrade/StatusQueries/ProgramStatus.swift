import BridgeStatusAPI
import LinuxRuntime
import RelayStatusAPI
import Reporting
import StatusAPI
import UpgradeModel

/// The status that `ringbridge status` and the monitor report.
public enum ProgramStatus: Sendable {
    case bridge(StatusDocument)
    case relay(RelayStatus)
    case node(NodeStatus)
    case gateway(GatewayStatus)

    /// The status as text. Its tables fit into `width` columns if possible.
    public func text(width: Int = .max) -> String {
        switch self {
        case .bridge(let status): StatusText.render(status, width: width)
        case .relay(let status): ClusterText.render(status, width: width)
        case .node(let status): ClusterText.render(status, width: width)
        case .gateway(let status): status.text(width: width)
        }
    }

    /// The status as one JSON object, with a final newline.
    public var json: String {
        get throws {
            switch self {
            case .bridge(let status): try StatusCoding.encode(status)
            case .relay(let status): try JSON.line(status)
            case .node(let status): try JSON.line(status)
            case .gateway(let status): try JSON.line(status)
            }
        }
    }

    /// The fields common to all programs.
    package struct Summary {
        package var program: String
        package var cluster: String
        package var problems: [String]
        package var nextStep: String
        /// Oldest first.
        package var events: [StatusEvent] = []
        /// The bridge or relay that answered, and when it started, in seconds since 1970.
        package var process: (id: Int32, started: Double)?
    }

    package var summary: Summary {
        switch self {
        case .bridge(let status):
            Summary(
                program: "bridge",
                cluster: status.cluster,
                problems: status.problems,
                nextStep: status.nextStep,
                events: status.events ?? [],
                process: (status.processID, status.started)
            )
        case .relay(let status):
            Summary(
                program: "relay",
                cluster: status.cluster,
                problems: status.problems,
                nextStep: status.nextStep,
                events: status.events ?? [],
                process: (status.processID, status.started)
            )
        case .gateway(let status):
            Summary(
                program: "gateway",
                cluster: status.cluster,
                problems: status.problems,
                nextStep: status.nextStep,
                events: status.events,
                process: (status.processID, status.started)
            )
        case .node(let status):
            Summary(program: "node", cluster: status.cluster, problems: status.problems, nextStep: status.nextStep)
        }
    }

    /// Empty if the next step is safe.
    public var problems: [String] { summary.problems }

    /// The current age in seconds, and whether it is low enough to show that the program is still working.
    package var age: (seconds: Double, isFresh: Bool) {
        let now = WallClock.now()
        let clock = MonotonicClock.now()
        let (age, limit) =
            switch self {
            case .bridge(let status): (status.age(at: clock), StatusDocument.ageLimit)
            case .relay(let status): (status.age(at: clock), RelayStatus.ageLimit)
            case .gateway(let status): (status.age(at: clock), GatewayStatus.ageLimit)
            case .node(let status): (Double(now) / 1e9 - status.time, RelayStatus.ageLimit)
            }
        return (age, age <= limit)
    }
}
