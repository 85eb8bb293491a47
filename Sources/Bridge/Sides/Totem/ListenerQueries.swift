import Bridging
import ClusterServices
import EngineKit
import WireFormat

extension ListenerQuery {
    /// Every proxy is in this group, and answers for its node (docs/upgrade/cman-programs.md#asking-for-a-listener).
    static let group = "cman.query"
    /// No real process has it, so programs can tell a legacy node from an upgraded one.
    static let proxyProcessID: UInt32 = 0
}

/// A question or an answer in the group `cman.query`.
public struct QueryMessage: WireStructure {
    enum Kind: UInt8 {
        case question, closed, listening
    }

    public static let byteCount = 16

    var query = ListenerQuery(node: 0, port: 0, tag: 0)
    var kind = Kind.question.rawValue
    private var pad: UInt16 = 0

    public init() {}

    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("tag", &query.tag)
        try visitor.field("node", &query.node)
        try visitor.field("port", &query.port)
        try visitor.field("kind", &kind)
        try visitor.field("pad", &pad, .padding)
    }
}

extension TotemSide {
    mutating func handleQuery(_ payload: ByteRange, from sender: UInt32, of index: Int) {
        guard let message = engineEffects.withBytes(payload, { try? QueryMessage(reading: $0) }) else {
            if index == authority { reports.append(.refused(.malformed, node: sender)) }
            return
        }
        guard message.kind == QueryMessage.Kind.question.rawValue, message.query.node == ring.all[index].id else {
            return
        }
        reports.append(.query(message.query))
    }

    mutating func answer(
        _ query: ListenerQuery,
        _ isListening: Bool,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        var message = QueryMessage()
        message.query = query
        message.kind = (isListening ? QueryMessage.Kind.listening : .closed).rawValue
        guard let index = ring.index(of: query.node), let bytes = try? message.bytes(limit: QueryMessage.byteCount)
        else { return }
        let pid = ListenerQuery.proxyProcessID
        run(index, at: now, into: &effects) { processor, effects in
            // If the processor has no room, the program asks again.
            bytes.withUnsafeBytes {
                _ = try? processor.send($0, group: ListenerQuery.group, from: pid, at: now, into: &effects)
            }
        }
    }
}
