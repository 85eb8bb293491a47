import WireFormat

/// An option of a `QuorumDeviceMessage`: type, length and value (docs/protocol/qdevice.md#options). The value of an
/// unknown type, or of a length that its type never has, is shown as bytes.
struct QuorumDeviceOption: WireStructure {
    enum Kind: UInt16, CaseIterable {
        case sequence, clusterName, tls, certificateRequired, messages, options, error, requestLimit, replyLimit, node,
            algorithms
        case algorithm, heartbeat, ring, configVersion, dataCenter, nodeState, nodeInfo, listType, vote, quorate,
            tieBreaker, heuristics
        case keepsActivePartition
    }

    /// The structure of a value.
    enum Shape {
        case u8, u16, u32, u64, text, list, ring, tieBreaker, nodeInfo

        func admits(_ length: UInt16) -> Bool {
            switch self {
            case .u8: length == 1
            case .u16: length == 2
            case .u32: length == 4
            case .u64: length == 8
            case .text: true
            case .list: length.isMultiple(of: 2)
            case .ring: length == 12
            case .tieBreaker: length == 5
            case .nodeInfo: [8, 13, 16, 21].contains(length)
            }
        }
    }

    private var type: UInt16 = 0
    private var length: UInt16 = 0
    /// A plain number, the sequence number of a ring, the mode of a tie breaker, or the state of a listed node.
    private(set) var number: UInt64 = 0
    /// The representative of a ring, the node of a tie breaker, or the listed node.
    private(set) var node: UInt32 = 0
    private(set) var bytes: [UInt8] = []

    init() {}

    /// Nil if its value is shown as bytes.
    var kind: Kind? { Kind(rawValue: type).flatMap { $0.layout.shape.admits(length) ? $0 : nil } }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("type", &type)
        try visitor.field("length", &length)
        if V.purpose == .describe {
            for kind in Kind.allCases { try visit(kind, &visitor) }
        } else if let kind {
            return try visit(kind, &visitor)
        }
        try visitor.field("data", &bytes, count: Int(length), .decimal)
    }

    private mutating func visit<V: WireVisitor>(_ kind: Kind, _ visitor: inout V) throws(WireError) {
        let (name, shape, format) = kind.layout
        switch shape {
        case .u8: try visitNumber(UInt8.self, name, format, &visitor)
        case .u16: try visitNumber(UInt16.self, name, format, &visitor)
        case .u32: try visitNumber(UInt32.self, name, format, &visitor)
        case .u64: try visitNumber(UInt64.self, name, format, &visitor)
        case .text: try visitor.field(name, &bytes, count: Int(length), .text)
        case .list:
            var items: [UInt16] = []
            try visitor.list(name, &items, count: Int(length) / 2, format)
        case .ring:
            try visitor.field("ring_rep", &node)
            try visitor.field("ring_seq", &number)
        case .tieBreaker:
            try visitNumber(UInt8.self, name, format, &visitor)
            try visitor.field("tie_breaker_node", &node)
        case .nodeInfo:
            // Nested options, always in this order.
            try visitHeader("info_node_id_header", .node, length: 4, &visitor)
            try visitor.field("info_node_id", &node)
            if visitor.includes(length >= 16) {
                var dataCenter: UInt32 = 0
                try visitHeader("info_data_center_header", .dataCenter, length: 4, &visitor)
                try visitor.field("info_data_center", &dataCenter)
            }
            if visitor.includes(!length.isMultiple(of: 8)) {
                try visitHeader("info_state_header", .nodeState, length: 1, &visitor)
                try visitNumber(UInt8.self, name, format, &visitor)
            }
        }
    }

    private mutating func visitNumber<T: WireInteger, V: WireVisitor>(
        _: T.Type,
        _ name: StaticString,
        _ format: FieldFormat,
        _ visitor: inout V
    ) throws(WireError) {
        var value = T(truncatingIfNeeded: number)
        try visitor.field(name, &value, format)
        number = UInt64(truncatingIfNeeded: value)
    }

    private func visitHeader<V: WireVisitor>(_ name: StaticString, _ kind: Kind, length: UInt32, _ visitor: inout V)
        throws(WireError)
    {
        let expected = UInt32(kind.rawValue) << 16 | length
        let offset = visitor.offset
        var header = expected
        try visitor.field(name, &header, .hexadecimal)
        guard header == expected else { throw WireError(.invalidValue(UInt64(header)), field: name, offset: offset) }
    }
}

extension QuorumDeviceOption.Kind {
    /// The name of its field, and how its value is read and shown.
    var layout: (name: StaticString, shape: QuorumDeviceOption.Shape, format: FieldFormat) {
        switch self {
        case .sequence: ("seq", .u32, .decimal)
        case .clusterName: ("cluster_name", .text, .text)
        case .tls: ("tls", .u8, .labelled(Self.tlsLabel))
        case .certificateRequired: ("client_cert_required", .u8, .decimal)
        case .messages: ("supported_messages", .list, .decimal)
        case .options: ("supported_options", .list, .decimal)
        case .error: ("error", .u16, .labelled(Self.errorLabel))
        case .requestLimit: ("max_request_size", .u32, .decimal)
        case .replyLimit: ("max_reply_size", .u32, .decimal)
        case .node: ("node_id", .u32, .decimal)
        case .algorithms: ("supported_algorithms", .list, .decimal)
        case .algorithm: ("algorithm", .u16, .labelled(Self.algorithmLabel))
        case .heartbeat: ("heartbeat_interval", .u32, .decimal)
        case .ring: ("ring", .ring, .decimal)
        case .configVersion: ("config_version", .u64, .decimal)
        case .dataCenter: ("data_center_id", .u32, .decimal)
        case .nodeState: ("node_state", .u8, .labelled(Self.stateLabel))
        case .nodeInfo: ("info_state", .nodeInfo, .labelled(Self.stateLabel))
        case .listType: ("list_type", .u8, .labelled(Self.listLabel))
        case .vote: ("vote", .u8, .labelled(Self.voteLabel))
        case .quorate: ("quorate", .u8, .decimal)
        case .tieBreaker: ("tie_breaker", .tieBreaker, .labelled(Self.tieBreakerLabel))
        case .heuristics: ("heuristics", .u8, .labelled(Self.heuristicsLabel))
        case .keepsActivePartition: ("keep_active_partition", .u8, .decimal)
        }
    }

    private static let tlsLabel = FieldFormat.labels("unsupported", "supported", "required")
    private static let algorithmLabel = FieldFormat.labels("test", "ffsplit", "2nodelms", "lms")
    private static let stateLabel = FieldFormat.labels("not-set", "member", "dead", "leaving")
    private static let listLabel = FieldFormat.labels("initial-config", "changed-config", "membership", "quorum")
    private static let voteLabel = FieldFormat.labels(
        "undefined",
        "ACK",
        "NACK",
        "ask-later",
        "wait-for-reply",
        "no-change"
    )
    private static let tieBreakerLabel = FieldFormat.labels(nil, "lowest", "highest", "node")
    private static let heuristicsLabel = FieldFormat.labels("undefined", "pass", "fail")
    private static let errorLabel = FieldFormat.labels(
        "none",
        "unsupported-needed-message",
        "unsupported-needed-option",
        "tls-required",
        "unsupported-message",
        "message-too-long",
        "preinit-required",
        "required-option-missing",
        "unexpected-message",
        "undecodable-message",
        "internal-error",
        "init-required",
        "unsupported-algorithm",
        "invalid-heartbeat-interval",
        "unsupported-algorithm-message",
        "tie-breaker-differs",
        "algorithm-differs",
        "duplicate-node-id",
        "invalid-config-node-list",
        "invalid-membership-node-list"
    )
}
