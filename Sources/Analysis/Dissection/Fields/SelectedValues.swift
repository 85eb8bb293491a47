import WireFormat

/// The values of selected fields in one packet, in the order in which they were read.
///
/// While a packet is read it follows the names of what is read through the selection. What is not wanted is told apart by one bit nearly
/// always.
struct SelectedValues: ~Copyable {
    /// What was found.
    enum Content {
        /// A protocol, structure or list is there.
        case present
        case unsigned(UInt64)
        case signed(Int64)
        /// By place among the bytes of the field tree.
        case bytes(Range<Int>)
    }

    /// One value of a field.
    struct Value {
        var content: Content
        /// How it is shown, by the number of the field tree's format.
        var format: Int32
        /// Bytes that it takes on the wire.
        var width: Int32
        /// The field, and where its next value is; -1 behind the last.
        var field: Int32
        var next: Int32
    }

    /// Where the reader is.
    private struct Scope {
        /// The part of a wanted name that it is at.
        var part: Int32
        /// Whether the innermost structure has a name of its own; elements of lists have none.
        var isNamed: Bool
        /// The bits of the names that are wanted in it.
        var bits: UInt64
    }

    /// The values.
    private var values = ReusedList(filler: Value(content: .present, format: 0, width: 0, field: 0, next: -1))
    /// The first and last value of every field; -1 without one.
    private var first = ReusedList<Int32>(filler: -1)
    private var last = ReusedList<Int32>(filler: -1)
    /// Where the reader is, while that can lead to what is wanted.
    private var scope: Scope
    /// The scopes around it.
    private var outer: ReusedList<Scope>
    /// How many scopes lead nowhere.
    private var strayed = 0
    /// The bits of the names that are wanted here; none where the reader has strayed.
    private var bits: UInt64 = 0
    /// What is wanted: copies of the selection's own, which are looked at for every packet. Their numbers are those of the selection.
    private var parts = ReusedList(filler: FieldSelection.Part())
    private var links = ReusedList(filler: FieldSelection.Link(name: "", part: 0))

    /// The values of `selection`; nothing is wanted without.
    init(_ selection: FieldSelection?) {
        let root = selection?.parts[Int(FieldSelection.root)] ?? FieldSelection.Part()
        scope = Scope(part: FieldSelection.root, isNamed: false, bits: root.bits)
        outer = ReusedList(filler: Scope(part: FieldSelection.root, isNamed: false, bits: 0))
        bits = root.bits
        for part in selection?.parts ?? [root] { parts.append(part) }
        for link in selection?.links ?? [] { links.append(link) }
        for _ in 0..<(selection?.numberCount ?? 0) {
            first.append(-1)
            last.append(-1)
        }
    }

    /// Whether something called `name` may be wanted here.
    @inline(__always)
    func mayWant(_ name: StaticString) -> Bool { bits & FieldSelection.bit(of: name) != 0 }

    /// Forgets the packet before.
    @inline(__always)
    mutating func removeAll() {
        if strayed > 0 || outer.count > 0 { leaveAll() }
        while let value = values.popLast() { first[Int(value.field)] = -1 }
    }

    /// A packet that could not be read to its end can leave scopes that have not ended.
    private mutating func leaveAll() {
        if outer.count > 0 { scope = outer[0] }
        outer.truncate(to: 0)
        strayed = 0
        bits = scope.bits
    }

    /// A protocol, structure or list begins.
    @inline(__always)
    mutating func begin(_ name: StaticString) {
        if mayWant(name) { follow(name) } else { stray() }
    }

    private mutating func stray() {
        strayed += 1
        bits = 0
    }

    private mutating func follow(_ name: StaticString) {
        guard let place = next(name) else { return stray() }
        let part = parts.base + Int(place)
        if let group = part.pointee.group { append(.present, as: group, format: 0, width: 0) }
        outer.append(scope)
        scope = Scope(part: place, isNamed: true, bits: part.pointee.bits)
        bits = scope.bits
    }

    /// The part that follows the one at hand by `name`; nil when nothing that is wanted goes on so.
    private func next(_ name: StaticString) -> Int32? {
        for index in parts.base[Int(scope.part)].links where links.base[index].name.isEqual(to: name) { return links.base[index].part }
        return nil
    }

    /// An element of a list begins.
    mutating func beginElement() {
        guard strayed == 0 else { return stray() }
        outer.append(scope)
        scope.isNamed = false
    }

    /// The innermost of them ends.
    mutating func end() {
        if strayed > 0 {
            strayed -= 1
            guard strayed == 0 else { return }
        } else if let around = outer.popLast() {
            scope = around
        }
        bits = scope.bits
    }

    /// The number of the field called `name` at this place; nil when it is not wanted.
    func field(_ name: StaticString) -> Int32? {
        if let part = next(name) { return parts.base[Int(part)].field }
        // A list of plain values has fields of its own name.
        guard scope.isNamed else { return nil }
        let list = parts.base + Int(scope.part)
        return list.pointee.field != nil && list.pointee.name.isEqual(to: name) ? list.pointee.field : nil
    }

    mutating func append(_ content: Content, as field: Int32, format: Int32, width: Int) {
        let place = Int32(truncatingIfNeeded: values.count)
        values.append(Value(content: content, format: format, width: Int32(truncatingIfNeeded: width), field: field, next: -1))
        if first[Int(field)] < 0 {
            first[Int(field)] = place
        } else {
            values.base[Int(last[Int(field)])].next = place
        }
        last[Int(field)] = place
    }

    /// The place of the first value of `field`; -1 when there is none.
    func firstPlace(of field: Int32) -> Int32 { Int(field) < first.count ? first[Int(field)] : -1 }

    /// The value at `place`, which `firstPlace` or the value before has told.
    subscript(place: Int32) -> Value { values[Int(place)] }
}
