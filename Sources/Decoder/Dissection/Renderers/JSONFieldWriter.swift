import WireFormat

/// Writes a run of a field tree as a JSON object.
///
/// Keys are `<protocol>.<field>`, with the names of structures in between. A list is an array. If its elements are
/// structures, they are objects, whose keys are relative to the element. Bytes that are dissected further are omitted.
final class JSONFieldWriter {
    /// An open protocol, structure or list.
    private struct Opened {
        /// The closing character; 0 for a protocol or structure, which only contributes to the names inside.
        var end: UInt8
        /// The state to restore at its end.
        var scope: Int32
        var isInArray: Bool
    }

    private let keys = JSONKeys()
    /// The protocol or structure around the next field, by the number that `keys` has for it.
    private var scope = JSONKeys.outermost
    private var isInArray = false
    private var needsComma = false
    private var opened = ReusedList(filler: Opened(end: 0, scope: 0, isInArray: false))
    /// The index of the last of several consecutive fields with one name, which form one member. Without such fields,
    /// it precedes the current entry.
    private var lastOfSameName = -1

    /// The number of bytes reserved at a time.
    private static let pieceSize = 4096
    /// The longest byte field that is written without reserving more room.
    private static let byteLimit = 64
    /// The room for an entry: its key, and a number, or bytes in hexadecimal; quotes, a comma and brackets.
    private static let entryRoom = JSONKeys.room + 2 * byteLimit + 8

    func append(_ tree: FieldTree, nodes: Range<Int>, to text: inout TextBuffer) {
        scope = JSONKeys.outermost
        isInArray = false
        needsComma = false
        opened.truncate(to: 0)
        lastOfSameName = -1
        text.append("{")
        var index = nodes.lowerBound
        while index < nodes.upperBound {
            var isLong = false
            text.write(atMost: Self.pieceSize) { writer in
                (index, isLong) = write(index..<nodes.upperBound, tree, to: &writer)
            }
            if isLong {
                appendLong(index, tree, nodes, to: &text)
                index += 1
            }
        }
        text.append("}")
    }

    /// Writes entries while there is room. Returns the next entry, and whether it may need more than the usual room.
    @inline(never)
    private func write(_ nodes: Range<Int>, _ tree: FieldTree, to writer: inout TextWriter) -> (next: Int, isLong: Bool)
    {
        // A local copy lets the write position stay in a register.
        var line = writer
        defer { writer = line }
        let entries = tree.firstEntries(nodes.upperBound)
        var index = nodes.lowerBound
        while index < nodes.upperBound, line.room >= Self.entryRoom {
            guard write(index, entries, tree, nodes, to: &line) else { return (index, true) }
            index &+= 1
        }
        return (index, false)
    }

    /// The entries of a tree, valid up to the end of the current run.
    private typealias Entries = UnsafePointer<FieldNode>

    /// Writes the entry at `index`; false when it may need more than the usual room.
    @inline(__always)
    private func write(
        _ index: Int,
        _ entries: Entries,
        _ tree: FieldTree,
        _ nodes: Range<Int>,
        to writer: inout TextWriter
    ) -> Bool {
        let node = entries + index
        switch node.pointee.kind {
        case .field(let value):
            if node.pointee.isTakenApart, index > lastOfSameName { return true }
            switch value {
            case .unsigned(let number):
                guard beginField(index, entries, nodes, to: &writer) else { return false }
                writer.append(number)
            case .signed(let number):
                guard beginField(index, entries, nodes, to: &writer) else { return false }
                writer.append(number)
            case .bytes(let range):
                guard isShort(range, node.pointee.format), beginField(index, entries, nodes, to: &writer) else {
                    return false
                }
                writer.append(byte: UInt8(ascii: "\""))
                tree.withBytes(ofNode: index) { write($0, range, node.pointee.format, to: &writer) }
                writer.append(byte: UInt8(ascii: "\""))
            }
            if index == lastOfSameName { writer.append(byte: UInt8(ascii: "]")) }
            needsComma = true
        case .protocol, .begin(.structure): open(end: 0, scope: keys.scope(node.pointee.name, in: scope))
        case .begin(.list):
            guard writeKey(node.pointee.name, to: &writer) else { return false }
            writer.append(byte: UInt8(ascii: "["))
            open(end: UInt8(ascii: "]"), scope: JSONKeys.outermost)
        case .begin(.element):
            if needsComma { writer.append(byte: UInt8(ascii: ",")) }
            writer.append(byte: UInt8(ascii: "{"))
            open(end: UInt8(ascii: "}"), scope: JSONKeys.outermost)
        case .end:
            let end = close()
            if end != 0 { writer.append(byte: end) }
        }
        return true
    }

    /// Whether the bytes are shown in hexadecimal, and are few enough for the usual room.
    @inline(__always)
    private func isShort(_ range: ByteRange, _ format: Int32) -> Bool {
        switch format {
        case FieldTree.FormatNumber.text, FieldTree.FormatNumber.hardwareAddress: false
        case FieldTree.FormatNumber.ipAddress: range.count == 4
        default: range.count <= Self.byteLimit
        }
    }

    @inline(__always)
    private func write(
        _ bytes: UnsafeRawBufferPointer,
        _ range: ByteRange,
        _ format: Int32,
        to writer: inout TextWriter
    ) {
        let run = UnsafeRawBufferPointer(rebasing: bytes[range.range])
        if format == FieldTree.FormatNumber.ipAddress {
            writer.append(ipv4: UInt32(bigEndian: run.loadUnaligned(as: UInt32.self)))
        } else {
            writer.append(hexadecimalOf: run)
        }
    }

    /// Appends a field or the beginning of a list, with key and value of any length.
    @inline(never)
    private func appendLong(_ index: Int, _ tree: FieldTree, _ nodes: Range<Int>, to text: inout TextBuffer) {
        let node = tree.nodes[index]
        let isFirst = index > lastOfSameName
        if isFirst, !isInArray {
            keys.append(node.name, in: scope, needsComma: needsComma, to: &text)
        } else if needsComma {
            text.append(",")
        }
        guard case .field(let value) = node.kind else {
            text.append("[")
            return open(end: UInt8(ascii: "]"), scope: JSONKeys.outermost)
        }
        if isFirst, findSameNames(index, tree.firstEntries(nodes.upperBound), nodes) { text.append("[") }
        switch value {
        case .unsigned(let number): text.append(number)
        case .signed(let number): text.append(number)
        case .bytes(let range):
            tree.withBytes(ofNode: index) { bytes in
                let run = UnsafeRawBufferPointer(rebasing: bytes[range.range])
                let format = tree.format(ofNode: index)
                if case .text = format {
                    text.append(quotedForeign: UnsafeRawBufferPointer(rebasing: run.prefix { $0 != 0 }))
                } else {
                    text.append("\"")
                    text.append(run, format)
                    text.append("\"")
                }
            }
        }
        if index == lastOfSameName { text.append("]") }
        needsComma = true
    }

    /// Writes the comma and the key of the next value, if needed. Returns false if the key is too long for the usual
    /// room.
    @inline(__always)
    private func writeKey(_ name: StaticString, to writer: inout TextWriter) -> Bool {
        if !isInArray { return keys.write(name, in: scope, needsComma: needsComma, to: &writer) }
        if needsComma { writer.append(byte: UInt8(ascii: ",")) }
        return true
    }

    /// Writes the text before a field's value. Returns false if the key is too long for the usual room.
    @inline(__always)
    private func beginField(_ index: Int, _ entries: Entries, _ nodes: Range<Int>, to writer: inout TextWriter) -> Bool
    {
        if index <= lastOfSameName {
            writer.append(byte: UInt8(ascii: ","))
            return true
        }
        guard writeKey(entries[index].name, to: &writer) else { return false }
        if findSameNames(index, entries, nodes) { writer.append(byte: UInt8(ascii: "[")) }
        return true
    }

    /// Whether more fields with the same name follow. They form one member, so that keys stay unique. Inside an array,
    /// each is a separate element.
    @inline(__always)
    private func findSameNames(_ index: Int, _ entries: Entries, _ nodes: Range<Int>) -> Bool {
        let name = entries[index].name
        guard !isInArray, index + 1 < nodes.upperBound, isField(entries + index + 1, calledAs: name) else {
            return false
        }
        var last = index + 1
        while last + 1 < nodes.upperBound, isField(entries + last + 1, calledAs: name) { last += 1 }
        lastOfSameName = last
        return true
    }

    @inline(__always)
    private func isField(_ node: UnsafePointer<FieldNode>, calledAs name: StaticString) -> Bool {
        guard node.pointee.name.isEqual(to: name), case .field = node.pointee.kind else { return false }
        return true
    }

    @inline(__always)
    private func open(end: UInt8, scope inner: Int32) {
        opened.append(Opened(end: end, scope: scope, isInArray: isInArray))
        scope = inner
        isInArray = end == UInt8(ascii: "]")
        if end != 0 { needsComma = false }
    }

    /// Closes the innermost open entry, and returns its closing character; 0 for none.
    @inline(__always)
    private func close() -> UInt8 {
        guard let last = opened.popLast() else { return 0 }
        scope = last.scope
        isInArray = last.isInArray
        if last.end != 0 { needsComma = true }
        return last.end
    }
}
