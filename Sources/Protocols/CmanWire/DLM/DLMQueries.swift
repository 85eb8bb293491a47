import WireFormat

/// A query for the locks of a resource (docs/protocol/cman-services.md#queries).
public struct DLMQuery: WireStructure {
    /// The size on the wire, in bytes.
    static let size = 12

    /// The lock on the master whose resource is meant.
    public var masterLockID: UInt32 = 0
    /// The query type.
    public var query: UInt32 = 0
    /// The maximum number of locks in the reply.
    public var lockLimit: UInt32 = 0

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("mstlkid", &masterLockID, order: .little, .hexadecimal)
        try visitor.field("query", &query, order: .little, .hexadecimal)
        try visitor.field("maxlocks", &lockLimit, order: .little, .decimal)
    }
}

/// A part of the answer to a query (docs/protocol/cman-services.md#queries).
public struct DLMQueryReply: WireStructure {
    /// The size in bytes without the locks.
    static let size = 56

    /// How many locks the sender put into it. `locks` has fewer if the end is missing.
    public var count: UInt32 { announced }
    @usableFromInline var announced: UInt32 = 0
    /// Whether the record ends before its last lock does, as the kernel's do.
    public var isShort: Bool { endsEarly }
    @usableFromInline var endsEarly = false
    /// Number of its first lock among all, in the sender's byte order.
    public var start: UInt32 = 0
    /// 0, or the bit pattern of a negative error number.
    public var status: UInt32 = 0
    /// Locks that are granted, that are converted, and that wait.
    public var granted: UInt32 = 0
    public var converting: UInt32 = 0
    public var waiting: UInt32 = 0
    @usableFromInline var valueBlock = InlineArray<32, UInt8>(repeating: 0)
    public var locks: [DLMQueriedLock] = []

    public init() {}

    /// Whether the master found the resource: it also answers if it has more locks than were asked for.
    @usableFromInline var hasResource: Bool { status == 0 || Int32(bitPattern: status) == DLMError.tooBig }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        if V.purpose == .write, !endsEarly { announced = UInt32(truncatingIfNeeded: locks.count) }
        try visitor.field("numlocks", &announced, order: .little, .decimal)
        try visitor.field("startlock", &start, order: .little, .decimal)
        try visitor.status(&status, isSet: true)
        try visitor.field("grantcount", &granted, order: .little, .decimal)
        try visitor.field("convcount", &converting, order: .little, .decimal)
        try visitor.field("waitcount", &waiting, order: .little, .decimal)
        let isFound = hasResource
        try visitor.valueBlock("valblk", &valueBlock, isSet: isFound)
        guard V.purpose == .read else { return try visitor.list("locks", &locks, count: locks.count) }
        let offset = visitor.offset
        let available = visitor.remaining
        let expected = Int(announced)
        // The kernel counts 20 bytes for a lock and writes 24, so that its records lack their end
        // (queries.c:225@dlm-kernel).
        let rangeBytes = available - 20 * expected
        if expected > 0, rangeBytes >= 0, rangeBytes % 32 == 0, rangeBytes <= 32 * expected {
            try visitor.list("locks", &locks)
            guard locks.count <= expected else {
                throw WireError(.outOfBounds(value: locks.count, limit: expected), field: "locks", offset: offset)
            }
            endsEarly = locks.count < expected || locks.last?.isWhole == false
        } else {
            try visitor.list("locks", &locks, count: expected)
            guard locks.last?.isWhole == false else { return }
            throw WireError(
                .truncated(needed: locks.reduce(0) { $0 + $1.size }, available: available),
                field: "locks",
                offset: offset
            )
        }
    }
}

/// A lock in the answer to a query (docs/protocol/cman-services.md#queries). The last one of a record can be
/// incomplete: then it has the fields that are whole.
public struct DLMQueriedLock: WireStructure {
    /// A range of bytes that a lock is for.
    @usableFromInline struct Range: WireStructure {
        @usableFromInline var start: UInt64 = 0
        @usableFromInline var end: UInt64 = 0
        /// Whether the record goes on to the end of `end`.
        @usableFromInline var hasEnd = true

        @usableFromInline init() {}

        @inlinable
        mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("start", &start, order: .little, .hexadecimal)
            // For a lock without a range the kernel writes the end into `start` (queries.c:543-546@dlm-kernel).
            let isRange = start != .max
            if hasEnd { try visitor.field("end", &end, .hexadecimal, isSet: isRange) }
        }
    }

    /// Whether it is granted, converted or waits.
    public var state: UInt8 = 0
    /// The granted mode.
    public var grantedMode: UInt8 = 0
    /// The requested mode.
    public var requestedMode: UInt8 = 0
    /// Its id on the node that holds it.
    public var lockID: UInt32 = 0
    @usableFromInline var masterLockID: UInt32 = 0
    @usableFromInline var parent: UInt32 = 0
    /// The node that holds it.
    public var nodeID: UInt32 = 0
    /// The process that owns it.
    public var pid: UInt32 = 0
    @usableFromInline var hasRanges: UInt8 = 0
    @usableFromInline var grantedRange = Range()
    @usableFromInline var requestedRange = Range()
    /// Bytes from its start to the end of the record.
    @usableFromInline var available = Int.max
    /// The available bytes of the truncated field.
    @usableFromInline var cut: [UInt8] = []

    public init() {}

    /// The size in bytes if it is not truncated.
    @inlinable var size: Int { hasRanges == 0 ? 24 : 56 }

    /// Whether the record holds all of it.
    @inlinable public var isWhole: Bool { available >= size }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        if V.purpose == .read { available = visitor.remaining }
        let offset = visitor.offset
        if available >= 1 { try visitor.field("state", &state, .labelled(DLMLabels.state)) }
        if available >= 2 { try visitor.field("grmode", &grantedMode, .labelled(DLMLabels.mode)) }
        if available >= 3 { try visitor.field("rqmode", &requestedMode, .labelled(DLMLabels.mode)) }
        if available >= 7 { try visitor.field("lkid", &lockID, order: .little, .hexadecimal) }
        if available >= 11 { try visitor.field("mstlkid", &masterLockID, order: .little, .hexadecimal) }
        if available >= 15 { try visitor.field("parent", &parent, order: .little, .hexadecimal) }
        if available >= 19 { try visitor.field("node", &nodeID, order: .little, .decimal) }
        if available >= 23 { try visitor.field("ownpid", &pid, order: .little, .decimal) }
        if available >= 24 { try visitor.field("ranges", &hasRanges) }
        if visitor.includes(hasRanges != 0) {
            grantedRange.hasEnd = available >= 40
            requestedRange.hasEnd = available >= 56
            if available >= 32 { try visitor.structure("grrange", &grantedRange) }
            if available >= 48 { try visitor.structure("rqrange", &requestedRange) }
        }
        let left = isWhole ? 0 : available - (visitor.offset - offset)
        if visitor.includes(left > 0) { try visitor.field("cut", &cut, count: left, .hexadecimal) }
    }
}
