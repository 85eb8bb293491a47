import CLinuxNet
import Glibc
import LinuxRuntime
import WireFormat

/// A reusable buffer for the datagrams of one read.
public struct ReceiveBatch: ~Copyable {
    private let headers: OpaquePointer
    private let datagrams: UnsafeMutableBufferPointer<linuxnet_datagram>
    private let store: UnsafeMutableBufferPointer<UInt8>

    /// The number of datagrams in the last read.
    public private(set) var count = 0
    /// Datagrams that did not fit. The engines refuse them as malformed.
    public private(set) var truncated: UInt64 = 0

    /// Room for `capacity` datagrams (at most 64) of up to `size` bytes.
    public init(capacity: Int = 32, size: Int = 65_536) {
        precondition(capacity > 0 && capacity <= Int(LINUXNET_BATCH))
        // With a stride that is a power of two, all datagrams would compete for the same CPU cache sets.
        let distance = size + 1600
        store = .allocate(capacity: capacity * distance)
        store.initialize(repeating: 0)
        datagrams = .allocate(capacity: capacity)
        datagrams.initialize(repeating: linuxnet_datagram())
        headers = .datagramBatch()
        for index in 0..<capacity {
            linuxnet_batch_offer(headers, Int32(index), store.baseAddress.map { $0 + index * distance }, UInt32(size))
        }
    }

    deinit {
        linuxnet_batch_destroy(headers)
        datagrams.deallocate()
        store.deallocate()
    }

    /// Whether the last read filled the batch, so that more datagrams may be pending.
    public var isFull: Bool { count == datagrams.count }

    /// Reads pending datagrams from `socket`, up to the batch's capacity, and returns their number.
    ///
    /// The kernel may instead report an error of an earlier datagram, such as an unreachable host. That counts as
    /// nothing received, and the next read continues after it.
    @discardableResult
    public mutating func receive(from socket: DatagramSocket) -> Int {
        count = max(0, Int(linuxnet_batch_receive(headers, socket.descriptor.number, Int32(datagrams.count))))
        for index in 0..<count {
            datagrams[index] = linuxnet_batch_get(headers, Int32(index))
            if datagrams[index].truncated != 0 { truncated += 1 }
        }
        return count
    }

    /// The sender of datagram `index`.
    public func source(_ index: Int) -> Endpoint {
        precondition(index < count)
        return Endpoint(datagrams[index].address.ipAddress ?? IPAddress(ipv4: 0), datagrams[index].port)
    }

    /// The bytes of datagram `index`; valid until the next read.
    public func bytes(_ index: Int) -> UnsafeRawBufferPointer {
        precondition(index < count)
        return UnsafeRawBufferPointer(start: datagrams[index].bytes, count: Int(datagrams[index].count))
    }

    /// Calls `body` with each of the datagrams that the kernel coalesced into entry `index` (see
    /// `DatagramSocket.receiveTogether`).
    package func eachPart(of index: Int, _ body: (UnsafeRawBufferPointer) -> Void) {
        let whole = bytes(index)
        let segment = Int(datagrams[index].segment)
        guard segment > 0 else { return body(whole) }
        for start in stride(from: 0, to: whole.count, by: segment) {
            body(UnsafeRawBufferPointer(rebasing: whole[start..<min(start + segment, whole.count)]))
        }
    }
}

extension OpaquePointer {
    /// Headers for a batch of datagrams.
    static func datagramBatch() -> OpaquePointer {
        guard let headers = linuxnet_batch_create() else { fatalError("no memory for a batch of datagrams") }
        return headers
    }
}
