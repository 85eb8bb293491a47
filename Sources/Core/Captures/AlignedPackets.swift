/// A source whose timestamps are corrected by a fixed offset.
public final class AlignedPackets: PacketSource {
    private let source: any PacketSource
    private let offset: Int64

    /// The packets of `source`, with `offset` nanoseconds added to their times.
    public init(_ source: any PacketSource, offset: Int64) {
        self.source = source
        self.offset = offset
    }

    public var interfaces: [CaptureInterface] { source.interfaces }
    public var inputs: [String] { source.inputs }

    public func receive() throws(CaptureError) -> PacketArrival {
        switch try source.receive() {
        case .packet(var packet):
            packet.time &+= offset
            return .packet(packet)
        case let other: return other
        }
    }
}

/// A placeholder for a file that could not be opened, so that the other files can still be read.
public final class UnreadablePackets: PacketSource {
    private let failure: CaptureError
    private var hasFailed = false

    public init(path: String, _ failure: CaptureError) {
        self.failure = failure
        inputs = [path]
    }

    public var interfaces: [CaptureInterface] { [] }
    public let inputs: [String]

    public func receive() throws(CaptureError) -> PacketArrival {
        if hasFailed { return .end }
        hasFailed = true
        throw failure
    }
}
