import TotemWire
import WireFormat

/// What relays tell each other: that a node is upgraded, and how far the upgrade is.
struct RelayGreeting: WireStructure, Hashable {
    /// The first two bytes. No message of corosync 3, which relays hand each other on the same port, begins so.
    static let magic: UInt16 = 0x4252
    static let version: UInt8 = 1

    /// The node beside the relay.
    var node: UInt32 = 0
    /// How far its relay sees the upgrade.
    var progress: RelayProgress = .mixed
    /// Stands for the nodes and addresses of its configuration.
    var fingerprint: UInt64 = 0
    /// The form in which old nodes speak; nil before its relay knows.
    var oldForm: RingForm?

    init() {}

    /// Whether `datagram` is one.
    static func begins(_ datagram: UnsafeRawBufferPointer) -> Bool {
        datagram.count >= 2 && datagram[0] == UInt8(magic & 0xFF) && datagram[1] == UInt8(magic >> 8)
    }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        var (magic, version, progress) = (Self.magic, Self.version, progress.rawValue)
        try visitor.field("magic", &magic, order: .little, .hexadecimal)
        guard magic == Self.magic else { throw WireError(.invalidValue(UInt64(magic)), field: "magic", offset: 0) }
        try visitor.field("version", &version)
        guard version == Self.version else { throw WireError(.invalidValue(UInt64(version)), field: "version", offset: 2) }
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

/// How far a relay sees the upgrade of the cluster.
public enum RelayProgress: UInt8, Sendable, Hashable {
    /// Some node is old or silent, or a path is not proven: packets go through the relays.
    case mixed = 0
    /// Every node is upgraded and every path of this node is proven, but other relays have not said the same.
    case complete = 1
    /// The relays have agreed: daemons talk to each other without them.
    case aside = 2
}
