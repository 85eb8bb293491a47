import EngineKit
import LinuxRuntime
import Synchronization
import UpgradeDriver

/// Lets the time for each tool of a query follow --query-timeout. The agent serves one request at a time.
enum QueryDeadline {
    private static let factor = Mutex(1.0)

    /// A change keeps its own time.
    static func follow(_ envelope: AgentProtocol.Envelope) {
        let usual = UpgradePlan.usualAnswerLifetime
        let lifetime = if case .query = envelope.request { envelope.answerLifetime } else { usual }
        factor.withLock { $0 = lifetime / usual }
    }

    /// `usual` is the time that a tool gets without that option.
    static func after(_ usual: Interval) -> Instant {
        let milliseconds = Double(usual.milliseconds) * factor.withLock { $0 }
        return MonotonicClock.now() + .milliseconds(Int64(milliseconds))
    }
}
