/// Counts packets and reports the counts at the end. Tables are bounded, and any overflow is reported too.
public protocol PacketStatistics {
    mutating func count(_ packet: Dissection)
    /// Appends the table to `text`.
    func append(to text: inout TextBuffer)
    /// The parts of a packet that it needs.
    var interest: Interest { get }
}

/// Packets and bytes; bytes are those of frames on the wire.
struct PacketCount: Sendable, Hashable {
    var packets = 0
    var bytes = 0

    mutating func add(_ packet: Dissection) {
        packets += 1
        bytes += packet.frameLength.original
    }

    static func + (left: PacketCount, right: PacketCount) -> PacketCount {
        PacketCount(packets: left.packets + right.packets, bytes: left.bytes + right.bytes)
    }
}

/// A key of a table that packets are counted in.
protocol CountingKey: Hashable, Sendable {
    /// A few bits that differ between most keys and cost next to nothing. Only speed depends on them.
    var mixedBits: UInt64 { get }
}

extension UInt64 {
    /// Spreads every input bit over the upper bits (Fibonacci hashing).
    var mixed: UInt64 { (self ^ self >> 32) &* 0x9E37_79B9_7F4A_7C15 }
}

/// Counters by key, up to a limit. Further keys share one overflow counter.
struct BoundedTable<Key: CountingKey, Value: Sendable>: Sendable {
    private(set) var values: [Value] = []
    private(set) var keys: [Key] = []
    /// The index of each key. The hash is seeded, so a crafted capture cannot slow it down.
    private var places: [Key: Int] = [:]
    /// A cache of recent lookups, indexed by the mixed bits. Few captures have more kinds of packets than it has slots.
    private var recent = [Int32](repeating: -1, count: recentCount)
    private let limit: Int
    /// The packets whose key did not fit in the table.
    private(set) var refused = PacketCount()

    private static var recentBits: UInt64 { 9 }
    private static var recentCount: Int { 1 << recentBits }

    init(limit: Int) {
        self.limit = limit
    }

    /// Updates the entry of `key`, which starts as `empty`. If the table is full, `packet` is counted in `refused`
    /// instead.
    mutating func update(
        _ key: Key,
        empty: @autoclosure () -> Value,
        for packet: Dissection,
        _ change: (inout Value) -> Void
    ) {
        let shortcut = Int(truncatingIfNeeded: key.mixedBits.mixed >> (64 - Self.recentBits))
        let place = Int(recent[shortcut])
        if place >= 0, keys[place] == key {
            change(&values[place])
        } else if let place = places[key] {
            recent[shortcut] = Int32(truncatingIfNeeded: place)
            change(&values[place])
        } else if values.count < limit {
            let place = values.count
            recent[shortcut] = Int32(truncatingIfNeeded: place)
            places[key] = place
            keys.append(key)
            values.append(empty())
            change(&values[place])
        } else {
            refused.add(packet)
        }
    }
}

/// A message of a dialect, identified by the address of its name, which is a literal.
struct MessageKey: CountingKey {
    let dialect: Dialect?
    let message: StaticString

    init(_ packet: Dissection) {
        dialect = packet.dialect
        message = packet.message
    }

    /// A carried message, whatever the dialect.
    init(carried message: StaticString) {
        dialect = nil
        self.message = message
    }

    var name: String { message.description }

    var mixedBits: UInt64 { UInt64(UInt(bitPattern: message.utf8Start)) }

    static func == (left: MessageKey, right: MessageKey) -> Bool {
        left.dialect == right.dialect && left.message.isEqual(to: right.message)
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(dialect)
        hasher.combine(bytes: UnsafeRawBufferPointer(start: message.utf8Start, count: message.utf8CodeUnitCount))
    }

    /// By dialect, oldest first, and name; what belongs to no dialect comes last.
    static func precedes(_ left: MessageKey, _ right: MessageKey) -> Bool {
        func place(_ dialect: Dialect?) -> Int { dialect.flatMap { Dialect.allCases.firstIndex(of: $0) } ?? Int.max }
        return (place(left.dialect), left.message.description) < (place(right.dialect), right.message.description)
    }
}

extension TextBuffer {
    /// Appends the count of packets that did not fit in a table.
    mutating func append(refused: PacketCount) {
        guard refused.packets > 0 else { return }
        append("and ")
        append(refused.packets)
        append(" packets of ")
        append(refused.bytes)
        append(" bytes for which the table has no room\n")
    }
}
