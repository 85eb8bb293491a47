import WireFormat

/// The keys of fields in a flat object a protocol, each with a number: layouts have few of them, and every packet has many. A table of fixed
/// size finds them by the place of the field's name and by what is around it; who needs the place of another pushes it out.
final class FlatKeys {
    /// Bytes that are copied of a key, however many of them count.
    static let room = 64
    /// What is around protocols.
    static let outermost: Int32 = 0

    private struct Entry {
        /// A name of a layout is a literal, which lies at one place as long as the program runs.
        var name: UnsafePointer<UInt8>?
        /// The number of what is around it.
        var scope: Int32 = 0
        /// The number of the key when it is a field, and of the scope when it is a protocol, structure or list; -1 while nobody asked.
        var key: Int32 = -1
        var inner: Int32 = -1
    }

    /// A protocol, structure or list: what stands before the names in it.
    private struct Scope {
        var name: StaticString
        var outer: Int32
        var prefix: [UInt8]
    }

    private static let size = 1024
    private let entries: UnsafeMutablePointer<Entry>
    private var scopes = [Scope(name: "", outer: -1, prefix: [])]
    /// All keys with comma, quotes and colon. Behind the beginning of each are one byte more than `room`, for who wants no comma.
    private var texts = ReusedList<UInt8>(filler: 0)
    /// Where each key begins and how long it is.
    private var places = ReusedList<(start: Int, count: Int)>(filler: (0, 0))

    init() {
        entries = .allocate(capacity: Self.size)
        entries.initialize(repeating: Entry(), count: Self.size)
    }

    deinit { entries.deallocate() }

    @inline(__always)
    private func entry(_ name: StaticString, in scope: Int32) -> UnsafeMutablePointer<Entry> {
        let start = name.utf8Start
        // A number below `size`: the upper ten bits of a product, which depend on all bits.
        let mixed = (UInt64(UInt(bitPattern: start)) ^ UInt64(truncatingIfNeeded: scope) << 40) &* 0x9E37_79B9_7F4A_7C15
        let entry = entries + Int(truncatingIfNeeded: mixed >> 54)
        if entry.pointee.name != start || entry.pointee.scope != scope { entry.pointee = Entry(name: start, scope: scope) }
        return entry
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
        // Two literals may have the same letters.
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
        if let known = scopes.firstIndex(where: { $0.outer == outer && $0.name.isEqual(to: name) }) { return Int32(known) }
        var prefix = TextBuffer()
        prefix.append(bytes: scopes[Int(outer)].prefix)
        prefix.append(part: name)
        prefix.append("_")
        // The name of a protocol stands twice: before the name of each field, of which it is the first part.
        if outer == Self.outermost { prefix.append(bytes: Array(prefix.bytes)) }
        scopes.append(Scope(name: name, outer: outer, prefix: Array(prefix.bytes)))
        return Int32(scopes.count - 1)
    }

    /// How many keys there are; their numbers are below.
    var count: Int { places.count }

    /// The length of the key with `number`, with comma, quotes and colon.
    @inline(__always)
    func length(of number: Int32) -> Int { places[Int(number)].count }

    /// Writes the key with `number` and its colon. The writer has room for the key, and for `room` bytes.
    @inline(__always)
    func write(_ number: Int32, needsComma: Bool, to writer: inout TextWriter) {
        let (place, skipped) = (places[Int(number)], needsComma ? 0 : 1)
        let start = UnsafeRawPointer(texts.base + place.start + skipped)
        UnsafeMutableRawPointer(writer.place).copyMemory(from: start, byteCount: Self.room)
        if place.count > Self.room {
            UnsafeMutableRawPointer(writer.place).copyMemory(from: start, byteCount: place.count - skipped)
        }
        writer.advance(place.count - skipped)
    }
}

extension TextBuffer {
    /// A part of a key. Some layouts have names with dots: they are taken for structures.
    fileprivate mutating func append(part name: StaticString) {
        for index in 0..<name.utf8CodeUnitCount {
            let byte = name.utf8Start[index]
            append(byte: byte == UInt8(ascii: ".") ? UInt8(ascii: "_") : byte)
        }
    }
}
