import TotemWire
import WireFormat

/// A member of a list in a join or a commit token.
struct Processor: Equatable {
    var id: UInt32
    var identity: TotemIdentity
    /// One for each network; none in corosync 3.
    var addresses: [IPAddress] = []

    init(_ address: some TotemAddress) {
        id = address.nodeID
        identity = address.identity
        if let both = address as? OpenAIS080.Address {
            addresses = [both.first, both.second].compactMap(\.address)
        } else if let both = address as? Corosync2.Address {
            addresses = [both.first, both.second].compactMap(\.address)
        } else if address is OpenAIS2005.Address {
            addresses = [IPAddress(ipv4: id)]
        }
    }
}

/// What a member says about its old ring in a commit token.
struct CommitEntry: Equatable {
    var ring: RingID
    var aru: UInt32
    var highDelivered: UInt32
    var hasReceivedAll: Bool
}

/// A message of the single ring protocol in any dialect. The fields that its kind lacks have no meaning.
struct TotemFields {
    var kind = TotemMessageKind.token
    var byteOrder = ByteOrder.little
    /// The header's `nodeid`, which the Totem of 2005 lacks.
    var headerNode: UInt32?
    var encapsulated: Int8 = 0
    var target: UInt32 = 0
    /// `system_from`, or an mcast's `source` in 2005.
    var origin: UInt32?
    var ring = RingID()
    var ringAddress: TotemIPAddress?
    var sequence: UInt32 = 0
    /// `token_seq`.
    var hop: UInt32 = 0
    var aru: UInt32 = 0
    var aruNode: UInt32 = 0
    var flowCount: UInt32 = 0
    var isRecovering = false
    var requests: [UInt32] = []
    /// `this_seqno`.
    var counter: Int32 = 0
    var payload = ByteRange()
    var processors: [Processor] = []
    var failed: [Processor] = []
    var entries: [CommitEntry] = []
    var memberIndex = 0

    /// Whether an mcast carries a message of an old ring.
    var isRecovery: Bool { encapsulated == Mcast<Corosync3>.encapsulatedInRecovery }

    init(reading bytes: UnsafeRawBufferPointer, of generation: TotemGeneration) throws(WireError) {
        switch generation {
        case .totem2005: try read(bytes, OpenAIS2005.self)
        case .openais080, .corosync1: try read(bytes, OpenAIS080.self)
        case .corosync2: try read(bytes, Corosync2.self)
        case .corosync3: try read(bytes, Corosync3.self)
        }
    }

    private mutating func read<Dialect: TotemDialect>(_ bytes: UnsafeRawBufferPointer, _: Dialect.Type)
        throws(WireError)
    {
        (kind, byteOrder) = try TotemPacket<Dialect>.identify(bytes)
        switch kind {
        case .token:
            let token = try OrfToken<Dialect>(reading: bytes, byteOrder: byteOrder)
            take(token.header, token.ring)
            (sequence, hop, flowCount) = (token.sequence, token.tokenSequence, token.flowControlCount)
            (aru, aruNode) = (token.allReceivedUpTo, token.allReceivedUpToAddress)
            isRecovering = token.retransmitFlag != 0
            for item in token.retransmitList where RingID(of: item.ring) == ring { requests.append(item.sequence) }
        case .mcast:
            let mcast = try Mcast<Dialect>(reading: bytes, byteOrder: byteOrder)
            take(mcast.header, mcast.ring)
            origin = mcast.systemFrom.nodeID
            (sequence, counter, payload) = (mcast.sequence, mcast.thisSequence, mcast.payload)
        case .mergeDetect:
            let detect = try MergeDetect<Dialect>(reading: bytes, byteOrder: byteOrder)
            take(detect.header, detect.ring)
            if !Dialect.hasLayoutOf2005 { origin = detect.systemFrom.nodeID }
        case .join:
            let join = try MemberJoin<Dialect>(reading: bytes, byteOrder: byteOrder)
            take(join.header, Dialect.Ring())
            ring.sequence = join.ringSequence
            if !Dialect.hasLayoutOf2005 { origin = join.systemFrom.nodeID }
            processors = join.processors.map { Processor($0) }
            failed = join.failed.map { Processor($0) }
        case .commitToken:
            let token = try CommitToken<Dialect>(reading: bytes, byteOrder: byteOrder)
            take(token.header, token.ring)
            (hop, memberIndex) = (token.tokenSequence, Int(token.memberIndex))
            processors = token.addresses.map { Processor($0) }
            entries = token.entries.map {
                CommitEntry(
                    ring: RingID(of: $0.ring),
                    aru: $0.allReceivedUpTo,
                    highDelivered: $0.highDelivered,
                    hasReceivedAll: $0.receivedFlag != 0
                )
            }
        case .holdCancel:
            let cancel = try HoldCancel<Dialect>(reading: bytes, byteOrder: byteOrder)
            take(cancel.header, cancel.ring)
        }
    }

    @inline(__always)
    private mutating func take(_ header: some TotemHeader, _ id: some TotemRing) {
        headerNode = header.sender
        encapsulated = header.encapsulated
        target = (header as? Corosync3.Header)?.targetNodeID ?? 0
        ring = RingID(of: id)
        ringAddress = id.representativeAddress
    }
}

extension RingID {
    init(of ring: some TotemRing) {
        self.init(representative: ring.representativeNodeID, sequence: ring.sequence)
    }
}

extension UInt32 {
    /// Compares sequence numbers, which wrap around.
    func precedes(_ other: UInt32) -> Bool { Int32(bitPattern: self &- other) < 0 }
}

extension TotemMessageKind {
    /// The requirement that describes its fields.
    var requirement: TotemRequirement {
        switch self {
        case .token: .tokenFields
        case .mcast: .mcastFields
        case .mergeDetect: .mergeDetect
        case .join: .joinLists
        case .commitToken: .commitLists
        case .holdCancel: .holdCancel
        }
    }
}
