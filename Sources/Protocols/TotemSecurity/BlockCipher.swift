import Synchronization

/// AES or 3DES with one key, in CBC mode with the padding of PKCS#7, as corosync and knet use it
/// (docs/protocol/totem-security.md).
final class BlockCipher: Sendable {
    /// Bytes of a block.
    let blockSize: Int

    private let decryption: Mutex<CipherContext>
    private let encryption: Mutex<CipherContext>

    /// `cipher` keyed with the first bytes of `key`, which must have at least 32; nil if it is not a block cipher.
    init?(_ cipher: SecurityCipher, key: [UInt8]) {
        guard let decryption = CipherContext(cipher, key: key, encrypts: false),
            let encryption = CipherContext(cipher, key: key, encrypts: true)
        else { return nil }
        blockSize = cipher.blockSize
        self.decryption = Mutex(decryption)
        self.encryption = Mutex(encryption)
    }

    /// Decrypts `ciphertext`, a non-zero multiple of the block size, to the start of `output`. Returns the length
    /// without the padding; nil if the padding is wrong.
    func decrypt(
        _ ciphertext: UnsafeRawBufferPointer,
        salt: UnsafeRawBufferPointer,
        to output: UnsafeMutableRawBufferPointer
    ) -> Int? {
        guard let count = decryptBlocks(ciphertext, salt: salt, to: output), count > 0 else { return nil }
        let padding = Int(output[count - 1])
        guard 1...blockSize ~= padding, output[count - padding..<count].allSatisfy({ Int($0) == padding }) else {
            return nil
        }
        return count - padding
    }

    /// Decrypts without checking the padding, so the blocks may be the start of a longer packet. `output` must not
    /// overlap them.
    func decryptBlocks(
        _ ciphertext: UnsafeRawBufferPointer,
        salt: UnsafeRawBufferPointer,
        to output: UnsafeMutableRawBufferPointer
    ) -> Int? {
        guard ciphertext.count.isMultiple(of: blockSize) else { return nil }
        return decryption.withLock { context in
            // CBC chains each block to the ciphertext before it, so decrypting the salt first makes it the IV. Setting
            // the IV instead costs OpenSSL 3 more than decrypting a token does.
            guard salt.count >= blockSize,
                context.update(UnsafeRawBufferPointer(rebasing: salt[..<blockSize]), output: output) != nil
            else {
                return nil
            }
            return context.update(ciphertext, output: output)
        }
    }

    /// Appends the encrypted `plaintext` to `output`.
    func encrypt(_ plaintext: UnsafeRawBufferPointer, salt: EnvelopeSalt, to output: inout [UInt8])
        throws(EnvelopeSealer.Failure)
    {
        let start = output.count
        let padding = blockSize - plaintext.count % blockSize
        output.append(contentsOf: plaintext)
        output.append(contentsOf: repeatElement(UInt8(padding), count: padding))
        let count = output.withUnsafeMutableBytes { buffer in
            let text = UnsafeMutableRawBufferPointer(rebasing: buffer[start...])
            return salt.withUnsafeBytes { salt in
                encryption.withLock {
                    $0.restart(salt: salt) ? $0.update(UnsafeRawBufferPointer(text), output: text) : nil
                }
            }
        }
        guard count == plaintext.count + padding else { throw .cryptography("libcrypto failed to encrypt") }
    }
}
