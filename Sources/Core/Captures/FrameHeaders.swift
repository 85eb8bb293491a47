import WireFormat

/// Receives the fields of the headers around a datagram, protocol by protocol.
public protocol HeaderSink: FieldSink {
    /// The fields of `layer` begin.
    mutating func beginHeader(_ layer: FrameProtocol, at offset: Int)
    /// The fields of the innermost header end before `offset`.
    mutating func endHeader(at offset: Int)
}

/// Reports every field of the headers that `Decapsulator` parses, for listings of the whole frame. Offsets are relative
/// to the frame.
public enum FrameHeaders<Sink: HeaderSink> {
    /// Reports the headers of `packet` to `sink`; `content` lists their protocols. A truncated header is reported as
    /// far as it goes.
    public static func dissect(_ packet: CapturedPacket, _ content: Decapsulation, into sink: Sink) {
        var headers = HeaderDissector(packet: packet, sink: AnyHeaderSink(sink: sink))
        for layer in content.protocols {
            guard headers.dissect(layer) else { return }
        }
    }
}

/// A type-erased sink, so that the header layouts are compiled only once, in this module.
private struct AnyHeaderSink: FieldSink {
    var sink: any HeaderSink

    mutating func field(_ name: StaticString, _ value: FieldValue, at range: ByteRange, _ format: FieldFormat) {
        sink.field(name, value, at: range, format)
    }

    mutating func beginGroup(_ name: StaticString, _ kind: FieldGroup, at offset: Int) {
        sink.beginGroup(name, kind, at: offset)
    }

    mutating func endGroup(at offset: Int) { sink.endGroup(at: offset) }

    func wantsField(_ name: StaticString) -> Bool { sink.wantsField(name) }
}

private struct HeaderDissector {
    let packet: CapturedPacket
    private var offset = 0
    private var sink: AnyHeaderSink

    init(packet: CapturedPacket, sink: AnyHeaderSink) {
        self.packet = packet
        self.sink = sink
    }

    /// Reports one header, and returns whether another can follow.
    mutating func dissect(_ layer: FrameProtocol) -> Bool {
        switch layer {
        case .ethernet: return show(EthernetHeader(), layer) != nil
        case .vlan: return show(VLANTag(), layer) != nil
        case .linuxCooked:
            return packet.linkType == .linuxCooked2
                ? show(LinuxCookedHeader2(), layer) != nil : show(LinuxCookedHeader(), layer) != nil
        case .loopback:
            offset += 4
            return offset <= packet.bytes.count
        case .raw: return true
        case .ipv4:
            let start = offset
            guard let header = show(IPv4Header(), layer), header.length >= IPv4Header.size else { return false }
            offset = start + header.length
            return offset <= packet.bytes.count && header.fragmentOffset == 0
        case .ipv6: return dissectIPv6()
        case .udp: return show(UDPHeader(), layer) != nil
        case .tcp: return show(TCPHeader(), layer) != nil
        case .icmp, .icmpv6: return show(ICMPHeader(), layer) != nil
        case .gre: return show(GREHeader(), layer) != nil
        case .erspan: return show(ERSPANHeader(), layer) != nil
        case .vxlan: return show(VXLANHeader(), layer) != nil
        case .geneve: return show(GeneveHeader(), layer) != nil
        case .mpls: return show(MPLSEntry(), layer) != nil
        case .arp, .igmp: return false
        }
    }

    private mutating func dissectIPv6() -> Bool {
        guard let header = show(IPv6Header(), .ipv6) else { return false }
        var next = header.nextHeader
        while IPProtocol.isExtension(next) {
            let start = offset
            guard let header = show(IPv6ExtensionHeader(), .ipv6) else { return false }
            if next == IPProtocol.fragment {
                guard header.fragmentOffset == 0 else { return false }
            } else {
                offset = start + header.size(of: next)
                guard offset <= packet.bytes.count else { return false }
            }
            next = header.nextHeader
        }
        return true
    }

    /// Reports the header at the current offset and advances past it; nil if the frame ends inside the header.
    private mutating func show<Header: WireStructure>(_ empty: Header, _ layer: FrameProtocol) -> Header? {
        var header = empty
        sink.sink.beginHeader(layer, at: offset)
        var dissector = WireDissector(packet.bytes, offset: offset, byteOrder: .big, sink: sink)
        var isWhole = true
        do throws(WireError) { try header.visit(&dissector) } catch { isWhole = false }
        sink = dissector.sink
        offset = dissector.offset
        sink.sink.endHeader(at: offset)
        return isWhole ? header : nil
    }
}

/// Describes the layouts of the headers, for lists of the available fields.
public enum FrameHeaderLayouts {
    /// Calls `body` for every header with a describer that starts inside the protocol `layer`.
    public static func describe<Sink: LayoutSink>(_ sink: Sink, _ body: (FrameProtocol, WireDescriber<Sink>) -> Void) {
        func show<Header: WireStructure>(_ empty: Header, _ layer: FrameProtocol) {
            var header = empty
            var describer = WireDescriber(sink)
            do throws(WireError) {
                try header.visit(&describer)
                body(layer, describer)
            } catch {
                // A describer reads nothing, so that no header can fail.
            }
        }
        show(EthernetHeader(), .ethernet)
        show(VLANTag(), .vlan)
        show(LinuxCookedHeader(), .linuxCooked)
        show(LinuxCookedHeader2(), .linuxCooked)
        show(IPv4Header(), .ipv4)
        show(IPv6Header(), .ipv6)
        show(IPv6ExtensionHeader(), .ipv6)
        show(UDPHeader(), .udp)
        show(TCPHeader(), .tcp)
        show(ICMPHeader(), .icmp)
        show(ICMPHeader(), .icmpv6)
        show(GREHeader(), .gre)
        show(ERSPANHeader(), .erspan)
        show(VXLANHeader(), .vxlan)
        show(GeneveHeader(), .geneve)
        show(MPLSEntry(), .mpls)
    }
}
