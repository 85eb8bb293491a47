import CmanWire
import Dissection
import WireFormat

/// One datagram, read as protocol 5. It is valid only while that datagram is being checked.
struct CmanSent {
    let frame: Int
    /// In seconds since the first frame.
    let time: Double
    let source: Endpoint
    let destination: Endpoint
    let bytes: UnsafeRawBufferPointer
    /// Whether times and order can be compared between packets. Merged captures have the clocks of several hosts.
    let hasOneClock: Bool
    private(set) var header = CmanHeader()
    /// As far as it could be read.
    private(set) var body = CmanBody.data
    private(set) var kind: CmanMessageKind?
    /// Why the body could not be read to its end.
    private(set) var failure: WireError?
    /// The bytes behind the last field.
    private(set) var surplus = 0
    /// Whether this is certainly the first transmission, and not a repetition of one that the capture has missed.
    var isOriginal = false

    init(_ packet: Dissection, _ bytes: UnsafeRawBufferPointer, from source: Endpoint, to destination: Endpoint) {
        frame = packet.frame
        time = Double(packet.relativeTime) / 1e9
        self.source = source
        self.destination = destination
        self.bytes = bytes
        hasOneClock = !packet.isOfSeveralInputs
        if packet.dialect == .cman5, let read = packet.facts.cman {
            adopt(read)
        } else if hasHeader {
            var read = CmanPacket(shapeOf: bytes)
            var reader = WireReader(bytes)
            do throws(WireError) { try read.visit(&reader) } catch { failure = error }
            adopt(read)
        }
    }

    private mutating func adopt(_ packet: CmanPacket) {
        header = packet.header
        body = packet.body
        kind = packet.body.kind
        if kind != nil { surplus = packet.payload.count }
    }

    var hasHeader: Bool { bytes.count >= CmanHeader.size }
    var sourceID: UInt32 { UInt32(bitPattern: header.sourceID) }
    var targetID: UInt32 { UInt32(bitPattern: header.targetID) }
    /// Only an ACK has its flags in the sender's byte order.
    var isReliable: Bool { !(kind == .ack ? header.flags.meant : header.flags).contains(.noAck) }
    /// As the protocol pages write it.
    var name: String { kind.map { $0.name.description.uppercased() } ?? "a message to port \(header.targetPort)" }

    /// The byte at `offset` from the command, if the datagram has it.
    func byte(_ offset: Int) -> UInt8? {
        bytes.count > CmanHeader.size + offset ? bytes[CmanHeader.size + offset] : nil
    }

    /// Equal for all transmissions of a message.
    var digest: UInt64 {
        var digest = UInt64(bytes.count) << 8 | UInt64(header.targetPort)
        for byte in bytes.dropFirst(CmanHeader.size).prefix(24) { digest = digest &* 0x100_0000_01B3 ^ UInt64(byte) }
        return digest
    }
}

extension UInt16 {
    /// How far this sequence number is ahead of `other`. The counter wraps around, and skips 0.
    func lead(over other: UInt16) -> Int {
        let distance = Int(Int16(bitPattern: self &- other))
        return distance > 0 && self < other && self != 0 ? distance - 1 : distance
    }
}

/// Durations in seconds (docs/protocol/cman.md#timers).
enum CmanTiming {
    /// Two threads of one node can swap packets that are this close.
    static let race = 0.2
    /// No message is retransmitted sooner.
    static let beforeRetransmission = 0.9
    static let hello = 5.0
    /// Every running member is heard within this time.
    static let heardAgain = 7.0
    /// A daemon that has announced or received its end is gone long before.
    static let farewell = 3.0
    static let deadNode = 21.0
    /// The daemon's retransmissions can hold up the news of a death for this long.
    static let longestDelay = 40.0
}
