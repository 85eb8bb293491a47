import WireFormat

/// A kind of capture file, as `PacketReader` reads it.
enum CaptureFormat {
    case pcap(PcapFormat)
    case pcapng(PcapngFormat)

    /// The interfaces of the packets read so far.
    var interfaces: [CaptureInterface] {
        switch self {
        case .pcap(let format): [format.interface]
        case .pcapng(let format): format.interfaces
        }
    }

    /// Whether the next packet can be read without blocking on a pipe.
    func hasNext(in stream: CaptureStream) -> Bool {
        switch self {
        case .pcap(let format): format.hasNext(in: stream)
        case .pcapng(let format): format.hasNext
        }
    }

    /// The next packet, which is number `frame`; nil at the end of the file.
    @inline(always)
    func next(_ frame: Int, from stream: CaptureStream) throws(CaptureError) -> CapturedPacket? {
        switch self {
        case .pcap(let format): try format.next(frame, from: stream)
        case .pcapng(let format): try format.next(frame)
        }
    }
}

extension WireStructure {
    /// Reads a structure of a capture file. The caller must supply enough bytes, or the result contains zeros.
    @inline(__always)
    init(_ bytes: UnsafeRawBufferPointer, _ byteOrder: ByteOrder) {
        self.init()
        var reader = WireReader(bytes, byteOrder: byteOrder)
        do throws(WireError) { try visit(&reader) } catch { self.init() }
    }
}

/// A 32-bit number of a capture file.
struct CaptureNumber: WireStructure {
    static let size = 4

    var value: UInt32 = 0

    @inline(__always)
    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("value", &value, .hexadecimal)
    }
}
