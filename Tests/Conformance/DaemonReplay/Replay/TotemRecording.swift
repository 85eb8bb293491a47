import Captures
import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// A captured ring of one generation: the packets that each daemon received and sent, in order.
public struct TotemRecording<Dialect: TotemDialect>: Sendable {
    /// A recorded datagram.
    public struct Packet: Sendable {
        /// The frame that completes it, from 1.
        public var frame: Int
        /// When it was recorded, on the capture's clock.
        public var time: Instant
        /// Where it came from.
        public var source: Endpoint
        /// The node it was addressed to; nil for the multicast address.
        public var target: UInt32?
        /// The network that it went over, from 0.
        public var network = 0
        /// Its bytes.
        public var bytes: [UInt8]
        /// Its bytes as a message.
        public var message: TotemMessage<Dialect>
    }

    /// Something that one daemon saw.
    public enum Event: Sendable {
        /// The datagram reached it.
        case received(Packet)
        /// It sent the datagram.
        case sent(Packet)

        /// The datagram.
        public var packet: Packet {
            switch self {
            case .received(let packet), .sent(let packet): packet
            }
        }
    }

    /// Ids of the daemons, ascending.
    public let nodes: [UInt32]
    /// The address by which each daemon identifies itself, if any. The last bytes of an address are uninitialised
    /// memory.
    let names: [UInt32: Dialect.Address]
    /// The addresses that they sent from.
    let addresses: [UInt32: IPAddress]

    /// When the first datagram was recorded.
    let firstTime: Instant

    let packets: [Packet]
    let identities: [IPAddress: UInt32]

    /// Reads the Totem packets among each network's datagrams, which must already be decrypted. A daemon is identified
    /// by the source addresses of its tokens, JOINs and merge detects.
    public init(_ networks: [[CapturedDatagram]]) throws(WireError) {
        // A retransmitted token may carry the predecessor's id (openais 0.80), so JOINs and merge detects decide, or
        // else the most frequent id.
        var counts: [IPAddress: [UInt32: Int]] = [:]
        var names: [UInt32: Dialect.Address] = [:]
        var listed: [UInt32: Dialect.Address] = [:]
        var read: [(network: Int, datagram: CapturedDatagram, message: TotemMessage<Dialect>)] = []
        var datagrams = networks.enumerated().flatMap { network, datagrams in datagrams.map { (network, $0) } }
        if networks.count > 1 { datagrams.sort { $0.1.time < $1.1.time } }
        for (network, datagram) in datagrams {
            guard let message = try Self.message(datagram.payload) else { continue }
            read.append((network, datagram, message))
            let source = datagram.source.address
            switch message {
            case .join(let join) where !join.isLeave && !Dialect.hasLayoutOf2005:
                counts[source, default: [:]][join.systemFrom.nodeID, default: 0] += datagrams.count
                names[join.systemFrom.nodeID] = join.systemFrom
            case .join, .mcast: break
            case .mergeDetect(let detect) where !Dialect.hasLayoutOf2005:
                counts[source, default: [:]][detect.systemFrom.nodeID, default: 0] += datagrams.count
                names[detect.systemFrom.nodeID] = detect.systemFrom
            default:
                guard let node = message.header.sender ?? source.ipv4Number else { break }
                counts[source, default: [:]][node, default: 0] += 1
                if case .commitToken(let commit) = message {
                    for address in commit.addresses { listed[address.nodeID] = address }
                }
            }
        }
        let identities = counts.compactMapValues { counts in counts.max { ($0.value, $1.key) < ($1.value, $0.key) }?.key
        }
        self.identities = identities
        firstTime = Instant(nanoseconds: datagrams.first?.1.time ?? 0)
        self.names = listed.merging(names) { $1 }
        addresses = Dictionary(identities.map { ($0.value, $0.key) }) { min($0, $1) }
        nodes = Set(identities.values).sorted()
        packets = read.map { network, datagram, message in
            Packet(
                frame: datagram.frame,
                time: Instant(nanoseconds: datagram.time),
                source: datagram.source,
                target: identities[datagram.destination.address],
                network: network,
                bytes: datagram.payload,
                message: message
            )
        }
    }

    /// `payload` as a message; nil when it is none of this dialect.
    static func message(_ payload: [UInt8]) throws(WireError) -> TotemMessage<Dialect>? {
        var result: Result<TotemMessage<Dialect>?, WireError> = .success(nil)
        payload.withUnsafeBytes { bytes in
            guard Dialect.byteOrder(of: bytes) != nil, RingTest.identify(bytes) == nil else { return }
            result = Result { () throws(WireError) in try TotemPacket<Dialect>(reading: bytes).message }
        }
        return try result.get()
    }

    /// The daemons that forwarded the token of `ring`, in ascending order.
    func members(of ring: Dialect.Ring) -> [UInt32] {
        var members: Set<UInt32> = []
        for packet in packets {
            guard case .token(let token) = packet.message, token.ring == ring else { continue }
            if let sender = identities[packet.source.address] { members.insert(sender) }
        }
        return members.sorted()
    }

    /// The members of `ring` that sent no message in it, although it formed during the capture. Except in 2005, every
    /// daemon sends messages to synchronise its services.
    func silentMembers(of ring: Dialect.Ring) -> [UInt32] {
        var speakers: Set<UInt32> = []
        var isFormed = false
        for packet in packets {
            switch packet.message {
            case .commitToken(let commit) where commit.ring == ring: isFormed = true
            case .mcast(let mcast) where mcast.ring == ring:
                if let sender = identities[packet.source.address] { speakers.insert(sender) }
            default: break
            }
        }
        return isFormed && !Dialect.hasLayoutOf2005 ? members(of: ring).filter { !speakers.contains($0) } : []
    }

    /// A processor in the role of daemon `node`, with the names that the recording has.
    func configuration(of node: UInt32, timers: TotemTimers) -> TotemConfiguration {
        var configuration = TotemConfiguration(nodeID: node, nodes: nodes, generation: Dialect.generation)
        configuration.timers = timers
        if let packetLimit { configuration.networkMTU = packetLimit }
        for node in nodes {
            configuration.addresses[node] = identities.filter { $0.value == node }.map(\.key).sorted { $0 < $1 }
        }
        return configuration
    }

    /// Whether a daemon with these events stopped sending long before the recording ended, though a token reached it.
    func isSilent(_ events: [Event]) -> Bool {
        guard let last = events.last(where: { if case .sent = $0 { true } else { false } }),
            let end = packets.last?.time
        else {
            return false
        }
        return end - last.packet.time > .seconds(1)
    }

    /// The longest totempg packet of a fragmented message, which depends on the security envelope; nil if there is
    /// none.
    private var packetLimit: Int? {
        let limits = packets.compactMap { packet -> Int? in
            guard case .mcast(let mcast) = packet.message,
                mcast.header.encapsulated != Mcast<Dialect>.encapsulatedInRecovery,
                let pieces = try? packet.bytes.withUnsafeBytes({
                    try ProcessGroupPacket(reading: UnsafeRawBufferPointer(rebasing: $0[mcast.payload.range]))
                }), pieces.fragmented != 0
            else { return nil }
            return ProcessGroupPacket.fixedSize + 2 * pieces.messageLengths.count
                + pieces.messageLengths.reduce(0) { $0 + Int($1) }
        }
        return limits.max()
    }

    /// The packets that daemon `node` received and sent from `begin` until `end`, without those dropped after the
    /// capture point. The udpu copies of one multicast count once.
    public func events(of node: UInt32, from begin: Instant?, until end: Instant?, without drops: [TotemDrop] = [])
        -> [Event]
    {
        var events: [Event] = []
        var copies: (bytes: [UInt8], targets: Set<UInt32?>) = ([], [])
        for packet in packets {
            if let begin, packet.time < begin { continue }
            if let end, packet.time > end { break }
            if identities[packet.source.address] == node {
                let isMulticast = packet.message.kind != .token && packet.message.kind != .commitToken
                if isMulticast, copies.bytes == packet.bytes, copies.targets.insert(packet.target).inserted { continue }
                // A token may be captured between the copies of a preceding multicast.
                if isMulticast { copies = (packet.bytes, [packet.target]) }
                events.append(.sent(packet))
            } else if packet.target == nil || packet.target == node {
                let sender = identities[packet.source.address] ?? 0
                guard !drops.contains(where: { $0.applies(to: packet, from: sender, to: node) }) else { continue }
                events.append(.received(packet))
            }
        }
        return events
    }
}
