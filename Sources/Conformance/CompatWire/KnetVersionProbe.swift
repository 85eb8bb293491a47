import Dissection
import TotemSecurity
import TotemWire

/// Recognises a packet of another version of knet, which the decoder does not read. Such a packet must still begin
/// with the version, the type and the sender (docs/protocol/knet.md#header).
struct KnetVersionProbe {
    private static let ciphers: [SecurityCipher] = [.aes256, .aes192, .aes128]
    private static let plausibleVersions: Range<UInt8> = 0..<16

    private let keys: [SecurityKey]
    private let nodes: Set<UInt32>
    private var envelopes: [SecurityHash: [KnetEnvelope]] = [:]

    init(keys: [SecurityKey], nodes: Set<UInt32>) {
        self.keys = keys
        self.nodes = nodes
    }

    /// The beginning of such a packet; nil for any other.
    mutating func message(in packet: Dissection) -> SentMessage? {
        guard packet.message.isEqual(to: "unknown") || packet.message.isEqual(to: "encrypted"),
            !packet.tree.runs.isEmpty
        else { return nil }
        let candidates = candidates(for: packet.envelope?.scheme)
        return packet.tree.withBytes(ofRun: 0) { datagram in
            for envelope in candidates {
                let found = withUnsafeTemporaryAllocation(byteCount: datagram.count, alignment: 1) { room in
                    envelope.open(datagram, to: room).flatMap { message(in: $0, frame: packet.frame) }
                }
                if let found { return found }
            }
            return message(in: datagram, frame: packet.frame)
        }
    }

    /// The digest has identified the hash, but only the content can identify the cipher.
    private mutating func candidates(for scheme: SecurityScheme?) -> [KnetEnvelope] {
        guard let scheme, scheme.envelope == .knet else { return [] }
        if let known = envelopes[scheme.hash] { return known }
        let schemes = Self.ciphers.map { SecurityScheme(.knet, cipher: $0, hash: scheme.hash) }
        let candidates = keys.flatMap { key in schemes.compactMap { try? KnetEnvelope($0, key: key) } }
        envelopes[scheme.hash] = candidates
        return candidates
    }

    private func message(in bytes: UnsafeRawBufferPointer, frame: Int) -> SentMessage? {
        guard bytes.count > KnetHeaderChange.knownLength, bytes[0] != KnetPacket.version,
            Self.plausibleVersions.contains(bytes[0]), let kind = KnetPacketKind(rawValue: bytes[1])
        else { return nil }
        let sender = UInt32(bytes[2]) << 8 | UInt32(bytes[3])
        guard nodes.contains(sender) else { return nil }
        return SentMessage(
            name: kind.name.description,
            layer: .knet,
            sender: sender,
            frame: frame,
            length: bytes.count,
            bytes: Array(bytes.prefix(WireChange.Excerpt.byteCount))
        )
    }
}
