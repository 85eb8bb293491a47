import WireFormat

/// The contents of a frame, as found by `Decapsulator`. Payloads are byte ranges, so nothing is copied.
public struct Decapsulation: Sendable {
    public enum Kind: Sendable, Hashable {
        /// An unfragmented UDP datagram, or the fragment that completes one.
        case datagram
        /// A TCP segment. `TCPStreams` puts the bytes of segments in order.
        case segment
        /// A fragment that completes no datagram.
        case fragment
        /// ICMP or ICMPv6.
        case icmp
        case arp
        /// Anything else.
        case other
    }

    /// The location of the payload of a datagram or segment.
    enum Payload: Sendable {
        case frame(ByteRange)
        case reassembled(ByteRange)
    }

    public var kind = Kind.other
    /// Its protocols, outermost first.
    public var protocols = ProtocolStack()
    /// The source IP address, if any.
    public var source: IPAddress?
    /// The destination IP address, if any.
    public var destination: IPAddress?
    /// The UDP or TCP source port; zero for other frames.
    public var sourcePort: UInt16 = 0
    /// The UDP or TCP destination port; zero for other frames.
    public var destinationPort: UInt16 = 0
    /// The UDP or TCP payload length according to the headers; the capture may hold fewer bytes. Zero for other frames.
    public var length = 0
    /// The TCP sequence number of a segment.
    public var sequence: UInt32 = 0
    /// The TCP acknowledgement number of a segment.
    public var acknowledgement: UInt32 = 0
    /// The TCP control bits of a segment.
    public var flags = TCPFlags()
    /// Whether `rest` is an SCTP packet. Such a frame is of the kind `other`.
    package internal(set) var isSCTP = false
    /// The IPv4 identification, which all fragments of a packet share. Zero for IPv6, and if the sender sets none,
    /// which is allowed with the don't-fragment flag.
    public var identification: UInt16 = 0
    /// The number of fragments from which the datagram or segment was reassembled; 1 if it was not fragmented.
    public var fragments = 1
    /// The number of incomplete datagrams that were discarded when this frame arrived, after a timeout or for lack of
    /// space.
    public var abandonedDatagrams = 0
    /// The first problem in the frame's headers.
    public var problem: FrameProblem?

    /// The range of the frame that follows the parsed headers, if the frame is neither a datagram nor a segment.
    public internal(set) var rest = ByteRange()

    var payload = Payload.frame(ByteRange())

    /// The offset of the payload in the frame; nil if it was reassembled from fragments.
    public var payloadOffset: Int? {
        if case .frame(let range) = payload { range.start } else { nil }
    }

    /// The payload within `packet`, which must be the decapsulated packet; nil if it was reassembled from fragments.
    @inline(__always)
    public func payload(in packet: CapturedPacket) -> UnsafeRawBufferPointer? {
        guard case .frame(let range) = payload else { return nil }
        return UnsafeRawBufferPointer(rebasing: packet.bytes[range.range])
    }

    /// Describes a frame of an unknown kind.
    public init() {}

    /// The source address and port; nil unless the frame is a datagram or segment.
    public var sourceEndpoint: Endpoint? { hasPorts ? source.map { Endpoint($0, sourcePort) } : nil }
    /// The destination address and port; nil unless the frame is a datagram or segment.
    public var destinationEndpoint: Endpoint? { hasPorts ? destination.map { Endpoint($0, destinationPort) } : nil }

    private var hasPorts: Bool { kind == .datagram || kind == .segment }
}

/// A problem in the headers of a frame.
public enum FrameProblem: Sendable, Hashable, CustomStringConvertible {
    /// The capture truncated the frame, and the missing bytes are needed.
    case cut(recorded: Int, original: Int)
    /// A header does not fit in the frame.
    case truncatedHeader(FrameProtocol)
    /// The IP version is neither the one that the link layer announces nor 4 or 6.
    case invalidVersion(UInt8)
    /// A length in a header is too small for the header itself or too large for the frame.
    case invalidLength(FrameProtocol, Int)
    /// Overlapping fragments differ, or the fragments do not fit together.
    case contradictoryFragments

    public var description: String {
        switch self {
        case .cut(let recorded, let original): "recorded incompletely: \(recorded) of \(original) bytes of the frame"
        case .truncatedHeader(let layer): "truncated \(layer.name) header"
        case .invalidVersion(let version): "invalid IP version \(version)"
        case .invalidLength(let layer, let length): "invalid \(layer.name) length \(length)"
        case .contradictoryFragments: "IP fragments that contradict each other"
        }
    }
}

/// Strips the link-layer, IP, UDP and TCP headers from frames and reassembles IP fragments. In steady state it
/// allocates nothing.
///
/// Checksums are not verified, because they are unfinished in packets that are captured on the sending host.
public struct Decapsulator: Sendable {
    private var reassembler: FragmentReassembler

    public init() {
        reassembler = FragmentReassembler()
    }

    package init(datagramLimit: Int, byteLimit: Int, timeLimit: Int64) {
        reassembler = FragmentReassembler(datagramLimit: datagramLimit, byteLimit: byteLimit, timeLimit: timeLimit)
    }

    /// The number of datagrams that still lack fragments.
    public var unfinishedDatagrams: Int { reassembler.unfinishedCount }

    /// Strips the headers from `packet`.
    public mutating func decapsulate(_ packet: CapturedPacket) -> Decapsulation {
        var result = Decapsulation()
        decapsulate(packet, into: &result)
        return result
    }

    /// Strips the headers from `packet` and overwrites `result`, which may be reused from another packet.
    @inline(__always)
    public mutating func decapsulate(_ packet: CapturedPacket, into result: inout Decapsulation) {
        if !result.parseWholeDatagram(packet) { result = decapsulateAny(packet) }
    }

    @inline(never)
    private mutating func decapsulateAny(_ packet: CapturedPacket) -> Decapsulation {
        let abandoned = reassembler.abandoned
        var pass = Pass(packet)
        pass.run(&reassembler)
        pass.keepRest()
        pass.result.abandonedDatagrams = reassembler.abandoned - abandoned
        return pass.result
    }

    /// Calls `body` with the payload of the datagram or segment that the last call of `decapsulate` found in `packet`;
    /// empty when it found none. The bytes are valid during the call.
    @inline(__always)
    public func withPayload<Result>(
        of content: Decapsulation,
        in packet: CapturedPacket,
        _ body: (UnsafeRawBufferPointer) throws -> Result
    ) rethrows -> Result {
        switch content.payload {
        case .frame(let range):
            return try body(UnsafeRawBufferPointer(rebasing: packet.bytes[range.range]))
        case .reassembled(let range):
            return try reassembler.completed.withUnsafeBytes { bytes in
                try body(UnsafeRawBufferPointer(rebasing: bytes[range.range]))
            }
        }
    }
}

extension Decapsulation {
    /// The fast path for the most common frame: an unfragmented UDP datagram over IPv4 without options on untagged
    /// Ethernet. Returns false and changes nothing for any other or malformed frame.
    @inline(__always)
    fileprivate mutating func parseWholeDatagram(_ packet: CapturedPacket) -> Bool {
        let size = EthernetHeader.size + IPv4Header.size + UDPHeader.size
        guard packet.linkType == .ethernet, packet.bytes.count >= size else { return false }
        var ethernet = EthernetHeader()
        var internet = IPv4Header()
        var udp = UDPHeader()
        // The reader is exactly as long as the three headers, so the compiler can drop the bounds checks.
        var reader = WireReader(UnsafeRawBufferPointer(start: packet.bytes.baseAddress, count: size), byteOrder: .big)
        do throws(WireError) {
            try ethernet.visit(&reader)
            try internet.visit(&reader)
            try udp.visit(&reader)
        } catch {
            return false
        }
        guard ethernet.type == EtherType.ipv4, internet.versionAndLength == 0x45,
            internet.nextProtocol == IPProtocol.udp,
            internet.fragmentOffset == 0, !internet.hasMoreFragments,
            EthernetHeader.size + Int(internet.totalLength) <= packet.bytes.count,
            !TunnelPort.contains(udp.destinationPort), Int(udp.length) >= UDPHeader.size,
            IPv4Header.size + Int(udp.length) <= Int(internet.totalLength)
        else { return false }
        self = Decapsulation()
        kind = .datagram
        protocols = .ethernetDatagram
        source = IPAddress(ipv4: internet.source)
        destination = IPAddress(ipv4: internet.destination)
        sourcePort = udp.sourcePort
        destinationPort = udp.destinationPort
        length = Int(udp.length) - UDPHeader.size
        identification = internet.identification
        payload = .frame(ByteRange(start: size, count: length))
        return true
    }
}

/// The state of parsing one frame's headers.
private struct Pass {
    let packet: CapturedPacket
    var reader: WireReader
    var result = Decapsulation()
    /// The end of the current protocol's bytes. A length in a header can place it before the end of the frame.
    var end: Int

    init(_ packet: CapturedPacket) {
        self.packet = packet
        reader = WireReader(packet.bytes, byteOrder: .big)
        end = packet.bytes.count
    }

    /// Whether the capture truncated the frame.
    var isCut: Bool { packet.bytes.count < packet.originalLength }

    /// Keeps only the first problem, because later ones follow from it.
    mutating func fail(_ problem: FrameProblem) {
        guard result.problem == nil else { return }
        result.problem = isCut ? .cut(recorded: packet.bytes.count, original: packet.originalLength) : problem
    }

    /// Reads a header; nil when the frame is too short for it.
    mutating func header<Header: WireStructure>(_ layer: FrameProtocol) -> Header? {
        var header = Header()
        do throws(WireError) {
            try header.visit(&reader)
            return header
        } catch {
            fail(.truncatedHeader(layer))
            return nil
        }
    }

    /// Records the unparsed rest of a frame that holds no datagram.
    mutating func keepRest() {
        guard result.kind != .datagram, result.kind != .segment, result.fragments == 1, reader.offset < end else {
            return
        }
        result.rest = ByteRange(start: reader.offset, count: end - reader.offset)
    }

    mutating func run(_ reassembler: inout FragmentReassembler) {
        switch packet.linkType {
        case .ethernet:
            result.protocols.append(.ethernet)
            guard let header: EthernetHeader = header(.ethernet) else { return }
            network(header.type, &reassembler)
        case .linuxCooked:
            result.protocols.append(.linuxCooked)
            guard let header: LinuxCookedHeader = header(.linuxCooked) else { return }
            network(header.type, &reassembler)
        case .linuxCooked2:
            result.protocols.append(.linuxCooked)
            guard let header: LinuxCookedHeader2 = header(.linuxCooked) else { return }
            network(header.type, &reassembler)
        case .loopback, .openBSDLoopback:
            result.protocols.append(.loopback)
            guard let header: LoopbackHeader = header(.loopback) else { return }
            if header.isInternet { rawIP(&reassembler) }
        case .rawIP:
            result.protocols.append(.raw)
            rawIP(&reassembler)
        case .unsupported:
            break
        }
    }

    mutating func rawIP(_ reassembler: inout FragmentReassembler) {
        guard reader.remaining > 0 else { return fail(.truncatedHeader(.ipv4)) }
        switch packet.bytes[reader.offset] >> 4 {
        case 4: ipv4(&reassembler)
        case 6: ipv6(&reassembler)
        case let version: fail(.invalidVersion(version))
        }
    }

    mutating func network(_ first: UInt16, _ reassembler: inout FragmentReassembler) {
        var type = first
        while EtherType.isTag(type), !result.protocols.isFull {
            result.protocols.append(.vlan)
            guard let tag: VLANTag = header(.vlan) else { return }
            type = tag.type
        }
        switch type {
        case EtherType.ipv4: ipv4(&reassembler)
        case EtherType.ipv6: ipv6(&reassembler)
        case EtherType.arp:
            result.protocols.append(.arp)
            result.kind = .arp
        case _ where EtherType.isMPLS(type): labels(&reassembler)
        default: break
        }
    }

    /// Skips a stack of MPLS labels. The four bits after it give the IP version.
    mutating func labels(_ reassembler: inout FragmentReassembler) {
        while !result.protocols.isFull {
            result.protocols.append(.mpls)
            guard let entry: MPLSEntry = header(.mpls) else { return }
            if entry.isLast { return rawIP(&reassembler) }
        }
    }

    /// Discards the results for the outer headers of a tunnel, because only the inner packet matters.
    mutating func enterTunnel() {
        var inner = Decapsulation()
        inner.protocols = result.protocols
        inner.problem = result.problem
        result = inner
    }

    /// Parses an encapsulated frame that begins at the current offset.
    mutating func bridged(_ reassembler: inout FragmentReassembler) {
        enterTunnel()
        result.protocols.append(.ethernet)
        guard let header: EthernetHeader = header(.ethernet) else { return }
        network(header.type, &reassembler)
    }

    mutating func gre(_ reassembler: inout FragmentReassembler) {
        result.protocols.append(.gre)
        guard let header: GREHeader = header(.gre), header.isRead else { return }
        switch header.type {
        case EtherType.bridging: bridged(&reassembler)
        case EtherType.erspan, EtherType.erspanIII:
            // ERSPAN type I has no sequence number and no header.
            if header.hasSequence || header.type == EtherType.erspanIII {
                result.protocols.append(.erspan)
                guard let _: ERSPANHeader = self.header(.erspan) else { return }
            }
            bridged(&reassembler)
        default:
            enterTunnel()
            network(header.type, &reassembler)
        }
    }

    /// Parses the inner frame if the datagram belongs to a tunnel.
    mutating func openDatagram(_ reassembler: inout FragmentReassembler) {
        guard result.kind == .datagram, TunnelPort.contains(result.destinationPort), !result.protocols.isFull,
            case .frame(let range) = result.payload
        else { return }
        var inside = WireReader(packet.bytes, offset: range.start, byteOrder: .big)
        if result.destinationPort == TunnelPort.geneve {
            var header = GeneveHeader()
            do throws(WireError) { try header.visit(&inside) } catch { return }
            guard header.isRead else { return }
            result.protocols.append(.geneve)
            reader = inside
            if header.type == EtherType.bridging { return bridged(&reassembler) }
            enterTunnel()
            network(header.type, &reassembler)
        } else {
            var header = VXLANHeader()
            do throws(WireError) { try header.visit(&inside) } catch { return }
            guard header.isRead else { return }
            result.protocols.append(.vxlan)
            reader = inside
            bridged(&reassembler)
        }
    }

    mutating func ipv4(_ reassembler: inout FragmentReassembler) {
        result.protocols.append(.ipv4)
        let start = reader.offset
        guard let header: IPv4Header = header(.ipv4) else { return }
        guard header.versionAndLength >> 4 == 4 else { return fail(.invalidVersion(header.versionAndLength >> 4)) }
        // The length of a TCP segment that the network card is to divide may not fit in its header (BIG TCP).
        let isOversized = header.totalLength == 0 && header.nextProtocol == IPProtocol.tcp
        let length = isOversized ? max(packet.originalLength, packet.bytes.count) - start : Int(header.totalLength)
        result.source = IPAddress(ipv4: header.source)
        result.destination = IPAddress(ipv4: header.destination)
        result.identification = header.identification
        guard header.length >= IPv4Header.size, header.length <= length else {
            return fail(.invalidLength(.ipv4, length))
        }
        let recorded = packet.bytes.count - start
        guard header.length <= recorded else { return fail(.truncatedHeader(.ipv4)) }
        // A packet that is shorter than its header claims is still shown.
        if length > recorded { fail(.invalidLength(.ipv4, length)) }
        // Short Ethernet frames are padded: only what the header counts belongs to the packet.
        end = start + min(length, recorded)
        reader = WireReader(packet.bytes, offset: start + header.length, byteOrder: .big)
        let missing = start + length - end
        if header.hasMoreFragments || header.fragmentOffset > 0 {
            fragment(
                of: header.nextProtocol,
                at: header.fragmentOffset,
                isLast: !header.hasMoreFragments,
                identification: UInt32(header.identification),
                missing: missing,
                &reassembler
            )
        } else {
            transport(header.nextProtocol, missing: missing, &reassembler)
        }
    }

    mutating func ipv6(_ reassembler: inout FragmentReassembler) {
        result.protocols.append(.ipv6)
        guard let header: IPv6Header = header(.ipv6) else { return }
        guard header.versionClassFlow >> 28 == 6 else {
            return fail(.invalidVersion(UInt8(header.versionClassFlow >> 28)))
        }
        result.source = IPAddress(ipv6High: header.sourceHigh, low: header.sourceLow)
        result.destination = IPAddress(ipv6High: header.destinationHigh, low: header.destinationLow)
        let recorded = reader.remaining
        // BIG TCP, whose jumbo option is in a hop-by-hop header if it has one.
        let isOversized = header.payloadLength == 0 && (header.nextHeader == IPProtocol.tcp || header.nextHeader == 0)
        let payloadLength =
            isOversized ? max(packet.originalLength, packet.bytes.count) - reader.offset : Int(header.payloadLength)
        if payloadLength > recorded { fail(.invalidLength(.ipv6, payloadLength)) }
        end = reader.offset + min(payloadLength, recorded)
        let missing = payloadLength - (end - reader.offset)
        var next = header.nextHeader
        while true {
            let start = reader.offset
            switch next {
            case _ where next != IPProtocol.fragment && IPProtocol.isExtension(next):
                guard end - start >= 8, let header: IPv6ExtensionHeader = self.header(.ipv6) else {
                    return fail(.truncatedHeader(.ipv6))
                }
                let length = header.size(of: next)
                guard length <= end - start else { return fail(.invalidLength(.ipv6, length)) }
                reader = WireReader(packet.bytes, offset: start + length, byteOrder: .big)
                next = header.nextHeader
            case IPProtocol.fragment:
                guard end - start >= 8, let header: IPv6ExtensionHeader = self.header(.ipv6) else {
                    return fail(.truncatedHeader(.ipv6))
                }
                next = header.nextHeader
                if header.hasMoreFragments || header.fragmentOffset > 0 {
                    return fragment(
                        of: next,
                        at: header.fragmentOffset,
                        isLast: !header.hasMoreFragments,
                        identification: header.identification,
                        missing: missing,
                        &reassembler
                    )
                }
            default:
                return transport(next, missing: missing, &reassembler)
            }
        }
    }

    /// Handles a fragment whose last `missing` bytes were not captured.
    mutating func fragment(
        of next: UInt8,
        at offset: Int,
        isLast: Bool,
        identification: UInt32,
        missing: Int,
        _ reassembler: inout FragmentReassembler
    ) {
        result.kind = .fragment
        guard let layer = IPProtocol.transport(next), let source = result.source, let destination = result.destination
        else { return }
        result.protocols.append(layer)
        guard missing == 0 else { return fail(.truncatedHeader(layer)) }
        let outcome = reassembler.insert(
            UnsafeRawBufferPointer(rebasing: packet.bytes[reader.offset..<end]),
            at: offset,
            isLast: isLast,
            key: FragmentReassembler.Key(
                source: source,
                destination: destination,
                next: next,
                identification: identification
            ),
            time: packet.time
        )
        switch outcome {
        case .incomplete: break
        case .contradictory: result.problem = .contradictoryFragments
        case .complete(let fragments):
            result.fragments = fragments
            reassembler.completed.withUnsafeBytes { bytes in
                reader = WireReader(bytes, byteOrder: .big)
                if layer == .tcp {
                    tcp(count: bytes.count, missing: 0)
                } else {
                    udp(count: bytes.count, missing: 0)
                }
            }
            if case .frame(let range) = result.payload { result.payload = .reassembled(range) }
        }
    }

    mutating func transport(_ next: UInt8, missing: Int, _ reassembler: inout FragmentReassembler) {
        // Tunnels can be nested.
        guard !result.protocols.isFull else { return }
        switch next {
        case IPProtocol.udp:
            result.protocols.append(.udp)
            udp(count: end - reader.offset, missing: missing)
            openDatagram(&reassembler)
        case IPProtocol.tcp:
            result.protocols.append(.tcp)
            tcp(count: end - reader.offset, missing: missing)
        case IPProtocol.icmp:
            result.protocols.append(.icmp)
            result.kind = .icmp
        case IPProtocol.icmp6:
            result.protocols.append(.icmpv6)
            result.kind = .icmp
        case IPProtocol.sctp: result.isSCTP = true
        case IPProtocol.igmp: result.protocols.append(.igmp)
        case IPProtocol.gre: gre(&reassembler)
        case IPProtocol.ipv4:
            enterTunnel()
            ipv4(&reassembler)
        case IPProtocol.ipv6:
            enterTunnel()
            ipv6(&reassembler)
        default: break
        }
    }

    /// Reads a UDP header. `count` bytes of header and payload were captured, and `missing` more were not.
    mutating func udp(count: Int, missing: Int) {
        let start = reader.offset
        result.kind = .other
        guard count >= UDPHeader.size, let header: UDPHeader = header(.udp) else { return fail(.truncatedHeader(.udp)) }
        let length = Int(header.length)
        guard length >= UDPHeader.size else { return fail(.invalidLength(.udp, length)) }
        if length > count + missing { fail(.invalidLength(.udp, length)) }
        result.kind = .datagram
        result.sourcePort = header.sourcePort
        result.destinationPort = header.destinationPort
        result.length = length - UDPHeader.size
        if length > count { fail(.truncatedHeader(.udp)) }
        result.payload = .frame(ByteRange(start: start + UDPHeader.size, count: min(length, count) - UDPHeader.size))
    }

    /// Reads a TCP header. `count` bytes of header and payload were captured, and `missing` more were not.
    mutating func tcp(count: Int, missing: Int) {
        let start = reader.offset
        result.kind = .other
        guard count >= TCPHeader.size, let header: TCPHeader = header(.tcp) else { return fail(.truncatedHeader(.tcp)) }
        guard header.length >= TCPHeader.size, header.length <= count + missing else {
            return fail(.invalidLength(.tcp, header.length))
        }
        result.kind = .segment
        result.sourcePort = header.sourcePort
        result.destinationPort = header.destinationPort
        result.sequence = header.sequence
        result.acknowledgement = header.acknowledgement
        result.flags = header.flags
        result.length = count + missing - header.length
        if missing > 0 { fail(.truncatedHeader(.tcp)) }
        let first = min(header.length, count)
        result.payload = .frame(ByteRange(start: start + first, count: count - first))
    }
}
