import WireFormat

/// A cache of the numbered keys for flat JSON objects, because layouts have few keys and every packet uses many. The
/// table has a fixed size and is indexed by the address of the field's name and by its scope; colliding entries use
/// the next slots.
final class FlatKeys {
    /// The number of bytes that are always copied for a key.
    static let room = 64
    /// The scope that contains the protocols.
    static let outermost: Int32 = 0

    private struct Entry {
        /// A name in a layout is a literal, so its address never changes.
        var name: UnsafePointer<UInt8>?
        /// The number of the enclosing scope.
        var scope: Int32 = 0
        /// The number of the key for a field, and of the scope for a protocol, structure or list; -1 until first use.
        var key: Int32 = -1
        var inner: Int32 = -1
    }

    /// A protocol, structure or list, with the prefix of the names in it.
    private struct Scope {
        var name: StaticString
        var outer: Int32
        var prefix: [UInt8]
    }

    private static let size = 1024
    /// The number of slots probed for a key.
    private static let reach = 8
    private let entries: UnsafeMutablePointer<Entry>
    private var scopes = [Scope(name: "", outer: -1, prefix: [])]
    /// All keys, with comma, quotes and colon. `room` + 1 bytes are readable from the start of each, so that a copy can
    /// skip the comma.
    private var texts = ReusedList<UInt8>(filler: 0)
    /// Where each key begins and how long it is.
    private var places = ReusedList<(start: Int, count: Int)>(filler: (0, 0))

    init() {
        entries = .allocate(capacity: Self.size + Self.reach)
        entries.initialize(repeating: Entry(), count: Self.size + Self.reach)
    }

    deinit { entries.deallocate() }

    @inline(__always)
    private func entry(_ name: StaticString, in scope: Int32) -> UnsafeMutablePointer<Entry> {
        let start = name.utf8Start
        // An index below `size`: the upper ten bits of the product, which depend on all input bits.
        let mixed = (UInt64(UInt(bitPattern: start)) ^ UInt64(truncatingIfNeeded: scope) << 40) &* 0x9E37_79B9_7F4A_7C15
        let entry = entries + Int(truncatingIfNeeded: mixed >> 54)
        return _fastPath(entry.pointee.name == start && entry.pointee.scope == scope)
            ? entry : probe(for: Entry(name: start, scope: scope), from: entry)
    }

    /// Evicts an entry only if all slots in reach are taken: two keys that evict each other cost two searches for
    /// every packet.
    @inline(never)
    private func probe(for wanted: Entry, from first: UnsafeMutablePointer<Entry>) -> UnsafeMutablePointer<Entry> {
        var free = first
        for slot in first..<first + Self.reach {
            if slot.pointee.name == wanted.name, slot.pointee.scope == wanted.scope { return slot }
            guard slot.pointee.name == nil else { continue }
            free = slot
            break
        }
        free.pointee = wanted
        return free
    }

    /// The number of the key of a field called `name` in the scope with the number `scope`.
    @inline(__always)
    func key(_ name: StaticString, in scope: Int32) -> Int32 {
        let entry = entry(name, in: scope)
        if entry.pointee.key < 0 { entry.pointee.key = findKey(name, in: scope) }
        return entry.pointee.key
    }

    /// The number of the protocol, structure or list called `name` in the scope with the number `outer`.
    @inline(__always)
    func scope(_ name: StaticString, in outer: Int32) -> Int32 {
        let entry = entry(name, in: outer)
        if entry.pointee.inner < 0 { entry.pointee.inner = findScope(name, in: outer) }
        return entry.pointee.inner
    }

    @inline(never)
    private func findKey(_ name: StaticString, in scope: Int32) -> Int32 {
        var text = TextBuffer()
        text.append(",\"")
        text.append(bytes: scopes[Int(scope)].prefix)
        text.append(part: name)
        text.append("\":")
        // Two literals at different addresses may have the same text.
        let known = (0..<places.count).first { number in
            let place = places[number]
            return texts.bytes(place.start..<place.start + place.count).elementsEqual(text.bytes)
        }
        if let known { return Int32(known) }
        places.append((texts.count, text.count))
        for byte in text.bytes { texts.append(byte) }
        for _ in 0..<max(0, Self.room + 1 - text.count) { texts.append(0) }
        return Int32(places.count - 1)
    }

    @inline(never)
    private func findScope(_ name: StaticString, in outer: Int32) -> Int32 {
        if let known = scopes.firstIndex(where: { $0.outer == outer && $0.name.isEqual(to: name) }) {
            return Int32(known)
        }
        var prefix = TextBuffer()
        prefix.append(bytes: scopes[Int(outer)].prefix)
        prefix.append(part: name)
        prefix.append("_")
        // The protocol's name appears twice: as the key's prefix, and as the first part of the field's full name.
        if outer == Self.outermost { prefix.append(bytes: Array(prefix.bytes)) }
        scopes.append(Scope(name: name, outer: outer, prefix: Array(prefix.bytes)))
        return Int32(scopes.count - 1)
    }

    /// The number of keys, which are numbered from 0.
    var count: Int { places.count }

    /// The length of the key with `number`, with comma, quotes and colon.
    @inline(__always)
    func length(of number: Int32) -> Int { places[Int(number)].count }

    /// Writes the key with `number` and its colon. The writer has room for the key, and for `room` bytes.
    @inline(__always)
    func write(_ number: Int32, needsComma: Bool, to writer: inout TextWriter) {
        let place = places[Int(number)]
        let skipped = needsComma ? 0 : 1
        let start = UnsafeRawPointer(texts.base + place.start + skipped)
        UnsafeMutableRawPointer(writer.place).copyMemory(from: start, byteCount: Self.room)
        if place.count > Self.room {
            UnsafeMutableRawPointer(writer.place).copyMemory(from: start, byteCount: place.count - skipped)
        }
        writer.advance(place.count - skipped)
    }
}

extension TextBuffer {
    /// Appends a component of a key. Dots within a name are treated like those between structures.
    fileprivate mutating func append(part name: StaticString) {
        for index in 0..<name.utf8CodeUnitCount {
            let byte = name.utf8Start[index]
            append(byte: byte == UInt8(ascii: ".") ? UInt8(ascii: "_") : byte)
        }
    }
}
