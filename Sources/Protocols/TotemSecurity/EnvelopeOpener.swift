import WireFormat

/// Opens envelopes as a cluster member does: with the cluster's key only, and without examining a packet that does not
/// match. For packet analysis, use `SecurityOpener`, which searches for the scheme and key.
public struct EnvelopeOpener {
    /// Which schemes are opened, the likeliest first.
    public let schemes: [SecurityScheme]
    private let material: KeyMaterial
    private let output = PlaintextBuffer()

    /// An opener for the schemes that a member with `sealer`'s scheme accepts, with the same key.
    ///
    /// openais and corosync 1 open each other's packets, which differ only by corosync 1's last byte
    /// (docs/protocol/totem-security.md#corosync-1). Only a corosync 1 that sends NSS packets accepts them
    /// (`crypto_accept: new`). All other daemons accept the scheme that they send.
    public init(for sealer: EnvelopeSealer) {
        schemes =
            switch sealer.scheme {
            case .openais: [.openais, .corosync1]
            case .corosync1: [.corosync1, .openais]
            case .corosync1NSS: [.corosync1NSS, .corosync1, .openais]
            default: [sealer.scheme]
            }
        material = sealer.material
    }

    /// The plaintext of `datagram`, valid until the opener is used again; nil if authentication fails.
    public func open(_ datagram: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        guard datagram.count <= PlaintextBuffer.capacity else { return nil }
        for scheme in schemes {
            guard let layout = EnvelopeLayout(scheme, count: datagram.count) else { continue }
            if let type = layout.trailer.range.first {
                guard datagram[type] == scheme.cryptographyType else { continue }
            }
            if let plaintext = open(datagram, layout) { return plaintext }
        }
        return nil
    }

    private func open(_ datagram: UnsafeRawBufferPointer, _ layout: EnvelopeLayout) -> UnsafeRawBufferPointer? {
        guard layout.scheme.cipher == .none else {
            return material.open(datagram, layout, to: output.bytes).map {
                UnsafeRawBufferPointer(rebasing: output.bytes[..<$0])
            }
        }
        let isRight =
            layout.scheme.hash == .none
            ? material.hasPrefix(datagram, layout) : material.authenticates(datagram, layout)
        return isRight ? UnsafeRawBufferPointer(rebasing: datagram[layout.body.range]) : nil
    }
}
