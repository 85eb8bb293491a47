import WireFormat

/// A message of dlm_controld 4 in the CPG group `dlm:controld` or `dlm:ls:NAME` (docs/protocol/dlm-controld.md). It is
/// little-endian.
public struct DLMControlMessage: WireStructure {
    /// Prefix of the names of its fields.
    public static let protocolName: StaticString = "dlm_controld"
    /// The size of the header in bytes.
    public static let headerSize = 40

    /// The daemon protocol in use; zeros in `protocol`, `fence_result` and `fence_clear`.
    public var major: UInt16 = 0, minor: UInt16 = 0, patch: UInt16 = 0
    public var type: UInt16 = 0
    /// The sender.
    public var nodeID: UInt32 = 0
    /// The receiver; 0 for all.
    public var targetID: UInt32 = 0
    /// Id of the lockspace; 0 in the daemons' own group.
    public var lockspace: UInt32 = 0
    /// `flagLabels`.
    public var flags: UInt32 = 0
    /// The sender's number for the membership change, in messages that belong to one.
    public var data: UInt32 = 0
    /// In `plocks_done`: how many `plocks_data` messages preceded it.
    public var secondData: UInt32 = 0
    @usableFromInline var pad: UInt64 = 0

    /// In `protocol`: the versions.
    public var versions = Versions()
    /// In `start` and `plocks_done`: the change.
    public var change = Change()
    /// In `plock` to `plock_sync_waiter`: the POSIX lock.
    public var lock = PosixLock()
    /// In `plocks_data`: a file and its locks.
    public var file = LockedFile()
    /// In `fence_result` and `fence_clear`: the outcome.
    public var fence = Fence()
    /// In `run_request` and `run_reply`: the run.
    public var run = Run()
    /// In `run_request`: the command line, padded with NULs.
    public var command: [UInt8] = []
    /// The bytes after the known fields.
    public var rest = ByteRange()

    public init() {}

    /// Whether the CPG group `name`, which may end with NULs, is one of dlm_controld's.
    public static func isGroup(_ name: UnsafeRawBufferPointer) -> Bool {
        name.starts(with: "dlm:ls:".utf8) || name.prefix { $0 != 0 }.elementsEqual("dlm:controld".utf8)
    }

    /// The structures that can follow the header.
    @usableFromInline package enum Content {
        case versions, change, lock, file, fence, runRequest, runReply, nothing
    }

    /// The structure that this message type carries.
    @usableFromInline package var content: Content {
        switch type {
        case 1: .versions
        case 2, 8: .change
        case 3...7: .lock
        case 9: .file
        case 14, 15: .fence
        case 16: .runRequest
        case 17: .runReply
        default: .nothing
        }
    }

    /// Name of a type, as the daemon's debug log has it.
    public static func typeLabel(_ value: UInt64) -> StaticString? {
        switch value {
        case 1: "protocol"
        case 2: "start"
        case 3: "plock"
        case 4: "plock_own"
        case 5: "plock_drop"
        case 6: "plock_sync_lock"
        case 7: "plock_sync_waiter"
        case 8: "plocks_done"
        case 9: "plocks_data"
        case 10: "deadlk_cycle_start"
        case 11: "deadlk_cycle_end"
        case 12: "deadlk_checkpoint_ready"
        case 13: "deadlk_cancel_lock"
        case 14: "fence_result"
        case 15: "fence_clear"
        case 16: "run_request"
        case 17: "run_reply"
        case 18: "run_cancel"
        default: nil
        }
    }

    /// Names of the header's flags.
    public static let flagLabels = [FlagLabel(1, "JOINING"), FlagLabel(2, "HAVEPLOCK"), FlagLabel(4, "NACK")]

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("major", &major, order: .little, .decimal)
        try visitor.field("minor", &minor, order: .little, .decimal)
        try visitor.field("patch", &patch, order: .little, .decimal)
        try visitor.field("type", &type, order: .little, .labelled(Self.typeLabel))
        try visitor.field("nodeid", &nodeID, order: .little, .decimal)
        try visitor.field("to_nodeid", &targetID, order: .little, .decimal)
        try visitor.field("global_id", &lockspace, order: .little, .hexadecimal)
        try visitor.field("flags", &flags, order: .little, .flags(Self.flagLabels))
        try visitor.field("msgdata", &data, order: .little, .decimal)
        try visitor.field("msgdata2", &secondData, order: .little, .decimal)
        try visitor.field("pad", &pad, order: .little, .padding)
        let content = content
        if visitor.includes(content == .versions) { try visitor.structure("protocol", &versions) }
        if visitor.includes(content == .change) { try visitor.structure("change", &change) }
        if visitor.includes(content == .lock) { try visitor.structure("plock", &lock) }
        if visitor.includes(content == .file) { try visitor.structure("resource", &file) }
        if visitor.includes(content == .fence) { try visitor.structure("fence", &fence) }
        if visitor.includes(content == .runRequest || content == .runReply) { try visitor.structure("run", &run) }
        if visitor.includes(content == .runRequest) { try visitor.field("command", &command, count: 1024, .text) }
        if visitor.includes(visitor.remaining > 0) { try visitor.payload("trailing", &rest) }
    }
}
