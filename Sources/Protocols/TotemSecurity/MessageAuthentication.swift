import WireFormat

/// HMAC with one hash and one key. The key is scheduled once.
struct MessageAuthentication: Sendable {
    private enum State: Sendable {
        case md5(KeyedHash<MD5Digest>)
        case sha1(KeyedHash<SHA1Digest>)
        case sha256(KeyedHash<SHA256Digest>)
        case sha384(KeyedHash<SHA384Digest>)
        case sha512(KeyedHash<SHA512Digest>)
    }

    private let state: State

    let hash: SecurityHash

    /// HMAC with `key`; nil for `none`.
    init?(_ hash: SecurityHash, key: some Collection<UInt8>) {
        self.hash = hash
        switch hash {
        case .none: return nil
        case .md5: state = .md5(KeyedHash(key))
        case .sha1: state = .sha1(KeyedHash(key))
        case .sha256: state = .sha256(KeyedHash(key))
        case .sha384: state = .sha384(KeyedHash(key))
        case .sha512: state = .sha512(KeyedHash(key))
        }
    }

    /// Whether `expected` is the code of `message`.
    func isCode(_ expected: UnsafeRawBufferPointer, of message: UnsafeRawBufferPointer) -> Bool {
        withCode(of: message) { Self.areEqual($0, expected) }
    }

    /// Compares two codes in constant time.
    static func areEqual(_ left: UnsafeRawBufferPointer, _ right: UnsafeRawBufferPointer) -> Bool {
        guard left.count == right.count else { return false }
        var difference: UInt8 = 0
        for index in 0..<left.count { difference |= left[index] ^ right[index] }
        return difference == 0
    }

    /// Calls `body` with the code of `message`.
    func withCode<Result>(of message: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        switch state {
        case .md5(let keyed): keyed.withCode(of: message, body)
        case .sha1(let keyed): keyed.withCode(of: message, body)
        case .sha256(let keyed): keyed.withCode(of: message, body)
        case .sha384(let keyed): keyed.withCode(of: message, body)
        case .sha512(let keyed): keyed.withCode(of: message, body)
        }
    }

    /// Calls `body` with the HMAC-SHA1 code of `message`, with a key of at most 64 bytes that is used once.
    static func withCode<Result>(
        key: UnsafeRawBufferPointer,
        of message: UnsafeRawBufferPointer,
        _ body: (UnsafeRawBufferPointer) -> Result
    ) -> Result {
        KeyedHash<SHA1Digest>.code(KeyedHash.absorbed(key, 0x36), KeyedHash.absorbed(key, 0x5C), message, body)
    }
}

/// RFC 2104 with both hashes already past the key.
private struct KeyedHash<Digest: MessageDigest>: Sendable {
    private let inner: Digest
    private let outer: Digest

    init(_ key: some Collection<UInt8>) {
        let short = key.count > Digest.blockSize ? Digest.hash(Array(key)) : Array(key)
        inner = short.withUnsafeBytes { Self.absorbed($0, 0x36) }
        outer = short.withUnsafeBytes { Self.absorbed($0, 0x5C) }
    }

    func withCode<Result>(of message: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        Self.code(inner, outer, message, body)
    }

    /// A hash that has absorbed `key` XOR `pad`. The key must not be longer than a block.
    static func absorbed(_ key: UnsafeRawBufferPointer, _ pad: UInt8) -> Digest {
        precondition(key.count <= Digest.blockSize)
        return withUnsafeTemporaryAllocation(byteCount: Digest.blockSize, alignment: 8) { block in
            for index in 0..<block.count { block[index] = index < key.count ? key[index] ^ pad : pad }
            var hash = Digest()
            hash.update(UnsafeRawBufferPointer(block))
            return hash
        }
    }

    static func code<Result>(
        _ inner: Digest,
        _ outer: Digest,
        _ message: UnsafeRawBufferPointer,
        _ body: (UnsafeRawBufferPointer) -> Result
    ) -> Result {
        var inner = inner
        var outer = outer
        return withUnsafeTemporaryAllocation(byteCount: Digest.size, alignment: 8) { code in
            inner.update(message)
            inner.finish(into: code)
            outer.update(UnsafeRawBufferPointer(code))
            outer.finish(into: code)
            return body(UnsafeRawBufferPointer(code))
        }
    }
}
