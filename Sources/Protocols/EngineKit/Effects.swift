import WireFormat

/// An engine's output, in order: datagrams to send and events to report.
///
/// The caller owns one buffer per engine, passes it to every call, carries out the effects and empties it. The memory
/// is reused, so an engine allocates nothing in its steady state. `Destination` names the target in the protocol's
/// terms (the group, one endpoint, ...); the caller maps it to sockets. Event payloads are in the same store as
/// datagrams.
public struct Effects<Destination: Sendable, Event: Sendable>: Sendable {
    public enum Effect: Sendable {
        /// Send the bytes in `ByteRange` of the store.
        case transmit(ByteRange, to: Destination)
        /// Report an event to the caller. Byte ranges inside the event refer to the store.
        case event(Event)
    }

    /// The pending effects, oldest first.
    @inlinable
    public var effects: [Effect] { items }

    @usableFromInline var items: [Effect] = []

    @usableFromInline var store: [UInt8]

    @usableFromInline var used = 0

    /// An empty buffer whose store starts with room for `capacity` bytes and grows when it must.
    @inlinable
    public init(capacity: Int = 65_536) {
        store = [UInt8](repeating: 0, count: capacity)
    }

    /// Whether there is nothing to do.
    @inlinable
    public var isEmpty: Bool { items.isEmpty }

    /// Empties the buffer and keeps its memory.
    @inlinable
    public mutating func removeAll() {
        // Check first, because `removeAll` is expensive even on an empty array.
        if !items.isEmpty { items.removeAll(keepingCapacity: true) }
        used = 0
    }

    /// Calls `body` with the bytes of a datagram or payload; they are valid during the call only.
    @inlinable
    public func withBytes<Result>(_ range: ByteRange, _ body: (UnsafeRawBufferPointer) throws -> Result) rethrows
        -> Result
    {
        precondition(range.end <= used)
        return try store.withUnsafeBytes { try body(UnsafeRawBufferPointer(rebasing: $0[range.range])) }
    }

    /// A copy of the bytes of a datagram or payload.
    @inlinable
    public func bytes(_ range: ByteRange) -> [UInt8] {
        precondition(range.end <= used)
        return Array(store[range.range])
    }

    /// Reports an event.
    @inlinable
    public mutating func report(_ event: Event) {
        items.append(.event(event))
    }

    /// Copies bytes into the store, for an event that refers to them or a datagram that is sent as it is.
    @inlinable
    public mutating func keep(_ bytes: UnsafeRawBufferPointer) -> ByteRange {
        makeRoom(bytes.count)
        let range = ByteRange(start: used, count: bytes.count)
        store.withUnsafeMutableBytes {
            UnsafeMutableRawBufferPointer(rebasing: $0[range.range]).copyMemory(from: bytes)
        }
        used = range.end
        return range
    }

    /// Writes a message, and `payload` after it, into the store.
    @inlinable
    public mutating func keep<Message: WireStructure>(
        _ message: inout Message,
        byteOrder: ByteOrder = .little,
        payload: UnsafeRawBufferPointer? = nil
    ) throws(WireError) -> ByteRange {
        // A datagram cannot be longer than this, whatever the message claims.
        makeRoom(65_536 + (payload?.count ?? 0))
        let start = used
        var end = start
        var failure: WireError?
        store.withUnsafeMutableBytes { bytes in
            var writer = WireWriter(UnsafeMutableRawBufferPointer(rebasing: bytes[start...]), byteOrder: byteOrder)
            do throws(WireError) {
                try message.visit(&writer)
                if let payload { try writer.append(payload) }
                end = start + writer.offset
            } catch {
                failure = error
            }
        }
        if let failure { throw failure }
        used = end
        return ByteRange(start: start, count: end - start)
    }

    /// Sends bytes that are in the store.
    @inlinable
    public mutating func transmit(_ range: ByteRange, to destination: Destination) {
        items.append(.transmit(range, to: destination))
    }

    @inlinable
    mutating func makeRoom(_ count: Int) {
        guard store.count - used < count else { return }
        store.append(contentsOf: repeatElement(0, count: max(store.count, count)))
    }
}
