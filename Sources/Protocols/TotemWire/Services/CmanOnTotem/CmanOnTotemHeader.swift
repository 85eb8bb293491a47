import WireFormat

/// The header of cman on Totem, 16 bytes (docs/protocol/cman-on-totem.md#header).
///
/// Mapping `cman` puts it, little-endian, in front of the payload of a CPG message, so that source, target and ports of
/// a legacy message survive.
public struct CmanOnTotemHeader: WireStructure, Hashable {
    /// The size on the wire, in bytes.
    public static let byteCount = 16

    /// The target port; 0 is cman itself.
    public var tgtport: UInt8 = 0
    /// The source port.
    public var srcport: UInt8 = 0
    /// Padding after the ports.
    public var pad: UInt16 = 0
    /// The flags that the application requested. No Totem version acts on them.
    public var flags: UInt32 = 0
    /// The sending node.
    public var srcid: Int32 = 0
    /// The target node; 0 for all. In the first cman, -1 is a joining node.
    public var tgtid: Int32 = 0

    public init() {}

    /// The header of a message from `sourcePort` of node `source` to `targetPort` of node `target`, 0 for all.
    public init(source: Int32, sourcePort: UInt8, target: Int32, targetPort: UInt8) {
        srcid = source
        srcport = sourcePort
        tgtid = target
        tgtport = targetPort
    }

    /// The display format of the flags (docs/protocol/cman-on-totem.md#header).
    @usableFromInline
    static let flagLabels = FieldFormat.flags([
        FlagLabel(0x0100_0000, "TOTEM_AGREED"), FlagLabel(0x0200_0000, "TOTEM_SAFE"),
        FlagLabel(0x0400_0000, "BCASTSELF"),
    ])

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("tgtport", &tgtport)
        try visitor.field("srcport", &srcport)
        try visitor.field("pad", &pad, .padding)
        try visitor.field("flags", &flags, Self.flagLabels)
        try visitor.field("srcid", &srcid)
        try visitor.field("tgtid", &tgtid)
    }
}
