import TotemWire
import WireFormat

/// The keepalive between relays. It announces that a node is upgraded, and the progress of the upgrade.
struct RelayGreeting: WireStructure, Hashable {
    /// The first two bytes. No corosync 3 message, which relays exchange on the same port, starts with them.
    static let magic: UInt16 = 0x4252
    static let version: UInt8 = 1

    /// The sender's node.
    var node: UInt32 = 0
    /// The progress of the upgrade, as the sender sees it.
    var progress: RelayProgress = .mixed
    /// A hash of the nodes and addresses in the sender's configuration.
    var fingerprint: UInt64 = 0
    /// The old nodes' wire format; nil until the sender knows it.
    var oldForm: RingForm?

    init() {}

    /// Whether `datagram` is a greeting.
    static func begins(_ datagram: UnsafeRawBufferPointer) -> Bool {
        datagram.count >= 2 && datagram[0] == UInt8(magic & 0xFF) && datagram[1] == UInt8(magic >> 8)
    }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        var magic = Self.magic
        var version = Self.version
        var progress = progress.rawValue
        try visitor.field("magic", &magic, order: .little, .hexadecimal)
        guard magic == Self.magic else { throw WireError(.invalidValue(UInt64(magic)), field: "magic", offset: 0) }
        try visitor.field("version", &version)
        guard version == Self.version else {
            throw WireError(.invalidValue(UInt64(version)), field: "version", offset: 2)
        }
        try visitor.field("progress", &progress)
        guard let known = RelayProgress(rawValue: progress) else {
            throw WireError(.invalidValue(UInt64(progress)), field: "progress", offset: 3)
        }
        self.progress = known
        try visitor.field("node", &node, order: .little, .decimal)
        try visitor.field("fingerprint", &fingerprint, order: .little, .hexadecimal)
        var form = oldForm?.rawValue ?? 0
        try visitor.field("old_form", &form)
        oldForm = RingForm(rawValue: form)
    }
}

/// The progress of the cluster's upgrade, as one relay sees it.
public enum RelayProgress: UInt8, Sendable, Hashable {
    /// Some node is old or silent, or a path is not proven: packets go through the relays.
    case mixed = 0
    /// Every node is upgraded and every path of this node is proven, but other relays have not reported the same.
    case complete = 1
    /// The relays have agreed on the bypass: the daemons communicate directly.
    case aside = 2
}
