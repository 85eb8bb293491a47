import Reporting
import WireFormat

/// An Ethernet address.
public struct HardwareAddress: Sendable, Hashable, CustomStringConvertible {
    /// The six bytes as a number, most significant first.
    let number: UInt64

    init(_ bytes: InlineArray<6, UInt8>) {
        var number: UInt64 = 0
        for index in bytes.indices { number = number << 8 | UInt64(bytes[index]) }
        self.number = number
    }

    /// Uses the low 48 bits of `number`.
    package init(number: UInt64) { self.number = number & 0xFFFF_FFFF_FFFF }

    var bytes: InlineArray<6, UInt8> {
        var bytes = InlineArray<6, UInt8>(repeating: 0)
        for index in bytes.indices { bytes[index] = UInt8(truncatingIfNeeded: number >> (40 - 8 * UInt64(index))) }
        return bytes
    }

    static var broadcast: HardwareAddress { HardwareAddress(InlineArray(repeating: 0xFF)) }

    /// The Ethernet destination of IPv6 multicasts to `group` (RFC 2464 section 7).
    static func multicast(_ group: IPAddress) -> HardwareAddress {
        let tail = UInt32(truncatingIfNeeded: group.ipv6Numbers?.low ?? 0)
        return HardwareAddress([
            0x33, 0x33, UInt8(tail >> 24), UInt8(tail >> 16 & 255), UInt8(tail >> 8 & 255), UInt8(tail & 255),
        ])
    }

    /// Six pairs of hexadecimal digits with colons.
    public var description: String {
        Hex.string((0..<6).map { bytes[$0] }, separator: ":")
    }
}
