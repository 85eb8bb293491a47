import WireFormat

/// An SCTP packet (RFC 9260 section 3). The checksum is not verified.
package struct SCTPPacket: WireStructure {
    /// Prefix of the names of its fields.
    package static let protocolName: StaticString = "sctp"

    package var sourcePort: UInt16 = 0
    package var destinationPort: UInt16 = 0
    /// The number that the receiver chose for the association.
    package var verificationTag: UInt32 = 0
    var checksum: UInt32 = 0
    /// The chunks; after an error, those before it.
    package var chunks: [SCTPChunk] = []

    package init() {}

    package mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("srcport", &sourcePort, order: .big, .decimal)
        try visitor.field("dstport", &destinationPort, order: .big, .decimal)
        try visitor.field("verification_tag", &verificationTag, order: .big, .hexadecimal)
        try visitor.field("checksum", &checksum, order: .big, .hexadecimal)
        try visitor.list("chunks", &chunks)
    }
}

/// A chunk of an SCTP packet. Only DATA is dissected (RFC 9260 sections 3.2 and 3.3.1).
package struct SCTPChunk: WireStructure {
    /// The name of the field that holds `value`.
    package static let valueName: StaticString = "value"

    package var type: UInt8 = 0
    var flags: UInt8 = 0
    /// For DATA: the transmission sequence number.
    package var sequence: UInt32 = 0
    var stream: UInt16 = 0
    var streamSequence: UInt16 = 0
    var payloadProtocol: UInt32 = 0
    /// For DATA: the user data. For other chunks: everything after the length.
    package var value: [UInt8] = []
    /// Where `value` begins in the packet.
    package var valueOffset = 0
    var padding: [UInt8] = []

    package init() {}

    package var isData: Bool { type == 0 }
    /// For DATA: whether the chunk begins a message, and whether it ends one.
    package var begins: Bool { flags & 2 != 0 }
    package var ends: Bool { flags & 1 != 0 }

    /// Name of a type.
    package static func label(_ value: UInt64) -> StaticString? {
        switch value {
        case 0: "DATA"
        case 1: "INIT"
        case 2: "INIT_ACK"
        case 3: "SACK"
        case 4: "HEARTBEAT"
        case 5: "HEARTBEAT_ACK"
        case 6: "ABORT"
        case 7: "SHUTDOWN"
        case 8: "SHUTDOWN_ACK"
        case 9: "ERROR"
        case 10: "COOKIE_ECHO"
        case 11: "COOKIE_ACK"
        case 14: "SHUTDOWN_COMPLETE"
        default: nil
        }
    }

    package mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("type", &type, .labelled(Self.label))
        try visitor.field("flags", &flags, .hexadecimal)
        let headerSize = isData ? 16 : 4
        let lengthOffset = visitor.offset
        var length = UInt16(truncatingIfNeeded: headerSize + value.count)
        try visitor.field("length", &length, order: .big, .decimal)
        guard Int(length) >= headerSize else {
            throw WireError(.invalidValue(UInt64(length)), field: "length", offset: lengthOffset)
        }
        if isData {
            try visitor.field("tsn", &sequence, order: .big, .decimal)
            try visitor.field("sid", &stream, order: .big, .decimal)
            try visitor.field("ssn", &streamSequence, order: .big, .decimal)
            try visitor.field("ppid", &payloadProtocol, order: .big, .decimal)
        }
        valueOffset = visitor.offset
        let count = Int(length) - headerSize
        if visitor.includes(count > 0) { try visitor.field(Self.valueName, &value, count: count, .hexadecimal) }
        // Some senders leave out the padding of the last chunk.
        let padded = min(-Int(length) & 3, visitor.remaining)
        if visitor.includes(padded > 0) { try visitor.field("padding", &padding, count: padded, .padding) }
    }
}
