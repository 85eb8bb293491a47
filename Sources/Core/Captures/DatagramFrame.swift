import WireFormat

/// Makes link-layer frames of UDP datagrams, for capture files. The memory is reused.
struct DatagramFrame {
    /// The most recently built frame.
    var bytes: [UInt8] = []
    private var identification: UInt16 = 0

    /// The largest UDP payload that fits in an IPv4 packet.
    static let payloadLimit = 65535 - IPv4Header.size - UDPHeader.size

    /// Wraps a datagram in one IP packet with checksums; on Ethernet, the MAC addresses are derived from the IP
    /// addresses. Returns the reason for a failure, or nil on success.
    mutating func make(
        _ payload: UnsafeRawBufferPointer,
        from source: Endpoint,
        to destination: Endpoint,
        on linkType: LinkType
    ) -> String? {
        guard payload.count <= Self.payloadLimit else {
            return "a datagram of \(payload.count) bytes does not fit in an IP packet"
        }
        guard source.address.family == destination.address.family else {
            return "a datagram from \(source) to \(destination) has no IP version"
        }
        bytes.removeAll(keepingCapacity: true)
        if linkType == .ethernet {
            appendHeader(
                EthernetHeader(
                    destination: Self.hardwareAddress(of: destination.address),
                    source: Self.hardwareAddress(of: source.address),
                    type: source.address.family == .ipv4 ? EtherType.ipv4 : EtherType.ipv6
                )
            )
        }
        appendInternetHeader(
            from: source.address,
            to: destination.address,
            payloadCount: UDPHeader.size + payload.count
        )
        appendUDPHeader(from: source, to: destination, payload: payload)
        bytes.append(contentsOf: payload)
        return nil
    }

    private mutating func appendHeader(_ header: some WireStructure) {
        var header = header
        let start = bytes.count
        bytes.append(contentsOf: repeatElement(0, count: IPv6Header.size))
        let written = bytes.withUnsafeMutableBytes { buffer -> Int in
            var writer = WireWriter(buffer, offset: start, byteOrder: .big)
            // There is room for the longest of the headers.
            do throws(WireError) { try header.visit(&writer) } catch { return start }
            return writer.offset
        }
        bytes.removeLast(bytes.count - written)
    }

    private mutating func appendInternetHeader(from source: IPAddress, to destination: IPAddress, payloadCount: Int) {
        if let source = source.ipv4Number, let destination = destination.ipv4Number {
            identification &+= 1
            var header = IPv4Header()
            header.totalLength = UInt16(IPv4Header.size + payloadCount)
            header.identification = identification
            header.nextProtocol = IPProtocol.udp
            header.source = source
            header.destination = destination
            let start = bytes.count
            appendHeader(header)
            var checksum = InternetChecksum()
            checksum.add(bytes[start...])
            header.checksum = checksum.value
            bytes.removeLast(bytes.count - start)
            appendHeader(header)
        } else if let source = source.ipv6Numbers, let destination = destination.ipv6Numbers {
            var header = IPv6Header()
            header.payloadLength = UInt16(payloadCount)
            header.nextHeader = IPProtocol.udp
            (header.sourceHigh, header.sourceLow) = source
            (header.destinationHigh, header.destinationLow) = destination
            appendHeader(header)
        }
    }

    private mutating func appendUDPHeader(
        from source: Endpoint,
        to destination: Endpoint,
        payload: UnsafeRawBufferPointer
    ) {
        var header = UDPHeader()
        header.sourcePort = source.port
        header.destinationPort = destination.port
        header.length = UInt16(UDPHeader.size + payload.count)
        var checksum = InternetChecksum()
        checksum.add(source.address.networkBytes)
        checksum.add(destination.address.networkBytes)
        checksum.add(
            [0, IPProtocol.udp]
                + [header.length, header.sourcePort, header.destinationPort, header.length].flatMap {
                    [UInt8($0 >> 8), UInt8($0 & 255)]
                }
        )
        checksum.add(payload)
        // Zero would mean that there is no checksum (RFC 768).
        header.checksum = checksum.value == 0 ? 0xFFFF : checksum.value
        appendHeader(header)
    }

    /// A locally administered address for a host, or the group address of a multicast (RFC 1112 section 6.4, RFC 2464
    /// section 7).
    private static func hardwareAddress(of address: IPAddress) -> InlineArray<6, UInt8> {
        let bytes = address.networkBytes
        let tail = bytes.suffix(4).map { $0 }
        return switch (address.family, bytes[0]) {
        case (.ipv4, 224...239): [0x01, 0x00, 0x5E, tail[1] & 0x7F, tail[2], tail[3]]
        case (.ipv4, _) where tail[3] == 255: [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF]
        case (.ipv6, 0xFF): [0x33, 0x33, tail[0], tail[1], tail[2], tail[3]]
        default: [0x02, 0x00, tail[0], tail[1], tail[2], tail[3]]
        }
    }
}
