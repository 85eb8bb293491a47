import ClusterServices
import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// The interface that a replay needs from the engine that replaces the daemon.
protocol ReplayedProcessor {
    /// Its ring.
    var totem: any TotemProcessor { get set }

    /// When `advance` must be called next.
    var nextDeadline: Instant? { mutating get }

    /// Performs the steps that an application must have taken before it submitted `message`, and that no message shows.
    mutating func prepare(for message: TotemLocalMessage)

    mutating func start(at now: Instant)
    mutating func leave(at now: Instant)
    mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        _ arrival: Arrival,
        at now: Instant
    )
    mutating func advance(to now: Instant)

    /// Submits a message of the captured daemon that the engine does not generate itself.
    mutating func give(_ message: TotemLocalMessage, at now: Instant)

    /// Submits a message that never appeared on the wire.
    mutating func giveUnseen(at now: Instant)

    /// Something in the daemon waits for the token.
    mutating func awaitToken(at now: Instant)

    /// Whether every message must be submitted, including those of the services.
    var needsEverything: Bool { get }

    /// Whether `message` must be submitted.
    func needs(_ message: TotemLocalMessage) -> Bool

    /// What it has sent since the last call.
    mutating func takeTransmissions() -> [(bytes: [UInt8], destination: TotemDestination)]
}

extension ReplayedProcessor {
    mutating func receive<Dialect: TotemDialect>(_ packet: TotemRecording<Dialect>.Packet, at now: Instant) {
        packet.bytes.withUnsafeBytes {
            receive($0, from: packet.source, Arrival(viaGroup: packet.target == nil), at: now)
        }
    }
}

extension TotemReplayEngine {
    /// A processor of `generation` that has not started.
    func processor(of generation: TotemGeneration, _ configuration: TotemReplayedConfiguration) -> any ReplayedProcessor
    {
        switch self {
        case .ring: RingAlone(of: generation, configuration)
        case .whole: WholeProcessor(of: generation, configuration)
        }
    }
}

/// The ring protocol alone: the messages of services and clients are taken from the capture.
struct RingAlone: ReplayedProcessor {
    var totem: any TotemProcessor
    private var effects = TotemEffects()

    init(of generation: TotemGeneration, _ configuration: TotemReplayedConfiguration) {
        totem = generation.processor(configuration.processor.totem)
    }

    var nextDeadline: Instant? { mutating get { totem.nextDeadline } }

    mutating func prepare(for message: TotemLocalMessage) {}

    mutating func start(at now: Instant) { totem.start(at: now, into: &effects) }

    mutating func leave(at now: Instant) { totem.leave(at: now, into: &effects) }

    mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        _ arrival: Arrival,
        at now: Instant
    ) {
        totem.receive(datagram, from: source, arrival: arrival, at: now, into: &effects)
    }

    mutating func advance(to now: Instant) { totem.advance(to: now, into: &effects) }

    mutating func awaitToken(at now: Instant) { totem.awaitToken(at: now, into: &effects) }

    var needsEverything: Bool { true }

    func needs(_ message: TotemLocalMessage) -> Bool { true }

    mutating func giveUnseen(at now: Instant) {
        withUnsafeBytes(of: UInt8(0)) { try? totem.send($0, group: "a", at: now, into: &effects) }
        totem.flushPacker()
    }

    mutating func give(_ message: TotemLocalMessage, at now: Instant) {
        message.payload.withUnsafeBytes { bytes in
            let first = UnsafeRawBufferPointer(rebasing: bytes[..<message.firstPiece])
            let rest = UnsafeRawBufferPointer(rebasing: bytes[message.firstPiece...])
            let group = message.group.withUnsafeBytes { ServiceGroup(name: $0) } ?? .services
            try? totem.send(first, followedBy: rest, group: group.name, at: now, into: &effects)
        }
    }

    mutating func takeTransmissions() -> [(bytes: [UInt8], destination: TotemDestination)] {
        defer { effects.removeAll() }
        // The capture determines what the services send and when, so the ring need not wait for their synchronisation.
        if totem.state == .operational { totem.completeSynchronisation() }
        return effects.effects.compactMap { effect in
            guard case .transmit(let range, let destination) = effect else { return nil }
            return (effects.bytes(range), destination)
        }
    }
}
