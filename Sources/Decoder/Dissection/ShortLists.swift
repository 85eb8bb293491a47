/// Protocol names, outermost first, stored inline to avoid an allocation per packet. No packet has more than an
/// envelope, knet, Totem, process groups and one protocol above them.
public struct ProtocolNames: RandomAccessCollection, Sendable {
    private static let limit = 8
    private var names = InlineArray<8, StaticString>(repeating: "")
    public private(set) var endIndex = 0

    public var startIndex: Int { 0 }

    public subscript(index: Int) -> StaticString { names[index] }

    @inline(always)
    mutating func append(_ name: StaticString) {
        assert(endIndex < Self.limit)
        guard endIndex < Self.limit else { return }
        names[endIndex] = name
        endIndex += 1
    }

    mutating func removeAll() {
        endIndex = 0
    }
}

/// An ordered list of distinct dialects, stored inline.
public struct DialectSequence: RandomAccessCollection, Sendable, Equatable {
    /// Four bits each, the first one lowest; there are ten dialects.
    private var packed: UInt64 = 0
    public private(set) var endIndex = 0

    public var startIndex: Int { 0 }

    public subscript(index: Int) -> Dialect {
        precondition(index >= 0 && index < endIndex)
        // Only valid dialects are stored, so the fallback is never used.
        return Dialect(rawValue: UInt8(truncatingIfNeeded: packed >> UInt64(4 * index) & 15)) ?? .cman2a
    }

    @inline(__always)
    mutating func append(_ dialect: Dialect) {
        assert(endIndex < Dialect.allCases.count)
        guard endIndex < 16 else { return }
        packed |= UInt64(dialect.rawValue) &<< UInt64(4 &* endIndex)
        endIndex += 1
    }

    mutating func removeLast() -> Dialect {
        let last = self[endIndex - 1]
        endIndex -= 1
        packed &= (1 << UInt64(4 * endIndex)) - 1
        return last
    }
}
