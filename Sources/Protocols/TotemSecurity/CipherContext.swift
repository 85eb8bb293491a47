import CCrypto

/// A libcrypto cipher context with a scheduled key; each packet supplies its own salt. This value is the context's only
/// owner, so any thread may use it, one at a time.
struct CipherContext: ~Copyable, @unchecked Sendable {
    private let context: OpaquePointer

    init?(_ cipher: SecurityCipher, key: [UInt8], encrypts: Bool, usesCounterMode: Bool = false) {
        // Do not load the host's openssl.cnf, or the files and modules that it names.
        guard OPENSSL_init_crypto(UInt64(OPENSSL_INIT_NO_LOAD_CONFIG), nil) == 1 else { return nil }
        let algorithm: OpaquePointer? =
            switch cipher {
            case .aes128: usesCounterMode ? EVP_aes_128_ctr() : EVP_aes_128_cbc()
            case .aes192: usesCounterMode ? EVP_aes_192_ctr() : EVP_aes_192_cbc()
            case .aes256: usesCounterMode ? EVP_aes_256_ctr() : EVP_aes_256_cbc()
            case .tripleDES: EVP_des_ede3_cbc()
            case .none, .sober128: nil
            }
        guard let algorithm, key.count >= 32, let context = Self.scheduled(algorithm, key: key, encrypts: encrypts)
        else { return nil }
        self.context = context
    }

    private static func scheduled(_ algorithm: OpaquePointer, key: [UInt8], encrypts: Bool) -> OpaquePointer? {
        guard let context = EVP_CIPHER_CTX_new() else { return nil }
        // Padding is added and checked here, so that the library holds back no block.
        let salt = [UInt8](repeating: 0, count: EnvelopeSalt.size)
        if EVP_CipherInit_ex(context, algorithm, nil, key, salt, encrypts ? 1 : 0) == 1,
            EVP_CIPHER_CTX_set_padding(context, 0) == 1
        {
            return context
        }
        EVP_CIPHER_CTX_free(context)
        return nil
    }

    deinit { EVP_CIPHER_CTX_free(context) }

    /// Makes `salt` the IV. 3DES uses its first half.
    mutating func restart(salt: UnsafeRawBufferPointer) -> Bool {
        salt.count >= EnvelopeSalt.size
            && EVP_CipherInit_ex(context, nil, nil, nil, salt.baseAddress?.assumingMemoryBound(to: UInt8.self), -1) == 1
    }

    /// Encrypts or decrypts to the start of `output`, which may be `input` itself. CBC needs whole blocks.
    mutating func update(_ input: UnsafeRawBufferPointer, output: UnsafeMutableRawBufferPointer) -> Int? {
        guard output.count >= input.count, let count = Int32(exactly: input.count) else { return nil }
        let source = input.baseAddress?.assumingMemoryBound(to: UInt8.self)
        let target = output.baseAddress?.assumingMemoryBound(to: UInt8.self)
        var written: Int32 = 0
        return EVP_CipherUpdate(context, target, &written, source, count) == 1 ? Int(written) : nil
    }
}
