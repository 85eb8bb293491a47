import EngineKit
import TotemWire
import WireFormat

/// The state that the two directions of translation share between packets.
struct TranslationMemory: Sendable {
    var names: NameTable
    var packets = GroupPackets()
}

/// Translates datagrams from one dialect to the other. It keeps its messages in order to reuse their arrays.
struct DatagramTranslator<Mapping: DialectMapping>: Sendable {
    private var token = (source: OrfToken<Mapping.Source>(), target: OrfToken<Mapping.Target>())
    private var mcast = (source: Mcast<Mapping.Source>(), target: Mcast<Mapping.Target>())
    private var recovered = (source: Mcast<Mapping.Source>(), target: RecoveredMcast<Mapping.Target>())
    private var mergeDetect = (source: MergeDetect<Mapping.Source>(), target: MergeDetect<Mapping.Target>())
    private var join = (source: MemberJoin<Mapping.Source>(), target: MemberJoin<Mapping.Target>())
    private var commitToken = (source: CommitToken<Mapping.Source>(), target: CommitToken<Mapping.Target>())
    private var holdCancel = (source: HoldCancel<Mapping.Source>(), target: HoldCancel<Mapping.Target>())

    /// Puts `datagram`, without a security envelope, into the store of `effects` in the other form; nil when it has to
    /// wait until the sender's previous one has come. Throws `WireError` or `TranslationError`.
    mutating func translate<Destination, Event>(
        _ datagram: UnsafeRawBufferPointer,
        _ memory: inout TranslationMemory,
        into effects: inout Effects<Destination, Event>
    ) throws -> ByteRange? {
        let (kind, byteOrder) = try TotemPacket<Mapping.Source>.identify(datagram)
        var reader = WireReader(datagram, byteOrder: byteOrder)
        switch kind {
        case .token:
            try token.source.visit(&reader)
            try token.target.assign(token.source, Mapping.self, &memory.names)
            return try effects.keep(&token.target, byteOrder: byteOrder)
        case .mcast:
            try mcast.source.visit(&reader)
            try mcast.target.assign(mcast.source, Mapping.self, &memory.names)
            if mcast.source.header.encapsulated == Mcast<Mapping.Source>.encapsulatedInRecovery {
                return try translateRecovered(datagram, byteOrder, &memory, into: &effects)
            }
            let payload = UnsafeRawBufferPointer(rebasing: datagram[mcast.source.payload.range])
            let origin = GroupPackets.Origin(mcast.target, isRecovered: false)
            return try translate(payload, of: origin, behind: &mcast.target, byteOrder, &memory, into: &effects)
        case .mergeDetect:
            try mergeDetect.source.visit(&reader)
            try mergeDetect.target.assign(mergeDetect.source, Mapping.self, &memory.names)
            return try effects.keep(&mergeDetect.target, byteOrder: byteOrder)
        case .join:
            try join.source.visit(&reader)
            try join.target.assign(join.source, Mapping.self, &memory.names)
            return try effects.keep(&join.target, byteOrder: byteOrder)
        case .commitToken:
            try commitToken.source.visit(&reader)
            try commitToken.target.assign(commitToken.source, Mapping.self, &memory.names)
            return try effects.keep(&commitToken.target, byteOrder: byteOrder)
        case .holdCancel:
            try holdCancel.source.visit(&reader)
            try holdCancel.target.assign(holdCancel.source, Mapping.self, &memory.names)
            return try effects.keep(&holdCancel.target, byteOrder: byteOrder)
        }
    }

    /// The payload of an mcast of recovery is a whole mcast of the old ring.
    private mutating func translateRecovered<Destination, Event>(
        _ datagram: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder,
        _ memory: inout TranslationMemory,
        into effects: inout Effects<Destination, Event>
    ) throws -> ByteRange? {
        memory.packets.passOn(GroupPackets.Origin(mcast.target, isRecovered: false))
        var reader = WireReader(datagram, offset: mcast.source.payload.start, byteOrder: byteOrder)
        try recovered.source.visit(&reader)
        recovered.target.outer = mcast.target
        try recovered.target.inner.assign(recovered.source, Mapping.self, &memory.names)
        let payload = UnsafeRawBufferPointer(rebasing: datagram[recovered.source.payload.range])
        let origin = GroupPackets.Origin(recovered.target.inner, isRecovered: true)
        return try translate(payload, of: origin, behind: &recovered.target, byteOrder, &memory, into: &effects)
    }

    /// Translates a packet of totempg and puts it into the store behind `header`.
    private func translate<Header: WireStructure, Destination, Event>(
        _ packet: UnsafeRawBufferPointer,
        of origin: GroupPackets.Origin,
        behind header: inout Header,
        _ byteOrder: ByteOrder,
        _ memory: inout TranslationMemory,
        into effects: inout Effects<Destination, Event>
    ) throws -> ByteRange? {
        switch try memory.packets.translate(packet, from: Mapping.form, byteOrder, of: origin, &memory.names) {
        case .same: try effects.keep(&header, byteOrder: byteOrder, payload: packet)
        case .changed(let bytes):
            try bytes.withUnsafeBytes { try effects.keep(&header, byteOrder: byteOrder, payload: $0) }
        case .withheld: nil
        }
    }
}

/// The headers before the totempg packet in a recovery mcast. For writing only: a reader would treat everything after
/// the outer header as payload.
private struct RecoveredMcast<Dialect: TotemDialect>: WireStructure {
    var outer = Mcast<Dialect>()
    var inner = Mcast<Dialect>()

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try outer.visit(&visitor)
        try inner.visit(&visitor)
    }
}

extension GroupPackets.Origin {
    fileprivate init<Dialect: TotemDialect>(_ mcast: Mcast<Dialect>, isRecovered: Bool) {
        sender = mcast.systemFrom.nodeID
        number = mcast.thisSequence
        ring = mcast.ring.sequence
        self.isRecovered = isRecovered
    }
}
