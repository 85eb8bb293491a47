import CmanWire
import EngineKit

/// Access for replaying a captured daemon. The daemon's timers ran on its own clock, so a replay moves a timer to the
/// moment at which the daemon's expired, if the two are close.
extension CmanNode {
    /// When `timer` is due.
    package func deadline(of timer: CmanTimer) -> Instant? { timers[timer] }

    /// Reschedules a running timer.
    package mutating func setDeadline(of timer: CmanTimer, to deadline: Instant) {
        guard timers[timer] != nil else { return }
        timers[timer] = deadline
    }

    /// Fires only `timer`, at `now`.
    package mutating func expire(_ timer: CmanTimer, at now: Instant, into effects: inout CmanEffects) {
        timers[timer] = nil
        fire(timer, at: now, into: &effects)
    }

    /// Makes an idle node a member of a cluster that formed before the capture began. `others` are in table order,
    /// oldest first.
    package mutating func resume(
        among others: [CmanMember],
        generation: UInt32,
        at now: Instant,
        into effects: inout CmanEffects
    ) {
        self.now = now
        adoptTable(others)
        currentGeneration = generation
        finishTransition(calculateQuorum(allowDecrease: true), into: &effects)
        startHellos()
    }

    /// Stops the kernel's membership thread, or lets it catch up.
    package mutating func setThreadStalled(_ isStalled: Bool, at now: Instant, into effects: inout CmanEffects) {
        self.now = now
        thread.isStalled = isStalled
        settle(into: &effects)
    }

    /// Sequence number of the last message that was numbered.
    package var lastSequence: UInt16 { sequence }

    /// Sequence number of the message that waits for acknowledgements.
    package var outstandingSequence: UInt16? { outstanding?.sequence }

    /// Sets the value of NEWCLUSTER, which the daemon derives from a pointer
    /// (docs/protocol/cman-messages.md#newcluster). Call it after `join`.
    package mutating func setNewClusterValue(_ value: UInt32) { newClusterValue = value }

    /// Closes a port that was never bound, without notifying the members.
    package mutating func forgetPort(_ port: UInt8) { ports.remove(port) }
}
