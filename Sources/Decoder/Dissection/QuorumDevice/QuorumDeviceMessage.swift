import WireFormat

/// A message between corosync-qdevice and corosync-qnetd (docs/protocol/qdevice.md#messages). It is big-endian.
struct QuorumDeviceMessage: WireStructure {
    static let protocolName: StaticString = "qdevice"
    static let headerSize = 6
    /// Twice the default limit of both daemons.
    static let sizeLimit = 64 << 10

    /// The names of the messages, by type.
    static let names: [StaticString] = [
        "qdevice.preinit", "qdevice.preinit-reply", "qdevice.starttls", "qdevice.init", "qdevice.init-reply",
        "qdevice.server-error",
        "qdevice.set-option", "qdevice.set-option-reply", "qdevice.echo-request", "qdevice.echo-reply",
        "qdevice.node-list",
        "qdevice.node-list-reply", "qdevice.ask-for-vote", "qdevice.ask-for-vote-reply", "qdevice.vote-info",
        "qdevice.vote-info-reply",
        "qdevice.heuristics-change", "qdevice.heuristics-change-reply",
    ]
    static let unknownName: StaticString = "qdevice.unknown"

    private var type: UInt16 = 0
    private var length: UInt32 = 0
    private(set) var options: [QuorumDeviceOption] = []

    init() {}

    var name: StaticString { Int(type) < Self.names.count ? Self.names[Int(type)] : Self.unknownName }

    /// Whether all that follows on the connection is TLS.
    var startsTLS: Bool { type == 2 }

    /// The size of the message at the start of `bytes`, which must hold at least a header; nil if the header is
    /// invalid.
    static func size(of bytes: UnsafeRawBufferPointer) -> Int? {
        let size = headerSize + Int(UInt32(bigEndian: bytes.loadUnaligned(fromByteOffset: 2, as: UInt32.self)))
        return bytes[0] == 0 && size <= sizeLimit ? size : nil
    }

    /// Whether `bytes` are exactly a client's first message: a sequence number and the cluster name.
    static func isPreinit(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard bytes.count > 18, bytes[1] == 0, size(of: bytes) == bytes.count else { return false }
        return bytes[6..<10].elementsEqual([0, 0, 0, 4]) && bytes[14..<16].elementsEqual([0, 1])
            && Int(bytes[16]) << 8 | Int(bytes[17]) == bytes.count - 18
    }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("type", &type)
        try visitor.field("length", &length)
        try visitor.list("option", &options)
    }
}
