import CLinuxNet
import Glibc
import LinuxRuntime
import WireFormat

/// Datagrams that are about to leave through one socket, in order. The memory is reused.
public struct SendBatch: ~Copyable {
    /// A datagram, or several of equal length, whose bytes the batch holds until its next `flush`.
    public struct Stored {
        fileprivate let place: Range<Int>
        fileprivate let segment: Int
        fileprivate let filling: UInt64
    }

    /// The maximum number and total size of datagrams that are added together. The size is that of the largest datagram
    /// after the IPv6 and UDP headers.
    package static let segmentLimit = (count: Int(LINUXNET_SEGMENTS), bytes: 65_535 - 48)

    private let headers: OpaquePointer
    private let store: UnsafeMutableBufferPointer<UInt8>
    private var count = 0
    private var used = 0
    /// For each queued entry, the number of segments and the length of all but the last.
    private var segments = [(count: Int, length: Int)](repeating: (1, 0), count: Int(LINUXNET_BATCH))
    /// The maximum length of a datagram that is coalesced with its predecessors; 0 disables coalescing.
    private var joinedLength: Int
    /// The last queued entry and its segment length, if another datagram can be appended to it.
    private var open: (place: Range<Int>, length: Int, target: Endpoint)?
    /// Whether UDP segmentation works. Some interfaces do not support it.
    private var cutsSegments = true
    private var taps = PacketTaps()
    /// Counts the reuses of `store`, to detect a stale `Stored`.
    private var filling: UInt64 = 0

    /// Datagrams that the kernel accepted.
    public private(set) var sent: UInt64 = 0
    /// Datagrams that the kernel refused. They are lost as on any network, and the protocols retransmit what matters.
    public private(set) var failed: UInt64 = 0
    /// Refused datagrams that were too large for the interface.
    package private(set) var tooLarge: UInt64 = 0
    /// The target and errno of the latest refused datagram.
    private var lastRefusal: (target: Endpoint, code: Int32)?

    /// The latest send error, with its target; nil if there has been none.
    public var lastError: SystemCallError? {
        lastRefusal.map { SystemCallError("send to \($0.target)", code: $0.code) }
    }

    /// Room for 64 datagrams and `capacity` bytes, at least one largest datagram.
    public init(capacity: Int = 262_144) { self.init(capacity: capacity, joinsEqual: false) }

    /// With `joinsEqual`, consecutive datagrams of equal length for one target pass through the kernel as one.
    package init(capacity: Int = 262_144, joinsEqual: Bool) {
        joinedLength = joinsEqual ? .max : 0
        store = .allocate(capacity: max(capacity, 65_536))
        store.initialize(repeating: 0)
        headers = .datagramBatch()
    }

    deinit {
        linuxnet_batch_destroy(headers)
        store.deallocate()
    }

    public var isEmpty: Bool { count == 0 }

    /// Adds a copy of `bytes` for `target`, and first flushes through `socket` if the batch is full. Returns nil if
    /// `bytes` is too large for any datagram.
    @discardableResult
    public mutating func add(_ bytes: UnsafeRawBufferPointer, to target: Endpoint, through socket: DatagramSocket)
        -> Stored?
    {
        add(bytes, segment: 0, to: target, through: socket)
    }

    /// Adds a copy of `bytes`, which the kernel splits into datagrams of `segment` bytes; the last one may be shorter.
    /// A `segment` of 0 means a single datagram. The caller must respect `segmentLimit`.
    package mutating func add(
        _ bytes: UnsafeRawBufferPointer,
        segment: Int,
        to target: Endpoint,
        through socket: DatagramSocket
    ) -> Stored? {
        if used + bytes.count > store.count { flush(through: socket) }
        guard bytes.count <= store.count else {
            failed += 1
            return nil
        }
        let stored = Stored(place: used..<used + bytes.count, segment: segment, filling: filling)
        UnsafeMutableRawBufferPointer(rebasing: UnsafeMutableRawBufferPointer(store)[stored.place]).copyMemory(
            from: bytes
        )
        used = stored.place.upperBound
        add(stored, to: target, through: socket)
        return stored
    }

    /// Queues a stored datagram for one more target. If the batch no longer holds it, it counts as failed.
    public mutating func add(_ stored: Stored, to target: Endpoint, through socket: DatagramSocket) {
        guard stored.filling == filling else {
            failed += 1
            return
        }
        guard stored.segment > 0, !passesTogether() else {
            return put(stored.place, segment: stored.segment, to: target, through: socket)
        }
        for start in stride(from: stored.place.lowerBound, to: stored.place.upperBound, by: stored.segment) {
            put(start..<min(start + stored.segment, stored.place.upperBound), segment: 0, to: target, through: socket)
        }
    }

    private mutating func put(_ place: Range<Int>, segment: Int, to target: Endpoint, through socket: DatagramSocket) {
        if segment == 0, join(place, to: target) { return }
        if count == Int(LINUXNET_BATCH) { send(through: socket) }
        open = segment == 0 && place.count <= joinedLength ? (place, place.count, target) : nil
        set(count, place, segment: segment, to: target)
        count += 1
    }

    /// Coalesces a datagram with the previous one, if the kernel can split them again.
    private mutating func join(_ place: Range<Int>, to target: Endpoint) -> Bool {
        guard let last = open, last.target == target, last.place.upperBound == place.lowerBound,
            place.count <= last.length,
            !place.isEmpty, segments[count - 1].count < Self.segmentLimit.count, passesTogether()
        else { return false }
        let whole = last.place.lowerBound..<place.upperBound
        guard whole.count <= Self.segmentLimit.bytes else { return false }
        set(count - 1, whole, segment: last.length, to: target)
        open = place.count < last.length ? nil : (whole, last.length, target)
        return true
    }

    /// Whether several datagrams may be passed to the kernel as one.
    private mutating func passesTogether() -> Bool { cutsSegments && !taps.exist() }

    private mutating func set(_ index: Int, _ place: Range<Int>, segment: Int, to target: Endpoint) {
        var address = linuxnet_address(target.address)
        let start = store.baseAddress.map { $0 + place.lowerBound }
        linuxnet_batch_put(headers, Int32(index), start, UInt32(place.count), UInt16(segment), &address, target.port)
        segments[index] = (segment > 0 ? (place.count + segment - 1) / segment : 1, segment)
    }

    /// Whether `size` more bytes fit without a flush.
    func hasRoom(for size: Int) -> Bool { used + size <= store.count }

    /// Whether the batch still holds `stored`.
    package func holds(_ stored: Stored) -> Bool { stored.filling == filling }

    /// The bytes of a datagram that the batch holds.
    func bytes(of stored: Stored) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: UnsafeRawBufferPointer(store)[stored.place])
    }

    /// Sends everything.
    public mutating func flush(through socket: DatagramSocket) {
        send(through: socket)
        used = 0
        filling += 1
    }

    private mutating func send(through socket: DatagramSocket) {
        var next = 0
        while next < count {
            let result = linuxnet_batch_send(headers, socket.descriptor.number, Int32(next), Int32(count - next))
            if result > 0 {
                for index in next..<next + Int(result) { sent += UInt64(segments[index].count) }
                next += Int(result)
            } else if -result != EINTR {
                refused(next, error: -result, socket)
                next += 1
            }
        }
        count = 0
        open = nil
    }

    /// Handles the kernel's refusal of entry `index`. A segmented entry is resent as single datagrams, as are all later
    /// ones if segmentation is unsupported.
    private mutating func refused(_ index: Int, error: Int32, _ socket: DatagramSocket) {
        let segment = segments[index]
        guard segment.count > 1, error != EAGAIN, error != ENOBUFS else {
            failed += UInt64(segment.count)
            if error == EMSGSIZE { tooLarge += UInt64(segment.count) }
            let datagram = linuxnet_batch_get(headers, Int32(index))
            // A full buffer or a closed port does not indicate a fault in this host's network.
            if error != EAGAIN, error != ECONNREFUSED, let address = datagram.address.ipAddress {
                lastRefusal = (Endpoint(address, datagram.port), error)
            }
            return
        }
        cutsSegments = cutsSegments && error != EIO && error != EOPNOTSUPP
        // The kernel refuses segments that would need IP fragmentation.
        if error == EINVAL || error == EMSGSIZE { joinedLength = min(joinedLength, segment.length - 1) }
        var isTooLarge: Int32 = 0
        let taken = Int(linuxnet_batch_send_segments(headers, socket.descriptor.number, Int32(index), &isTooLarge))
        sent += UInt64(taken)
        failed += UInt64(segment.count - taken)
        if isTooLarge != 0 { tooLarge += UInt64(segment.count - taken) }
    }
}
