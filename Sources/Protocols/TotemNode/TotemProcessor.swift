import EngineKit
import TotemWire
import WireFormat

/// A `TotemNode` whose dialect is known only at run time. The members are documented on `TotemNode`.
///
/// Code that holds a processor this way is compiled once, not for every dialect. That must not slow down packets, so
/// their code paths are compiled for each dialect in this module (`@specialized`): generic code walks a layout through
/// witness tables, some twenty times slower. `make bench` detects a regression.
package protocol TotemProcessor: NodeEngine where Destination == TotemDestination, Event == TotemEvent {
    var state: TotemState { get }
    var ring: TotemRingID { get }
    var members: [UInt32] { get }
    var formerRings: [UInt32: TotemRingID] { get }
    var counters: TotemCounters { get }
    var rotations: DurationHistogram { get }
    var progress: DeliveryProgress { get }
    var hasWaitingMessages: Bool { get }
    var deliveredSequence: UInt32 { get }
    var standing: TotemStanding? { get }
    var reading: TotemReading { get }
    var ownPackets: OwnPackets { get }
    var pausesWhileSynchronising: Bool { get set }
    var companions: [UInt32]? { get set }

    mutating func start(at now: Instant, into effects: inout TotemEffects)
    mutating func resume(
        _ ring: TotemRingID,
        members: [UInt32],
        reading: TotemReading,
        own: OwnPackets,
        at now: Instant,
        into effects: inout TotemEffects
    ) -> Bool
    mutating func leave(at now: Instant, into effects: inout TotemEffects)
    mutating func reconfigure(_ new: TotemConfiguration)
    mutating func resumeDelivery(into effects: inout TotemEffects) -> Bool
    mutating func completeSynchronisation()
    mutating func send(
        _ payload: UnsafeRawBufferPointer,
        group: StaticString,
        at now: Instant,
        into effects: inout TotemEffects
    ) throws(TotemSendError)
    mutating func send(
        _ payload: UnsafeRawBufferPointer,
        followedBy rest: UnsafeRawBufferPointer,
        group: StaticString,
        at now: Instant,
        into effects: inout TotemEffects
    ) throws(TotemSendError)

    // For replays of captured daemons.
    var messageCounter: Int32 { get set }
    var messageSequenceStart: UInt32 { get set }
    var highestMessageSequence: UInt32 { get }
    var repeatsWeaknesses: Bool { get set }
    var ownHoldCancel: OwnHoldCancel { get set }
    var loopbackDelay: Interval { get set }
    var isPassingTokenToItself: Bool { get }
    var mergeDetectionDeadline: Instant? { get }
    mutating func expectMergeDetection(at time: Instant?)
    mutating func expectRelease(at time: Instant?) -> Bool
    mutating func expectConsensus(at time: Instant, failed count: Int)
    mutating func forgetTokenNumber()
    mutating func remember(_ names: [any TotemAddress])
    mutating func awaitToken(at now: Instant, into effects: inout TotemEffects)
    mutating func flushPacker()
}

extension TotemNode: TotemProcessor {}

/// When a processor hears its next hold cancel itself.
package enum OwnHoldCancel: Sendable {
    case atOnce
    /// After the next packet, which was already queued.
    case afterPacket
    /// Not at all: openais 0.80 drops everything but messages that it finds waiting when a token comes
    /// (docs/protocol/totem.md#multicast-loopback).
    case never
}

extension TotemGeneration {
    /// A processor of this generation that has not started.
    package func processor(_ configuration: TotemConfiguration, seed: UInt64 = 0) -> any TotemProcessor {
        switch self {
        case .totem2005: TotemNode<OpenAIS2005>(configuration: configuration, seed: seed)
        case .openais080: TotemNode<OpenAIS080>(configuration: configuration, seed: seed)
        case .corosync1: TotemNode<Corosync1>(configuration: configuration, seed: seed)
        case .corosync2: TotemNode<Corosync2>(configuration: configuration, seed: seed)
        case .corosync3: TotemNode<Corosync3>(configuration: configuration, seed: seed)
        }
    }
}
