import WireFormat

/// The addresses between which a node's cluster traffic flows.
package struct RingAddresses: Codable, Sendable {
    package var own: [String] = []
    /// Those of each other cluster node.
    package var peers: [[String]] = []

    /// The address of each peer that talks to `address`. The plan does not number the rings, so it is the closest.
    func partners(of address: String?) -> [IPAddress] {
        let all = peers.map { $0.compactMap { IPAddress($0) } }
        guard let own = address.flatMap({ IPAddress($0) }) else { return Array(all.joined()) }
        return all.compactMap { $0.max { own.commonBits(with: $0) ?? -1 < own.commonBits(with: $1) ?? -1 } }
    }
}

extension IPAddress {
    /// The length of the common prefix; nil for another family.
    func commonBits(with other: IPAddress) -> Int? {
        guard family == other.family else { return nil }
        let differences = zip(networkBytes, other.networkBytes).map { $0 ^ $1 }
        let equalBytes = differences.prefix { $0 == 0 }.count
        return equalBytes * UInt8.bitWidth + (differences.dropFirst(equalBytes).first?.leadingZeroBitCount ?? 0)
    }
}
