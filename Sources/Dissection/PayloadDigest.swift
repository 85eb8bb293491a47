/// Numbers by which payloads are told apart. They are different in every run, so that nobody can prepare payloads that have the same.
struct PayloadDigest: Sendable {
    private let seeds = (UInt64.random(in: .min ... .max), UInt64.random(in: .min ... .max), UInt64.random(in: .min ... .max))

    /// The number of `bytes`.
    func digest(of bytes: UnsafeRawBufferPointer) -> UInt64 { digest(of: bytes, with: 0, 0, 0) }

    /// The number of `bytes` together with three words.
    @inline(__always)
    func digest(of bytes: UnsafeRawBufferPointer, with first: UInt64, _ second: UInt64, _ third: UInt64) -> UInt64 {
        // Two at once, because each step waits for the one before.
        var left = Self.mix(first ^ seeds.0, second ^ seeds.1)
        var right = Self.mix(third ^ seeds.1, UInt64(bytes.count) ^ seeds.2)
        var place = 0
        while place &+ 32 <= bytes.count {
            take(bytes, at: place, &left, &right)
            place &+= 32
        }
        if place < bytes.count {
            if bytes.count >= 32 {
                // The last 32 bytes, some of which were taken already.
                take(bytes, at: bytes.count &- 32, &left, &right)
            } else {
                takeShort(bytes, &left)
            }
        }
        return Self.mix(left ^ seeds.2, right ^ seeds.0)
    }

    /// 32 bytes at `place`, which are there.
    @inline(__always)
    private func take(_ bytes: UnsafeRawBufferPointer, at place: Int, _ left: inout UInt64, _ right: inout UInt64) {
        let words = (
            bytes.loadUnaligned(fromByteOffset: place, as: UInt64.self),
            bytes.loadUnaligned(fromByteOffset: place &+ 8, as: UInt64.self),
            bytes.loadUnaligned(fromByteOffset: place &+ 16, as: UInt64.self),
            bytes.loadUnaligned(fromByteOffset: place &+ 24, as: UInt64.self)
        )
        left = Self.mix(words.0 ^ left, words.1 ^ seeds.0)
        right = Self.mix(words.2 ^ right, words.3 ^ seeds.1)
    }

    /// Fewer than 32 bytes.
    private func takeShort(_ bytes: UnsafeRawBufferPointer, _ state: inout UInt64) {
        var place = 0
        while place &+ 8 <= bytes.count {
            state = Self.mix(bytes.loadUnaligned(fromByteOffset: place, as: UInt64.self) ^ state, seeds.0)
            place &+= 8
        }
        var rest: UInt64 = 0
        while place < bytes.count {
            rest = rest << 8 | UInt64(bytes[place])
            place &+= 1
        }
        state = Self.mix(rest ^ state, seeds.1)
    }

    /// Both halves of the product.
    @inline(__always)
    private static func mix(_ left: UInt64, _ right: UInt64) -> UInt64 {
        let (high, low) = left.multipliedFullWidth(by: right)
        return high ^ low
    }
}
