import Captures

/// Tracks the data that one end of a TCP connection has sent, and its wait for an acknowledgement. This works under TLS
/// too.
struct TCPSender {
    /// How a segment relates to those before it.
    enum Novelty {
        case new
        /// The same packet, captured on another interface or host.
        case copy(EarlierRecording)
        /// A retransmission, with the nanoseconds since the peer last acknowledged new data; nil if it has acknowledged
        /// everything.
        case retransmission(unacknowledged: Int64?)
    }

    private struct Segment {
        var sequence: UInt32
        var end: UInt32
        var identification: UInt16
        var frame: Int
        var input: Int
        var time: Int64
    }

    private static let recentLimit = 8
    /// Without an IP identification, segments that are further apart than this many nanoseconds were sent twice.
    private static let copyDelayLimit: UInt64 = 5_000_000

    /// The sequence number of its SYN, if the capture has it.
    private(set) var opening: UInt32?
    /// The sequence number that follows all that it has sent.
    private var next: UInt32?
    private var acknowledged: UInt32?
    private var waitingSince: Int64?
    private var recent: [Segment] = []

    /// Whether it has sent a SYN and nothing else, and no answer has come.
    var isConnecting: Bool { opening.map { $0 &+ 1 == next } == true && acknowledged == nil }

    /// Records a segment from this sender.
    mutating func record(_ packet: Dissection) -> Novelty {
        let content = packet.content
        let opens = content.flags.contains(.synchronise)
        if opens { opening = content.sequence }
        // SYN and FIN each take a sequence number; a bare acknowledgement takes none and is never retransmitted.
        let length = content.length + (opens ? 1 : 0) + (content.flags.contains(.finish) ? 1 : 0)
        guard length > 0 else { return .new }
        let end = content.sequence &+ UInt32(truncatingIfNeeded: length)
        let original = recent.last {
            $0.sequence == content.sequence && $0.end == end && $0.identification == content.identification
                && ($0.identification != 0 || (packet.time &- $0.time).magnitude <= Self.copyDelayLimit)
        }
        if let original {
            return .copy(
                EarlierRecording(frame: original.frame, input: original.input, delay: packet.time &- original.time)
            )
        }
        if recent.count == Self.recentLimit { recent.removeFirst() }
        recent.append(
            Segment(
                sequence: content.sequence,
                end: end,
                identification: content.identification,
                frame: packet.frame,
                input: packet.input,
                time: packet.time
            )
        )
        if let next, Self.distance(from: next, to: end) <= 0 {
            return .retransmission(unacknowledged: waitingSince.map { packet.time &- $0 })
        }
        next = end
        waitingSince = waitingSince ?? packet.time
        return .new
    }

    /// The peer expects the sequence number `number` next.
    mutating func acknowledge(_ number: UInt32, at time: Int64) {
        if let acknowledged, Self.distance(from: acknowledged, to: number) <= 0 { return }
        acknowledged = number
        waitingSince = next.map { Self.distance(from: number, to: $0) > 0 } == true ? time : nil
    }

    private static func distance(from start: UInt32, to end: UInt32) -> Int32 { Int32(bitPattern: end &- start) }
}
