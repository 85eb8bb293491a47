import WireFormat

/// Writes a field tree as flat JSON objects, one per protocol. A repeated field becomes an array. Bytes that are
/// dissected further are omitted.
final class FlatFieldWriter {
    /// An open protocol, structure or list.
    private struct Opened {
        /// The state to restore at its end.
        var scope: Int32
        var outer: Int32
        var layer: Int
        var listName: StaticString?
    }

    /// A protocol: its scope, and its keys in the order in which they came; -1 for none.
    private struct Layer {
        var name: StaticString
        var scope: Int32
        var firstKey: Int32 = -1
        var lastKey: Int32 = -1
    }

    /// The tree indices of the fields with one key, and the protocol's next key; -1 for none.
    private struct Member {
        var first: Int32 = -1
        var last: Int32 = -1
        var next: Int32 = -1
    }

    private let keys = FlatKeys()
    private var layers = ReusedList(filler: Layer(name: "", scope: 0))
    private var members = ReusedList(filler: Member())
    /// For every entry of the tree the next field with its key; -1 for none.
    private var followers = ReusedList<Int32>(filler: -1)
    private var opened = ReusedList(filler: Opened(scope: 0, outer: 0, layer: -1, listName: nil))

    /// The longest byte field that is written without reserving more room, and the room for such a value with quotes.
    private static let byteLimit = 64
    private static let valueRoom = 2 * byteLimit + 8

    /// Appends `,"<protocol>":{...}` for every protocol of `tree`.
    func append(_ tree: FieldTree, to text: inout TextBuffer) {
        collect(tree)
        for index in 0..<layers.count {
            let layer = layers[index]
            text.append(",\"")
            text.append(layer.name)
            text.append("\":{")
            var key = layer.firstKey
            while key >= 0 {
                let member = members[Int(key)]
                members[Int(key)] = Member()
                append(member, key, needsComma: key != layer.firstKey, tree, to: &text)
                key = member.next
            }
            text.append("}")
        }
    }

    /// Finds the protocols and their keys.
    private func collect(_ tree: FieldTree) {
        layers.truncate(to: 0)
        opened.truncate(to: 0)
        followers.truncate(to: 0)
        let count = tree.nodes.count
        let entries = tree.firstEntries(count)
        var around = Opened(scope: FlatKeys.outermost, outer: FlatKeys.outermost, layer: -1, listName: nil)
        for index in 0..<count {
            let node = entries + index
            followers.append(-1)
            switch node.pointee.kind {
            case .field:
                guard !node.pointee.isTakenApart, around.layer >= 0 else { continue }
                // An item of a list of plain values has the list's own name.
                let isItem = around.listName.map { $0.isEqual(to: node.pointee.name) } ?? false
                add(index, keys.key(node.pointee.name, in: isItem ? around.outer : around.scope), layer: around.layer)
            case .protocol:
                // A protocol starts a new name, even inside another protocol.
                opened.append(around)
                let scope = keys.scope(node.pointee.name, in: FlatKeys.outermost)
                around = Opened(
                    scope: scope,
                    outer: FlatKeys.outermost,
                    layer: layer(node.pointee.name, scope),
                    listName: nil
                )
            case .begin(let group):
                opened.append(around)
                if case .element = group {
                    around.listName = nil
                    continue
                }
                let isList = if case .list = group { true } else { false }
                around = Opened(
                    scope: keys.scope(node.pointee.name, in: around.scope),
                    outer: around.scope,
                    layer: around.layer,
                    listName: isList ? node.pointee.name : nil
                )
            case .end: if let last = opened.popLast() { around = last }
            }
        }
    }

    /// The index of a protocol's layer. Each protocol has only one.
    private func layer(_ name: StaticString, _ scope: Int32) -> Int {
        for index in 0..<layers.count where layers[index].scope == scope { return index }
        layers.append(Layer(name: name, scope: scope))
        return layers.count - 1
    }

    /// Adds the field at `index` to those of its key.
    @inline(__always)
    private func add(_ index: Int, _ key: Int32, layer: Int) {
        while members.count <= Int(key) { members.append(Member()) }
        let place = Int32(truncatingIfNeeded: index)
        let member = members.base + Int(key)
        if member.pointee.first >= 0 {
            followers[Int(member.pointee.last)] = place
            member.pointee.last = place
            return
        }
        member.pointee = Member(first: place, last: place)
        let layer = layers.base + layer
        if layer.pointee.lastKey >= 0 {
            members[Int(layer.pointee.lastKey)].next = key
        } else {
            layer.pointee.firstKey = key
        }
        layer.pointee.lastKey = key
    }

    /// Appends a key with the values of its fields.
    private func append(_ member: Member, _ key: Int32, needsComma: Bool, _ tree: FieldTree, to text: inout TextBuffer)
    {
        let isArray = member.first != member.last
        var isWritten = false
        text.write(atMost: keys.length(of: key) + FlatKeys.room + Self.valueRoom) { writer in
            keys.write(key, needsComma: needsComma, to: &writer)
            if isArray {
                writer.append(byte: UInt8(ascii: "["))
            } else {
                isWritten = write(Int(member.first), tree, to: &writer)
            }
        }
        if isWritten { return }
        var index = member.first
        while index >= 0 {
            if index != member.first { text.append(",") }
            text.write(atMost: Self.valueRoom) { isWritten = write(Int(index), tree, to: &$0) }
            if !isWritten { appendLong(Int(index), tree, to: &text) }
            index = followers[Int(index)]
        }
        if isArray { text.append("]") }
    }

    /// Writes the value of the field at `index`. Returns false and writes nothing if it may need more than the reserved
    /// room.
    @inline(__always)
    private func write(_ index: Int, _ tree: FieldTree, to writer: inout TextWriter) -> Bool {
        let node = tree.entry(index)
        guard case .field(let value) = node.pointee.kind else { return false }
        let format = node.pointee.format
        switch value {
        case .unsigned(let number):
            guard format != FieldTree.FormatNumber.ipAddress else { return false }
            writer.append(number)
        case .signed(let number): writer.append(number)
        case .bytes(let range):
            guard range.count <= Self.byteLimit,
                format == FieldTree.FormatNumber.decimal || format == FieldTree.FormatNumber.hexadecimal
            else { return false }
            writer.append(byte: UInt8(ascii: "\""))
            tree.withBytes(ofNode: index) {
                writer.append(hexadecimalOf: UnsafeRawBufferPointer(rebasing: $0[range.range]))
            }
            writer.append(byte: UInt8(ascii: "\""))
        }
        return true
    }

    @inline(never)
    private func appendLong(_ index: Int, _ tree: FieldTree, to text: inout TextBuffer) {
        guard case .field(let value) = tree.nodes[index].kind else { return }
        let format = tree.format(ofNode: index)
        FieldReader.withDatum(value, format, tree, index) { text.append(json: $0, FieldReader.Style(format: format)) }
    }
}
