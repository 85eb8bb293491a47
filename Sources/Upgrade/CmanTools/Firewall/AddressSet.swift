import WireFormat

/// Any number of addresses of one family.
package struct AddressSet: Hashable, Sendable {
    package let family: IPAddress.Family
    /// In order, and with gaps between them.
    private(set) var ranges: [ClosedRange<UInt128>] = []

    package init(noneOf family: IPAddress.Family) { self.family = family }

    package init(allOf family: IPAddress.Family) { self = AddressSet(noneOf: family).inverted }

    package init(_ address: IPAddress) {
        family = address.family
        ranges = [address.number...address.number]
    }

    /// Reads `ADDRESS`, `ADDRESS/LENGTH`, `ADDRESS/MASK` or `FIRST-LAST`. Nil for a name, or a mask with holes.
    package init?(_ text: Substring, of family: IPAddress.Family) {
        self.family = family
        func number(_ text: Substring) -> UInt128? {
            IPAddress(String(text)).flatMap { $0.family == family ? $0.number : nil }
        }
        let parts = text.split(omittingEmptySubsequences: false) { $0 == "/" || $0 == "-" }
        guard parts.count <= 2, let first = number(parts[0]) else { return nil }
        if text.contains("-") {
            guard let last = number(parts[1]), first <= last else { return nil }
            ranges = [first...last]
            return
        }
        var hostBits: UInt128 = 0
        if let suffix = parts.dropFirst().first {
            let highest = self.highest
            guard let bits = UInt8(suffix).map({ highest >> $0 }) ?? number(suffix).map({ highest ^ $0 }),
                bits & (bits &+ 1) == 0
            else { return nil }
            hostBits = bits
        }
        ranges = [(first & ~hostBits)...(first | hostBits)]
    }

    private var highest: UInt128 { family == .ipv4 ? UInt128(UInt32.max) : .max }

    package var isEmpty: Bool { ranges.isEmpty }
    package var isAll: Bool { ranges == [0...highest] }

    package func contains(_ address: IPAddress) -> Bool {
        address.family == family && ranges.contains { $0.contains(address.number) }
    }

    package var inverted: AddressSet {
        var result = AddressSet(noneOf: family)
        var next: UInt128? = 0
        for range in ranges {
            if let next, next < range.lowerBound { result.ranges.append(next...range.lowerBound - 1) }
            next = range.upperBound == highest ? nil : range.upperBound + 1
        }
        if let next { result.ranges.append(next...highest) }
        return result
    }

    package func union(_ other: AddressSet) -> AddressSet {
        var result = AddressSet(noneOf: family)
        for range in (ranges + other.ranges).sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if let last = result.ranges.last, last.upperBound == .max || range.lowerBound <= last.upperBound + 1 {
                result.ranges[result.ranges.count - 1] = last.lowerBound...max(last.upperBound, range.upperBound)
            } else {
                result.ranges.append(range)
            }
        }
        return result
    }

    package func intersection(_ other: AddressSet) -> AddressSet { inverted.union(other.inverted).inverted }

    package func subtracting(_ other: AddressSet) -> AddressSet { inverted.union(other).inverted }

    /// The fewest `ADDRESS/LENGTH` that make it up.
    package var networks: [String] {
        var result: [String] = []
        for range in ranges {
            var first = range.lowerBound
            while true {
                var length = 0
                while first & (highest >> length) != 0 || first | (highest >> length) > range.upperBound { length += 1 }
                result.append("\(address(first))/\(length)")
                let last = first | (highest >> length)
                guard last < range.upperBound else { break }
                first = last + 1
            }
        }
        return result
    }

    private func address(_ number: UInt128) -> IPAddress {
        family == .ipv4
            ? IPAddress(ipv4: UInt32(number))
            : IPAddress(ipv6High: UInt64(number >> 64), low: UInt64(truncatingIfNeeded: number))
    }
}

extension IPAddress {
    fileprivate var number: UInt128 { networkBytes.reduce(0) { $0 << 8 | UInt128($1) } }
}
