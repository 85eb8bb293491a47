import Captures
import TotemSecurity
import TotemWire
import WireFormat

/// Numbers by which the same packet is found in several recordings. They are different in every run.
public struct PacketIdentity: Sendable {
    private let digest = PayloadDigest()

    /// A source of numbers.
    public init() {}

    /// The number of the datagram that `content` describes; nil where only time tells it from the same one sent again.
    public func number(of content: Decapsulation, _ payload: UnsafeRawBufferPointer) -> UInt64? {
        Self.isUnique(content, payload) ? digest(of: content, payload) : nil
    }

    /// The number of addresses, ports, identification and bytes.
    @inline(__always)
    func digest(of content: Decapsulation, _ payload: UnsafeRawBufferPointer) -> UInt64 {
        let ports = UInt64(content.sourcePort) << 32 | UInt64(content.destinationPort) << 16 | UInt64(content.identification)
        return digest.digest(of: payload, with: content.source?.bits ?? 0, content.destination?.bits ?? 0, ports)
    }

    /// Whether no two packets have the same of all that: their sender numbers them, or a sequence number, a time or a salt is among their
    /// bytes.
    static func isUnique(_ content: Decapsulation, _ payload: UnsafeRawBufferPointer) -> Bool {
        if content.identification != 0 { return true }
        if KnetPacket.isRecognised(payload) {
            switch KnetPacketKind(rawValue: payload[1]) {
            case .data, .ping, .pong: return true
            case .pmtud, .pmtudReply, nil: return false
            }
        }
        return SaltedEnvelope.mayBegin(payload)
    }
}
