import WireFormat

/// Datagrams with their addresses and times, one behind the other in memory that is reused.
struct DatagramBatch: Sendable {
    private struct Entry {
        var source: Endpoint
        var target: Endpoint
        var time: Int64
        var count: Int
    }

    /// Each datagram behind its `Entry`.
    private var bytes: [UInt8] = []

    /// Bytes that a datagram takes besides its own.
    static let overhead = MemoryLayout<Entry>.size

    /// A batch that takes `capacity` bytes without growing.
    init(capacity: Int = 0) { bytes.reserveCapacity(capacity) }

    /// Bytes that its datagrams take in memory.
    var byteCount: Int { bytes.count }

    /// Whether it holds no datagram.
    var isEmpty: Bool { bytes.isEmpty }

    /// Adds a copy of a datagram. `time` is in nanoseconds since 1970.
    mutating func append(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, to target: Endpoint, time: Int64) {
        withUnsafeBytes(of: Entry(source: source, target: target, time: time, count: datagram.count)) { bytes.append(contentsOf: $0) }
        bytes.append(contentsOf: datagram)
    }

    /// Forgets the datagrams and keeps the memory.
    mutating func removeAll() {
        bytes.removeAll(keepingCapacity: true)
    }

    /// Calls `body` with each datagram, its source, its target and its time, oldest first.
    func forEach<Failure: Error>(_ body: (UnsafeRawBufferPointer, Endpoint, Endpoint, Int64) throws(Failure) -> Void) throws(Failure) {
        var offset = 0
        while offset < bytes.count {
            let entry = bytes.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: offset, as: Entry.self) }
            offset += Self.overhead
            let range = offset..<offset + entry.count
            let result = bytes.withUnsafeBytes { bytes in
                Result { () throws(Failure) in
                    try body(UnsafeRawBufferPointer(rebasing: bytes[range]), entry.source, entry.target, entry.time)
                }
            }
            try result.get()
            offset = range.upperBound
        }
    }
}
