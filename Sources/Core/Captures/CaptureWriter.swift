import CPcap
import Glibc
import WireFormat

/// Writes a capture file with nanosecond timestamps. Writes are unbuffered, so the file is readable while the writer
/// runs and after it is killed.
public final class CaptureWriter {
    public let path: String
    /// The link layer of all its frames.
    public let linkType: LinkType
    /// Saves a system call for each packet. The caller must then call `flush`, which reports the errors.
    package var isBuffered = false

    private let handle: OpaquePointer
    private let dumper: OpaquePointer
    private var frame = DatagramFrame()

    /// The largest UDP payload that fits in an IPv4 packet.
    public static let payloadLimit = DatagramFrame.payloadLimit

    /// Creates or truncates the file `path`. `linkType` is the link layer of the frames. Datagrams are written as IP
    /// packets; on Ethernet, the MAC addresses are derived from the IP addresses.
    public init(path: String, linkType: LinkType = .rawIP) throws(CaptureError) {
        self.path = path
        self.linkType = linkType
        (handle, dumper) = try Self.open(path, linkType) { pcap_dump_open($0, path) }
        try flush()
    }

    /// Replaces the file `path` with one that only its owner can read.
    package init(privatePath path: String, linkType: LinkType) throws(CaptureError) {
        self.path = path
        self.linkType = linkType
        let descriptor = try PrivateFile.create(path)
        guard let file = fdopen(descriptor, "w") else {
            defer { close(descriptor) }
            throw CaptureError(path: path, reason: String(cString: strerror(errno)))
        }
        (handle, dumper) = try Self.open(path, linkType) { pcap_dump_fopen($0, file) }
        try flush()
    }

    private static func open(_ path: String, _ linkType: LinkType, _ makeDumper: (OpaquePointer) -> OpaquePointer?)
        throws(CaptureError) -> (OpaquePointer, OpaquePointer)
    {
        guard
            let handle = pcap_open_dead_with_tstamp_precision(
                linkType.dataLink,
                Int32(PacketReader.frameLimit),
                UInt32(PCAP_TSTAMP_PRECISION_NANO)
            )
        else { throw CaptureError(path: path, reason: "not enough memory to write it") }
        guard let dumper = makeDumper(handle) else {
            let reason = String(cString: pcap_geterr(handle))
            pcap_close(handle)
            throw CaptureError(path: path, reason: reason)
        }
        return (handle, dumper)
    }

    deinit {
        pcap_dump_close(dumper)
        pcap_close(handle)
    }

    /// Writes a UDP datagram as one IP packet, with checksums. `time` is in nanoseconds since 1970-01-01 00:00 UTC.
    public func write(
        _ payload: UnsafeRawBufferPointer,
        from source: Endpoint,
        to destination: Endpoint,
        time: Int64
    ) throws(CaptureError) {
        if let reason = frame.make(payload, from: source, to: destination, on: linkType) {
            throw CaptureError(path: path, reason: reason)
        }
        try writeFrame(originalLength: frame.bytes.count, time: time)
    }

    /// Writes a frame that was captured elsewhere on the same link layer.
    public func write(_ packet: CapturedPacket) throws(CaptureError) {
        guard packet.linkType == linkType else {
            throw CaptureError(
                path: path,
                reason: "a frame of link type \(packet.linkType) cannot be written to a file of link type \(linkType)"
            )
        }
        frame.bytes.removeAll(keepingCapacity: true)
        frame.bytes.append(contentsOf: packet.bytes)
        try writeFrame(originalLength: packet.originalLength, time: packet.time)
    }

    private func writeFrame(originalLength: Int, time: Int64) throws(CaptureError) {
        let (seconds, nanoseconds) = time.quotientAndRemainder(dividingBy: 1_000_000_000)
        var header = pcap_pkthdr()
        header.ts = timeval(tv_sec: Int(seconds), tv_usec: Int(nanoseconds))
        header.caplen = UInt32(frame.bytes.count)
        header.len = UInt32(originalLength)
        pcap_dump(UnsafeMutableRawPointer(dumper).assumingMemoryBound(to: UInt8.self), &header, frame.bytes)
        if !isBuffered || hasFailed { try flush() }
    }

    private var hasFailed: Bool { ferror(pcap_dump_file(dumper)) != 0 }

    package func flush() throws(CaptureError) {
        guard pcap_dump_flush(dumper) == 0, !hasFailed else {
            throw CaptureError(path: path, reason: String(cString: strerror(errno)))
        }
    }
}
