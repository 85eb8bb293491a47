import WireFormat

/// Reads the packets of a capture file one after the other: pcap and pcapng, plain or compressed, from a file or a
/// pipe.
///
/// Memory use does not depend on the size of the file, and reading a packet allocates nothing.
public final class PacketReader: PacketSource {
    /// The longest frame that is read and written (libpcap's MAXIMUM_SNAPLEN).
    package static let frameLimit = 262_144

    /// The file, as the caller named it.
    public let path: String

    private let stream: CaptureStream
    private let format: CaptureFormat
    private var frame = 0
    private var hasEnded = false
    private var hasReportedIdle = false

    /// Opens the file `path`; `-` is the standard input.
    public init(path: String) throws(CaptureError) {
        self.path = path
        stream = try CaptureStream(path: path)
        guard try stream.hold(CaptureNumber.size) else {
            throw CaptureError(
                path: stream.name,
                reason: stream.held == 0 ? "it is empty" : "it is neither pcap nor pcapng"
            )
        }
        let magic = stream.bytes(CaptureNumber.size)
        if let byteOrder = PcapFormat.byteOrder(of: magic) {
            format = .pcap(try PcapFormat(stream, byteOrder: byteOrder))
        } else if CaptureNumber(magic, .little).value == PcapngBlockType.sectionHeader {
            format = .pcapng(try PcapngFormat(stream))
        } else {
            throw CaptureError(path: stream.name, reason: "it is neither pcap nor pcapng")
        }
    }

    public var interfaces: [CaptureInterface] { format.interfaces }

    public var inputs: [String] { [path] }

    /// The bytes read so far and the size of the file, both before decompression; nil for a pipe.
    public var progress: (read: Int, size: Int)? {
        stream.fileSize.map { (stream.fileOffset, $0) }
    }

    public func receiveHeld(_ body: (CapturedPacket) throws -> Bool) rethrows -> Bool {
        guard !hasEnded else { return true }
        return switch format {
        case .pcap(let pcap): try pcap.forEachBufferedPacket(after: &frame, from: stream, body)
        case .pcapng(let pcapng): try pcapng.forEachBufferedPacket(after: &frame, body)
        }
    }

    @inline(__always)
    public func receive() throws(CaptureError) -> PacketArrival {
        if hasEnded { return .end }
        if stream.mayWait, !hasReportedIdle, !format.hasNext(in: stream) {
            hasReportedIdle = true
            return .idle
        }
        hasReportedIdle = false
        do throws(CaptureError) {
            guard let packet = try format.next(frame + 1, from: stream) else {
                hasEnded = true
                return .end
            }
            frame += 1
            return .packet(packet)
        } catch {
            hasEnded = true
            throw CaptureError(
                path: error.path,
                place: CaptureError.Place(framesBefore: frame, offset: stream.offset),
                reason: error.reason
            )
        }
    }
}
