import WireFormat

/// Functions of the CFG service (docs/protocol/totem-services.md#cfg).
public enum CFGFunction: UInt16, Sendable, Hashable, CaseIterable {
    case ringreenable = 0
    case killnode = 1
    case shutdown = 2
    case reload = 3
    /// Since 3.1.0.
    case cryptoReconfig = 4
}

/// `cfg.ringreenable`: without effect in corosync 3 (docs/protocol/totem-services.md#ringreenable).
public struct CFGRingReenable: ServiceStructure, Hashable {
    public static var protocolName: StaticString { "cfg" }
    public static var messageName: StaticString { "ringreenable" }

    public var header = ServiceHeader(.cfg, function: CFGFunction.ringreenable.rawValue, size: 32)
    /// The source, as filled in by the sender.
    public var source = ServiceMessageSource()

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("header", &header)
        try visitor.structure("source", &source)
    }
}

/// `cfg.killnode`: the node that it names exits at once (docs/protocol/totem-services.md#killnode).
public struct CFGKillNode: ServiceStructure, Hashable {
    public static var protocolName: StaticString { "cfg" }
    public static var messageName: StaticString { "killnode" }

    /// The size on the wire, in bytes.
    public static let byteCount = 288

    public var header = ServiceHeader(.cfg, function: CFGFunction.killnode.rawValue, size: byteCount)
    /// The node that is to exit.
    public var nodeid: UInt32 = 0
    /// Padding after `nodeid`.
    public var pad: UInt32 = 0
    /// Why, for the log.
    public var reason = MarshalledName()

    public init() {}

    /// Orders node `nodeid` to exit. Only the first 255 bytes of `reason` are sent.
    public init(nodeid: UInt32, reason: String) {
        self.nodeid = nodeid
        self.reason = MarshalledName(reason.utf8)
    }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("header", &header)
        try visitor.field("nodeid", &nodeid)
        try visitor.field("pad", &pad, .padding)
        try visitor.structure("reason", &reason)
    }
}

/// `cfg.shutdown`: its sender is being shut down (docs/protocol/totem-services.md#shutdown).
public struct CFGShutdown: ServiceStructure, Hashable {
    public static var protocolName: StaticString { "cfg" }
    public static var messageName: StaticString { "shutdown" }

    public var header = ServiceHeader(.cfg, function: CFGFunction.shutdown.rawValue, size: 16)

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("header", &header)
    }
}

/// `cfg.crypto-set` of corosync 1: every node must switch its encryption type
/// (docs/protocol/totem-services.md#crypto-set). Later versions reuse its number for `cfg.reload`.
public struct CFGCryptoSet: ServiceStructure, Hashable {
    public static var protocolName: StaticString { "cfg" }
    public static var messageName: StaticString { "crypto-set" }

    /// Function number of the service.
    public static let function: UInt16 = 3

    public var header = ServiceHeader(of: .corosync1)
    /// 0 SOBER-128, 1 NSS.
    public var type: UInt32 = 0
    /// Padding after `type`.
    public var pad: UInt32 = 0

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("header", &header)
        try visitor.field("type", &type, .labelled { $0 == 0 ? "sober" : $0 == 1 ? "nss" : nil })
        try visitor.field("pad", &pad, .padding)
    }
}

/// `cfg.reload`: every node must reload its configuration file (docs/protocol/totem-services.md#reload).
public struct CFGReload: ServiceStructure, Hashable {
    public static var protocolName: StaticString { "cfg" }
    public static var messageName: StaticString { "reload" }

    public var header = ServiceHeader(.cfg, function: CFGFunction.reload.rawValue, size: 32)
    /// The source, as filled in by the sender.
    public var source = ServiceMessageSource()

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("header", &header)
        try visitor.structure("source", &source)
    }
}

/// `cfg.crypto-reconfig`: the next step of a change of keys (docs/protocol/totem-services.md#crypto-reconfig).
public struct CFGCryptoReconfig: ServiceStructure, Hashable {
    public static var protocolName: StaticString { "cfg" }
    public static var messageName: StaticString { "crypto-reconfig" }

    public var header = ServiceHeader(.cfg, function: CFGFunction.cryptoReconfig.rawValue, size: 24)
    /// The step.
    public var phase: UInt32 = 0
    /// Padding after `phase`.
    public var pad: UInt32 = 0

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("header", &header)
        try visitor.field("phase", &phase)
        try visitor.field("pad", &pad, .padding)
    }
}
