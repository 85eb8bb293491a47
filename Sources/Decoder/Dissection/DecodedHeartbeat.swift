import Captures
import WireFormat

/// A heartbeat between a bridge and its standby (docs/internals/process-formats.md#heartbeats-between-bridges). It is
/// never encrypted, and its digest is not checked.
struct DecodedHeartbeat: WireMessage {
    static let protocolName: StaticString = "standby"
    static let messageName: StaticString = "heartbeat"

    /// corosync 2.3's header, and the first of the sorted keys.
    private static let beginning: [UInt8] = [0xFE, 0xFE, 0, 0] + #"{"heartbeat":"#.utf8
    private static let digestSize = 32

    private var header: UInt32 = 0
    private var text: [UInt8] = []
    private var digest = ByteRange()
    /// The bytes at the end that a truncated packet lacks.
    private var missing = 0

    init() {}

    static func matches(_ datagram: UnsafeRawBufferPointer) -> Bool {
        datagram.first == 0xFE && datagram.starts(with: beginning)
    }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("header", &header, order: .big, .hexadecimal)
        let count = max(0, visitor.remaining - max(0, Self.digestSize - missing))
        try visitor.field("text", &text, count: count, .text)
        try visitor.payload("digest", &digest)
    }

    /// Dissects the heartbeat in `bytes`. If fields are wanted, the caller must have begun these bytes in the tree.
    @inline(never)
    static func dissect(_ bytes: UnsafeRawBufferPointer, into result: Dissection) {
        var heartbeat = DecodedHeartbeat()
        heartbeat.missing = max(0, result.content.length - bytes.count)
        guard heartbeat.read(bytes, into: result) else { return }
        result.detail.append("of a bridge")
        for (key, label) in [("seat", " on the "), ("state", " host: "), ("term", ", term ")] {
            guard let value = heartbeat.value(of: key) else { return }
            result.detail.append(label)
            result.detail.append(bytes: value)
        }
    }

    /// The word or number after the last `key`. The parcel's `state` comes before the heartbeat's.
    private func value(of key: String) -> ArraySlice<UInt8>? {
        let pattern = Array("\"\(key)\":".utf8)
        guard let start = text.indices.last(where: { text[$0...].starts(with: pattern) }) else { return nil }
        let word = text[(start + pattern.count)...].drop { $0 == UInt8(ascii: "\"") }.prefix(while: Self.isAlphanumeric)
        return word.isEmpty ? nil : word
    }

    private static func isAlphanumeric(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "0"..."9", "a"..."z", "A"..."Z": true
        default: false
        }
    }
}
