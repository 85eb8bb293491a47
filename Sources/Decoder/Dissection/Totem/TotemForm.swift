import TotemWire
import WireFormat

/// Classifies the first bytes of a datagram, or of an envelope's content, as a form of Totem. Only the content decides,
/// because ports are configurable (docs/protocol/totem.md#identifying-the-dialect).
enum TotemForm {
    /// corosync 3's magic number.
    case corosync3
    /// knet without encryption.
    case knet
    /// A ring test of corosync 1 or 2.
    case ringTest(RingTestKind, ByteOrder)
    /// A message of openAIS of 2005.
    case of2005
    /// The layout of openais 0.80 and corosync 1, and nearly of corosync 2, with the message kind and byte order from
    /// the header.
    case addressed(TotemMessageKind, ByteOrder)

    /// The form of `bytes`; nil unless they are unencrypted Totem. If earlier packets or an envelope indicate the
    /// generation `expected`, a packet that is truncated or damaged after its header is accepted too.
    @inline(always)
    init?(_ bytes: UnsafeRawBufferPointer, expecting expected: TotemGeneration?) {
        // Read the count up front: in a branch that the compiler considers cold, it would not be inlined.
        let count = bytes.count
        guard count >= 4 else { return nil }
        if Corosync3.byteOrder(of: bytes) != nil {
            self = .corosync3
        } else if let order = EndianDetector.byteOrder(of: bytes) {
            self.init(endianDetector: bytes, count, order, expecting: expected)
        } else if KnetPacket.isRecognised(bytes), Self.isPlausibleKnet(bytes) || expected == .corosync3 {
            self = .knet
        } else {
            return nil
        }
    }

    /// A two-byte marker and a small number can occur by chance, so the rest must fit too.
    @inline(always)
    private init?(
        endianDetector bytes: UnsafeRawBufferPointer,
        _ count: Int,
        _ order: ByteOrder,
        expecting expected: TotemGeneration?
    ) {
        if let kind = RingTestKind(rawValue: Int8(bitPattern: bytes[0])) {
            guard count == RingTest.size || expected == .corosync1 || expected == .corosync2 else { return nil }
            self = .ringTest(kind, order)
            return
        }
        guard let kind = TotemMessageKind(rawValue: Int8(bitPattern: bytes[0])) else { return nil }
        if Self.hasAddresses(bytes, count, kind, order) {
            self = .addressed(kind, order)
        } else if Self.hasLayoutOf2005(bytes, kind, order) {
            self = .of2005
        } else {
            switch expected {
            case .openais080, .corosync1, .corosync2: self = .addressed(kind, order)
            case .totem2005: self = .of2005
            case .corosync3, nil: return nil
            }
        }
    }

    /// Whether there is an address family at the offset where openais 0.80 and later have their first.
    @inline(always)
    private static func hasAddresses(
        _ bytes: UnsafeRawBufferPointer,
        _ count: Int,
        _ kind: TotemMessageKind,
        _ order: ByteOrder
    ) -> Bool {
        @inline(always)
        func isFamily(at offset: Int) -> Bool {
            guard count >= offset + 2 else { return false }
            let raw = bytes.loadUnaligned(fromByteOffset: offset, as: UInt16.self)
            let family = order == .little ? UInt16(littleEndian: raw) : UInt16(bigEndian: raw)
            return family == TotemIPAddress.ipv4Family || family == TotemIPAddress.ipv6Family
        }
        // corosync 2 has a count in front of the addresses of a processor.
        return switch kind {
        case .token: isFamily(at: 28)
        // An IPv4 address of 2005 can look like a family, so the family in the ring id must fit too.
        case .mcast: (isFamily(at: 12) && isFamily(at: 64)) || (isFamily(at: 13) && isFamily(at: 65))
        case .mergeDetect: count >= 82 && (isFamily(at: 12) || isFamily(at: 13))
        case .join: count != 148 && (isFamily(at: 12) || isFamily(at: 13))
        case .commitToken: isFamily(at: 16)
        case .holdCancel: isFamily(at: 12) && count >= 38
        }
    }

    /// Whether the length is the one that the message of 2005 has (docs/protocol/totem-messages.md, less 36 bytes of
    /// security).
    private static func hasLayoutOf2005(_ bytes: UnsafeRawBufferPointer, _ kind: TotemMessageKind, _ order: ByteOrder)
        -> Bool
    {
        switch kind {
        case .token:
            return bytes.count >= 42 && bytes.count <= 42 + 16 * OpenAIS2005.retransmitEntriesLimit
                && (bytes.count - 42) % 16 == 0
        case .mergeDetect, .holdCancel: return bytes.count == 16
        case .join: return bytes.count == 148
        case .commitToken: return bytes.count == 480
        case .mcast:
            guard bytes.count >= 42 else { return false }
            if bytes[1] == 1 { return EndianDetector.byteOrder(of: bytes, at: 34) == order }
            let payload = UnsafeRawBufferPointer(rebasing: bytes[32...])
            guard let packet = try? ProcessGroupPacket(reading: payload, byteOrder: order) else { return false }
            return packet.messageLengths.count > 0 && packet.lengthsAreSound(in: .totem2005)
        }
    }

    /// Whether a packet that begins with a 1 and a type is as long as knet's are.
    private static func isPlausibleKnet(_ bytes: UnsafeRawBufferPointer) -> Bool {
        switch KnetPacketKind(rawValue: bytes[1]) {
        // A complete corosync message or a fragment, never on another channel
        // (docs/protocol/knet.md#totem-inside-knet).
        case .data:
            bytes.count > 14 && bytes[8] <= 7 && bytes[10] <= 1 && bytes[12] <= bytes[11] && bytes[13] == 0
                && (bytes[12] > 0 ? bytes[11] > 1 : bytes[11] == 1)
                && (bytes[8] != 0 || bytes[12] > 1
                    || Corosync3.byteOrder(of: UnsafeRawBufferPointer(rebasing: bytes[14...])) != nil)
        case .ping, .pong: bytes.count == 26 && bytes[25] <= 1
        // Its header alone fits one encrypted packet in two million, but a probe is filled with zeros.
        case .pmtud: bytes.count >= 9 && bytes[6] < 8 && bytes[9...].prefix(4).allSatisfy { $0 == 0 }
        case .pmtudReply: bytes.count == 9
        case nil: false
        }
    }
}
