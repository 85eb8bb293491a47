/// How a packet is protected: the layout of its envelope, the cipher and the hash.
public struct SecurityScheme: Sendable, Hashable {
    public var envelope: SecurityEnvelope
    public var cipher: SecurityCipher
    /// The hash of the message authentication code.
    public var hash: SecurityHash
    /// Whether AES runs in CTR mode instead of CBC (docs/protocol/totem-security.md#knet). Such packets can be opened,
    /// but not sealed.
    public private(set) var usesCounterMode = false

    public init(_ envelope: SecurityEnvelope, cipher: SecurityCipher, hash: SecurityHash) {
        self.envelope = envelope
        self.cipher = cipher
        self.hash = hash
    }

    /// The same scheme in CTR mode, which only knet's AES has.
    var inCounterMode: SecurityScheme? {
        guard envelope == .knet, CounterCipher.ciphers.contains(cipher) else { return nil }
        var scheme = self
        scheme.usesCounterMode = true
        return scheme
    }

    /// The length of a ciphertext is a multiple of this.
    var blockSize: Int { usesCounterMode ? 1 : cipher.blockSize }

    /// The cipher with its mode, as corosync.conf names it.
    package var cipherName: String { "\(cipher.name)\(usesCounterMode ? "-ctr" : "")" }

    /// openais, with `secauth: on`; libtotem_pg of 2005 always (docs/protocol/totem-security.md#sober-128).
    public static let openais = SecurityScheme(.openais, cipher: .sober128, hash: .sha1)
    /// corosync 1 with `secauth: on` (docs/protocol/totem-security.md#corosync-1).
    public static let corosync1 = SecurityScheme(.corosync1, cipher: .sober128, hash: .sha1)
    /// corosync 1 with `crypto_accept: new` and `crypto_type: nss`.
    public static let corosync1NSS = SecurityScheme(.corosync1, cipher: .aes256, hash: .sha1)
    /// corosync 2.3 and later without encryption: a prefix and nothing else
    /// (docs/protocol/totem-security.md#corosync-2).
    public static let corosync2Plain = SecurityScheme(.corosync23, cipher: .none, hash: .none)

    /// corosync 2's header, which names the real cipher and hash only in 2.0 and 2.1
    /// (docs/protocol/totem-security.md#corosync-2); nil in other envelopes.
    var prefix: (cipher: UInt8, hash: UInt8, pad0: UInt8, pad1: UInt8)? {
        switch envelope {
        case .openais, .corosync1, .knet: nil
        case .corosync20: (cipher.rawValue, hash.rawValue, 0, 0)
        case .corosync22: (0xFF, 0xFF, 0, 0)
        case .corosync23: (0xFE, 0xFE, 0, 0)
        }
    }

    /// The maximum overhead of an envelope in bytes, which daemons subtract from their packet size
    /// (docs/protocol/totem.md#packet-sizes; corosync 2 subtracts two blocks, not one).
    public var largestOverhead: Int {
        let salt = cipher == .none ? 0 : EnvelopeLayout.saltSize
        let padding = blockSize == 1 ? 0 : 2 * blockSize
        return (prefix == nil ? 0 : EnvelopeLayout.prefixSize) + salt + padding + hash.digestSize
    }

    /// Whether a key is needed to read the packet or to know that it is genuine.
    public var needsKey: Bool { cipher != .none || hash != .none }
}

extension SecurityScheme: CustomStringConvertible {
    /// E.g. `knet aes256/sha256`.
    public var description: String { "\(envelope.name) \(cipherName)/\(hash.name)" }
}

/// The layout of a security envelope, by the daemon that writes it (docs/protocol/totem-security.md).
public enum SecurityEnvelope: Sendable, Hashable, CaseIterable {
    /// Digest, salt, ciphertext.
    case openais
    /// The same, followed by a byte for the crypto type.
    case corosync1
    /// corosync 2.0 and 2.1: numbers of cipher and hash, digest, salt, ciphertext.
    case corosync20
    /// corosync 2.2: `FF FF 00 00`, salt, ciphertext, digest.
    case corosync22
    /// corosync 2.3 and later: `FE FE 00 00`, salt, ciphertext, digest.
    case corosync23
    /// Around a whole knet packet: salt, ciphertext, digest.
    case knet

    /// Whether the authentication code uses a key of length 0, regardless of the key file; fixed in 2.3
    /// (docs/protocol/totem-security.md#corosync-2).
    var hasKeylessCode: Bool { self == .corosync20 || self == .corosync22 }

    /// Its name in listings.
    public var name: StaticString {
        switch self {
        case .openais: "openais"
        case .corosync1: "corosync-1"
        case .corosync20: "corosync-2.0"
        case .corosync22: "corosync-2.2"
        case .corosync23: "corosync-2"
        case .knet: "knet"
        }
    }
}

/// The cipher of a packet. Raw values are those of corosync 2.0's header (`crypto_crypt_t`); SOBER-128 has none there.
public enum SecurityCipher: UInt8, Sendable, Hashable, CaseIterable {
    case none = 0
    case aes256 = 1
    case aes192 = 2
    case aes128 = 3
    case tripleDES = 4
    case sober128 = 255

    /// Its name in the configuration of corosync.
    public var name: StaticString {
        switch self {
        case .none: "none"
        case .aes256: "aes256"
        case .aes192: "aes192"
        case .aes128: "aes128"
        case .tripleDES: "3des"
        case .sober128: "sober128"
        }
    }

    /// The block size in bytes; 1 for byte-wise encryption.
    var blockSize: Int {
        switch self {
        case .none, .sober128: 1
        case .tripleDES: 8
        case .aes128, .aes192, .aes256: 16
        }
    }
}

/// The hash of the message authentication code, which is always an HMAC (RFC 2104). Raw values are those of corosync
/// 2.0's header (`crypto_hash_t`).
public enum SecurityHash: UInt8, Sendable, Hashable, CaseIterable {
    case none = 0
    case md5 = 1
    case sha1 = 2
    case sha256 = 3
    case sha384 = 4
    case sha512 = 5

    /// Its name in the configuration of corosync.
    public var name: StaticString {
        switch self {
        case .none: "none"
        case .md5: "md5"
        case .sha1: "sha1"
        case .sha256: "sha256"
        case .sha384: "sha384"
        case .sha512: "sha512"
        }
    }

    /// Bytes of the code.
    public var digestSize: Int {
        switch self {
        case .none: 0
        case .md5: 16
        case .sha1: 20
        case .sha256: 32
        case .sha384: 48
        case .sha512: 64
        }
    }
}
