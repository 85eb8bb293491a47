/// A protocol that a frame consists of, outermost first.
public enum FrameProtocol: UInt8, Sendable, Hashable, CaseIterable {
    case ethernet = 1
    case vlan, linuxCooked, loopback, raw, arp, ipv4, ipv6, icmp, icmpv6, udp, tcp, igmp, gre, erspan, vxlan, geneve,
        mpls

    /// Its name in tshark.
    public var name: StaticString {
        switch self {
        case .ethernet: "eth"
        case .vlan: "vlan"
        case .linuxCooked: "sll"
        case .loopback: "null"
        case .raw: "raw"
        case .arp: "arp"
        case .ipv4: "ip"
        case .ipv6: "ipv6"
        case .icmp: "icmp"
        case .icmpv6: "icmpv6"
        case .udp: "udp"
        case .tcp: "tcp"
        case .igmp: "igmp"
        case .gre: "gre"
        case .erspan: "erspan"
        case .vxlan: "vxlan"
        case .geneve: "geneve"
        case .mpls: "mpls"
        }
    }
}

extension FrameProtocol {
    /// Whether it carries other frames or packets.
    public var isTunnel: Bool {
        switch self {
        case .gre, .erspan, .vxlan, .geneve, .mpls: true
        default: false
        }
    }
}

/// The protocols of a frame, outermost first, stored inline. It holds up to 16; deeper nesting of VLAN tags and tunnels
/// is not dissected.
public struct ProtocolStack: Sendable, Hashable, Sequence {
    private var packed: UInt128 = 0
    public private(set) var count = 0

    public init() {}

    var isFull: Bool { count == 16 }

    /// Nil if the stack is empty.
    public var innermost: FrameProtocol? {
        count == 0 ? nil : FrameProtocol(rawValue: UInt8(truncatingIfNeeded: packed >> UInt128(8 * (count - 1))))
    }

    /// Ethernet, IPv4 and UDP: the stack of most packets.
    package static var ethernetDatagram: ProtocolStack {
        @inline(__always) get {
            var stack = ProtocolStack()
            stack.append(.ethernet)
            stack.append(.ipv4)
            stack.append(.udp)
            return stack
        }
    }

    @inline(__always)
    mutating func append(_ layer: FrameProtocol) {
        guard !isFull else { return }
        packed |= UInt128(layer.rawValue) << UInt128(8 * count)
        count += 1
    }

    public struct Iterator: IteratorProtocol {
        var packed: UInt128

        public mutating func next() -> FrameProtocol? {
            defer { packed >>= 8 }
            return FrameProtocol(rawValue: UInt8(truncatingIfNeeded: packed))
        }
    }

    public func makeIterator() -> Iterator { Iterator(packed: packed) }
}
