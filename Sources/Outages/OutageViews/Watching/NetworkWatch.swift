import Captures
import Dissection
import OutageLedger
import WireFormat

/// Follows the traffic around the cluster's own packets: link-layer headers, ARP, ICMP errors, and TCP to a quorum
/// server.
package struct NetworkWatch {
    package struct ICMPError: Hashable {
        package var failure: ICMPMessage.Failure
        package var reporter: IPAddress
        /// The packet that it is about.
        package var source: IPAddress
        package var destination: IPAddress
        package var port: UInt16
    }

    /// An address, as one capture file shows it.
    package struct Place: Hashable {
        package var input: Int
        package var address: IPAddress
    }

    package struct Station {
        /// Its packets that the capturing host sent, and those that it received. Only `tcpdump -i any` records the
        /// direction.
        var outgoing = 0
        var incoming = 0
        var lastClusterPacket: Moment?
        var hardware: UInt64?
        /// When its hardware address changed.
        package var moves = Bounded<Period>(limit: 256)
        var hasMovedInARP = false
        /// When another hardware address reported corosync's port as closed, each time right after corosync had sent.
        var foreignRefusals = Bounded<Period>(limit: 256)
        /// When its kernel or another program was heard.
        var otherTraffic = Bounded<Period>(limit: 1024)
    }

    /// A client's attempts to reach corosync-qnetd since that last sent data.
    package struct QuorumClient {
        package var server: IPAddress
        var attempts: Period?
        var connects = 0
        package var outages = Bounded<(attempts: Period, end: Moment?)>(limit: 1024)

        /// A request may be under way when a recording ends, and every connection begins unanswered.
        var openOutage: Period? {
            attempts.flatMap {
                $0.duration >= Threshold.unansweredServer && (connects >= 2 || $0.count >= 5) ? $0 : nil
            }
        }
    }

    package private(set) var icmpErrors: [ICMPError: Bounded<Period>] = [:]
    private(set) var pathMTUs: [ICMPError: Int] = [:]
    private(set) var stations: [Place: Station] = [:]
    /// The destinations of cluster packets that the capturing host received as its own, before it sent any itself.
    private(set) var addressees: Set<Place> = []
    private var hasSent = false
    private(set) var arp = ARPWatch()
    package private(set) var quorumClients: [IPAddress: QuorumClient] = [:]

    private static let limit = 16_384
    private static let quorumPort: UInt16 = 5403

    package var omitted: Int { icmpErrors.values.reduce(arp.omitted) { $0 + $1.omitted } }

    mutating func processFrame(_ packet: Dissection, _ frame: CapturedPacket, isCluster: Bool) {
        let header = LinkHeader(frame, isTunnelled: packet.isTunnelled)
        if isCluster, !hasSent { processDirection(header, packet) }
        let claim = packet.content.kind == .arp ? Self.claim(frame.bytes, at: packet.content.rest.start) : nil
        if claim != nil, let message = ARPMessage(frame.bytes, at: packet.content.rest.start) {
            arp.process(message, at: Moment(packet))
        }
        guard let address = claim?.address ?? packet.content.source, address != packet.content.destination else {
            return
        }
        let place = Place(input: packet.input, address: address)
        guard stations.count < Self.limit || stations[place] != nil else { return }
        stations[place, default: Station()].process(
            header,
            hardware: claim?.hardware ?? (isCluster && packet.earlierRecording == nil ? header.source : nil),
            isARP: claim != nil,

            isCluster: isCluster,
            at: Moment(packet)
        )
    }

    private mutating func processDirection(_ header: LinkHeader, _ packet: Dissection) {
        if header.isOutgoing == true { hasSent = true }
        guard header.isForHost, addressees.count < Self.limit, let address = packet.content.destination else { return }
        addressees.insert(Place(input: packet.input, address: address))
    }

    /// The sender of an ARP packet for IPv4 over Ethernet (RFC 826).
    private static func claim(_ bytes: UnsafeRawBufferPointer, at start: Int) -> (address: IPAddress, hardware: UInt64)?
    {
        guard bytes.count - start >= 18, bytes[start + 4] == 6, bytes[start + 5] == 4,
            let address = IPAddress(networkBytes: bytes[start + 14..<start + 18]), address.ipv4Number != 0
        else { return nil }
        return (address, LinkHeader.hardware(bytes, at: start + 8))
    }

    /// Processes an ICMP message, and returns the route of the cluster packet that it concerns.
    package mutating func process(_ message: ICMPMessage, _ packet: Dissection, _ traffic: TrafficWatch) -> TrafficWatch
        .Route?
    {
        guard let failure = message.failure, let reporter = packet.content.source, let source = message.source,
            let destination = message.destination, let port = message.destinationPort,
            ClusterPorts.totem.contains(port) || port == ClusterPorts.cman || traffic[source]?.profile?.port == port
        else { return nil }
        let icmpError = ICMPError(
            failure: failure,
            reporter: reporter,
            source: source,
            destination: destination,
            port: port
        )
        guard icmpErrors[icmpError] != nil || icmpErrors.count < Self.limit else { return nil }
        icmpErrors[icmpError, default: Bounded(limit: 4096)].note(Moment(packet), pause: HostTime.icmpSilence)
        if let mtu = message.pathMTU { pathMTUs[icmpError] = mtu }
        return TrafficWatch.Route(source: source, destination: destination)
    }

    /// Processes an error about a closed port of the cluster, which the port's own address has sent.
    mutating func processRefusal(_ packet: Dissection, _ frame: CapturedPacket, by address: IPAddress) {
        let place = Place(input: packet.input, address: address)
        let now = Moment(packet)
        guard let station = stations[place], let own = station.hardware,
            let other = LinkHeader(frame, isTunnelled: packet.isTunnelled).source,
            other != own, let sent = station.lastClusterPacket, now.time - sent.time < DaemonTime.reaction,
            sent.frame > station.foreignRefusals.all.last?.last.frame ?? 0
        else { return }
        stations[place]?.foreignRefusals.note(now, pause: HostTime.icmpSilence)
    }

    mutating func processSegment(_ packet: Dissection) {
        let content = packet.content
        let now = Moment(packet)
        guard let source = content.source, let destination = content.destination else { return }
        if content.destinationPort == Self.quorumPort, content.length > 0 || content.flags.contains(.synchronise) {
            guard quorumClients[source] != nil || quorumClients.count < Self.limit else { return }
            var client = quorumClients.removeValue(forKey: source) ?? QuorumClient(server: destination)
            // A segment that is recorded on two interfaces counts once.
            if client.attempts.map({ now.time - $0.last.time > Threshold.sameSegment }) ?? true {
                if client.attempts?.extend(to: now) == nil { client.attempts = Period(now) }
                if content.flags.contains(.synchronise) { client.connects += 1 }
            }
            quorumClients[source] = client
        } else if content.sourcePort == Self.quorumPort, content.length > 0,
            var client = quorumClients.removeValue(forKey: destination)
        {
            if let outage = client.openOutage { client.outages.append((outage, now)) }
            client.attempts = nil
            client.connects = 0
            quorumClients[destination] = client
        }
    }
}

extension NetworkWatch.Station {
    fileprivate mutating func process(
        _ header: LinkHeader,
        hardware new: UInt64?,
        isARP: Bool,

        isCluster: Bool,
        at now: Moment
    ) {
        if header.isOutgoing == true { outgoing += 1 } else if header.isOutgoing == false { incoming += 1 }
        if isCluster { lastClusterPacket = now } else { otherTraffic.note(now, pause: HostTime.arpRetry) }
        guard let new else { return }
        if let hardware, hardware != new {
            moves.note(now, pause: Threshold.addressMoves)
            hasMovedInARP = hasMovedInARP || isARP
        }
        hardware = new
    }
}

/// The origin of a frame, from an Ethernet header or the pseudo header of Linux's `any` device.
struct LinkHeader {
    /// `sll_pkttype` of packet(7).
    private var type: UInt8?
    var source: UInt64?

    /// PACKET_OUTGOING.
    var isOutgoing: Bool? { type.map { $0 == 4 } }
    /// PACKET_HOST.
    var isForHost: Bool { type == 0 }

    /// The header of a tunnelled frame is that of the tunnel's ends, and counts as unknown.
    init(_ frame: CapturedPacket, isTunnelled: Bool) {
        let bytes = frame.bytes
        guard bytes.count >= 20, !isTunnelled else { return }
        switch frame.linkType {
        case .ethernet: source = Self.hardware(bytes, at: 6)
        case .linuxCooked:
            type = bytes[1]
            source = bytes[5] == 6 ? Self.hardware(bytes, at: 6) : nil
        case .linuxCooked2:
            type = bytes[10]
            source = bytes[11] == 6 ? Self.hardware(bytes, at: 12) : nil
        default: break
        }
        if source == 0 { source = nil }
    }

    static func hardware(_ bytes: UnsafeRawBufferPointer, at start: Int) -> UInt64 {
        UInt64(bytes.loadUnaligned(fromByteOffset: start, as: UInt32.self)) << 16
            | UInt64(bytes.loadUnaligned(fromByteOffset: start + 4, as: UInt16.self))
    }
}

private enum Threshold {
    /// TCP has repeated a segment to the quorum server at least once after this time.
    static let unansweredServer = 2 * Span.second
    /// One segment is recorded on two interfaces within this time.
    static let sameSegment = Span.millisecond
    /// Two hosts that share an address take it from each other as ARP entries expire, within this time.
    static let addressMoves = 60 * Span.second
}
