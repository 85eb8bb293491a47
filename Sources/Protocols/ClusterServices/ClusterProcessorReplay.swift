import EngineKit
import TotemNode
import TotemWire

/// What a replay tells a processor that plays a recorded daemon.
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

    /// Leaves at once: what the daemon said before is in the recording.
    package mutating func leaveAtOnce(at now: Instant, into effects: inout ProcessorEffects) { leaveRing(at: now, into: &effects) }

    /// The daemon began in ring `sequence`, before the recording did.
    package mutating func rememberFirstRing(_ sequence: UInt64) { services.clusterMembership.initialise(ringSequence: sequence) }
}
