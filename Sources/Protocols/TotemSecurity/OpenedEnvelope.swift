import WireFormat

/// The result of opening a datagram.
public enum OpenedEnvelope {
    /// It has no envelope.
    case plain
    /// The envelope is open.
    case opened(EnvelopeContent)
    /// It looks encrypted, and no key fits.
    case unknownKey(EnvelopeSuspicion)
    /// No key matches this packet, although one matched the conversation before: it was corrupted in transit, or
    /// forged.
    case damaged(SecurityScheme, keyName: String)
    /// The named key authenticates it, but none of the daemons' ciphers yields a Totem packet.
    case unsupported(SecurityScheme, keyName: String?)
}

/// An opened envelope.
public struct EnvelopeContent {
    /// The positions of its parts, and its scheme.
    public let layout: EnvelopeLayout
    /// The name of the matching key; nil if none is needed.
    public let keyName: String?
    /// Whether the message authentication code was verified. That is impossible if there is none, or if the datagram is
    /// truncated. The code of corosync 2.0 to 2.2 proves nothing, because it is computed without a key.
    public let isAuthentic: Bool
    /// Valid until the opener is used again. Without encryption, it points into the datagram itself.
    public let plaintext: UnsafeRawBufferPointer

    /// How it is protected.
    public var scheme: SecurityScheme { layout.scheme }

    /// The same packet, with an unverifiable digest removed from the end of its plaintext. Nil if the packet is
    /// protected in another way, or too short.
    public func withUnverifiedDigest(_ hash: SecurityHash) -> EnvelopeContent? {
        guard !scheme.needsKey,
            let layout = EnvelopeLayout(SecurityScheme(scheme.envelope, cipher: .none, hash: hash), count: layout.count)
        else { return nil }
        let plaintext = UnsafeRawBufferPointer(rebasing: plaintext[..<layout.body.count])
        return EnvelopeContent(layout: layout, keyName: nil, isAuthentic: false, plaintext: plaintext)
    }
}

/// The envelopes that an unreadable datagram may have, judging by its first bytes and its length.
public struct EnvelopeSuspicion: Sendable, Hashable {
    public let envelopes: [SecurityEnvelope]
    /// Whether the keys were tried. After several packets of a conversation have matched no key, most further ones are
    /// skipped.
    public let wasTried: Bool
}

extension EnvelopeSuspicion: CustomStringConvertible {
    /// E.g. `openais, corosync-1 or knet`.
    public var description: String {
        let names = envelopes.map { $0.name.description }
        guard let last = names.last, names.count > 1 else { return names.first ?? "unknown" }
        return names.dropLast().joined(separator: ", ") + " or " + last
    }
}
