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
            _ = try stream.hold(Self.textSample)
            throw CaptureError(path: stream.name, reason: Self.refusal(of: stream.bytes(stream.held)))
        }
    }

    /// The beginning of a line of tcpdump's text fits in this many bytes.
    private static let textSample = 48

    /// Says what a file is that begins with `head`, if people often take it for a capture.
    private static func refusal(of head: UnsafeRawBufferPointer) -> String {
        let modified: [UInt8] = [0xA1, 0xB2, 0xCD, 0x34]
        if head.starts(with: modified) || head.starts(with: modified.reversed()) {
            return "it has the modified pcap format of old Red Hat releases; convert it with `tcpdump -r OLD -w NEW`"
        }
        let words = head.prefix(textSample).split(separator: UInt8(ascii: " "))
        let isPacketLine = words.dropFirst().contains { $0.elementsEqual("IP".utf8) || $0.elementsEqual("IP6".utf8) }
        guard isPacketLine, words[0].contains(UInt8(ascii: ":")) else { return "it is neither pcap nor pcapng" }
        return "it is the text that tcpdump prints, which lacks the packets; capture again with `tcpdump -w FILE`"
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
