import Synchronization

/// AES with one key in CTR mode. The salt is the first value of a 128-bit counter, and there is no padding
/// (docs/protocol/totem-security.md#knet).
final class CounterCipher: Sendable {
    static let ciphers: [SecurityCipher] = [.aes256, .aes192, .aes128]

    private let context: Mutex<CipherContext>

    /// `cipher` keyed with the first bytes of `key`, which must have at least 32; nil if it is not AES.
    init?(_ cipher: SecurityCipher, key: [UInt8]) {
        guard Self.ciphers.contains(cipher),
            let context = CipherContext(cipher, key: key, encrypts: false, usesCounterMode: true)
        else { return nil }
        self.context = Mutex(context)
    }

    /// Decrypts `ciphertext` to the start of `output`, and returns its length.
    func decrypt(
        _ ciphertext: UnsafeRawBufferPointer,
        salt: UnsafeRawBufferPointer,
        to output: UnsafeMutableRawBufferPointer
    ) -> Int? {
        context.withLock { $0.restart(salt: salt) ? $0.update(ciphertext, output: output) : nil }
    }
}
