import EngineKit
import RingRelay

/// The guard of a simulated host. It polls only while the relay hangs, since it has nothing to do while the heartbeat
/// runs.
struct SimulatedGuard: Sendable {
    private let timeouts: GuardTimeouts
    private var rules = GuardRules()
    private var hang: (sighting: GuardRules.Sighting, isReplaceable: Bool)?

    /// Whether it has killed the daemon.
    private(set) var hasFailedNode = false

    init(_ timeouts: GuardTimeouts) { self.timeouts = timeouts }

    var nextDeadline: Instant? { hang == nil ? nil : rules.nextLook }

    mutating func noteHang(isReplaceable: Bool, at now: Instant) {
        rules = GuardRules()
        hang = (GuardRules.Sighting(relay: 1, beat: now, timeouts: timeouts), isReplaceable)
        _ = advance(to: now)
    }

    mutating func noteReplacement() { hang = nil }

    /// True when a stand-in starts. The worse case is simulated: the relay that was killed does not exit, so systemd
    /// starts none.
    mutating func advance(to now: Instant) -> Bool {
        guard let (sighting, isReplaceable) = hang, rules.nextLook <= now else { return false }
        let action = rules.look(sighting, at: now) { true }
        if case .failNode = action {
            hasFailedNode = true
            hang = nil
        }
        return action == .startStandIn && isReplaceable
    }
}
