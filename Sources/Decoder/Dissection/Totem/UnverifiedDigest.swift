import TotemSecurity
import TotemWire
import WireFormat

/// corosync 2 can authenticate packets without encrypting them. Such a packet is readable without the key, but only the
/// bytes left after the message reveal the digest (docs/protocol/totem-security.md#corosync-2).
enum UnverifiedDigest {
    /// Infers the hash from the size of the digest after the message in `packet`; `.none` if there is no digest, and
    /// nil if the size is inconclusive.
    static func hash(behind packet: UnsafeRawBufferPointer) -> SecurityHash? {
        guard let size = bytesBehindMessage(packet) else { return nil }
        return SecurityHash.allCases.first { $0.digestSize == size }
    }

    private static func bytesBehindMessage(_ packet: UnsafeRawBufferPointer) -> Int? {
        guard let totem = try? TotemPacket<Corosync2>(reading: packet) else { return nil }
        guard case .mcast(let mcast) = totem.message else { return totem.trailing.count }
        let payload = UnsafeRawBufferPointer(rebasing: packet[mcast.payload.range])
        if mcast.header.encapsulated == Mcast<Corosync2>.encapsulatedInRecovery {
            // A message of the old ring, which is not itself a recovery message.
            guard payload.count < packet.count, let inner = try? TotemPacket<Corosync2>(reading: payload),
                case .mcast(let old) = inner.message
            else { return nil }
            return bytesBehindPieces(UnsafeRawBufferPointer(rebasing: payload[old.payload.range]), inner.byteOrder)
        }
        return bytesBehindPieces(payload, totem.byteOrder)
    }

    private static func bytesBehindPieces(_ payload: UnsafeRawBufferPointer, _ byteOrder: ByteOrder) -> Int? {
        guard let pieces = try? ProcessGroupPacket(reading: payload, byteOrder: byteOrder) else { return nil }
        let size = pieces.data.count - pieces.messageLengths.reduce(0) { $0 + Int($1) }
        return size >= 0 ? size : nil
    }
}
