/// A source of packets: a file, several merged files, or an interface.
public protocol PacketSource: AnyObject {
    /// The interfaces seen so far, if the source names them. `CapturedPacket.interface` is an index into this list.
    var interfaces: [CaptureInterface] { get }

    /// The names of the inputs, as the caller gave them. `CapturedPacket.input` is an index into this list.
    var inputs: [String] { get }

    /// The next packet, in the order of the source. Its bytes are valid until the next call. No packets follow `.end`
    /// or an error.
    func receive() throws(CaptureError) -> PacketArrival

    /// A fast path that passes the buffered packets to `body`, one at a time. Their bytes are valid during the call.
    /// There may be none; call `receive` to continue. Returns false if `body` stopped the iteration by returning false.
    /// `body` must not read from the source.
    func receiveHeld(_ body: (CapturedPacket) throws -> Bool) rethrows -> Bool
}

/// The result of `PacketSource.receive`.
public enum PacketArrival {
    case packet(CapturedPacket)
    /// No packet is available, and the next call will block, so the caller should flush its output. Regular files never
    /// return this.
    case idle
    /// There are no more packets.
    case end
}

extension PacketSource {
    public func receiveHeld(_ body: (CapturedPacket) throws -> Bool) rethrows -> Bool { true }

    /// Waits for the next packet; nil at the end.
    public func next() throws(CaptureError) -> CapturedPacket? {
        while true {
            switch try receive() {
            case .packet(let packet): return packet
            case .idle: continue
            case .end: return nil
            }
        }
    }
}

/// A captured frame.
public struct CapturedPacket {
    /// Its number among all frames of its source, from 1.
    public var frame: Int
    /// When it was recorded, in nanoseconds since 1970-01-01 00:00 UTC.
    public var time: Int64
    public var linkType: LinkType
    /// Its length on the wire, which exceeds `bytes.count` if the capture truncated it.
    public var originalLength: Int
    /// The captured bytes.
    public var bytes: UnsafeRawBufferPointer
    /// An index into `PacketSource.inputs`.
    public var input = 0
    /// An index into `PacketSource.interfaces`, if the source names interfaces.
    public var interface: Int?
    /// Its comments; nil when it has none, which is cheaper to copy than an empty array.
    package var commentList: [String]?

    /// Its comments in the file.
    public var comments: [String] {
        get { commentList ?? [] }
        set { commentList = newValue.isEmpty ? nil : newValue }
    }

    /// The first of `comments`. Setting it replaces all of them.
    public var comment: String? {
        get { commentList?.first }
        set { commentList = newValue.map { [$0] } }
    }

    /// Makes a frame of bytes that were not read from a file.
    public init(frame: Int, time: Int64, linkType: LinkType, originalLength: Int, bytes: UnsafeRawBufferPointer) {
        self.frame = frame
        self.time = time
        self.linkType = linkType
        self.originalLength = originalLength
        self.bytes = bytes
    }
}

/// An interface that packets were captured on, as the source describes it.
public struct CaptureInterface: Hashable, Sendable {
    /// Its name, such as `eth0`; empty if the source has none.
    public var name: String
    /// The source's description of the interface.
    public var description = ""
    public var linkType: LinkType
    /// The maximum number of bytes captured per frame; 0 if there was no limit.
    public var snapLength = 0
}
