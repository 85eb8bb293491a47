import WireFormat

/// A running hash (FNV-1a, 64 bits) over a run's events: two runs with the same digest had the same history.
///
/// The standard library's `Hasher` has a different seed in every process, and so is not reproducible.
public struct Digest: Hashable, Sendable, CustomStringConvertible {
    private var fnv = FNV64()

    /// The hash so far.
    public var value: UInt64 { fnv.value }

    /// The digest of nothing.
    public init() {}

    /// Adds a number.
    public mutating func add(_ number: some FixedWidthInteger) { fnv.add(UInt64(truncatingIfNeeded: number)) }

    /// Adds bytes.
    public mutating func add(_ bytes: UnsafeRawBufferPointer) { fnv.add(bytes: bytes) }

    /// Adds text.
    public mutating func add(_ text: String) { fnv.add(bytes: text.utf8) }

    public var description: String { String(value, radix: 16) }
}
