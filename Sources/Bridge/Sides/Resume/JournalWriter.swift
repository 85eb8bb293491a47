import Bridging
import TotemNode
import WireFormat

/// Turns the changes of an engine into the frames of a `Journal`. A new writer begins with a frame that has everything.
package struct JournalWriter: Sendable {
    private static let headerSize = MemoryLayout<UInt32>.size

    private var buffer: [UInt8] = []
    private var count = 0

    // What the frames so far have said.
    private var stamp: UInt64?
    private var queues: Set<QueueRecord> = []
    private var ports = PortsRecord()
    private var position: (ring: UInt64, number: UInt32)?
    private var sendings: [UInt32: UInt64] = [:]

    package init() {}

    /// Whether it has yet to write its first frame.
    var isNew: Bool { stamp == nil }

    /// Calls `body` with the frame of `BridgeEngine.record`, which is empty if nothing has changed.
    package func withFrame<Failure>(_ body: (UnsafeRawBufferPointer) throws(Failure) -> Void) throws(Failure) {
        try buffer.withUnsafeBufferPointer { bytes throws(Failure) in
            try body(UnsafeRawBufferPointer(start: bytes.baseAddress, count: count > Self.headerSize ? count : 0))
        }
    }

    mutating func beginFrame(stamp: UInt64) {
        // Only the first frame is that large.
        if buffer.count > 1 << 20 { buffer = [] }
        count = Self.headerSize
        if stamp != self.stamp { append(StateRecord(stamp: stamp)) }
        self.stamp = stamp
    }

    mutating func endFrame() {
        guard count > Self.headerSize else { return }
        let length = UInt32(count - Self.headerSize).littleEndian
        buffer.withUnsafeMutableBytes { $0.storeBytes(of: length, as: UInt32.self) }
    }

    mutating func append<Record: JournalRecord>(_ record: consuming Record) {
        let missing = count + 1 + record.sizeLimit - buffer.count
        if missing > 0 { buffer += repeatElement(0, count: max(missing, buffer.count)) }
        buffer[count] = Record.kind.rawValue
        let start = count + 1
        var record = consume record
        count = buffer.withUnsafeMutableBytes { bytes in
            var writer = WireWriter(bytes, offset: start)
            // There is room for it.
            try? record.visit(&writer)
            return writer.offset
        }
    }

    mutating func recordQueues(of bridge: inout Bridge, all: Bool) {
        for queue in queues where !bridge.hasQueue(of: queue.sender, on: queue.side) {
            queues.remove(queue)
            append(queue)
        }
        for side in SideID.allCases {
            bridge.takeChanges(on: side, all: all) { sender, slot in
                let queue = QueueRecord(side: side, sender: sender)
                guard let slot else {
                    queues.insert(queue)
                    return append(queue)
                }
                append(SlotRecord(queue: queue, slot: slot))
            }
        }
    }

    mutating func record(_ new: PortsRecord) {
        if new != ports { append(new) }
        ports = new
    }

    mutating func record(_ reading: @autoclosure () -> TotemReading, at number: UInt32, of ring: UInt64) {
        // A proxy of the next ring may be a new processor, which counts its sendings from the start.
        if position?.ring != ring { sendings = [:] } else if position?.number == number { return }
        position = (ring, number)
        append(ReadingRecord(reading: reading()))
    }

    mutating func forgetReading() {
        if position.take() != nil { append(ReadingRecord()) }
    }

    mutating func record(_ packets: @autoclosure () -> OwnPackets, of proxy: UInt32, sending: UInt64) {
        guard sendings.updateValue(sending, forKey: proxy) != sending else { return }
        append(PacketsRecord(proxy: proxy, packets: packets()))
    }
}
