import EngineKit
import TotemSecurity
import TotemWire
import WireFormat

/// Writes packets with their envelopes into effects, reusing its buffers.
struct PacketWriter: Sendable {
    private var salts: any RandomNumberGenerator & Sendable
    private var plain: [UInt8] = []
    private var sealed: [UInt8] = []

    init(salts: any RandomNumberGenerator & Sendable) {
        self.salts = salts
    }

    /// Writes `packet` followed by `payload`; nil if libcrypto fails to encrypt.
    mutating func write(
        _ packet: consuming KnetPacket,
        _ payload: UnsafeRawBufferPointer,
        _ envelope: KnetEnvelope?,
        into effects: inout KnetNode.Output
    ) -> ByteRange? {
        var packet = packet
        guard let envelope else { return try? effects.keep(&packet, byteOrder: .host, payload: payload) }
        let needed = payload.count + PacketSizes.headerSize
        if plain.count < needed { plain = [UInt8](repeating: 0, count: max(2048, needed)) }
        let salt = EnvelopeSalt(using: &salts)
        var output: [UInt8] = []
        swap(&output, &sealed)
        defer { swap(&output, &sealed) }
        output.removeAll(keepingCapacity: true)
        let isSealed = plain.withUnsafeMutableBytes { room in
            var writer = WireWriter(room, byteOrder: .host)
            do {
                try packet.visit(&writer)
                try writer.append(payload)
                try envelope.seal(UnsafeRawBufferPointer(rebasing: room[..<writer.offset]), salt: salt, into: &output)
                return true
            } catch {
                return false
            }
        }
        return isSealed ? output.withUnsafeBytes { effects.keep($0) } : nil
    }
}
