import Configuration
import TotemSecurity

/// Limits on `totem.netmtu` of corosync 3 while a relay translates its packets for corosync 2
/// (docs/reference/preflight.md#packet-size).
extension RelaySettings {
    /// The largest `netmtu` whose packets always reach old nodes. corosync 2 receives up to 10,000 bytes
    /// (FRAME_SIZE_MAX). Subtracted are the second header with which recovery retransmits a packet, the extra length of
    /// both headers in corosync 2's format, and its envelope with sha512.
    package static let largestPacket = 10_000 - 45 - 2 * 58 - (64 + 16 + 16)

    /// The most bytes that translation adds to a packet. Recovery retransmits a packet behind a second header, and each
    /// header has 99 bytes instead of 45. A message of group `sync` grows by 16 bytes, and a packet holds two at most,
    /// one of them from the previous ring.
    package static let packetGrowth = 2 * (99 - 45) + 2 * 16
}

extension CorosyncConf {
    /// The largest `netmtu` of corosync 3 with which no translated packet is larger than those of this ring of corosync
    /// 2, so that it needs IP fragments only where this ring did.
    ///
    /// corosync 3 sends up to `netmtu` bytes of UDP payload, whatever its transport. corosync 2 first subtracts the IP
    /// and UDP headers and its envelope, once for each ring. Datagrams between relays are smaller: knet adds 110 bytes
    /// at most, less than `packetGrowth`.
    package var unfragmentedMTU: Int {
        let size =
            networkMTU - networks.count * ((usesIPv6 ? 48 : 28) + reservedForEnvelope) - RelaySettings.packetGrowth
        return max(Self.smallestMTU, min(size, RelaySettings.largestPacket))
    }

    /// What corosync 2 reserves for its envelope: a prefix, the digest, and with a cipher a salt and two blocks
    /// (totemcrypto.c:801@ne).
    private var reservedForEnvelope: Int {
        guard let protection else { return 4 }
        // corosync 2 does not know the block size of 3DES, and falls back to 64 bytes.
        let block = protection.cipher == .tripleDES ? 64 : 16
        return 4 + protection.hash.digestSize + (protection.cipher == .none ? 0 : 16 + 2 * block)
    }
}
