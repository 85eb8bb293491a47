import DaemonQueries
import EngineKit
import Glibc
import LinuxRuntime
import RelayStatusAPI
import UpgradeModel

/// Holds back the programs above corosync while a node that has just started is still alone. A DLM lockspace that is
/// joined then never merges with the cluster's, and stops it.
public enum RingWait {
    /// Whether those programs may start.
    public enum Outcome: Equatable {
        /// The node is in a ring with others, or no relay carries its packets.
        case go
        /// No other node is heard: this one is the first to start.
        case first
        /// Other nodes are heard, but this one has not joined them.
        case alone(reason: String)
    }

    /// How long no other node must have been heard. Other nodes answer a starting daemon at once, and knet needs two
    /// pings to bring a link up.
    static let silence = Interval.seconds(10)
    /// A node that has just booted is often busy.
    private static let toolTimeout = Interval.seconds(10)

    /// Nil while it is too early to decide. `needsRelay` comes from the heartbeat file, which outlasts a restart of the
    /// relay.
    static func judge(
        _ status: RelayStatus?,
        needsRelay: Bool,
        after waited: Interval,
        of timeout: Interval,
        corosync: () -> Observed<CorosyncState>
    ) -> Outcome? {
        if status == nil, needsRelay { return waited >= timeout ? .alone(reason: "its relay does not answer") : nil }
        guard let status, status.progress != .aside else { return .go }
        let answer = corosync()
        if let ring = answer.value {
            if ring.members.count > 1 {
                guard ring.lacksVotes else { return .go }
                return waited >= timeout ? .alone(reason: "corosync has not received the other members' votes") : nil
            }
            if !status.hearsOthers, waited >= min(silence, timeout) { return .first }
        }
        guard waited >= timeout else { return nil }
        let reason = answer.state == .absent ? "corosync does not run" : answer.reason
        return .alone(reason: reason ?? status.relayProblems.first ?? "corosync has no other member")
    }

    /// Polls corosync, and the relay at `socket`, for up to `timeout` seconds.
    public static func wait(socket: String?, timeout: Int) -> Outcome {
        let start = MonotonicClock.now()
        let limit = Interval.seconds(Int64(min(timeout, 86_400)))
        while true {
            let status = RelayStatus.ask(socket)
            let needsRelay = status == nil && Heartbeat.isExpected(at: RelayPaths.heartbeat(beside: socket))
            let outcome = judge(status, needsRelay: needsRelay, after: MonotonicClock.now() - start, of: limit) {
                DaemonQuery(until: MonotonicClock.now() + toolTimeout).corosync()
            }
            if let outcome { return outcome }
            usleep(300_000)
        }
    }
}
