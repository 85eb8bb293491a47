/// A set of ports that needs no allocation.
package struct PortMask: Sendable, Hashable, BitwiseCopyable {
    private var low: UInt128 = 0
    private var high: UInt128 = 0

    package init() {}

    package init(_ ports: some Sequence<UInt8>) {
        for port in ports { insert(port) }
    }

    package var isEmpty: Bool { low | high == 0 }

    package var ports: Set<UInt8> { Set((0...UInt8.max).filter { ($0 < 128 ? low : high) & Self.bit($0) != 0 }) }

    package mutating func insert(_ port: UInt8) {
        if port < 128 { low |= Self.bit(port) } else { high |= Self.bit(port) }
    }

    package mutating func formUnion(_ other: PortMask) {
        low |= other.low
        high |= other.high
    }

    private static func bit(_ port: UInt8) -> UInt128 { 1 << UInt128(port % 128) }
}
