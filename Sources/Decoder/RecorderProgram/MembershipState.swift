import EngineKit
import LinuxRuntime

/// The membership as the local corosync reports it. It cannot be derived from the packets: they may be encrypted, and
/// an isolated node sends no Totem packets over knet.
enum MembershipState: Equatable, Sendable, CustomStringConvertible {
    /// The ring id is as the tool prints it, which differs between versions. corosync without votequorum has no votes.
    case running(ring: String, isQuorate: Bool, votes: Int?)
    case stopped
    /// corosync hangs, or the tool cannot be run.
    case unknown(String)

    static let tool = "corosync-quorumtool"

    /// Asks corosync, which may take some seconds.
    static func ask() -> MembershipState {
        do {
            // The tool's exit status reports quorum, not success.
            return MembershipState(
                try ClusterTool.run(tool, ["-s", "-i"], limit: 1 << 20, until: MonotonicClock.now() + .seconds(5))
                    .output
            )
        } catch {
            return .unknown("\(error)")
        }
    }

    /// Reads the output of `corosync-quorumtool -s`, which prints nothing if it cannot connect.
    init(_ output: String) {
        func value(_ label: String) -> Substring? {
            output.split(separator: "\n").first { $0.hasPrefix(label) }?.dropFirst(label.count).split(separator: " ")
                .first
        }
        guard let ring = value("Ring ID:") else {
            self = .stopped
            return
        }
        self = .running(
            ring: String(ring),
            isQuorate: value("Quorate:") == "Yes",
            votes: value("Total votes:").flatMap { Int($0) }
        )
    }

    var description: String {
        switch self {
        case .running(let ring, let isQuorate, let votes):
            "ring \(ring), \(isQuorate ? "quorate" : "not quorate")" + (votes.map { ", total votes \($0)" } ?? "")
        case .stopped: "corosync is not running"
        case .unknown(let reason): "corosync's state is unknown: \(reason)"
        }
    }
}
