import EngineKit
import Glibc
import LinuxRuntime
import StatusAPI

/// Holds back the programs above corosync while a node that has just started is still alone. A DLM lockspace that is joined then never
/// merges with the cluster's, and stops it.
public enum RingWait {
    /// Whether they may start.
    public enum Outcome: Equatable {
        /// The node is in a ring with others, or no relay carries its packets.
        case go
        /// No other node is heard: this one is the first to start.
        case first
        /// Other nodes are heard, but this one has not joined them.
        case alone(reason: String)
    }

    /// For how long nobody must have been heard. Other nodes answer a starting daemon at once, and knet needs two pings to bring a link up.
    static let silence = Interval.seconds(10)

    /// Tells whether the token circulates now. `hasToken` alone outlasts a restart of corosync or of the relay by a token timeout.
    struct Rotations {
        /// The latest status, and whether it was made after the wait began.
        private var latest: (time: Double, process: Int32, count: UInt64, isNew: Bool)?

        /// Whether the token has come round between two statuses that were both made during the wait.
        mutating func haveGrown(in status: RelayStatus) -> Bool {
            guard status.time != latest?.time else { return false }
            let count = status.tokenRotation?.counts.reduce(0) { $0 + UInt64($1) } ?? 0
            defer { latest = (status.time, status.processID, count, latest != nil) }
            return latest.map { $0.isNew && $0.process == status.processID && count > $0.count } ?? false
        }
    }

    /// Nil while it is too early to tell. `needsRelay` is what the heartbeat says, which also outlasts a restart of the relay.
    static func judge(_ status: RelayStatus?, needsRelay: Bool, after waited: Interval, of patience: Interval) -> Outcome? {
        if status == nil, needsRelay { return waited >= patience ? .alone(reason: "its relay does not answer") : nil }
        // A relay of 3a82cd2 does not say whom it hears.
        guard let status, status.progress != "aside", let hearsOthers = status.hearsOthers else { return .go }
        if status.hasToken == true, hearsOthers { return .go }
        if status.hasDaemon, !hearsOthers, waited >= min(silence, patience) { return .first }
        return waited >= patience ? .alone(reason: status.problems.first ?? "it has no token") : nil
    }

    /// Asks the relay at `socket` for up to `patience` seconds.
    public static func wait(socket: String?, patience: Int) -> Outcome {
        let (start, limit) = (MonotonicClock.now(), Interval.seconds(Int64(min(patience, 86_400))))
        let heartbeat = RelayPaths.heartbeat(beside: socket)
        var rotations = Rotations()
        while true {
            var status = RelayStatusClient.ask(socket)
            if let current = status, !rotations.haveGrown(in: current) { status?.hasToken = false }
            let needsRelay = status == nil && Heartbeat.isExpected(at: heartbeat)
            if let outcome = judge(status, needsRelay: needsRelay, after: MonotonicClock.now() - start, of: limit) { return outcome }
            usleep(200_000)
        }
    }
}
