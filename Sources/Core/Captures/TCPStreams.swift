import WireFormat

/// The effect of a segment on its stream.
public struct TCPArrival: Sendable, Hashable {
    /// How a stream begins.
    public enum Beginning: Sendable, Hashable {
        /// With the connection: the first byte of the stream is the first that was sent.
        case connection
        /// The capture, or its usable part, starts in the middle of the connection.
        case middle
    }

    /// Number of the stream, for the other functions of `TCPStreams`. A later stream can have the same number.
    public var stream: Int
    /// Set for the first segment of a stream.
    public var beginning: Beginning?
    /// The number of bytes missing before this segment, which is buffered until they arrive.
    public var missing = 0
    /// The segment contains no new data.
    public var isRepeated = false
    /// The segment came out of order and there is no room to keep it.
    public var isRefused = false
    /// The number of streams that were discarded for lack of space.
    public var abandonedStreams = 0
}

/// Reassembles TCP streams, one for each direction of a connection, in tables of bounded size.
///
/// Overlapping segments are not compared: the first copy wins. A stream waits for a gap to be filled until the receiver
/// has acknowledged later data (so the capture missed the segment), the connection ends, the gap is too old, or too
/// much data is buffered after it. To follow a stream, call `insert`, read the usable bytes with `withBytes` and
/// `consume`, and then call `skipGap`.
public struct TCPStreams: Sendable {
    private var streams: [TCPStream?] = []
    private var numbers: [TCPStream.Key: Int] = [:]
    /// A stream that has ended. It is removed only with the next segment, so that its last bytes can still be read.
    private var ended: Int?
    private var clock: UInt64 = 0
    private var bytesHeld = 0

    private let streamLimit: Int
    private let byteLimit: Int
    private let limits: TCPStream.Limits

    /// Uses the default limits: 256 streams, 256 KiB each and 16 MiB in total, and 30 s for a gap.
    public init() {
        self.init(streamLimit: 256, byteLimit: 16 << 20, limits: TCPStream.Limits())
    }

    init(streamLimit: Int, byteLimit: Int, limits: TCPStream.Limits) {
        self.streamLimit = streamLimit
        self.byteLimit = byteLimit
        self.limits = limits
    }

    /// The number of streams being followed.
    public var count: Int { numbers.count }

    /// Whether `content`, a segment, belongs to a connection of which either direction is followed.
    public func follows(_ content: Decapsulation) -> Bool {
        guard !numbers.isEmpty, let key = TCPStream.Key(content) else { return false }
        return numbers[key] != nil || numbers[key.reversed] != nil
    }

    /// Inserts a segment with its payload. A stream starts with the SYN, or else with the first segment that has data.
    ///
    /// Returns nil if the frame is not a segment, or is an empty segment of a stream that is not followed.
    public mutating func insert(_ content: Decapsulation, _ payload: UnsafeRawBufferPointer, time: Int64) -> TCPArrival?
    {
        if let number = ended { remove(number) }
        guard content.kind == .segment, let key = TCPStream.Key(content) else { return nil }
        if content.flags.contains(.acknowledge), let other = numbers[key.reversed] {
            streams[other]?.noteAcknowledgement(content.acknowledgement)
        }
        let opens = content.flags.contains(.synchronise)
        if opens, let known = numbers[key], streams[known]?.opening != content.sequence { remove(known) }
        // A segment too far behind to be a retransmission belongs to another connection between the same ports.
        if let known = numbers[key], !payload.isEmpty, streams[known]?.isForeign(content.sequence) == true {
            remove(known)
        }

        let number: Int
        var beginning: TCPArrival.Beginning?
        var abandoned = 0
        if let known = numbers[key] {
            number = known
        } else {
            guard opens || !payload.isEmpty else { return nil }
            (number, abandoned) = add(key, at: content.sequence, opens: opens)
            beginning = opens ? .connection : .middle
        }
        clock += 1
        let held = streams[number]?.held ?? 0
        var arrival = TCPArrival(stream: number, beginning: beginning, abandonedStreams: abandoned)
        // The SYN consumes one sequence number.
        streams[number]?.insert(
            payload,
            at: opens ? content.sequence &+ 1 : content.sequence,
            time: time,
            limits,
            &arrival
        )
        streams[number]?.lastUse = clock
        if content.flags.contains(.finish) || content.flags.contains(.reset) {
            streams[number]?.isFinished = true
            ended = number
        }
        bytesHeld += (streams[number]?.held ?? 0) - held
        while bytesHeld > byteLimit, let oldest = leastRecentlyUsed(but: number) {
            remove(oldest)
            arrival.abandonedStreams += 1
        }
        return arrival
    }

    /// Calls `body` with the bytes of the stream that are in order and not consumed. They are valid during the call.
    public func withBytes<Result>(of stream: Int, _ body: (UnsafeRawBufferPointer) throws -> Result) rethrows -> Result
    {
        guard streams.indices.contains(stream), let stream = streams[stream] else {
            return try body(UnsafeRawBufferPointer(start: nil, count: 0))
        }
        return try stream.ready.withUnsafeBytes(body)
    }

    /// Removes the first `count` bytes from the stream.
    public mutating func consume(_ count: Int, of stream: Int) {
        guard streams.indices.contains(stream), let ready = streams[stream]?.ready.count else { return }
        let count = min(max(0, count), ready)
        streams[stream]?.ready.removeFirst(count)
        bytesHeld -= count
    }

    /// Skips a gap that will not be filled, and makes the bytes after it ready. Unconsumed bytes before the gap are
    /// discarded, because their continuation is missing. Returns the numbers of missing and of discarded bytes.
    public mutating func skipGap(of stream: Int, time: Int64) -> (missing: Int, unused: Int)? {
        guard streams.indices.contains(stream), let held = streams[stream]?.held else { return nil }
        let result = streams[stream]?.skipGap(time: time, limits)
        bytesHeld += (streams[stream]?.held ?? 0) - held
        return result
    }

    private mutating func add(_ key: TCPStream.Key, at sequence: UInt32, opens: Bool) -> (number: Int, abandoned: Int) {
        var abandoned = 0
        if numbers.count >= streamLimit, let oldest = leastRecentlyUsed(but: nil) {
            remove(oldest)
            abandoned = 1
        }
        let stream = TCPStream(key: key, opening: opens ? sequence : nil, next: opens ? sequence &+ 1 : sequence)
        if let free = streams.firstIndex(where: { $0 == nil }) {
            streams[free] = stream
            numbers[key] = free
            return (free, abandoned)
        }
        streams.append(stream)
        numbers[key] = streams.count - 1
        return (streams.count - 1, abandoned)
    }

    private mutating func remove(_ number: Int) {
        guard let stream = streams[number] else { return }
        bytesHeld -= stream.held
        numbers[stream.key] = nil
        streams[number] = nil
        if ended == number { ended = nil }
    }

    private func leastRecentlyUsed(but number: Int?) -> Int? {
        streams.indices
            .filter { $0 != number && streams[$0] != nil }
            .min { (streams[$0]?.lastUse ?? 0) < (streams[$1]?.lastUse ?? 0) }
    }
}
