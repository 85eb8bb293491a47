import WireFormat

/// A key, scheduled for every scheme that can use it.
final class KeyMaterial: Sendable {
    let key: SecurityKey
    /// SOBER-128 with the key, from which the per-packet keys are derived.
    let sober: Sober128

    /// Indexed by the cipher's raw value; nil where it is not a block cipher.
    private let blockCiphers: [BlockCipher?]
    private let counterCiphers: [CounterCipher?]
    /// Of corosync 1's NSS mode.
    private let nss: MessageAuthentication?
    /// Of corosync 2.3 and later, by hash.
    private let corosync2: [MessageAuthentication?]
    /// Of knet, by hash; empty where the key is too short for it.
    private let knet: [MessageAuthentication?]
    /// Of corosync 2.0 to 2.2, by hash (`SecurityEnvelope.hasKeylessCode`).
    private let keyless: [MessageAuthentication?]

    /// openais and corosync 1 and 2 read this many bytes of a key file (docs/protocol/totem-security.md#keys).
    static let daemonKeySize = 128

    /// KNET_MIN_KEY_LEN (docs/protocol/totem-security.md#keys).
    static let knetKeyMinimum = 128

    /// KNET_MAX_KEY_LEN.
    static let knetKeyMaximum = 4096

    init(_ key: SecurityKey) {
        self.key = key
        let taken = key.bytes.prefix(Self.daemonKeySize)
        // The cipher loads only multiples of 4 bytes, so pad the key with zeros, as its users do.
        let words = Array(taken) + [UInt8](repeating: 0, count: (4 - taken.count % 4) % 4)
        sober = words.withUnsafeBytes { Sober128(key: $0) }
        // The daemons keep keys in zeroed buffers, so that a short key is a long one that ends in zeros.
        let cipherKey = (Array(taken.prefix(32)) + [UInt8](repeating: 0, count: 32)).prefix(32)
        let ciphers: [SecurityCipher] = [.none, .aes256, .aes192, .aes128, .tripleDES]
        blockCiphers = ciphers.map { BlockCipher($0, key: Array(cipherKey)) }
        counterCiphers = ciphers.map { CounterCipher($0, key: Array(cipherKey)) }
        nss = MessageAuthentication(.sha1, key: cipherKey)
        corosync2 = Self.byHash(key: taken)
        keyless = Self.byHash(key: [])
        let isForKnet = Self.knetKeyMinimum...Self.knetKeyMaximum ~= key.bytes.count
        knet = isForKnet ? Self.byHash(key: key.bytes) : []
    }

    private static func byHash(key: some Collection<UInt8>) -> [MessageAuthentication?] {
        SecurityHash.allCases.map { MessageAuthentication($0, key: key) }
    }

    /// The HMAC for `scheme`; nil if it has none, if this key is too short, and for SOBER-128, which uses per-packet
    /// keys.
    func authentication(of scheme: SecurityScheme) -> MessageAuthentication? {
        let index = Int(scheme.hash.rawValue)
        switch scheme.envelope {
        case .openais: return nil
        case .corosync1: return scheme.cipher == .sober128 ? nil : nss
        case .corosync20, .corosync22: return keyless[index]
        case .corosync23: return corosync2[index]
        case .knet: return index < knet.count ? knet[index] : nil
        }
    }

    /// `cipher` with this key; nil if it is not a block cipher.
    func blockCipher(_ cipher: SecurityCipher) -> BlockCipher? {
        let index = Int(cipher.rawValue)
        return index < blockCiphers.count ? blockCiphers[index] : nil
    }

    /// `cipher` in CTR mode with this key; nil if it is not AES.
    func counterCipher(_ cipher: SecurityCipher) -> CounterCipher? {
        let index = Int(cipher.rawValue)
        return index < counterCiphers.count ? counterCiphers[index] : nil
    }
}
