import WireFormat

/// JOIN: the processors that the sender considers for a ring, and those it considers failed
/// (docs/protocol/totem-messages.md#join). With node id 0 in the header it is a LEAVE
/// (docs/protocol/totem-ring.md#leave).
public struct MemberJoin<Dialect: TotemDialect>: WireMessage, Equatable {
    public static var protocolName: StaticString { "totem" }
    public static var messageName: StaticString { TotemMessageKind.join.name }

    public var header = Dialect.Header()
    /// The sender. In 2005 only the UDP source identifies it.
    public var systemFrom = Dialect.Address()
    /// Sequence number of the sender's ring.
    public var ringSequence: UInt64 = 0
    /// All processors that the sender knows.
    public var processors: [Dialect.Address] = []
    /// The processors that it considers failed.
    public var failed: [Dialect.Address] = []
    /// 2005: the contents of the unused slots of `processors`.
    public var unusedProcessors: [Dialect.Address] = []
    /// 2005: the contents of the unused slots of `failed`.
    public var unusedFailed: [Dialect.Address] = []

    public init() {}

    /// Whether the sender is leaving. There is no LEAVE in 2005.
    @inlinable
    public var isLeave: Bool { header.sender == 0 }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try header.visit(&visitor)
        if Dialect.hasLayoutOf2005 { return try visitFixedRoom(&visitor) }
        try visitor.structure("system_from", &systemFrom)
        var processorEntries = UInt32(truncatingIfNeeded: processors.count)
        var failedEntries = UInt32(truncatingIfNeeded: failed.count)
        let start = visitor.offset
        try visitor.field("proc_list_entries", &processorEntries)
        try visitor.field("failed_list_entries", &failedEntries)
        try Self.check(processorEntries, "proc_list_entries", at: start)
        try Self.check(failedEntries, "failed_list_entries", at: start + 4)
        try visitor.field("ring_seq", &ringSequence)
        try visitor.list("proc_list", &processors, count: Int(processorEntries))
        try visitor.list("failed_list", &failed, count: Int(failedEntries))
    }

    /// Refuses a count of more processors than a ring can have.
    @inlinable
    static func check(_ entries: UInt32, _ field: StaticString, at offset: Int) throws(WireError) {
        guard entries > Dialect.processorLimit else { return }
        throw WireError(.outOfBounds(value: Int(entries), limit: Dialect.processorLimit), field: field, offset: offset)
    }

    /// The body in the layout of 2005: each list has 16 slots, followed by the count of those in use.
    @inlinable
    mutating func visitFixedRoom<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        var processorEntries = Int32(truncatingIfNeeded: processors.count)
        var failedEntries = Int32(truncatingIfNeeded: failed.count)
        try visitor.slots("proc_list", &processors, &unusedProcessors)
        var start = visitor.offset
        try visitor.field("proc_list_entries", &processorEntries)
        try FixedRoom.divide(
            &processors,
            &unusedProcessors,
            count: processorEntries,
            field: "proc_list_entries",
            offset: start
        )
        try visitor.slots("failed_list", &failed, &unusedFailed)
        start = visitor.offset
        try visitor.field("failed_list_entries", &failedEntries)
        try FixedRoom.divide(&failed, &unusedFailed, count: failedEntries, field: "failed_list_entries", offset: start)
        try visitor.field("ring_seq", &ringSequence)
    }
}
