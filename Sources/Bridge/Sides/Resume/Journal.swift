import Bridging
import TotemNode
import WireFormat

/// The messages that a killed bridge had accepted and not finished (docs/internals/process-formats.md#the-journal).
struct Journal: Sendable, Hashable {
    private var stamp: UInt64?
    private var slots: [QueueRecord: [Int: QueueSlot]] = [:]
    private(set) var reliable: [UInt32: ReliableRecord] = [:]
    private(set) var ports = PortsRecord()
    private(set) var reading: TotemReading?
    private(set) var packets: [UInt32: OwnPackets] = [:]

    /// Nil unless `bytes` are a journal of the state with this `stamp`. A kill can have cut the last frame short.
    init?(_ bytes: UnsafeRawBufferPointer, stamp: UInt64) {
        var offset = 0
        while true {
            var header = WireReader(bytes, offset: offset)
            var length: UInt32 = 0
            guard (try? header.field("length", &length)) != nil, Int(length) <= header.remaining else { break }
            offset = header.offset + Int(length)
            var reader = WireReader(UnsafeRawBufferPointer(rebasing: bytes[header.offset..<offset]))
            while reader.remaining > 0 {
                guard (try? apply(&reader)) == true else { return nil }
            }
        }
        guard self.stamp == stamp else { return nil }
    }

    /// Returns false for a record of another format.
    private mutating func apply(_ reader: inout WireReader) throws(WireError) -> Bool {
        func read<Record: JournalRecord>(_: Record.Type) throws(WireError) -> Record {
            var record = Record()
            try record.visit(&reader)
            return record
        }
        var kind: UInt8 = 0
        try reader.field("kind", &kind)
        switch JournalRecordKind(rawValue: kind) {
        case .state:
            let record = try read(StateRecord.self)
            stamp = record.version == StateRecord.currentVersion ? record.stamp : nil
        case .reliable:
            let record = try read(ReliableRecord.self)
            reliable[record.sender] = record
        case .queue: slots[try read(QueueRecord.self)] = nil
        case .slot:
            let record = try read(SlotRecord.self)
            slots[record.queue, default: [:]][record.slot.position] = record.slot.isEmpty ? nil : record.slot
        case .ports: ports = try read(PortsRecord.self)
        case .reading: reading = try read(ReadingRecord.self).reading
        case .packets:
            let record = try read(PacketsRecord.self)
            packets[record.proxy] = record.packets
        case nil: return false
        }
        return stamp != nil
    }

    func queue(of sender: UInt32, on side: SideID) -> [QueueSlot] {
        slots[QueueRecord(side: side, sender: sender)]?.values.sorted { $0.position < $1.position } ?? []
    }
}

extension ResumeState {
    package var hasJournal: Bool { journal != nil }

    /// Ties a journal to the stored bytes of a state and its checkpoint.
    public static func stamp(of bytes: [UInt8], checkpoint: [UInt8]) -> UInt64 { FNV64.of(bytes + checkpoint) }

    /// Adds the messages of a journal. Returns false, and changes nothing, unless it belongs to the state with `stamp`.
    @discardableResult
    public mutating func adopt(journal bytes: UnsafeRawBufferPointer, stamp: UInt64) -> Bool {
        guard let journal = Journal(bytes, stamp: stamp) else { return false }
        self.journal = journal
        progress = journal.reading.map {
            MessageProgress(position: $0.position, unfinishedOnLegacy: journal.ports.closingOnLegacy)
        }
        return true
    }
}
