import WireFormat

/// The notice of RHEL 5's groupd to its group that a local program has stopped or started for a membership change
/// (docs/protocol/cman-services.md#groupd-of-rhel-5).
public struct GroupdNotice: WireStructure {
    /// Prefix of the names of its fields: groupd of 2005, whose messages have another layout, has `groupd`.
    public static let protocolName: StaticString = "groupd1"
    /// The size on the wire, in bytes.
    public static let size = 64

    public enum Kind: UInt16, CaseIterable, Hashable, Sendable {
        case stopped = 1
        case started = 2
        case recover = 3
        case globalID = 5

        public static func label(_ value: UInt64) -> StaticString? {
            switch UInt16(exactly: value).flatMap({ Kind(rawValue: $0) }) {
            case .stopped: "stopped"
            case .started: "started"
            case .recover: "recover"
            case .globalID: "global_id"
            case nil: nil
            }
        }
    }

    /// The layout's version, 1.0.0.
    public var major: UInt32 = 1, minor: UInt32 = 0, patch: UInt32 = 0
    /// `Kind`.
    public var type: UInt16 = 0
    /// Level of the program's group: 0 fenced, 1 the DLM, 2 GFS.
    public var level: UInt16 = 0
    @usableFromInline var length: UInt32 = 0
    /// Id of the group: a number, and in the lower half the node that created it.
    public var groupID: UInt32 = 0
    /// The event: 1 a node joined, 2 a node left, 3 a node failed.
    public var event: UInt16 = 0
    /// The number of group members at that time.
    public var memberCount: UInt16 = 0
    /// The node that the event concerns.
    public var nodeID: UInt32 = 0
    @usableFromInline var nameField = InlineArray<32, UInt8>(repeating: 0)

    public init() {}

    /// Name of the group, up to its NUL.
    public var name: [UInt8] { Array(nameField.indices.map { nameField[$0] }.prefix { $0 != 0 }) }

    /// Whether `payload`, a CPG message, is a notice, judging by its length, version and field ranges.
    public static func matches(_ payload: UnsafeRawBufferPointer) -> Bool {
        guard payload.count == size, let notice = try? GroupdNotice(reading: payload) else { return false }
        return (notice.major, notice.minor, notice.patch) == (1, 0, 0) && Kind(rawValue: notice.type) != nil
            && notice.level < 4
            && notice.event < 4
    }

    /// The program that uses a level.
    public static func levelLabel(_ value: UInt64) -> StaticString? {
        switch value {
        case 0: "fence"
        case 1: "dlm"
        case 2: "gfs"
        default: nil
        }
    }

    public static func eventLabel(_ value: UInt64) -> StaticString? {
        switch value {
        case 1: "join"
        case 2: "leave"
        case 3: "failure"
        default: nil
        }
    }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("major", &major, order: .little, .decimal)
        try visitor.field("minor", &minor, order: .little, .decimal)
        try visitor.field("patch", &patch, order: .little, .decimal)
        try visitor.field("type", &type, order: .little, .labelled(Kind.label))
        try visitor.field("level", &level, order: .little, .labelled(Self.levelLabel))
        try visitor.field("length", &length, order: .little, .padding)
        try visitor.field("group_id", &groupID, order: .little, .hexadecimal)
        try visitor.field("event", &event, order: .little, .labelled(Self.eventLabel))
        try visitor.field("members", &memberCount, order: .little, .decimal)
        try visitor.field("nodeid", &nodeID, order: .little, .decimal)
        try visitor.field("name", &nameField, .text)
    }
}
