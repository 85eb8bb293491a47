import WireFormat

/// A CPG message between Pacemaker daemons: sender, recipient and XML. The layout has not changed since Pacemaker 1.1,
/// which allows rolling upgrades (Pacemaker's lib/cluster/cpg.c:48-78 at 01b5a5e).
public struct PacemakerMessage: WireStructure {
    public static let protocolName: StaticString = "pacemaker"

    /// The number of bytes before the XML.
    public static let prefixCount = 592
    /// The result code of a normal message: CS_OK.
    static let success: Int32 = 1

    /// The sending or receiving daemon.
    public struct Peer: WireStructure {
        /// The node id; 0 if the name identifies the node, and for all nodes.
        public var nodeID: UInt32 = 0
        /// Process id; 0 where it does not matter.
        public var pid: UInt32 = 0
        @usableFromInline var isLocal: Int32 = 0
        /// Which daemon it is, by a number that differs between versions.
        public var type: UInt32 = 0
        /// Bytes of the name; 0 for all.
        public var nameLength: UInt32 = 0
        @usableFromInline var nameField = InlineArray<256, UInt8>(repeating: 0)

        public init() {}

        /// The node's name; empty for all.
        public var name: [UInt8] {
            var text: [UInt8] = []
            for index in nameField.indices {
                guard nameField[index] != 0 else { break }
                text.append(nameField[index])
            }
            return text
        }

        @inlinable
        public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("id", &nodeID)
            try visitor.field("pid", &pid)
            try visitor.field("local", &isLocal, .padding)
            try visitor.field("type", &type)
            try visitor.field("size", &nameLength)
            try visitor.field("uname", &nameField, .text)
        }
    }

    @usableFromInline var headerID: Int32 = 0
    /// Bytes of the message.
    public var size: Int32 = 0
    @usableFromInline var error: Int32 = 1
    @usableFromInline var pads = InlineArray<3, UInt32>(repeating: 0)
    /// The sender's number of the message.
    public var messageID: UInt32 = 0
    /// Not 0 when the XML is compressed with bzip2.
    public var isCompressed: Int32 = 0
    /// The recipient.
    public var host = Peer()
    public var sender = Peer()
    /// Bytes of the XML with its NUL.
    public var textSize: UInt32 = 0
    /// Bytes of the XML as it is sent, when it is compressed.
    public var compressedSize: UInt32 = 0
    /// The XML with its NUL; empty when it is compressed.
    public var text: [UInt8] = []
    /// The XML when it is compressed.
    public var compressed = ByteRange()

    public init() {}

    /// Whether `payload` is a Pacemaker message: all its lengths are consistent.
    public static func matches(_ payload: UnsafeRawBufferPointer, _ byteOrder: ByteOrder) -> Bool {
        guard payload.count > prefixCount else { return false }
        func number(_ offset: Int) -> Int {
            let raw = payload.loadUnaligned(fromByteOffset: offset, as: Int32.self)
            return Int(byteOrder == .little ? Int32(littleEndian: raw) : Int32(bigEndian: raw))
        }
        return number(8) == payload.count && number(16) == success
            && number(number(28) == 0 ? prefixCount - 8 : prefixCount - 4) == payload.count - prefixCount
    }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("header.id", &headerID)
        try visitor.field("header.pad1", &pads[0], .padding)
        try visitor.field("header.size", &size)
        try visitor.field("header.pad2", &pads[1], .padding)
        try visitor.field("header.error", &error)
        try visitor.field("header.pad3", &pads[2], .padding)
        try visitor.field("id", &messageID)
        try visitor.field("is_compressed", &isCompressed)
        try visitor.structure("host", &host)
        try visitor.structure("sender", &sender)
        try visitor.field("size", &textSize)
        try visitor.field("compressed_size", &compressedSize)
        if visitor.includes(isCompressed == 0) { try visitor.field("xml", &text, count: Int(textSize), .text) }
        if visitor.includes(isCompressed != 0) { try visitor.payload("compressed", &compressed) }
    }
}
