import EngineKit
import Sides

/// Restarts and handovers that the administrator asks for. They wait until no message would be lost.
extension BridgeMachine {
    package enum Draining {
        case waiting, ready, givenUp
    }

    private static let restartLimit = Interval.seconds(5)

    package var isRestarting: Bool { restartDeadline != nil }

    package mutating func planRestart(at now: Instant) { restartDeadline = now + Self.restartLimit }

    /// Call it often while `isRestarting`. Once it is `ready`, carry out the effects and replace the process.
    package mutating func drainForRestart(at now: Instant, into effects: inout BridgeEffects) -> Draining {
        guard let deadline = restartDeadline.take(), now < deadline, isActive, !isStopping else { return .givenUp }
        if fencing.running == nil, engine.pause(at: now, into: &effects) { return .ready }
        restartDeadline = deadline
        return .waiting
    }

    /// Returns false if no standby is ready.
    @discardableResult
    package mutating func planHandOver(at now: Instant) -> Bool {
        guard requestHandOver(at: now) else { return false }
        plannedHandOverDeadline = handOverDeadline
        return true
    }

    mutating func drainForHandOver(at now: Instant, into effects: inout BridgeEffects) -> Draining {
        guard let deadline = handOverDeadline, deadline == plannedHandOverDeadline, fencing.running == nil,
            engine.isResumable, !engine.pause(at: now, into: &effects)
        else { return .ready }
        guard deadline <= now else { return .waiting }
        // For a bridge that stops anyway, a gap is better than a partition.
        guard !isStopping else { return .ready }
        handOverDeadline = nil
        return .givenUp
    }
}
