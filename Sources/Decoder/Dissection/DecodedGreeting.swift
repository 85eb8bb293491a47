import TotemSecurity
import WireFormat

/// A relay's greeting (docs/internals/process-formats.md#datagrams-between-relays). Unlike the relay, the decoder
/// accepts values that it does not know.
struct DecodedGreeting: WireMessage {
    static let protocolName: StaticString = "relay"
    static let messageName: StaticString = "greeting"

    /// The size of a greeting in the first release, and with the fields added later.
    private static let shortSize = 17
    private static let longSize = 58
    private static let flagLabels = [FlagLabel(1, "recorded"), FlagLabel(2, "leaving"), FlagLabel(4, "answer")]

    private var magic: UInt16 = 0
    private var version: UInt8 = 0
    private var progress: UInt8 = 0
    private var node: UInt32 = 0
    private var fingerprint: UInt64 = 0
    private var oldForm: UInt8 = 0
    private var isLong = false
    private var path: UInt8 = 0
    private var heard: UInt16 = 0
    private var round: UInt32 = 0
    private var phase: UInt8 = 0
    private var flags: UInt8 = 0
    private var incarnation: UInt64 = 0
    private var time: Int64 = 0
    private var echoIncarnation: UInt64 = 0
    private var echoTime: Int64 = 0
    private var trailing = ByteRange()

    init() {}

    /// Whether a datagram without an envelope is a greeting.
    static func matches(_ datagram: UnsafeRawBufferPointer) -> Bool {
        datagram.count >= shortSize && RelayDatagram.isGreeting(datagram) && datagram[shortSize - 1] <= 3
    }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("magic", &magic, .hexadecimal)
        try visitor.field("version", &version)
        try visitor.field("progress", &progress, .labelled(Self.progressLabel))
        try visitor.field("node", &node)
        try visitor.field("fingerprint", &fingerprint, .hexadecimal)
        try visitor.field("old_form", &oldForm, .labelled(Self.formLabel))
        isLong = visitor.remaining >= Self.longSize - Self.shortSize
        if visitor.includes(isLong) {
            try visitor.field("path", &path, .labelled(Self.pathLabel))
            try visitor.field("heard", &heard, .hexadecimal)
            try visitor.field("round", &round)
            try visitor.field("phase", &phase, .labelled(Self.phaseLabel))
            try visitor.field("flags", &flags, .flags(Self.flagLabels))
            try visitor.field("incarnation", &incarnation, .hexadecimal)
            try visitor.field("time", &time)
            try visitor.field("echo_incarnation", &echoIncarnation, .hexadecimal)
            try visitor.field("echo_time", &echoTime)
        }
        if visitor.includes(visitor.remaining > 0) { try visitor.payload("trailing", &trailing) }
    }

    private static let progressLabel = FieldFormat.labels("mixed", "complete", "aside")
    private static let formLabel = FieldFormat.labels("unknown", nil, "corosync-2", "corosync-3")
    private static let phaseLabel = FieldFormat.labels("reopened", "open", "committed")
    private static let pathLabel = FieldFormat.labels(
        "relay-port",
        "old-port",
        "link-0",
        "link-1",
        "link-2",
        "link-3",
        "link-4",
        "link-5",
        "link-6",
        "link-7"
    )

    /// Dissects the greeting in `bytes`. If fields are wanted, the caller must have begun these bytes in the tree.
    @inline(never)
    static func dissect(_ bytes: UnsafeRawBufferPointer, into result: Dissection) {
        var greeting = DecodedGreeting()
        guard greeting.read(bytes, into: result) else { return }
        result.node = greeting.node
        greeting.summarise(to: &result.detail)
    }

    private func summarise(to text: inout TextBuffer) {
        text.append("relay of node ", node)
        text.append(": ")
        text.append(meaningOf: UInt64(progress), .labelled(Self.progressLabel))
        guard isLong else { return }
        text.append(", round ", round)
        text.append(" ")
        text.append(meaningOf: UInt64(phase), .labelled(Self.phaseLabel))
        text.append(", path ")
        text.append(meaningOf: UInt64(path), .labelled(Self.pathLabel))
        text.append(", hears {")
        for (index, number) in (0..<UInt16.bitWidth).filter({ heard >> $0 & 1 != 0 }).enumerated() {
            if index > 0 { text.append(",") }
            text.append(meaningOf: UInt64(number), .labelled(Self.pathLabel))
        }
        text.append("}")
        guard flags != 0 else { return }
        text.append(" ")
        text.append(meaningOf: UInt64(flags), .flags(Self.flagLabels))
    }
}
