import TotemSecurity
import WireFormat

/// What fits into an IP packet (docs/protocol/knet.md#links).
enum PacketSizes {
    /// KNET_PMTUD_SIZE_V4: no IP packet is larger.
    static let largestMTU = 65_535

    /// KNET_HEADER_ALL_SIZE: the longest header, which is taken off for every packet.
    static let headerSize = 26

    /// Bytes of a path MTU probe in front of its filling.
    static let probeHeader = 9

    /// What every network carries.
    static func smallestMTU(_ family: IPAddress.Family) -> Int { family == .ipv4 ? 576 : 1280 }

    /// Bytes of the headers of IP and UDP.
    static func networkHeaders(_ family: IPAddress.Family) -> Int { family == .ipv4 ? 28 : 48 }

    /// Bytes of data that a packet in `envelope` carries where IP packets have `mtu` bytes.
    static func dataSize(mtu: Int, _ family: IPAddress.Family, _ envelope: KnetEnvelope?) -> Int {
        let datagram = mtu - networkHeaders(family)
        return (envelope?.capacity(ofDatagram: datagram) ?? datagram) - headerSize
    }

    /// Bytes of a packet that fills IP packets of `mtu` bytes as data of that size does.
    static func probeSize(mtu: Int, _ family: IPAddress.Family, _ envelope: KnetEnvelope?) -> Int {
        dataSize(mtu: mtu, family, envelope) + headerSize
    }
}
