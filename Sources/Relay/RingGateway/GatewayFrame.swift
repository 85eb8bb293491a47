import ClusterServices

/// Why messages are missing, or may be.
public enum GapReason: UInt8, Sendable, CaseIterable {
    /// The gateway of the senders' ring has started, and has not seen what was sent before.
    case start = 1
    /// The gateway of the receivers' ring has restarted without a goodbye, so what was in flight was discarded.
    case restart
    /// The queue was full.
    case overflow
    /// A node with group members has left the gateway's ring, or any node has joined it.
    case partition
    /// A message was larger than `GatewayFrame.largestPayload`.
    case oversize
}

/// The state of a ring that one half of a gateway sends to the other.
public struct RingSummary: Sendable, Equatable {
    public struct Quorum: Sendable, Equatable {
        public var isQuorate: Bool
        public var total: UInt32
        public var expected: UInt32
        public var needed: UInt32
    }

    /// The gateway's node id.
    public var node: UInt32
    public var members: [UInt32]
    /// Nil without a quorum provider, and while the ring re-forms.
    public var quorum: Quorum?
}

/// An entry of the ordered stream from one ring to the other.
public enum GatewayRecord: Sendable, Equatable {
    /// `group` is an index into the sorted names.
    case message(group: UInt8, from: CPGProcess, payload: [UInt8])
    /// `lost` is 0 if the number of messages is unknown.
    case gap(GapReason, lost: UInt64)

    /// Its size for the queue limit: its bytes, and an allowance for bookkeeping.
    var cost: Int {
        if case .message(_, _, let payload) = self { payload.count + 96 } else { 96 }
    }
}

/// A frame on the connection between two halves of a gateway
/// (docs/internals/process-formats.md#frames-between-gateways).
public enum GatewayFrame: Sendable, Equatable {
    public struct Hello: Sendable, Equatable {
        /// Random for each process.
        public var incarnation: UInt64
        /// How many unacknowledged bytes the sender of the hello accepts.
        public var window: UInt32
        /// The name of its ring.
        public var ring: String
        public var groups: [String]
    }

    case hello(Hello)
    case record(sequence: UInt64, GatewayRecord)
    case acknowledgement(sequence: UInt64)
    case ping(stamp: UInt64, RingSummary)
    case pong(stamp: UInt64)
    /// The sender stops, and has acknowledged every record that it has passed to its ring.
    case goodbye

    /// Fits into one CPG message of every generation, also with the sender header.
    public static let largestPayload = 1_000_000
    /// The largest value of the length field.
    public static let largestLength = largestPayload + 18
    static let version: UInt8 = 1

    /// Appends the frame with its length field. Names have at most 255 bytes, and there are at most 255 groups.
    public func write(to bytes: inout [UInt8]) {
        let start = bytes.count
        bytes.put(UInt32(0))
        switch self {
        case .hello(let hello):
            bytes += [1, Self.version]
            bytes.put(hello.incarnation)
            bytes.put(hello.window)
            bytes.append(UInt8(hello.groups.count))
            for name in [hello.ring] + hello.groups { bytes += [UInt8(name.utf8.count)] + name.utf8 }
        case .record(let sequence, .message(let group, let sender, let payload)):
            bytes.append(2)
            bytes.put(sequence)
            bytes.append(group)
            bytes.put(sender.node)
            bytes.put(sender.pid)
            bytes += payload
        case .record(let sequence, .gap(let reason, let lost)):
            bytes.append(3)
            bytes.put(sequence)
            bytes.append(reason.rawValue)
            bytes.put(lost)
        case .acknowledgement(let sequence):
            bytes.append(4)
            bytes.put(sequence)
        case .ping(let stamp, let ring):
            bytes.append(5)
            bytes.put(stamp)
            bytes.put(ring.node)
            bytes.append(ring.quorum.map { $0.isQuorate ? 2 : 1 } ?? 0)
            if let quorum = ring.quorum {
                for votes in [quorum.total, quorum.expected, quorum.needed] { bytes.put(votes) }
            }
            for member in ring.members { bytes.put(member) }
        case .pong(let stamp):
            bytes.append(6)
            bytes.put(stamp)
        case .goodbye: bytes.append(7)
        }
        let length = bytes.count - start - 4
        for index in 0..<4 { bytes[start + index] = UInt8(truncatingIfNeeded: length >> (8 * index)) }
    }
}

extension [UInt8] {
    /// Appends `number`, little-endian.
    mutating func put(_ number: some FixedWidthInteger) {
        Swift.withUnsafeBytes(of: number.littleEndian) { append(contentsOf: $0) }
    }
}
