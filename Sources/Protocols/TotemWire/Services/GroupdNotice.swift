import WireFormat

/// What groupd of RHEL 5 says to its group: a program of this node has stopped or started for a change of members
/// (docs/protocol/cman-services.md#groupd-of-rhel-5).
public struct GroupdNotice: WireStructure {
    /// Prefix of the names of its fields: groupd of 2005, whose messages have another layout, has `groupd`.
    public static let protocolName: StaticString = "groupd1"
    /// Bytes it takes.
    public static let size = 64

    /// What a notice is.
    public enum Kind: UInt16, CaseIterable, Hashable, Sendable {
        case stopped = 1
        case started = 2
        case recover = 3
        case globalID = 5

        /// What a number means.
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
    /// What has happened: 1 a node joined, 2 one left, 3 one failed.
    public var event: UInt16 = 0
    /// Members of the group then.
    public var memberCount: UInt16 = 0
    /// The node to which it has happened.
    public var nodeID: UInt32 = 0
    @usableFromInline var nameField = InlineArray<32, UInt8>(repeating: 0)

    public init() {}

    /// Name of the group, up to its NUL.
    public var name: [UInt8] { Array(nameField.indices.map { nameField[$0] }.prefix { $0 != 0 }) }

    /// Whether `payload`, a message of a CPG group, is one: its length, its version and the ranges of its fields say so.
    public static func matches(_ payload: UnsafeRawBufferPointer) -> Bool {
        guard payload.count == size, let notice = try? GroupdNotice(reading: payload) else { return false }
        return (notice.major, notice.minor, notice.patch) == (1, 0, 0) && Kind(rawValue: notice.type) != nil && notice.level < 4
            && notice.event < 4
    }

    /// Whose group a level is.
    public static func levelLabel(_ value: UInt64) -> StaticString? {
        switch value {
        case 0: "fence"
        case 1: "dlm"
        case 2: "gfs"
        default: nil
        }
    }

    /// What has happened, by its number.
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
