import WireFormat

/// Functions of the checkpoint service (docs/protocol/openais-services.md#ckpt).
public enum CKPTFunction: UInt16, Sendable, Hashable, CaseIterable {
    case checkpointOpen = 0
    case checkpointClose = 1
    case checkpointUnlink = 2
    case checkpointRetentionDurationSet = 3
    case checkpointRetentionDurationExpire = 4
    case sectionCreate = 5
    case sectionDelete = 6
    case sectionExpirationTimeSet = 7
    case sectionWrite = 8
    case sectionOverwrite = 9
    case sectionRead = 10
    case syncCheckpoint = 11
    case syncCheckpointSection = 12
    case syncCheckpointRefcount = 13

    /// Whether it belongs to synchronisation, and names the ring instead of a client.
    @inlinable var isSynchronisation: Bool { rawValue >= CKPTFunction.syncCheckpoint.rawValue }

    /// Whether the message concerns a section, and so carries the length of its name.
    @inlinable
    var hasSection: Bool {
        (CKPTFunction.sectionCreate.rawValue...CKPTFunction.sectionRead.rawValue).contains(rawValue)
            || self == .syncCheckpointSection
    }
}

/// A message of the checkpoint service: a function and a checkpoint (docs/protocol/openais-services.md#ckpt). The
/// function-specific part is not decoded.
public struct CKPTMessage: ServiceStructure, Hashable {
    public static var protocolName: StaticString { "ckpt" }
    public static var messageName: StaticString { "checkpointopen" }

    public var function: CKPTFunction
    public var header = ServiceHeader(of: .openais080)
    /// The source, as filled in by the sender; not in messages of synchronisation.
    public var source = ServiceMessageSource()
    /// The ring on which synchronisation takes place.
    public var ring = SyncRing(of: .openais080)
    /// The checkpoint.
    public var checkpointName = MarshalledName()
    /// Its number.
    public var checkpointID: UInt32 = 0
    /// Padding after `checkpointID`.
    public var pad1: UInt32 = 0
    /// Length of the name of the section in bytes.
    public var sectionNameLength: UInt32 = 0
    /// Padding after `sectionNameLength`.
    public var pad2: UInt32 = 0
    /// The function-specific part, including the section's name and content.
    public var data = ByteRange()

    public init() {
        function = .checkpointOpen
    }

    /// The pseudo-checkpoint that synchronises the number of the next checkpoint
    /// (docs/protocol/openais-services.md#ckpt).
    public static let globalName: StaticString = "global_checkpoint_name_do_not_use_in_an_application"

    /// Announces the number of the next checkpoint on `ring`. The caller must append `data`.
    public init(nextCheckpoint number: UInt32, ring: SyncRing) {
        function = .syncCheckpoint
        header = ServiceHeader(.ckpt, function: CKPTFunction.syncCheckpoint.rawValue, size: 392, of: .openais080)
        self.ring = ring
        checkpointName = MarshalledName(Self.globalName.description.utf8)
        checkpointID = number
        data = ByteRange(start: 0, count: 72)
    }

    /// A message of `function` whose fields are all zero.
    public init(_ function: CKPTFunction, of generation: TotemGeneration) {
        self.function = function
        header = ServiceHeader(of: generation)
    }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("header", &header)
        if function.isSynchronisation {
            try ring.visit(&visitor)
        } else if function != .checkpointRetentionDurationExpire {
            try visitor.structure("source", &source)
        }
        try visitor.structure("checkpoint_name", &checkpointName)
        if function != .checkpointUnlink {
            try visitor.field("ckpt_id", &checkpointID)
            try visitor.field("pad1", &pad1, .padding)
        }
        if function.hasSection {
            try visitor.field("id_len", &sectionNameLength)
            try visitor.field("pad2", &pad2, .padding)
        }
        try visitor.payload("data", &data)
    }
}
