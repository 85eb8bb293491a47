import Bridging
import EngineKit
import TotemNode
import WireFormat

/// An entry of the journal (docs/internals/process-formats.md#the-journal). It replaces the last one with its subject.
protocol JournalRecord: WireStructure {
    static var kind: JournalRecordKind { get }

    /// At least its length in bytes.
    var sizeLimit: Int { get }
}

extension JournalRecord {
    /// Enough for two full lists of ports.
    static var fixedLimit: Int { 1024 }

    var sizeLimit: Int { Self.fixedLimit }
}

enum JournalRecordKind: UInt8 {
    case state = 1
    case reliable, queue, slot, ports, reading, packets
}

/// Names the stored `ResumeState` to which the journal belongs from here on.
struct StateRecord: JournalRecord {
    static let kind = JournalRecordKind.state
    static let currentVersion: UInt16 = 1

    var version = currentVersion
    var stamp: UInt64 = 0

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("version", &version)
        try visitor.field("stamp", &stamp)
    }
}

/// The last message that was accepted from a legacy member.
struct ReliableRecord: JournalRecord, Hashable {
    static let kind = JournalRecordKind.reliable

    var sender: UInt32 = 0
    var sequence: UInt16 = 0
    var digest: UInt32 = 0

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("sender", &sender)
        try visitor.field("sequence", &sequence)
        try visitor.field("digest", &digest)
    }
}

/// Empties the queue of `sender` for `side`.
struct QueueRecord: JournalRecord, Hashable {
    static let kind = JournalRecordKind.queue

    var side = SideID.legacy
    var sender: UInt32 = 0

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        side = try visitor.flag("is_for_ring", side == .totem) ? .totem : .legacy
        try visitor.field("sender", &sender)
    }
}

struct SlotRecord: JournalRecord {
    static let kind = JournalRecordKind.slot

    var queue = QueueRecord()
    var slot = QueueSlot()

    var sizeLimit: Int { Self.fixedLimit + (slot.message?.payload.count ?? 0) }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("queue", &queue)
        var position = Int64(slot.position)
        try visitor.field("position", &position)
        slot.position = Int(position)
        try visitor.ports("closes", &slot.closes)
        try visitor.ports("gap", &slot.gap)
        guard try visitor.flag("has_message", slot.message != nil) else { return }
        var message =
            slot.message.take()
            ?? SideMessage(source: queue.sender, target: 0, sourcePort: 0, targetPort: 0, payload: [])
        try visitor.field("target", &message.target)
        try visitor.field("source_port", &message.sourcePort)
        try visitor.field("target_port", &message.targetPort)
        try visitor.countedBytes("payload", &message.payload)
        slot.message = message
        var sequence = slot.sequence ?? 0
        try visitor.field("sequence", &sequence)
        slot.sequence = sequence == 0 ? nil : sequence
        slot.isInDoubt = try visitor.flag("is_in_doubt", slot.isInDoubt)
        slot.arrival = try visitor.time("arrival", slot.arrival)
        guard try visitor.flag("has_stall", slot.stall != nil) else { return }
        let start = try visitor.time("stall_start", slot.stall?.lowerBound ?? .zero)
        let end = try visitor.time("stall_end", slot.stall?.upperBound ?? .zero)
        slot.stall = min(start, end)...end
    }
}

/// The ports that need a gap, although no queue has one.
struct PortsRecord: JournalRecord, Hashable {
    static let kind = JournalRecordKind.ports

    /// See `SideResumption.unfinishedPorts`.
    var closingOnLegacy = PortMask()
    /// See `Bridge.heldPorts`.
    var held = PerSide(both: PortMask())

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.ports("closing_on_legacy", &closingOnLegacy)
        try visitor.ports("held_for_legacy", &held.legacy)
        try visitor.ports("held_for_ring", &held.totem)
    }
}

struct ReadingRecord: JournalRecord {
    private struct Open: WireStructure {
        var message = OpenMessage()

        mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("sender", &message.sender)
            try visitor.field("last_fragment", &message.lastFragment)
            message.isDiscarding = try visitor.flag("is_discarding", message.isDiscarding)
            try visitor.field("length", &message.length)
            try visitor.countedBytes("beginning", &message.beginning)
        }
    }

    static let kind = JournalRecordKind.reading

    /// Nil if the Totem proxies have to join like restarted daemons.
    var reading: TotemReading?

    var sizeLimit: Int { (reading?.openMessages ?? []).reduce(Self.fixedLimit) { $0 + 16 + $1.beginning.count } }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        guard try visitor.flag("has_reading", reading != nil) else { return }
        var value = reading ?? TotemReading(position: 0)
        try visitor.field("position", &value.position)
        try visitor.field("released", &value.released)
        var open = value.openMessages.map { Open(message: $0) }
        try visitor.countedList("open_messages", &open)
        value.openMessages = open.map(\.message)
        reading = value
    }
}

struct PacketsRecord: JournalRecord {
    private struct Packet: WireStructure {
        var bytes: [UInt8] = []

        mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.countedBytes("packet", &bytes)
        }
    }

    static let kind = JournalRecordKind.packets

    var proxy: UInt32 = 0
    var packets = OwnPackets()

    var sizeLimit: Int { (packets.sent + packets.waiting).reduce(Self.fixedLimit) { $0 + 2 + $1.count } }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("proxy", &proxy)
        try Self.visit("sent", &packets.sent, &visitor)
        try Self.visit("waiting", &packets.waiting, &visitor)
    }

    private static func visit<V: WireVisitor>(_ name: StaticString, _ list: inout [[UInt8]], _ visitor: inout V)
        throws(WireError)
    {
        var packets = list.map { Packet(bytes: $0) }
        try visitor.countedList(name, &packets)
        if V.purpose == .read { list = packets.map(\.bytes) }
    }
}

extension WireVisitor {
    fileprivate mutating func flag(_ name: StaticString, _ value: Bool) throws(WireError) -> Bool {
        var byte: UInt8 = value ? 1 : 0
        try field(name, &byte)
        return byte != 0
    }

    fileprivate mutating func time(_ name: StaticString, _ value: Instant) throws(WireError) -> Instant {
        var nanoseconds = value.nanoseconds
        try field(name, &nanoseconds)
        // Sums and multiples of such times must not overflow.
        return Instant(nanoseconds: min(max(0, nanoseconds), .max / 16))
    }

    fileprivate mutating func countedBytes(_ name: StaticString, _ bytes: inout [UInt8]) throws(WireError) {
        var count = UInt16(clamping: bytes.count)
        try field("count", &count)
        try field(name, &bytes, count: Int(count), .hexadecimal)
    }
}
