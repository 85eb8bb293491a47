import WireFormat

/// A cache of formatted JSON keys, because layouts have few keys and every packet uses many. The table has a fixed
/// size, is indexed by name and scope, and resolves collisions by linear probing.
final class JSONKeys {
    /// The number of bytes that are always copied for a key. No key in the table is longer.
    static let room = 64
    /// The scope at the top of an object.
    static let outermost: Int32 = 0

    private struct Entry {
        /// A name in a layout is a literal, so its address never changes.
        var name: UnsafePointer<UInt8>?
        /// The number of the enclosing scope.
        var scope: Int32 = 0
        /// Length of the text; 0 when it does not fit.
        var count: Int32 = 0
        /// A comma, the quoted full name, and a colon. One extra byte lets a copy skip the comma.
        var text = InlineArray<65, UInt8>(repeating: 0)
        /// The number of the protocol or structure with this name; -1 until first use.
        var inner: Int32 = -1
    }

    /// A protocol or structure, whose name prefixes those of its fields. The layouts bound their number.
    private struct Scope {
        var name: StaticString
        var outer: Int32
        /// The names around a field, each with its dot.
        var path: [UInt8]
    }

    private static let size = 1024
    /// The number of slots probed for a key.
    private static let reach = 8
    private let entries: UnsafeMutablePointer<Entry>
    private var scopes = [Scope(name: "", outer: -1, path: [])]

    init() {
        entries = .allocate(capacity: Self.size + Self.reach)
        entries.initialize(repeating: Entry(), count: Self.size + Self.reach)
    }

    deinit {
        entries.deallocate()
    }

    @inline(__always)
    private func entry(_ name: StaticString, in scope: Int32) -> UnsafeMutablePointer<Entry> {
        let start = name.utf8Start
        // An index below `size`: the upper ten bits of the product, which depend on all input bits.
        let mixed = (UInt64(UInt(bitPattern: start)) ^ UInt64(truncatingIfNeeded: scope) << 40) &* 0x9E37_79B9_7F4A_7C15
        let entry = entries + Int(truncatingIfNeeded: mixed >> 54)
        return _fastPath(entry.pointee.name == start && entry.pointee.scope == scope)
            ? entry : self.entry(name, in: scope, near: entry)
    }

    /// Probes the slots from `first` on. If other keys occupy all of them, it evicts the first.
    @inline(never)
    private func entry(_ name: StaticString, in scope: Int32, near first: UnsafeMutablePointer<Entry>)
        -> UnsafeMutablePointer<Entry>
    {
        let places = first..<first + Self.reach
        let found = places.first {
            $0.pointee.name == nil || ($0.pointee.name == name.utf8Start && $0.pointee.scope == scope)
        }
        if found?.pointee.name == nil { fill(found ?? first, name, scope) }
        return found ?? first
    }

    @inline(never)
    private func fill(_ entry: UnsafeMutablePointer<Entry>, _ name: StaticString, _ scope: Int32) {
        entry.pointee = Entry()
        entry.pointee.name = name.utf8Start
        entry.pointee.scope = scope
        var text = TextBuffer()
        append(name, in: scope, needsComma: true, to: &text)
        guard text.count <= Self.room else { return }
        entry.pointee.count = Int32(text.count)
        for (index, byte) in text.bytes.enumerated() { entry.pointee.text[index] = byte }
    }

    /// Writes the key of the field or list `name` in the structure `scope`. Returns false if the key is longer than
    /// `room`. The writer must have that much room.
    @inline(__always)
    func write(_ name: StaticString, in scope: Int32, needsComma: Bool, to writer: inout TextWriter) -> Bool {
        let entry = entry(name, in: scope)
        guard entry.pointee.count > 0 else { return false }
        let skipped = needsComma ? 0 : 1
        withUnsafeBytes(of: &entry.pointee.text) { text in
            // The text is one byte longer than the copy.
            guard let start = text.baseAddress else { return }
            UnsafeMutableRawPointer(writer.place).copyMemory(from: start + skipped, byteCount: Self.room)
        }
        writer.advance(Int(entry.pointee.count) &- skipped)
        return true
    }

    /// Appends a key of any length.
    func append(_ name: StaticString, in scope: Int32, needsComma: Bool, to text: inout TextBuffer) {
        text.append(needsComma ? ",\"" : "\"")
        text.append(bytes: scopes[Int(scope)].path)
        text.append(name)
        text.append("\":")
    }

    /// The number of the protocol or structure called `name` in the one with the number `outer`.
    @inline(__always)
    func scope(_ name: StaticString, in outer: Int32) -> Int32 {
        let entry = entry(name, in: outer)
        if entry.pointee.inner < 0 { entry.pointee.inner = findScope(name, in: outer) }
        return entry.pointee.inner
    }

    @inline(never)
    private func findScope(_ name: StaticString, in outer: Int32) -> Int32 {
        if let known = scopes.firstIndex(where: { $0.outer == outer && $0.name.isEqual(to: name) }) {
            return Int32(known)
        }
        var path = TextBuffer()
        path.append(bytes: scopes[Int(outer)].path)
        path.append(name)
        path.append(".")
        scopes.append(Scope(name: name, outer: outer, path: Array(path.bytes)))
        return Int32(scopes.count - 1)
    }
}
