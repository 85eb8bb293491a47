import WireFormat

/// JOINREQ: a node requests admission (docs/protocol/cman-messages.md#joinreq).
public struct CmanJoinRequest: Sendable {
    /// Major version that all members of cman-5 must have.
    public static let majorVersion: UInt32 = 5
    /// The minor and patch version of the last release. No receiver compares them.
    public static let minorVersion: UInt32 = 0
    public static let patchVersion: UInt32 = 1
    /// Longest name of a node.
    public static let maximumNameLength = 254
    /// The maximum number of addresses per node (docs/protocol/cman.md#transport).
    public static let maximumAddresses = 10
    /// Longest usable name of a cluster: with 16 bytes the field has no terminator, and members compare on into the
    /// address.
    public static let maximumClusterNameLength = 15

    /// Votes of the node.
    public var votes: UInt8 = 0
    /// The expected votes of its configuration.
    public var expectedVotes: UInt32 = 0
    /// The id it wants, 0 for any. Before 2004-09-15, in cman-2a and some of cman-2b, whatever was in the sender's
    /// memory.
    public var wantedNodeID: UInt32 = 0
    /// Protocol version.
    public var major: UInt32 = 0
    public var minor: UInt32 = 0
    public var patch: UInt32 = 0
    /// Version of its configuration.
    public var configVersion: UInt32 = 0
    /// Bytes of one address: 16 or 28.
    public var addressLength: UInt32 = 0
    @usableFromInline var clusterNameField = InlineArray<16, UInt8>(repeating: 0)
    /// Its addresses, one per interface.
    public var addresses: [CmanSocketAddress] = []
    /// The raw addresses, if their length is invalid. Such a request must still be read so that it can be refused.
    public var unreadAddresses: [UInt8] = []
    @usableFromInline var unreadCount: UInt16 = 0
    public var nodeName: [UInt8] = []

    public init() {}

    /// The cluster's name up to its NUL. The setter truncates to 16 bytes.
    public var clusterName: [UInt8] {
        get {
            var text: [UInt8] = []
            for index in clusterNameField.indices {
                guard clusterNameField[index] != 0 else { break }
                text.append(clusterNameField[index])
            }
            return text
        }
        set {
            for index in clusterNameField.indices {
                clusterNameField[index] = index < newValue.count ? newValue[index] : 0
            }
        }
    }

    @inlinable
    mutating func visit<V: WireVisitor>(_ visitor: inout V, of generation: CmanGeneration) throws(WireError) {
        try visitor.field("votes", &votes)
        // With an address length of 0, any number of addresses takes no bytes, so the count is kept separately.
        var count = addresses.isEmpty ? unreadCount : UInt16(truncatingIfNeeded: addresses.count)
        try visitor.field("num_addr", &count, order: .little, .decimal)
        try visitor.field("expected_votes", &expectedVotes, order: .little, .decimal)
        try visitor.field("wanted_node_id", &wantedNodeID, order: .little, generation == .cman2a ? .padding : .decimal)
        try visitor.field("major", &major, order: .little, .decimal)
        try visitor.field("minor", &minor, order: .little, .decimal)
        try visitor.field("patch", &patch, order: .little, .decimal)
        try visitor.field("config_version", &configVersion, order: .little, .decimal)
        let lengthOffset = visitor.offset
        try visitor.field("addr_len", &addressLength, order: .little, .decimal)
        try visitor.field("cluster_name", &clusterNameField, .text)
        let block = Int(count) * Int(addressLength)
        let isKnown = addressLength == CmanSocketAddress.ipv4Length || addressLength == CmanSocketAddress.ipv6Length
        if visitor.includes(isKnown) {
            let start = visitor.offset
            unreadCount = 0
            try visitor.list("addresses", &addresses, count: Int(count))
            if V.purpose == .read, visitor.offset - start != block {
                throw WireError(.invalidValue(UInt64(addressLength)), field: "addr_len", offset: lengthOffset)
            }
        } else {
            unreadCount = count
            try visitor.field("addresses", &unreadAddresses, count: block, .hexadecimal)
        }
        try visitor.terminated("node_name", &nodeName, limit: Self.maximumNameLength)
    }
}
