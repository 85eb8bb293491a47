import Configuration

/// What `totem.netmtu` of corosync 3 may be while a relay translates its packets for corosync 2 (docs/preparing.md#packet-size).
package enum PacketSizes {
    /// The largest `netmtu` whose packets always reach corosync 2.
    static let largest = RelaySettings.largestPacket

    /// The smallest `netmtu` that the relay accepts.
    static let smallest = 576

    /// How many bytes translation adds to a packet at most. Recovery sends a packet again behind a second header, and each header has
    /// 99 bytes instead of 45. A message of group `sync` grows by 16 bytes, and a packet holds two at most, one of them from the
    /// previous ring.
    package static let growth = 2 * (99 - 45) + 2 * 16

    /// What corosync 3 takes without `netmtu` (totemconfig.c:2150@cs3).
    static func standard(of transport: String) -> Int { transport == "knet" ? 65_536 : 1500 }

    /// The largest `netmtu` with which no translated packet is larger than those of the old ring, so that it needs IP fragments only
    /// where the old ring did.
    ///
    /// corosync 3 sends up to `netmtu` bytes of UDP payload, whatever its transport. corosync 2 first subtracts the IP and UDP headers
    /// and its envelope, once for each ring. Datagrams between relays are smaller: knet adds 110 bytes at most, less than `growth`.
    static func unfragmented(beside old: CorosyncSettings, _ ring: RingSettings) -> Int {
        let headers = old.usesIPv6 ? 48 : 28
        let size = (ring.networkMTU ?? 1500) - ring.ports.count * (headers + envelope(of: old)) - growth
        return max(smallest, min(size, largest))
    }

    /// What corosync 2 reserves for its envelope: a prefix, the digest, and with a cipher a salt and two blocks (totemcrypto.c:801@ne).
    private static func envelope(of old: CorosyncSettings) -> Int {
        let isOn = old["totem.secauth"]?.value != "off"
        let cipher = old["totem.crypto_cipher"]?.value ?? (isOn ? "aes256" : "none")
        let hash = old["totem.crypto_hash"]?.value ?? (isOn ? "sha1" : "none")
        let digests: [String: Int] = ["none": 0, "md5": 16, "sha1": 20, "sha256": 32, "sha384": 48]
        // It does not know the block size of 3DES, and falls back to 64 bytes.
        let block = cipher == "3des" ? 64 : 16
        let encryption = cipher == "none" ? 0 : 16 + 2 * block
        return 4 + (digests[hash] ?? 64) + encryption
    }
}
