import WireFormat

/// What a message of ICMP says. Errors name the packet that they are about: they tell of closed firewalls, of hosts without a daemon, and of
/// paths that large packets do not pass.
public struct ICMPMessage: Sendable {
    /// What can be wrong with a packet.
    public enum Failure: Sendable, Hashable {
        /// Nobody listens on the port.
        case portUnreachable
        /// The host does not answer, or nobody knows the way.
        case unreachable
        /// A firewall refuses it.
        case prohibited
        /// It is larger than a part of the way admits.
        case tooBig
        /// It went round in circles, or fragments did not come.
        case timeExceeded
        /// Its header cannot be read.
        case parameterProblem
    }

    /// Its name in listings, e.g. `port unreachable`; nil for a message without one.
    public let name: StaticString?
    /// Type and code, by which RFC 792 and RFC 4443 have it.
    public let type: UInt8, code: UInt8
    /// Of an error: what is wrong.
    public let failure: Failure?
    /// The largest packet that passes, in bytes, where the message tells.
    public private(set) var pathMTU: Int?
    /// Of an error: who had sent the packet, with its port where the packet has one.
    public private(set) var source: IPAddress?, sourcePort: UInt16?
    /// Of an error: whom the packet was for.
    public private(set) var destination: IPAddress?, destinationPort: UInt16?

    /// The message of ICMP in `packet`, which `content` describes; nil when there is none, or too little of it was recorded.
    public init?(_ content: Decapsulation, in packet: CapturedPacket) {
        guard content.kind == .icmp, let address = content.source, content.rest.count >= ICMPHeader.size else { return nil }
        let bytes = UnsafeRawBufferPointer(rebasing: packet.bytes[content.rest.range])
        var header = ICMPHeader()
        var reader = WireReader(bytes, byteOrder: .big)
        do throws(WireError) { try header.visit(&reader) } catch { return nil }
        (type, code) = (header.type, header.code)
        (name, failure) = address.family == .ipv4 ? Self.meaning(header.type, header.code) : Self.meaningOf6(header.type, header.code)
        guard failure != nil else { return }
        if failure == .tooBig {
            let mtu = Int(address.family == .ipv4 ? header.rest & 0xFFFF : header.rest)
            if mtu > 0 { pathMTU = mtu }
        }
        readPacket(UnsafeRawBufferPointer(rebasing: bytes[ICMPHeader.size...]), address.family)
    }

    /// Reads the beginning of the packet that an error is about.
    private mutating func readPacket(_ bytes: UnsafeRawBufferPointer, _ family: IPAddress.Family) {
        var reader = WireReader(bytes, byteOrder: .big)
        let next: UInt8
        let end: Int
        do throws(WireError) {
            switch family {
            case .ipv4:
                var header = IPv4Header()
                try header.visit(&reader)
                (source, destination) = (IPAddress(ipv4: header.source), IPAddress(ipv4: header.destination))
                // Only the first fragment has ports.
                guard header.fragmentOffset == 0 else { return }
                (next, end) = (header.nextProtocol, header.length)
            case .ipv6:
                var header = IPv6Header()
                try header.visit(&reader)
                source = IPAddress(ipv6High: header.sourceHigh, low: header.sourceLow)
                destination = IPAddress(ipv6High: header.destinationHigh, low: header.destinationLow)
                (next, end) = (header.nextHeader, reader.offset)
            }
        } catch {
            return
        }
        guard IPProtocol.transport(next) != nil, bytes.count >= end + 4 else { return }
        func number(at offset: Int) -> UInt16 { UInt16(bytes[offset]) << 8 | UInt16(bytes[offset + 1]) }
        (sourcePort, destinationPort) = (number(at: end), number(at: end + 2))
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
