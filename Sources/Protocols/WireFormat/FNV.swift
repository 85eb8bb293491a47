// FNV-1a. Unlike `Hasher`, it gives the same value in every process. Its values are stored and sent, so they must not
// change.

/// The FNV-1a hash of 32 bits.
public struct FNV32: Hashable, Sendable {
    public var value: UInt32 = 0x811C_9DC5

    @inlinable
    public init() {}

    /// Adds `number` in one step, like a byte.
    @inlinable
    public mutating func add(_ number: UInt32) { value = (value ^ number) &* 0x0100_0193 }

    @inlinable
    public mutating func add(bytes: some Sequence<UInt8>) {
        for byte in bytes { add(UInt32(byte)) }
    }

    @inlinable
    public static func of(_ bytes: some Sequence<UInt8>) -> UInt32 {
        var hash = FNV32()
        hash.add(bytes: bytes)
        return hash.value
    }
}

/// The FNV-1a hash of 64 bits.
public struct FNV64: Hashable, Sendable {
    public var value: UInt64 = 0xCBF2_9CE4_8422_2325

    @inlinable
    public init() {}

    /// Adds `number` in one step, like a byte.
    @inlinable
    public mutating func add(_ number: UInt64) { value = (value ^ number) &* 0x100_0000_01B3 }

    @inlinable
    public mutating func add(bytes: some Sequence<UInt8>) {
        for byte in bytes { add(UInt64(byte)) }
    }

    @inlinable
    public static func of(_ bytes: some Sequence<UInt8>) -> UInt64 {
        var hash = FNV64()
        hash.add(bytes: bytes)
        return hash.value
    }
}
