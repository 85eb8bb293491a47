/// An IPv4 or IPv6 address, stored in line, without any system type.
@frozen
public struct IPAddress: Hashable, Sendable, Comparable {
    /// The protocol version of an address.
    @frozen
    public enum Family: UInt8, Hashable, Sendable, Comparable {
        case ipv4 = 4
        case ipv6 = 6

        @inlinable
        public static func < (left: Family, right: Family) -> Bool { left.rawValue < right.rawValue }
    }

    public let family: Family
    /// The first eight bytes as a number; zero for IPv4.
    @usableFromInline
    let high: UInt64
    /// The last eight bytes as a number; for IPv4 the address.
    @usableFromInline
    let low: UInt64

    @inlinable
    init(family: Family, high: UInt64, low: UInt64) {
        self.family = family
        self.high = high
        self.low = low
    }

    /// An IPv4 address from its number, e.g. 0x7F000001 for 127.0.0.1.
    @inlinable
    public init(ipv4 number: UInt32) {
        self.init(family: .ipv4, high: 0, low: UInt64(number))
    }

    /// An IPv6 address from its first and last eight bytes as numbers.
    @inlinable
    public init(ipv6High high: UInt64, low: UInt64) {
        self.init(family: .ipv6, high: high, low: low)
    }

    /// An address from its 4 or 16 bytes in network order; nil for any other count.
    @inlinable
    public init?(networkBytes bytes: some Collection<UInt8>) {
        switch bytes.count {
        case 4:
            self.init(family: .ipv4, high: 0, low: bytes.reduce(0) { $0 << 8 | UInt64($1) })
        case 16:
            self.init(
                family: .ipv6,
                high: bytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) },
                low: bytes.suffix(8).reduce(0) { $0 << 8 | UInt64($1) }
            )
        default:
            return nil
        }
    }

    /// The number of an IPv4 address; nil for IPv6.
    @inlinable
    public var ipv4Number: UInt32? { family == .ipv4 ? UInt32(truncatingIfNeeded: low) : nil }

    /// The first and last eight bytes of an IPv6 address as numbers; nil for IPv4.
    @inlinable
    public var ipv6Numbers: (high: UInt64, low: UInt64)? { family == .ipv6 ? (high, low) : nil }

    /// A hash of the whole address, for table indices. For IPv4 it is the address itself.
    @inlinable
    package var bits: UInt64 { high &* 31 &+ low }

    /// Its 4 or 16 bytes in network order.
    @inlinable
    public var networkBytes: [UInt8] {
        switch family {
        case .ipv4: (0..<4).map { UInt8(truncatingIfNeeded: low >> (24 - 8 * UInt64($0))) }
        case .ipv6:
            (0..<16).map { index in
                let half = index < 8 ? high : low
                return UInt8(truncatingIfNeeded: half >> (56 - 8 * UInt64(index % 8)))
            }
        }
    }

    @inlinable
    public static func < (left: IPAddress, right: IPAddress) -> Bool {
        (left.family, left.high, left.low) < (right.family, right.high, right.low)
    }
}

extension IPAddress: LosslessStringConvertible {
    /// Reads dotted decimal, or IPv6 in any form of RFC 4291 without a zone.
    @inlinable
    public init?(_ description: String) {
        if description.contains(":") {
            self.init(ipv6Text: description)
        } else {
            let parts = description.split(separator: ".", omittingEmptySubsequences: false)
            guard parts.count == 4 else { return nil }
            var number: UInt32 = 0
            for part in parts {
                guard let byte = UInt8(part), part.count <= 3, part.first != "+" else { return nil }
                number = number << 8 | UInt32(byte)
            }
            self.init(ipv4: number)
        }
    }

    @inlinable
    init?(ipv6Text text: String) {
        func groups(_ part: Substring) -> [UInt16]? {
            if part.isEmpty { return [] }
            var result: [UInt16] = []
            let pieces = part.split(separator: ":", omittingEmptySubsequences: false)
            for (index, piece) in pieces.enumerated() {
                if index == pieces.count - 1, piece.contains(".") {
                    guard let number = IPAddress(String(piece))?.ipv4Number else { return nil }
                    result += [UInt16(number >> 16), UInt16(number & 0xFFFF)]
                } else {
                    guard piece.count <= 4, !piece.isEmpty, let value = UInt16(piece, radix: 16), piece.first != "+"
                    else { return nil }
                    result.append(value)
                }
            }
            return result
        }
        let bytes = Array(text.utf8)
        let gap = bytes.indices.dropLast().first {
            bytes[$0] == UInt8(ascii: ":") && bytes[$0 + 1] == UInt8(ascii: ":")
        }
        var all: [UInt16]
        if let gap {
            let scalars = text.utf8
            let before = text[..<scalars.index(scalars.startIndex, offsetBy: gap)]
            let after = text[scalars.index(scalars.startIndex, offsetBy: gap + 2)...]
            guard let head = groups(before), let tail = groups(after), head.count + tail.count < 8 else { return nil }
            all = head + Array(repeating: 0, count: 8 - head.count - tail.count) + tail
        } else {
            guard let whole = groups(text[...]), whole.count == 8 else { return nil }
            all = whole
        }
        self.init(
            family: .ipv6,
            high: all[0..<4].reduce(0) { $0 << 16 | UInt64($1) },
            low: all[4..<8].reduce(0) { $0 << 16 | UInt64($1) }
        )
    }

    /// Dotted decimal, or the canonical form of RFC 5952.
    @inlinable
    public var description: String {
        String(unsafeUninitializedCapacity: Self.textLimit) { buffer in
            buffer.baseAddress.map { writeText(to: $0) } ?? 0
        }
    }

    /// The maximum length of the text form, in bytes.
    public static let textLimit = 39

    /// Writes the text form to `target`, which must have room for `textLimit` bytes, and returns its length. This
    /// avoids a string per address.
    @inlinable
    public func writeText(to target: UnsafeMutablePointer<UInt8>) -> Int {
        var place = target
        func append(_ byte: UInt8) {
            place.pointee = byte
            place += 1
        }
        func append(_ number: UInt64, radix: UInt64) {
            if number >= radix { append(number / radix, radix: radix) }
            let digit = UInt8(truncatingIfNeeded: number % radix)
            append(digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") - 10 + digit)
        }
        guard family == .ipv6 else {
            for shift in [24, 16, 8, 0] as [UInt64] {
                append(low >> shift & 255, radix: 10)
                if shift > 0 { append(UInt8(ascii: ".")) }
            }
            return place - target
        }
        func group(_ index: Int) -> UInt64 { (index < 4 ? high : low) >> UInt64(48 - 16 * (index & 3)) & 0xFFFF }
        // Omit the first longest run of two or more zero groups.
        var longest = 0..<0
        var run = 0
        for index in 0..<8 {
            run = group(index) == 0 ? run + 1 : 0
            if run > max(longest.count, 1) { longest = index + 1 - run..<index + 1 }
        }
        if !longest.isEmpty, longest.lowerBound == 0 { append(UInt8(ascii: ":")) }
        for index in 0..<8 where !longest.contains(index) {
            if index > 0 { append(UInt8(ascii: ":")) }
            append(group(index), radix: 16)
            if index + 1 == longest.lowerBound { append(UInt8(ascii: ":")) }
        }
        if longest.upperBound == 8 { append(UInt8(ascii: ":")) }
        return place - target
    }
}

extension IPAddress {
    /// Whether it names a multicast group (224.0.0.0/4, ff00::/8).
    @inlinable
    public var isMulticast: Bool {
        if let number = ipv4Number { return number >> 28 == 0xE }
        return ipv6Numbers.map { $0.high >> 56 == 0xFF } ?? false
    }

    /// Whether it is in 127.0.0.0/8, or is ::1. These addresses are local without being configured.
    @inlinable
    public var isLoopback: Bool {
        if let number = ipv4Number { return number >> 24 == 127 }
        return ipv6Numbers.map { $0 == (0, 1) } ?? false
    }
}
