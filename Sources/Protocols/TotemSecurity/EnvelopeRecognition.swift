import WireFormat

/// Classifies a datagram's envelope by its first bytes (docs/protocol/totem.md#identifying-the-dialect).
enum EnvelopeRecognition {
    /// The datagram begins like a Totem packet or a knet packet without any envelope.
    case plain
    /// It begins like a knet packet, which may have a digest after it.
    case knet
    /// It begins with a header of corosync 2.
    case corosync2(SecurityEnvelope)
    /// Its first bytes look random, like a digest or a salt.
    case random
    /// Anything else.
    case other

    init(_ datagram: UnsafeRawBufferPointer) {
        if datagram.count >= 4, datagram[2] == 0, datagram[3] == 0 {
            switch (datagram[0], datagram[1]) {
            case (0xFE, 0xFE):
                self = .corosync2(.corosync23)
                return
            case (0xFF, 0xFF):
                self = .corosync2(.corosync22)
                return
            case (0...4, 0...5) where Self.isCorosync20(datagram):
                self = .corosync2(.corosync20)
                return
            default: break
            }
        }
        if Self.isTotemHeader(datagram, at: 0) || Self.isCorosync3Header(datagram) {
            self = .plain
        } else if Self.isKnetHeader(datagram) {
            self = .knet
        } else {
            self = Self.isMixed(datagram) ? .random : .other
        }
    }

    /// Whether the common header of openais and of corosync 1 and 2 is at `offset`: a type, followed by the endian
    /// detector (docs/protocol/totem.md#common-header). Types 6 and 7 belong to the redundant ring protocol.
    static func isTotemHeader(_ bytes: UnsafeRawBufferPointer, at offset: Int) -> Bool {
        guard bytes.count >= offset + 4, bytes[offset] <= 7 else { return false }
        return (bytes[offset + 2] == 0x22 && bytes[offset + 3] == 0xFF)
            || (bytes[offset + 2] == 0xFF && bytes[offset + 3] == 0x22)
    }

    /// Whether `bytes` start with a header of corosync 2.0. Packets of other protocols also start with two small
    /// numbers and two zeros, so the next bytes must be a plaintext header or look like a digest.
    private static func isCorosync20(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard let cipher = SecurityCipher(rawValue: bytes[0]), let hash = SecurityHash(rawValue: bytes[1]) else {
            return false
        }
        return cipher == .none
            ? isTotemHeader(bytes, at: 4 + hash.digestSize)
            : hash != .none && isMixed(UnsafeRawBufferPointer(rebasing: bytes[4...]))
    }

    /// Whether `bytes` start with corosync 3's common header.
    private static func isCorosync3Header(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard bytes.count >= 3, bytes[2] == 3 else { return false }
        return (bytes[0] == 0x70 && bytes[1] == 0xC0) || (bytes[0] == 0xC0 && bytes[1] == 0x70)
    }

    /// Whether `bytes` start with knet's header (docs/protocol/knet.md#header). Without a check of its last two bytes,
    /// one salt in 13000 would match. They are 0, except that newer releases put the sender's highest version in the
    /// first.
    static func isKnetHeader(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard bytes.count >= 7, bytes[0] == 1, bytes[1] == 0 || 0x81...0x84 ~= bytes[1] else { return false }
        return bytes[4] < 16 && bytes[5] == 0
    }

    /// Whether `plaintext` is a plausible content of `envelope`.
    static func isPlausible(_ plaintext: UnsafeRawBufferPointer, in envelope: SecurityEnvelope) -> Bool {
        guard envelope == .knet else { return isTotemHeader(plaintext, at: 0) }
        // Relays use knet's envelope for bare Totem packets and for their heartbeats
        // (docs/internals/process-formats.md#datagrams-between-relays).
        return isKnetHeader(plaintext) || isCorosync3Header(plaintext) || RelayDatagram.isGreeting(plaintext)
    }

    /// Whether the first 32 bytes look like a digest, or a salt and ciphertext. Of 32 random bytes, about 30 are
    /// distinct and 16 are above 127. Counts below 20 and 4 occur once in a million packets.
    fileprivate static func isMixed(_ bytes: UnsafeRawBufferPointer) -> Bool {
        let count = 32
        guard bytes.count >= count else { return false }
        // Without a branch, which random bytes would mispredict.
        var seen = InlineArray<4, UInt64>(repeating: 0)
        var high = 0
        for index in 0..<count {
            let byte = bytes[index]
            seen[Int(byte >> 6)] |= 1 &<< UInt64(byte & 63)
            high &+= Int(byte >> 7)
        }
        let different =
            seen[0].nonzeroBitCount + seen[1].nonzeroBitCount + seen[2].nonzeroBitCount + seen[3].nonzeroBitCount
        return different >= 20 && 4...28 ~= high
    }
}

/// The datagrams between relays (docs/internals/process-formats.md#datagrams-between-relays).
package enum RelayDatagram {
    /// Whether `bytes` begin with the magic number, version and progress of a relay's heartbeat.
    package static func isGreeting(_ bytes: UnsafeRawBufferPointer) -> Bool {
        bytes.count >= 16 && bytes[0] == UInt8(ascii: "R") && bytes[1] == UInt8(ascii: "B") && bytes[2] == 1
            && bytes[3] <= 2
    }
}

/// Properties of an encrypted datagram that can be checked without its key.
package enum SaltedEnvelope {
    /// Whether `datagram` seems to start with a salt, or a digest over one. No two such datagrams are identical.
    package static func mayBegin(_ datagram: UnsafeRawBufferPointer) -> Bool {
        switch EnvelopeRecognition(datagram) {
        case .random: true
        case .corosync2: EnvelopeRecognition.isMixed(UnsafeRawBufferPointer(rebasing: datagram[4...]))
        case .plain, .knet, .other: false
        }
    }
}

/// A layout and a hash that a datagram may be authenticated with.
struct EnvelopeCandidate {
    let envelope: SecurityEnvelope
    let hash: SecurityHash
    /// Ciphers that it may be encrypted with, to be tried in this order; the authentication code does not depend on
    /// them.
    let ciphers: [SecurityCipher]

    /// The schemes to try on a whole datagram, in order.
    var schemes: [SecurityScheme] {
        let released = ciphers.map { SecurityScheme(envelope, cipher: $0, hash: hash) }
        return released + released.compactMap(\.inCounterMode)
    }

    /// Whether the authentication code of `datagram` verifies with `key`.
    func isAuthentic(_ datagram: UnsafeRawBufferPointer, _ key: KeyMaterial) -> Bool {
        for scheme in schemes {
            guard let layout = EnvelopeLayout(scheme, count: datagram.count) else { continue }
            return key.authenticates(datagram, layout)
        }
        return false
    }

    /// Whether a datagram of `count` bytes can have this layout. CTR mode allows any length, and no released corosync
    /// uses it, so only a matching key is evidence of it.
    func isPossible(count: Int) -> Bool {
        ciphers.contains { EnvelopeLayout(SecurityScheme(envelope, cipher: $0, hash: hash), count: count) != nil }
    }
}

extension EnvelopeRecognition {
    /// The possible envelopes, most likely first. `wholeCount` is the original length if the capture truncated the
    /// datagram.
    func candidates(_ datagram: UnsafeRawBufferPointer, wholeCount: Int? = nil) -> [EnvelopeCandidate] {
        candidatesOfAnyLength(datagram, isWhole: wholeCount == nil).filter {
            $0.isPossible(count: wholeCount ?? datagram.count)
        }
    }

    func candidatesOfAnyLength(_ datagram: UnsafeRawBufferPointer, isWhole: Bool) -> [EnvelopeCandidate] {
        // AES is less likely than `none` to be recognised by chance from its plaintext, and 3des is the rarest.
        let ciphers: [SecurityCipher] = [.aes256, .aes128, .aes192, .none, .tripleDES]
        let hashes: [SecurityHash] = [.sha1, .sha256, .sha512, .sha384, .md5]
        let all: [EnvelopeCandidate]
        switch self {
        case .plain, .other:
            all = []
        case .corosync2(.corosync20):
            // This header names the real cipher and hash (docs/protocol/totem-security.md#corosync-2).
            guard let cipher = SecurityCipher(rawValue: datagram[0]), let hash = SecurityHash(rawValue: datagram[1])
            else { return [] }
            all = [EnvelopeCandidate(envelope: .corosync20, hash: hash, ciphers: [cipher])]
        case .corosync2(let envelope):
            all = hashes.map { EnvelopeCandidate(envelope: envelope, hash: $0, ciphers: ciphers) }
        case .knet:
            all = hashes.map { EnvelopeCandidate(envelope: .knet, hash: $0, ciphers: [.none]) }
        case .random:
            let sober = EnvelopeCandidate(envelope: .openais, hash: .sha1, ciphers: [.sober128])
            let encrypted = hashes.map {
                EnvelopeCandidate(envelope: .knet, hash: $0, ciphers: ciphers.filter { $0 != .none })
            }
            let trailer: [EnvelopeCandidate] =
                switch isWhole ? datagram.last : nil {
                case 0: [EnvelopeCandidate(envelope: .corosync1, hash: .sha1, ciphers: [.sober128])]
                case 1: [EnvelopeCandidate(envelope: .corosync1, hash: .sha1, ciphers: [.aes256])]
                // The crypto type byte was not captured.
                case nil: [EnvelopeCandidate(envelope: .corosync1, hash: .sha1, ciphers: [.sober128, .aes256])]
                default: []
                }
            all = trailer + [sober] + encrypted
        }
        return all
    }
}
