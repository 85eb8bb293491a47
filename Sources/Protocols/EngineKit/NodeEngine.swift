import WireFormat

/// How a datagram reached a node: which of its interfaces, and whether it was addressed to the group or to the node
/// itself.
@frozen
public struct Arrival: Hashable, Sendable {
    /// Index of the interface (link) in the node's configuration, from 0.
    public var interface: Int
    /// Whether it came through the group (broadcast or multicast) socket.
    public var viaGroup: Bool

    /// An arrival on `interface`.
    @inlinable
    public init(interface: Int = 0, viaGroup: Bool = false) {
        self.interface = interface
        self.viaGroup = viaGroup
    }
}

/// A deterministic protocol participant without I/O: bytes, time and commands in; effects out.
///
/// The caller must call `advance` no later than `nextDeadline`, must never pass a time that goes backwards, and must
/// carry out the effects of each call before the next. It must also filter out the engine's own datagrams, such as
/// looped-back broadcasts, because only the caller knows the local addresses.
public protocol NodeEngine: Sendable {
    /// Where the engine sends to, in its protocol's terms.
    associatedtype Destination: Sendable
    /// The events that the engine reports.
    associatedtype Event: Sendable

    /// Handles a datagram. The bytes need to stay valid only during the call.
    mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        arrival: Arrival,
        at now: Instant,
        into effects: inout Effects<Destination, Event>
    )

    /// Fires every timer that is due at `now`, in order.
    mutating func advance(to now: Instant, into effects: inout Effects<Destination, Event>)

    /// When `advance` must be called next; nil while no timer runs. The getter is `mutating` so that an engine can
    /// query a nested engine in place instead of copying it.
    var nextDeadline: Instant? { mutating get }
}

/// Queries an engine stored in an object in place. A direct access would first copy it, with several hundred
/// references.
@inlinable
@inline(__always)
public func ask<Engine, Answer>(_ engine: inout Engine, _ question: (inout Engine) -> Answer) -> Answer {
    question(&engine)
}
