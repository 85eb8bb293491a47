import EngineKit
import TotemNode
import TotemWire

/// Controls for a processor that replays a captured daemon.
extension ClusterProcessor {
    /// See `TotemNode.awaitToken`.
    package mutating func awaitToken(at now: Instant, into effects: inout ProcessorEffects) {
        totem[0].awaitToken(at: now, into: &ringEffects)
        carryOut(at: now, into: &effects)
    }

    /// Sends a message of a service's client that this processor does not have.
    package mutating func send(
        _ message: UnsafeRawBufferPointer,
        of group: ServiceGroup,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) {
        try? totem[0].send(message, group: group.name, at: now, into: &ringEffects)
        carryOut(at: now, into: &effects)
    }

    /// Leaves at once, because the daemon's last messages are already in the capture.
    package mutating func leaveAtOnce(at now: Instant, into effects: inout ProcessorEffects) {
        leaveRing(at: now, into: &effects)
    }

    /// Sets the daemon's first ring, `sequence`, which predates the capture.
    package mutating func rememberFirstRing(_ sequence: UInt64) {
        services.clusterMembership.initialise(ringSequence: sequence)
    }
}
