import Captures
import Dissection
import OutageLedger
import WireFormat

/// Follows what each capture shows alone: when it recorded, and which packets passed its place.
package struct SightWatch {
    /// The packets of one route in one capture.
    package struct Sent {
        package var packets = 0
        /// Whether one of them answers a packet that came the other way.
        var hasAnswer = false
        /// When one last had the size of a token or a message, which only a node sends that hears its peer.
        package var lastData: Int64 = 0
        /// The tokens, and unreadable packets that may be tokens.
        package var tokens = Spells()
        package var others = Spells()

        package var first: Int64 { min(tokens.all.first?.first.time ?? .max, others.all.first?.first.time ?? .max) }
    }

    package struct Capture {
        /// The routes of corosync between two hosts.
        var routes: [TrafficWatch.Route: Sent] = [:]
        /// Multicast, a host's packets to itself, and kernel cman.
        var otherRoutes: [TrafficWatch.Route: Sent] = [:]
        /// Frames of any kind.
        package var frames = Spells()
        package var hasClusterPackets = false
        /// Whether it has ARP or ICMP, which a filter for the cluster's ports would have kept out.
        var isUnfiltered = false
        /// Whether it was made with `-i any`, and so goes on when an interface loses its carrier.
        var isOfAllInterfaces = false
        /// A link layer that cannot be dissected.
        package var unknownLinkType: Int32?
    }

    package private(set) var captures: [Capture]
    package private(set) var omitted = 0
    private var count = 0

    private static let limit = 16_384
    /// With a digest, a salt and some requests. The probes of the path MTU are longer.
    private static let longestToken = 400

    package init(inputs: Int) { captures = Array(repeating: Capture(), count: inputs) }

    mutating func processFrame(_ packet: Dissection, _ frame: CapturedPacket?) {
        let input = packet.input
        guard captures.indices.contains(input) else { return }
        captures[input].frames.note(Moment(packet))
        guard let frame else { return }
        if packet.content.kind == .arp || packet.content.kind == .icmp { captures[input].isUnfiltered = true }
        switch frame.linkType {
        case .linuxCooked, .linuxCooked2: captures[input].isOfAllInterfaces = !packet.isTunnelled
        case .unsupported(let number): captures[input].unknownLinkType = number
        default: break
        }
    }

    package mutating func process(_ packet: Dissection, _ kind: PacketKind, _ route: TrafficWatch.Route, isData: Bool) {
        let input = packet.input
        guard captures.indices.contains(input) else { return }
        guard count < Self.limit else { return omitted += 1 }
        captures[input].hasClusterPackets = true
        let isToken = isData && (kind == .token || packet.content.length <= Self.longestToken)
        func add(to sent: inout Sent) -> Int {
            sent.packets += 1
            if kind == .pong { sent.hasAnswer = true }
            if isData { sent.lastData = packet.time }
            if isToken { sent.tokens.note(Moment(packet)) } else { sent.others.note(Moment(packet)) }
            return sent.packets == 1 ? 1 : 0
        }
        if kind == .cman || route.source == route.destination || route.destination.isMulticastOrBroadcast {
            count += add(to: &captures[input].otherRoutes[route, default: Sent()])
        } else {
            count += add(to: &captures[input].routes[route, default: Sent()])
        }
    }
}

extension Dissection {
    /// Whether the frame's own link layer is that of a tunnel's ends, and says nothing about the packet in it.
    var isTunnelled: Bool { content.protocols.contains(where: \.isTunnel) }
}
