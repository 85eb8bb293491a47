import TotemWire
import WireFormat

/// A message that was submitted to totempg.
struct TotemLocalMessage: Sendable {
    /// Its group.
    var group: [UInt8]
    /// Its bytes, without the group header.
    var payload: [UInt8]
    /// Index of the packet in which it begins.
    var packet: Int
    /// Index of the packet in which it ends.
    var lastPacket: Int
    /// The kind of message; nil if unknown.
    var kind: ServiceMessageKind?

    /// A message of a daemon of `generation`.
    init(_ payload: [UInt8], group: [UInt8], packets: ClosedRange<Int>, of generation: TotemGeneration) {
        self.group = group
        self.payload = payload
        packet = packets.lowerBound
        lastPacket = packets.upperBound
        guard let group = generation == .totem2005 ? .cman : group.withUnsafeBytes({ ServiceGroup(name: $0) }) else {
            return
        }
        kind = payload.withUnsafeBytes {
            try? ServiceMessage(matching: $0, in: group, of: generation, byteOrder: .little).kind
        }
    }

    /// Whether it is a barrier, or a message that precedes the first barrier.
    var isOfSynchronisation: Bool {
        switch kind {
        case .syncBarrier, .syncServiceBuild, .syncv2Barrier, .syncv2ServiceBuild, .syncv2MembershipDetermine: true
        default: false
        }
    }

    /// The length of the first of the two buffers in which corosync passes a CPG message to totempg: the header, then
    /// the client's data (docs/protocol/cpg.md#mcast). 0 for a single buffer.
    var firstPiece: Int {
        switch kind {
        case .cpgMulticast: min(CPGMulticast.prefixCount, payload.count)
        case .cpgPartialMulticast: min(CPGPartialMulticast.prefixCount, payload.count)
        default: 0
        }
    }
}

/// The messages that a captured daemon's services and clients submitted, reconstructed from its packets, and the latest
/// time at which each was submitted. The token's `backlog` shows how many packets were queued at each visit.
struct TotemLocalSends<Dialect: TotemDialect>: Sendable {
    /// A numbered packet of a ring: a message, or a hop of the token.
    struct Place: Hashable {
        var ring: Dialect.Ring
        var number: UInt32
    }

    /// The messages, in order.
    private(set) var messages: [TotemLocalMessage] = []
    /// The number of the first message on the daemon's counter.
    private(set) var firstCounter: Int32?
    private var packetIndex: [Place: Int] = [:]
    private var backlogAfter: [Place: UInt32] = [:]
    /// For 2005, whose tokens have no backlog: the number of packets sent when the token was forwarded.
    private var packetsAfter: [Place: Int] = [:]
    /// By ring: the last packet that the daemon sent on the first token visit after its last synchronisation message.
    private var firstPacketsAfterSynchronisation: [Dialect.Ring: Int] = [:]

    /// Collects the messages that daemon `node` sent in `events`.
    init(of node: UInt32, in events: ArraySlice<TotemRecording<Dialect>.Event>) throws(WireError) {
        var open: [UInt8] = []
        var openPacket = 0
        var visitsSinceSynchronisation = 2
        for case .sent(let packet) in events {
            switch packet.message {
            case .mcast(let mcast):
                if mcast.systemFrom.nodeID == node, firstCounter == nil { firstCounter = mcast.thisSequence }
                let place = Place(ring: mcast.ring, number: mcast.sequence)
                guard mcast.systemFrom.nodeID == node,
                    mcast.header.encapsulated != Mcast<Dialect>.encapsulatedInRecovery,
                    packetIndex[place] == nil
                else { continue }
                let index = packetIndex.count
                packetIndex[place] = index
                let payload = Array(packet.bytes[mcast.payload.range])
                let pieces = try Self.read(ProcessGroupPacket.self, payload)
                var offset = pieces.data.start
                // The capture may lack the packets before this one.
                var isHeadless = pieces.continuation != 0 && open.isEmpty
                if pieces.continuation == 0 { open = [] }
                for (number, length) in pieces.messageLengths.enumerated() {
                    if open.isEmpty { openPacket = index }
                    open += payload[offset..<offset + Int(length)]
                    offset += Int(length)
                    if number == pieces.messageLengths.count - 1, pieces.fragmented != 0 { continue }
                    guard !isHeadless else {
                        (isHeadless, open) = (false, [])
                        continue
                    }
                    var group: [UInt8] = []
                    if !Dialect.hasLayoutOf2005 {
                        let header = try Self.read(GroupHeader.self, open)
                        group = header.names.first ?? []
                        open = Array(open[header.message.range])
                    }
                    let message = TotemLocalMessage(
                        open,
                        group: group,
                        packets: openPacket...index,
                        of: Dialect.generation
                    )
                    messages.append(message)
                    open = []
                    if message.isOfSynchronisation {
                        visitsSinceSynchronisation = 0
                        firstPacketsAfterSynchronisation[mcast.ring] = nil
                    }
                }
                if visitsSinceSynchronisation == 1 { firstPacketsAfterSynchronisation[mcast.ring] = index }
            case .token(let token):
                visitsSinceSynchronisation += 1
                let visit = Place(ring: token.ring, number: token.tokenSequence)
                if backlogAfter[visit] == nil { backlogAfter[visit] = token.backlog }
                if packetsAfter[visit] == nil { packetsAfter[visit] = packetIndex.count }
            default:
                break
            }
        }
    }

    private static func read<S: WireStructure>(_ type: S.Type, _ bytes: [UInt8]) throws(WireError) -> S {
        var result: Result<S, WireError> = .success(S())
        bytes.withUnsafeBytes { buffer in result = Result { () throws(WireError) in try S(reading: buffer) } }
        return try result.get()
    }

    /// How many packets the daemon had put on the ring or queued when it handled `token`, which left its previous visit
    /// with `previousBacklog` packets queued; nil when its answer was not recorded.
    func packetsKnown(at token: OrfToken<Dialect>, previousBacklog: UInt32, sentSoFar: Int) -> (
        packets: Int, backlog: UInt32
    )? {
        let visit = Place(ring: token.ring, number: token.tokenSequence &+ 1)
        if Dialect.hasLayoutOf2005 { return packetsAfter[visit].map { ($0, 0) } }
        guard let after = backlogAfter[visit] else { return nil }
        let backlog = previousBacklog &+ after &- token.backlog
        return (sentSoFar + Int(backlog), backlog)
    }

    /// The index of the last packet with messages that clients submitted before `ring` formed; nil if there were none.
    /// A daemon accepts nothing from clients while its services synchronise (docs/protocol/totem-sync.md), so the
    /// messages that it sends with the next token were already queued.
    func lastPacket(givenBefore ring: Dialect.Ring) -> Int? { firstPacketsAfterSynchronisation[ring] }

    /// Index of the packet that `mcast` is, among those with messages of the daemon.
    func packet(of mcast: Mcast<Dialect>) -> Int? {
        packetIndex[Place(ring: mcast.ring, number: mcast.sequence)]
    }
}
