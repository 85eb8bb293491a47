import WireFormat

/// The values of the selected fields in one packet, in the order in which they were read.
///
/// While a packet is read, this follows its field names through the selection. A test of one bit rules out nearly all
/// other fields.
struct SelectedValues: ~Copyable {
    enum Content {
        /// A protocol, structure or list is present.
        case present
        case unsigned(UInt64)
        case signed(Int64)
        /// A range in the field tree's byte storage.
        case bytes(Range<Int>)
    }

    /// One value of a field.
    struct Value {
        var content: Content
        /// The index of its format in the field tree.
        var format: Int32
        /// Its width on the wire in bytes.
        var width: Int32
        /// The field's number, and the index of its next value; -1 after the last.
        var field: Int32
        var next: Int32
    }

    /// The reader's position in the selection.
    private struct Scope {
        /// The current name component.
        var part: Int32
        /// Whether the innermost structure has a name of its own; elements of lists have none.
        var isNamed: Bool
        /// A bit mask of the requested names within it.
        var bits: UInt64
    }

    private var values = ReusedList(filler: Value(content: .present, format: 0, width: 0, field: 0, next: -1))
    /// The first and last value of every field; -1 without one.
    private var first = ReusedList<Int32>(filler: -1)
    private var last = ReusedList<Int32>(filler: -1)
    /// The innermost scope that can lead to a requested field.
    private var scope: Scope
    /// The scopes around it.
    private var outer: ReusedList<Scope>
    /// The depth of nested scopes that contain no requested field.
    private var strayed = 0
    /// A bit mask of the names requested here; zero while `strayed` is positive.
    private var bits: UInt64 = 0
    /// Copies of the selection's parts and links, with the same indices, because they are read for every packet.
    private var parts = ReusedList(filler: FieldSelection.Part())
    private var links = ReusedList(filler: FieldSelection.Link(name: "", part: 0))

    /// Without a selection, no values are stored.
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

    /// Clears the previous packet.
    @inline(__always)
    mutating func removeAll() {
        if strayed > 0 || outer.count > 0 { leaveAll() }
        while let value = values.popLast() { first[Int(value.field)] = -1 }
    }

    /// A packet that could not be read to its end can leave scopes open.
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

    /// The successor of the current part for `name`; nil if no requested name continues with it.
    private func next(_ name: StaticString) -> Int32? {
        for index in parts.base[Int(scope.part)].links where links.base[index].name.isEqual(to: name) {
            return links.base[index].part
        }
        return nil
    }

    /// An element of a list begins.
    mutating func beginElement() {
        guard strayed == 0 else { return stray() }
        outer.append(scope)
        scope.isNamed = false
    }

    /// The innermost protocol, structure, list or element ends.
    mutating func end() {
        if strayed > 0 {
            strayed -= 1
            guard strayed == 0 else { return }
        } else if let around = outer.popLast() {
            scope = around
        }
        bits = scope.bits
    }

    /// The number of the field called `name` in the current scope; nil if it is not requested.
    func field(_ name: StaticString) -> Int32? {
        if let part = next(name) { return parts.base[Int(part)].field }
        // The items of a list of plain values have the list's name.
        guard scope.isNamed else { return nil }
        let list = parts.base + Int(scope.part)
        return list.pointee.field != nil && list.pointee.name.isEqual(to: name) ? list.pointee.field : nil
    }

    mutating func append(_ content: Content, as field: Int32, format: Int32, width: Int) {
        let place = Int32(truncatingIfNeeded: values.count)
        values.append(
            Value(content: content, format: format, width: Int32(truncatingIfNeeded: width), field: field, next: -1)
        )
        if first[Int(field)] < 0 {
            first[Int(field)] = place
        } else {
            values.base[Int(last[Int(field)])].next = place
        }
        last[Int(field)] = place
    }

    var fields: [Int32] { (0..<values.count).map { values[$0].field } }

    /// The index of the first value of `field`, or -1.
    func firstPlace(of field: Int32) -> Int32 { Int(field) < first.count ? first[Int(field)] : -1 }

    /// The value at `place`, an index from `firstPlace` or from the previous value.
    subscript(place: Int32) -> Value { values[Int(place)] }
}
