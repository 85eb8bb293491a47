import CCrypto

/// A hash function whose state is a plain value, so that a copy can continue from it.
protocol MessageDigest: Sendable {
    /// The block size in bytes, to which an HMAC key is padded.
    static var blockSize: Int { get }
    /// Bytes of the result.
    static var size: Int { get }

    init()
    mutating func update(_ bytes: UnsafeRawBufferPointer)
    /// Puts the result at the start of `output`.
    mutating func finish(into output: UnsafeMutableRawBufferPointer)
}

extension MessageDigest {
    /// The hash of `bytes`.
    static func hash(_ bytes: [UInt8]) -> [UInt8] {
        var state = Self()
        bytes.withUnsafeBytes { state.update($0) }
        return [UInt8](unsafeUninitializedCapacity: size) { buffer, count in
            state.finish(into: UnsafeMutableRawBufferPointer(buffer))
            count = size
        }
    }
}

struct MD5Digest: MessageDigest {
    static let blockSize = 64
    static let size = 16
    private var state = MD5_CTX()

    init() { MD5_Init(&state) }
    mutating func update(_ bytes: UnsafeRawBufferPointer) { MD5_Update(&state, bytes.baseAddress, bytes.count) }
    mutating func finish(into output: UnsafeMutableRawBufferPointer) { MD5_Final(output.bytePointer, &state) }
}

struct SHA1Digest: MessageDigest {
    static let blockSize = 64
    static let size = 20
    private var state = SHA_CTX()

    init() { SHA1_Init(&state) }
    mutating func update(_ bytes: UnsafeRawBufferPointer) { SHA1_Update(&state, bytes.baseAddress, bytes.count) }
    mutating func finish(into output: UnsafeMutableRawBufferPointer) { SHA1_Final(output.bytePointer, &state) }
}

struct SHA256Digest: MessageDigest {
    static let blockSize = 64
    static let size = 32
    private var state = SHA256_CTX()

    init() { SHA256_Init(&state) }
    mutating func update(_ bytes: UnsafeRawBufferPointer) { SHA256_Update(&state, bytes.baseAddress, bytes.count) }
    mutating func finish(into output: UnsafeMutableRawBufferPointer) { SHA256_Final(output.bytePointer, &state) }
}

struct SHA384Digest: MessageDigest {
    static let blockSize = 128
    static let size = 48
    private var state = SHA512_CTX()

    init() { SHA384_Init(&state) }
    mutating func update(_ bytes: UnsafeRawBufferPointer) { SHA384_Update(&state, bytes.baseAddress, bytes.count) }
    mutating func finish(into output: UnsafeMutableRawBufferPointer) { SHA384_Final(output.bytePointer, &state) }
}

struct SHA512Digest: MessageDigest {
    static let blockSize = 128
    static let size = 64
    private var state = SHA512_CTX()

    init() { SHA512_Init(&state) }
    mutating func update(_ bytes: UnsafeRawBufferPointer) { SHA512_Update(&state, bytes.baseAddress, bytes.count) }
    mutating func finish(into output: UnsafeMutableRawBufferPointer) { SHA512_Final(output.bytePointer, &state) }
}

extension UnsafeMutableRawBufferPointer {
    fileprivate var bytePointer: UnsafeMutablePointer<UInt8>? { baseAddress?.assumingMemoryBound(to: UInt8.self) }
}
