import WireFormat

/// Any message above totempg: what Totem delivers, reassembled, for one of the groups of `ServiceGroup`.
public struct ServiceMessage: Sendable {
    /// The message by type.
    public enum Body: Sendable {
        /// Also `syncv2.barrier` and `syncv2.memb-determine`.
        case syncBarrier(SyncBarrier)
        /// Also `syncv2.service-build`.
        case syncServiceBuild(SyncServiceBuild)
        case ykd(YKDMessage)
        case cpgProcessJoin(CPGProcessJoin)
        case cpgProcessLeave(CPGProcessLeave)
        case cpgJoinList(CPGJoinList)
        case cpgMulticast(CPGMulticast)
        case cpgDownListOld(CPGDownListOld)
        case cpgDownList(CPGDownList)
        case cpgPartialMulticast(CPGPartialMulticast)
        case voteQuorumNodeInfo(VoteQuorumNodeInfo)
        case corosync1NodeInfo(Corosync1NodeInfo)
        case voteQuorumReconfigure(VoteQuorumReconfigure)
        case corosync1Reconfigure(Corosync1Reconfigure)
        case corosync1VoteQuorumKill(Corosync1VoteQuorumKill)
        case voteQuorumQdeviceRegistration(VoteQuorumQdeviceRegistration)
        case voteQuorumQdeviceReconfigure(VoteQuorumQdeviceReconfigure)
        case voteQuorumQdeviceExtraInfo(VoteQuorumQdeviceExtraInfo)
        case cfgRingReenable(CFGRingReenable)
        case cfgKillNode(CFGKillNode)
        case cfgShutdown(CFGShutdown)
        case cfgCryptoSet(CFGCryptoSet)
        case cfgReload(CFGReload)
        case cfgCryptoReconfig(CFGCryptoReconfig)
        case cmapMulticast(CMAPMulticast)
        case ploadStart(PloadStart)
        case ploadMulticast(PloadMulticast)
        case clmNodeJoin(CLMNodeJoin)
        case evsMulticast(EVSMulticast)
        case evtEventData(EVTEventData)
        case evtChannelCommand(EVTChannelCommand)
        case ckpt(CKPTMessage)
        case opaque(OpaqueServiceMessage)
        case cman(CmanOnTotemMessage)
        /// A service or function that the generation does not have; everything after the header is `trailing`.
        case unknown(ServiceHeader)
    }

    /// The message's row in the table; nil if the generation lacks the message.
    public let row: ServiceMessageRow?
    public var body: Body
    /// Bytes after the message. Receivers ignore them.
    public var trailing = ByteRange()

    /// The message type; nil for one that the generation does not have.
    public var kind: ServiceMessageKind? { row?.kind }

    /// A zeroed message of `kind` in `generation`, for readers and describers. Nil means a message that the generation
    /// lacks.
    public init(_ kind: ServiceMessageKind?, of generation: TotemGeneration) {
        let row = kind.flatMap { ServiceMessageIndex.standard.row(of: $0, in: generation) }
        self.init(row: row, ServiceMessageBytes(noneOf: generation))
    }

    /// A zeroed message for `row` of the table, with the shape of `bytes`. Nil means an unknown message.
    package init(row: Int?, _ bytes: ServiceMessageBytes) {
        let index = ServiceMessageIndex.standard
        self.row = row.map { index.rows[$0] }
        body = row.map { index.body(ofRow: $0, bytes) } ?? .unknown(ServiceHeader(of: bytes.generation))
    }

    /// A zeroed message of the kind that `payload` starts with, for callers that use their own visitor.
    public init(
        matching payload: UnsafeRawBufferPointer,
        in group: ServiceGroup,
        of generation: TotemGeneration,
        byteOrder: ByteOrder
    ) throws(WireError) {
        let bytes = ServiceMessageBytes(payload, of: generation, byteOrder: byteOrder)
        self.init(row: try ServiceMessageIndex.standard.row(of: bytes, in: group), bytes)
        guard kind == nil else { return }
        if group == .cman {
            body = .cman(CmanOnTotemMessage(matching: bytes))
        } else if group != .ykd {
            body = .unknown(try ServiceHeader(reading: payload, of: generation, byteOrder: byteOrder))
        }
    }

    /// Reads a message that a daemon of `generation` sent in Totem group `group`. The byte order is the sender's.
    public init(
        reading payload: UnsafeRawBufferPointer,
        in group: ServiceGroup,
        of generation: TotemGeneration,
        byteOrder: ByteOrder
    ) throws(WireError) {
        try self.init(matching: payload, in: group, of: generation, byteOrder: byteOrder)
        var reader = WireReader(payload, byteOrder: byteOrder)
        try visit(&reader)
    }

    /// The undecoded bytes at the end of the message: an application's payload, an opaque body, or trailing bytes.
    public var rest: ByteRange {
        var message = self
        var finder = PayloadFinder()
        // A message that cannot be written has no payload to append.
        try? message.visit(&finder)
        return finder.payload ?? trailing
    }

    /// Visits every field, in wire order.
    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitBody(&visitor)
        if V.purpose != .write, visitor.includes(visitor.remaining > 0) {
            try visitor.payload("trailing", &trailing)
        }
    }

    @inlinable
    mutating func visitBody<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        switch body {
        case .syncBarrier(var message):
            try message.visit(&visitor)
            body = .syncBarrier(message)
        case .syncServiceBuild(var message):
            try message.visit(&visitor)
            body = .syncServiceBuild(message)
        case .ykd(var message):
            try message.visit(&visitor)
            body = .ykd(message)
        case .cpgProcessJoin(var message):
            try message.visit(&visitor)
            body = .cpgProcessJoin(message)
        case .cpgProcessLeave(var message):
            try message.visit(&visitor)
            body = .cpgProcessLeave(message)
        case .cpgJoinList(var message):
            try message.visit(&visitor)
            body = .cpgJoinList(message)
        case .cpgMulticast(var message):
            try message.visit(&visitor)
            body = .cpgMulticast(message)
        case .cpgDownListOld(var message):
            try message.visit(&visitor)
            body = .cpgDownListOld(message)
        case .cpgDownList(var message):
            try message.visit(&visitor)
            body = .cpgDownList(message)
        case .cpgPartialMulticast(var message):
            try message.visit(&visitor)
            body = .cpgPartialMulticast(message)
        case .voteQuorumNodeInfo(var message):
            try message.visit(&visitor)
            body = .voteQuorumNodeInfo(message)
        case .corosync1NodeInfo(var message):
            try message.visit(&visitor)
            body = .corosync1NodeInfo(message)
        case .voteQuorumReconfigure(var message):
            try message.visit(&visitor)
            body = .voteQuorumReconfigure(message)
        case .corosync1Reconfigure(var message):
            try message.visit(&visitor)
            body = .corosync1Reconfigure(message)
        case .corosync1VoteQuorumKill(var message):
            try message.visit(&visitor)
            body = .corosync1VoteQuorumKill(message)
        case .voteQuorumQdeviceRegistration(var message):
            try message.visit(&visitor)
            body = .voteQuorumQdeviceRegistration(message)
        case .voteQuorumQdeviceReconfigure(var message):
            try message.visit(&visitor)
            body = .voteQuorumQdeviceReconfigure(message)
        case .voteQuorumQdeviceExtraInfo(var message):
            try message.visit(&visitor)
            body = .voteQuorumQdeviceExtraInfo(message)
        case .cfgRingReenable(var message):
            try message.visit(&visitor)
            body = .cfgRingReenable(message)
        case .cfgKillNode(var message):
            try message.visit(&visitor)
            body = .cfgKillNode(message)
        case .cfgShutdown(var message):
            try message.visit(&visitor)
            body = .cfgShutdown(message)
        case .cfgCryptoSet(var message):
            try message.visit(&visitor)
            body = .cfgCryptoSet(message)
        case .cfgReload(var message):
            try message.visit(&visitor)
            body = .cfgReload(message)
        case .cfgCryptoReconfig(var message):
            try message.visit(&visitor)
            body = .cfgCryptoReconfig(message)
        case .cmapMulticast(var message):
            try message.visit(&visitor)
            body = .cmapMulticast(message)
        case .ploadStart(var message):
            try message.visit(&visitor)
            body = .ploadStart(message)
        case .ploadMulticast(var message):
            try message.visit(&visitor)
            body = .ploadMulticast(message)
        case .clmNodeJoin(var message):
            try message.visit(&visitor)
            body = .clmNodeJoin(message)
        case .evsMulticast(var message):
            try message.visit(&visitor)
            body = .evsMulticast(message)
        case .evtEventData(var message):
            try message.visit(&visitor)
            body = .evtEventData(message)
        case .evtChannelCommand(var message):
            try message.visit(&visitor)
            body = .evtChannelCommand(message)
        case .ckpt(var message):
            try message.visit(&visitor)
            body = .ckpt(message)
        case .opaque(var message):
            try message.visit(&visitor)
            body = .opaque(message)
        case .cman(var message):
            try message.visit(&visitor)
            body = .cman(message)
        case .unknown(var header):
            try visitor.structure("header", &header)
            body = .unknown(header)
        }
    }
}
