import Captures
import WireFormat

/// Packets for a capture file, in one reusable buffer.
struct PacketBatch: Sendable {
    enum Kind {
        /// The payload of a datagram that this process has sent or received.
        case datagram(source: Endpoint, target: Endpoint)
        /// A frame from a live capture.
        case frame(LinkType, originalLength: Int)
    }

    private struct Entry {
        var kind: Kind
        var time: Int64
        var count: Int
    }

    /// Each packet follows its `Entry`.
    private var bytes: [UInt8] = []
    /// The number of packets.
    private(set) var count = 0

    /// Bytes used per packet in addition to its content.
    static let overhead = MemoryLayout<Entry>.size

    /// A batch that holds `capacity` bytes without growing.
    init(capacity: Int = 0) { bytes.reserveCapacity(capacity) }

    /// The memory used by the packets.
    var byteCount: Int { bytes.count }

    var isEmpty: Bool { bytes.isEmpty }

    /// Adds a copy of a packet. `time` is in nanoseconds since 1970.
    mutating func append(_ packet: UnsafeRawBufferPointer, _ kind: Kind, time: Int64) {
        withUnsafeBytes(of: Entry(kind: kind, time: time, count: packet.count)) { bytes.append(contentsOf: $0) }
        bytes.append(contentsOf: packet)
        count += 1
    }

    /// Removes the packets and keeps the capacity.
    mutating func removeAll() {
        bytes.removeAll(keepingCapacity: true)
        count = 0
    }

    /// Writes its packets, oldest first, except the first `skipped`.
    func write(to writer: some PacketWriter, skipping skipped: Int = 0) throws(CaptureError) {
        var offset = 0
        for index in 0..<count {
            let entry = bytes.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: offset, as: Entry.self) }
            let range = offset + Self.overhead..<offset + Self.overhead + entry.count
            offset = range.upperBound
            guard index >= skipped else { continue }
            let result = bytes.withUnsafeBytes { all in
                Result { () throws(CaptureError) in
                    try Self.write(UnsafeRawBufferPointer(rebasing: all[range]), entry, to: writer)
                }
            }
            try result.get()
        }
    }

    private static func write(_ packet: UnsafeRawBufferPointer, _ entry: Entry, to writer: some PacketWriter)
        throws(CaptureError)
    {
        switch entry.kind {
        case .datagram(let source, let target): try writer.write(packet, from: source, to: target, time: entry.time)
        case .frame(let linkType, let originalLength):
            try writer.write(
                CapturedPacket(
                    frame: 0,
                    time: entry.time,
                    linkType: linkType,
                    originalLength: originalLength,
                    bytes: packet
                )
            )
        }
    }
}

/// A capture file of either format.
protocol PacketWriter {
    func write(_ payload: UnsafeRawBufferPointer, from source: Endpoint, to destination: Endpoint, time: Int64)
        throws(CaptureError)
    func write(_ packet: CapturedPacket) throws(CaptureError)
}

extension CaptureWriter: PacketWriter {}

extension PcapngWriter: PacketWriter {
    func write(_ packet: CapturedPacket) throws(CaptureError) { try write(packet, from: nil) }
}
