import WireFormat

/// The trailer of a `RelayGreeting` (docs/internals/process-formats.md#datagrams-between-relays).
struct GreetingExtension: WireStructure, Hashable {
    /// Identifies one greeting of one relay process. A greeting that echoes a recent stamp of its receiver cannot be a
    /// replay.
    struct Stamp: Sendable, Hashable {
        /// Chosen at random by each process.
        var incarnation: UInt64 = 0
        /// The sender's monotonic clock in nanoseconds. It grows with every greeting; 0 is no stamp.
        var time: Int64 = 0
    }

    /// Bytes of the greeting before it.
    static let offset = 17

    /// The number of the `RelayPath` on which it was sent.
    var path: UInt8 = 0
    /// The paths on which the sender hears the receiver.
    var heard: UInt16 = 0
    var completion = RelayCompletion()
    /// Whether the sender has `completion` on its disk.
    var isRecorded = false
    /// Whether the sender is stopping, after its daemon.
    var isLeaving = false
    /// Whether it answers a greeting that proved nothing. It is not answered in turn, so a replay sets off no exchange.
    var isAnswer = false
    var stamp = Stamp()
    /// The latest stamp that the sender has from the receiver.
    var echo = Stamp()

    init() {}

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        var phase = completion.phase.rawValue
        var flags = UInt8(isRecorded ? 1 : 0) | UInt8(isLeaving ? 2 : 0)
        if isAnswer { flags |= 4 }
        try visitor.field("path", &path)
        try visitor.field("heard", &heard, order: .little, .hexadecimal)
        try visitor.field("round", &completion.round, order: .little, .decimal)
        try visitor.field("phase", &phase)
        guard let known = RelayCompletion.Phase(rawValue: phase) else {
            throw WireError(.invalidValue(UInt64(phase)), field: "phase", offset: Self.offset + 7)
        }
        completion.phase = known
        try visitor.field("flags", &flags)
        isRecorded = flags & 1 != 0
        isLeaving = flags & 2 != 0
        isAnswer = flags & 4 != 0
        try visitor.field("incarnation", &stamp.incarnation, order: .little, .hexadecimal)
        try visitor.field("time", &stamp.time, order: .little, .decimal)
        try visitor.field("echo_incarnation", &echo.incarnation, order: .little, .hexadecimal)
        try visitor.field("echo_time", &echo.time, order: .little, .decimal)
    }
}
