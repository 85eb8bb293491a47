import WireFormat

/// Makes link-layer frames of UDP datagrams, for capture files. The memory is reused.
package struct DatagramFrame {
    /// The most recently built frame.
    var bytes: [UInt8] = []
    private var identification: UInt16 = 0

    /// The largest UDP payload that fits in an IPv4 packet.
    static let payloadLimit = 65535 - IPv4Header.size - UDPHeader.size

    package init() {}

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
        if source.address.family == .ipv4 { identification &+= 1 }
        appendDatagram(payload, missing: 0, from: source, to: destination)
        return nil
    }

    /// Calls `body` with a copy of `packet` whose datagram has `payload`, which must be no longer than its own, and
    /// lacks `missing` bytes at its end. The copy keeps the link layer and the IP identification, by which the
    /// recordings of one packet are matched. It has neither fragments nor tunnels.
    package mutating func withCopy(
        of packet: CapturedPacket,
        _ content: Decapsulation,
        payload: [UInt8],
        missing: Int,
        _ body: (CapturedPacket) throws -> Void
    ) rethrows {
        guard let source = content.sourceEndpoint, let destination = content.destinationEndpoint else {
            return try body(packet)
        }
        copyLinkLayer(of: packet, content, type: source.address.family == .ipv4 ? EtherType.ipv4 : EtherType.ipv6)
        identification = content.identification
        payload.withUnsafeBytes { appendDatagram($0, missing: missing, from: source, to: destination) }
        var copy = packet
        copy.originalLength = bytes.count + missing
        try bytes.withUnsafeBytes {
            copy.bytes = $0
            try body(copy)
        }
    }

    /// Begins the frame with the outermost link header and its VLAN tags, the last of which announces `type`.
    private mutating func copyLinkLayer(of packet: CapturedPacket, _ content: Decapsulation, type: UInt16) {
        var (size, typeOffset): (Int, Int?) =
            switch packet.linkType {
            case .ethernet: (EthernetHeader.size, 12)
            case .linuxCooked: (16, 14)
            case .linuxCooked2: (20, 0)
            case .loopback, .openBSDLoopback: (4, nil)
            case .rawIP, .unsupported: (0, nil)
            }
        for layer in content.protocols.dropFirst() {
            guard layer == .vlan else { break }
            (size, typeOffset) = (size + 4, size + 2)
        }
        bytes.removeAll(keepingCapacity: true)
        bytes.append(contentsOf: packet.bytes[..<size])
        if let typeOffset { store(type, at: typeOffset) }
    }

    private mutating func store(_ number: UInt16, at offset: Int) {
        bytes[offset] = UInt8(number >> 8)
        bytes[offset + 1] = UInt8(number & 255)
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
            var header = IPv4Header()
            header.totalLength = UInt16(clamping: IPv4Header.size + payloadCount)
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

    private mutating func appendDatagram(
        _ payload: UnsafeRawBufferPointer,
        missing: Int,
        from source: Endpoint,
        to destination: Endpoint
    ) {
        var header = UDPHeader()
        header.sourcePort = source.port
        header.destinationPort = destination.port
        header.length = UInt16(clamping: UDPHeader.size + payload.count + missing)
        appendInternetHeader(from: source.address, to: destination.address, payloadCount: Int(header.length))
        // Both IP headers end with the two addresses, which the checksum covers.
        let addresses = bytes.count - (source.address.family == .ipv4 ? 8 : 32)
        appendHeader(header)
        let checksumOffset = bytes.count - 2
        bytes.append(contentsOf: payload)
        var checksum = InternetChecksum()
        withUnsafeBytes(of: (UInt16(IPProtocol.udp).bigEndian, header.length.bigEndian)) { checksum.add($0) }
        checksum.add(bytes[addresses...])
        // Zero would mean that there is no checksum (RFC 768).
        store(checksum.value == 0 ? 0xFFFF : checksum.value, at: checksumOffset)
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
