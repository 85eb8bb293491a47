/// A source whose clock is set right.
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

/// A file that could not be opened, among others that are read.
public final class UnreadablePackets: PacketSource {
    private let failure: CaptureError
    private var hasFailed = false

    /// The file `path`, and why it cannot be read.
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
