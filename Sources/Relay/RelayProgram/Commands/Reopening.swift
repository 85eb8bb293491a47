import EngineKit
import Glibc
import LinuxRuntime
import RelayStatusAPI
import RingRelay
import UpgradeModel

/// Reopens a committed upgrade, so that a node can be rolled back. This node's relay propagates the change to the other
/// relays.
public enum Reopening {
    public enum Outcome: Equatable {
        /// This node has not recorded the end of an upgrade.
        case notCommitted
        /// Every relay listens to old nodes again.
        case reopened
        /// The reopening is recorded on this node, but no relay is running to propagate it.
        case withoutRelay
        /// The relays of these nodes have not confirmed it.
        case unconfirmed([String])
    }

    /// Records the reopening, and waits up to `timeout` seconds for all relays to record it.
    public static func run(timeout: Int) throws -> Outcome {
        guard let record = try CompletionRecord.latest(of: nil), record.completion.isBypassed else {
            return .notCommitted
        }
        let reopened = CompletionRecord(record.completion.reopened, of: record.upgrade)
        for copy in CompletionRecord.Copy.allCases { try reopened.write(copy) }
        let deadline = MonotonicClock.now() + .seconds(Int64(min(timeout, 86_400)))
        while true {
            guard let status = RelayStatus.ask(nil) else { return .withoutRelay }
            let missing = unconfirmed(in: status)
            if missing.isEmpty { return .reopened }
            guard MonotonicClock.now() < deadline else { return .unconfirmed(missing) }
            usleep(200_000)
        }
    }

    /// The nodes whose relay has not confirmed the reopening. An old node would force them out of the ring.
    static func unconfirmed(in status: RelayStatus) -> [String] {
        guard let completion = status.completion, completion != .committed else { return status.nodes.map(\.name) }
        return status.nodes.filter { $0.standing == .silent || status.unrecorded.contains($0.name) }.map(
            \.name
        )
    }
}
