import WireFormat

/// An ICMP message. Errors identify the offending packet, and so reveal firewalls that reject traffic, hosts without a
/// daemon, and paths with a small MTU.
public struct ICMPMessage: Sendable {
    /// The reason why a packet was not delivered.
    public enum Failure: Sendable, Hashable {
        /// No process listens on the port.
        case portUnreachable
        /// The host does not answer, or there is no route to it.
        case unreachable
        /// A firewall rejected the packet.
        case prohibited
        /// The packet exceeds the path MTU.
        case tooBig
        /// The packet was caught in a routing loop, or its reassembly timed out.
        case timeExceeded
        /// The packet's header is invalid.
        case parameterProblem
    }

    /// Its name in listings, e.g. `port unreachable`; nil for a message without one.
    public let name: StaticString?
    /// The type and code, as in RFC 792 and RFC 4443.
    public let type: UInt8, code: UInt8
    /// Nil unless the message is an error.
    public let failure: Failure?
    /// The path MTU in bytes, if the message reports it.
    public private(set) var pathMTU: Int?
    /// For an error: the source of the offending packet, and its port if it has one.
    public private(set) var source: IPAddress?, sourcePort: UInt16?
    /// For an error: the destination of the offending packet.
    public private(set) var destination: IPAddress?, destinationPort: UInt16?

    /// The ICMP message in `packet`, which `content` describes; nil if there is none, or too little of it was captured.
    public init?(_ content: Decapsulation, in packet: CapturedPacket) {
        guard content.kind == .icmp, let address = content.source, content.rest.count >= ICMPHeader.size else {
            return nil
        }
        let bytes = UnsafeRawBufferPointer(rebasing: packet.bytes[content.rest.range])
        var header = ICMPHeader()
        var reader = WireReader(bytes, byteOrder: .big)
        do throws(WireError) { try header.visit(&reader) } catch { return nil }
        type = header.type
        code = header.code
        (name, failure) =
            address.family == .ipv4 ? Self.meaning(header.type, header.code) : Self.meaningOf6(header.type, header.code)
        guard failure != nil else { return }
        if failure == .tooBig {
            let mtu = Int(address.family == .ipv4 ? header.rest & 0xFFFF : header.rest)
            if mtu > 0 { pathMTU = mtu }
        }
        readPacket(UnsafeRawBufferPointer(rebasing: bytes[ICMPHeader.size...]), address.family)
    }

    /// Reads the start of the offending packet, which an error quotes.
    private mutating func readPacket(_ bytes: UnsafeRawBufferPointer, _ family: IPAddress.Family) {
        var reader = WireReader(bytes, byteOrder: .big)
        let next: UInt8
        let end: Int
        do throws(WireError) {
            switch family {
            case .ipv4:
                var header = IPv4Header()
                try header.visit(&reader)
                source = IPAddress(ipv4: header.source)
                destination = IPAddress(ipv4: header.destination)
                // Only the first fragment has ports.
                guard header.fragmentOffset == 0 else { return }
                next = header.nextProtocol
                end = header.length
            case .ipv6:
                var header = IPv6Header()
                try header.visit(&reader)
                source = IPAddress(ipv6High: header.sourceHigh, low: header.sourceLow)
                destination = IPAddress(ipv6High: header.destinationHigh, low: header.destinationLow)
                next = header.nextHeader
                end = reader.offset
            }
        } catch {
            return
        }
        guard IPProtocol.transport(next) != nil, bytes.count >= end + 4 else { return }
        func number(at offset: Int) -> UInt16 { UInt16(bytes[offset]) << 8 | UInt16(bytes[offset + 1]) }
        sourcePort = number(at: end)
        destinationPort = number(at: end + 2)
    }

    private static func meaning(_ type: UInt8, _ code: UInt8) -> (StaticString?, Failure?) {
        switch (type, code) {
        case (0, _): ("echo reply", nil)
        case (8, _): ("echo request", nil)
        case (3, 3): ("port unreachable", .portUnreachable)
        case (3, 4): ("fragmentation needed", .tooBig)
        case (3, 9), (3, 10), (3, 13): ("prohibited", .prohibited)
        case (3, 0), (3, 6), (3, 11): ("network unreachable", .unreachable)
        case (3, 2): ("protocol unreachable", .unreachable)
        case (3, _): ("host unreachable", .unreachable)
        case (5, _): ("redirect", nil)
        case (11, 1): ("fragment reassembly time exceeded", .timeExceeded)
        case (11, _): ("time to live exceeded", .timeExceeded)
        case (12, _): ("parameter problem", .parameterProblem)
        default: (nil, nil)
        }
    }

    private static func meaningOf6(_ type: UInt8, _ code: UInt8) -> (StaticString?, Failure?) {
        switch (type, code) {
        case (1, 4): ("port unreachable", .portUnreachable)
        case (1, 1), (1, 5), (1, 6): ("prohibited", .prohibited)
        case (1, 0): ("network unreachable", .unreachable)
        case (1, _): ("host unreachable", .unreachable)
        case (2, _): ("packet too big", .tooBig)
        case (3, 1): ("fragment reassembly time exceeded", .timeExceeded)
        case (3, _): ("hop limit exceeded", .timeExceeded)
        case (4, _): ("parameter problem", .parameterProblem)
        case (128, _): ("echo request", nil)
        case (129, _): ("echo reply", nil)
        case (133, _): ("router solicitation", nil)
        case (134, _): ("router advertisement", nil)
        case (135, _): ("neighbor solicitation", nil)
        case (136, _): ("neighbor advertisement", nil)
        case (143, _): ("multicast listener report", nil)
        default: (nil, nil)
        }
    }
}
