import CLinuxNet
import WireFormat

extension linuxnet_address {
    init(_ address: IPAddress) {
        if let numbers = address.ipv6Numbers {
            self.init(high: numbers.high, low: numbers.low, family: address.family.rawValue)
        } else {
            self.init(high: 0, low: UInt64(address.ipv4Number ?? 0), family: address.family.rawValue)
        }
    }

    /// Nil if no address is set.
    var ipAddress: IPAddress? {
        switch IPAddress.Family(rawValue: family) {
        case .ipv4: IPAddress(ipv4: UInt32(truncatingIfNeeded: low))
        case .ipv6: IPAddress(ipv6High: high, low: low)
        case nil: nil
        }
    }
}
