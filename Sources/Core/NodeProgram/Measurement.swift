import EngineKit

/// Measures how fast this member's messages go round the ring and return to it (docs/internals/benchmarks.md).
struct Measurement {
    enum Kind: Equatable {
        /// Messages are sent as fast as the engine accepts them.
        case throughput
        /// Each message is sent when the previous one has returned.
        case roundTrip
    }

    /// The CPG group whose messages are counted.
    let group: String
    /// The payload of every message.
    let payload: [UInt8]

    private let kind: Kind
    private let count: Int
    private let began: Instant
    private var sentCount = 0
    private var returnedCount = 0
    private var lastSent: Instant
    private var times: [Int64] = []

    /// Measures `count` messages of `size` bytes, starting at `now`. `number` distinguishes them from those of earlier
    /// measurements.
    init(_ kind: Kind, number: UInt64, group: String, count: Int, size: Int, at now: Instant) {
        self.kind = kind
        self.group = group
        self.count = count
        // Texts and `load` messages never begin with 0.
        let mark = [0] + withUnsafeBytes(of: number.littleEndian, Array.init)
        payload = Array((mark + [UInt8](repeating: 0, count: size)).prefix(size))
        began = now
        lastSent = now
        if kind == .roundTrip { times.reserveCapacity(count) }
    }

    /// The maximum number of messages per turn, which is more than one token visit sends.
    static let turn = 256

    /// Whether a message is to be sent now.
    var wantsToSend: Bool { sentCount < count && (kind == .throughput || sentCount == returnedCount) }

    /// Whether `payload` belongs to this measurement.
    func isPart(_ payload: UnsafeRawBufferPointer) -> Bool {
        payload.count == self.payload.count && payload.prefix(9).elementsEqual(self.payload.prefix(9))
    }

    /// Call before passing a message to the ring.
    mutating func sent(at now: Instant) {
        sentCount += 1
        lastSent = now
    }

    /// Undoes `sent` if the ring's queue was full.
    mutating func wasNotSent() {
        sentCount -= 1
    }

    /// Records a returned message. Returns the result after the last one.
    mutating func returned(at now: Instant) -> NodeReport? {
        returnedCount += 1
        if kind == .roundTrip { times.append((now - lastSent).nanoseconds) }
        guard returnedCount == count else { return nil }
        let report = NodeReport(kind == .throughput ? "measured" : "echoed").with("group", group)
            .with("count", UInt64(count)).with("size", UInt64(payload.count))
        guard kind == .roundTrip else { return report.with("nanoseconds", UInt64(clamping: (now - began).nanoseconds)) }
        times.sort()
        return report.with("minimum", UInt64(clamping: times[0])).with("median", UInt64(clamping: times[count / 2]))
            .with("p99", UInt64(clamping: times[count * 99 / 100]))
    }
}
