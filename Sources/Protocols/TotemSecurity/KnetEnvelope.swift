import WireFormat

/// The envelope around knet packets, with one cipher, one hash and one key (docs/protocol/totem-security.md#knet).
///
/// It keeps no memory for packets, so that any number of hosts can share one key that was scheduled once.
public struct KnetEnvelope: Sendable {
    private let sealer: EnvelopeSealer

    /// Envelopes of `scheme`, which is one of knet, with `key`.
    public init(_ scheme: SecurityScheme, key: SecurityKey) throws(EnvelopeSealer.Failure) {
        guard scheme.envelope == .knet else { throw .unsupported(scheme) }
        sealer = try EnvelopeSealer(scheme, key: key)
    }

    /// How packets are protected.
    public var scheme: SecurityScheme { sealer.scheme }

    /// Bytes of the envelope around a packet of `packetSize` bytes.
    public func sealedSize(_ packetSize: Int) -> Int { sealer.sealedSize(packetSize) }

    /// Bytes of the longest packet whose envelope fits into `datagramSize` bytes; negative when none does.
    public func capacity(ofDatagram datagramSize: Int) -> Int {
        let block = scheme.cipher.blockSize
        guard block > 1 else { return datagramSize - scheme.hash.digestSize }
        // The padding is at least one byte.
        return (datagramSize - EnvelopeLayout.saltSize - scheme.hash.digestSize) / block * block - 1
    }

    /// Appends the envelope around `packet` to `output`. `salt` must be fresh and random for every packet. If it
    /// throws, `output` is unchanged.
    public func seal(_ packet: UnsafeRawBufferPointer, salt: EnvelopeSalt, into output: inout [UInt8])
        throws(EnvelopeSealer.Failure)
    {
        try sealer.seal(packet, salt: salt, into: &output)
    }

    /// The plaintext of `datagram`; nil if authentication fails. The result points into `room`, which must be at least
    /// as long as the datagram, or without a cipher into the datagram itself.
    public func open(_ datagram: UnsafeRawBufferPointer, to room: UnsafeMutableRawBufferPointer)
        -> UnsafeRawBufferPointer?
    {
        guard room.count >= datagram.count, let layout = EnvelopeLayout(scheme, count: datagram.count) else {
            return nil
        }
        guard scheme.cipher == .none else {
            return sealer.material.open(datagram, layout, to: room).map {
                UnsafeRawBufferPointer(rebasing: room[..<$0])
            }
        }
        guard sealer.material.authenticates(datagram, layout) else { return nil }
        return UnsafeRawBufferPointer(rebasing: datagram[layout.body.range])
    }
}
