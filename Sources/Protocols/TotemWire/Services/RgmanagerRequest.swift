import WireFormat

/// A request from RHEL 5's rgmanager to its peer on another node to act on a service, or the reply
/// (docs/protocol/cman-services.md#rgmanager).
public struct RgmanagerRequest: WireStructure {
    public static let protocolName: StaticString = "rgmanager"
    /// The port of cman that it listens to.
    public static let port: UInt8 = 177
    /// The size on the wire, in bytes.
    public static let size = 136
    /// The values of `control` in a message and of `command` in a request.
    static let data: UInt8 = 4, request: UInt32 = 0x138582
    /// `magic` without its last byte, which is a version.
    static let magic: UInt32 = 0x123A_BC00

    /// The conversation, by its number at the sender and at the receiver, and the two nodes.
    public var sourceContext: UInt32 = 0, sourceID: UInt32 = 0, targetContext: UInt32 = 0, targetID: UInt32 = 0
    @usableFromInline var control: UInt8 = 4
    @usableFromInline var portNumber: UInt8 = 177
    @usableFromInline var reserved = InlineArray<14, UInt8>(repeating: 0)
    @usableFromInline var magicNumber: UInt32 = 0x123A_BC00
    @usableFromInline var length: UInt32 = 0
    @usableFromInline var command: UInt32 = 0
    /// The arguments, such as the target node of a relocation.
    public var firstArgument: UInt32 = 0, secondArgument: UInt32 = 0
    @usableFromInline var thirdArgument: UInt32 = 0
    @usableFromInline var nameField = InlineArray<64, UInt8>(repeating: 0)
    /// The action on the service.
    public var action: UInt32 = 0
    /// State of the service.
    public var state: UInt32 = 0
    /// The current or intended owner of the service.
    public var owner: UInt32 = 0
    /// In a reply: 0, or the reason for failure.
    public var result: Int32 = 0

    public init() {}

    /// Name of the service, up to its NUL.
    public var name: [UInt8] { Array(nameField.indices.map { nameField[$0] }.prefix { $0 != 0 }) }

    /// Whether `payload`, a message to `port`, is an rgmanager request.
    public static func matches(_ payload: UnsafeRawBufferPointer) -> Bool {
        guard payload.count == size, let message = try? RgmanagerRequest(reading: payload) else { return false }
        return message.control == data && message.magicNumber & ~0xFF == magic && message.command == request
    }

    /// The name of an action: RG_* (rgmanager/include/resgroup.h:76-102@cluster2).
    public static func actionLabel(_ value: UInt64) -> StaticString? {
        let names: [StaticString] = [
            "success", "fail", "start", "stop", "status", "disable", "stop to recover", "start to recover", "restart",
            "exiting", "init",
            "enable", "status of nodes", "relocate", "conditional stop", "conditional start", "start remotely",
            "stop by user",
            "stop, exiting", "lock", "unlock", "query lock", "migrate", "freeze", "unfreeze", "inquire status",
        ]
        return value < UInt64(names.count) ? names[Int(value)] : nil
    }

    /// The name of a state: RG_STATE_* (rgmanager/include/resgroup.h:114-125@cluster2).
    public static func stateLabel(_ value: UInt64) -> StaticString? {
        let names: [StaticString] = [
            "stopped", "starting", "started", "stopping", "failed", "uninitialised", "checking", "recoverable",
            "recovering", "disabled",
            "migrating",
        ]
        return (110..<110 + UInt64(names.count)).contains(value) ? names[Int(value - 110)] : nil
    }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("src_ctx", &sourceContext, order: .big, .decimal)
        try visitor.field("src_nodeid", &sourceID, order: .big, .decimal)
        try visitor.field("dest_ctx", &targetContext, order: .big, .decimal)
        try visitor.field("dest_nodeid", &targetID, order: .big, .decimal)
        try visitor.field("control", &control)
        try visitor.field("port", &portNumber)
        try visitor.field("reserved", &reserved, .padding)
        try visitor.field("magic", &magicNumber, order: .big, .hexadecimal)
        try visitor.field("length", &length, order: .big, .decimal)
        try visitor.field("command", &command, order: .big, .hexadecimal)
        try visitor.field("arg1", &firstArgument, order: .big, .decimal)
        try visitor.field("arg2", &secondArgument, order: .big, .decimal)
        try visitor.field("arg3", &thirdArgument, .padding)
        try visitor.field("service", &nameField, .text)
        try visitor.field("action", &action, order: .big, .labelled(Self.actionLabel))
        try visitor.field("state", &state, order: .big, .labelled(Self.stateLabel))
        try visitor.field("owner", &owner, order: .big, .decimal)
        try visitor.field("ret", &result, order: .big, .decimal)
    }
}
