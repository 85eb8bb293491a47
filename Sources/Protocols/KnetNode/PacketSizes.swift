import TotemSecurity
import WireFormat

/// Size calculations for IP packets (docs/protocol/knet.md#links).
enum PacketSizes {
    /// KNET_PMTUD_SIZE_V4: no IP packet is larger.
    static let largestMTU = 65_535

    /// KNET_HEADER_ALL_SIZE: the longest header, which is reserved in every packet.
    static let headerSize = 26

    /// The size of a path MTU probe before its padding.
    static let probeHeader = 9

    /// The MTU that every network supports.
    static func smallestMTU(_ family: IPAddress.Family) -> Int { family == .ipv4 ? 576 : 1280 }

    /// Bytes of the headers of IP and UDP.
    static func networkHeaders(_ family: IPAddress.Family) -> Int { family == .ipv4 ? 28 : 48 }

    /// The payload size of a packet in `envelope` for the given `mtu`.
    static func dataSize(mtu: Int, _ family: IPAddress.Family, _ envelope: KnetEnvelope?) -> Int {
        let datagram = mtu - networkHeaders(family)
        return (envelope?.capacity(ofDatagram: datagram) ?? datagram) - headerSize
    }

    /// The size of a probe that is as large as a full data packet for `mtu`.
    static func probeSize(mtu: Int, _ family: IPAddress.Family, _ envelope: KnetEnvelope?) -> Int {
        dataSize(mtu: mtu, family, envelope) + headerSize
    }
}
