import Captures
import WireFormat

/// Packets as PDML, the XML of Wireshark's `-T pdml`. As in Wireshark, field offsets are relative to the frame, or to
/// the reassembled, decrypted or decompressed data.
public struct PDMLRenderer: PacketRenderer {
    private let captureFile: String
    /// The dotted name of the innermost protocol or structure.
    private var path = TextBuffer()
    private struct Scope {
        var isProtocol = false
        /// The name of a list; nil for any other scope.
        var list: StaticString?
        /// The length of the path before this scope began.
        var pathCount: Int
    }
    private var opened: [Scope] = []
    private var reader = FieldReader()

    private static let frameKeys: [PacketKey] = [
        .frameTime, .frameRelativeTime, .frameNumber, .frameLength, .frameRecordedLength, .frameProtocols,
    ]
    private static let ownKeys: [PacketKey] = [
        .dialect, .alternatives, .message, .node, .ring, .summary, .problems, .notes,
    ]

    /// A renderer of packets from `captureFile`.
    public init(captureFile: String) {
        self.captureFile = captureFile
    }

    public var needsFrames: Bool { true }

    public mutating func begin(to text: inout TextBuffer) {
        text.append(
            "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<pdml version=\"0\" creator=\"ringbridge\" capture_file=\""
        )
        text.appendAttribute { $0.append(foreign: captureFile) }
        text.append("\">\n")
    }

    public mutating func end(to text: inout TextBuffer) {
        text.append("</pdml>\n")
    }

    public mutating func append(_ packet: Dissection, to text: inout TextBuffer) {
        text.append("<packet>\n")
        appendGeneralInformation(packet, to: &text)
        appendFrame(packet, to: &text)
        append(packet.headers, packet, to: &text)
        append(packet.tree, packet, to: &text)
        append(Self.ownKeys, packet, title: "Ringbridge", name: "ringbridge", to: &text)
        text.append("</packet>\n\n")
    }

    private mutating func appendGeneralInformation(_ packet: Dissection, to text: inout TextBuffer) {
        let size = packet.frameLength.recorded
        text.append("  <proto name=\"geninfo\" pos=\"0\" showname=\"General information\" size=\"")
        text.append(size)
        text.append("\">\n")
        appendGeneral(
            "num",
            "Number",
            size,
            to: &text,
            show: { $0.append(packet.frame) },
            value: { $0.append(digits: packet.frame) }
        )
        let original = packet.frameLength.original
        appendGeneral(
            "len",
            "Frame Length",
            size,
            to: &text,
            show: { $0.append(original) },
            value: { $0.append(digits: original) }
        )
        appendGeneral(
            "caplen",
            "Captured Length",
            size,
            to: &text,
            show: { $0.append(size) },
            value: { $0.append(digits: size) }
        )
        appendGeneral(
            "timestamp",
            "Captured Time",
            size,
            to: &text,
            show: { $0.append(CalendarTime(nanoseconds: packet.time)) },
            value: { $0.append(seconds: packet.time) }
        )
        text.append("  </proto>\n")
    }

    private func appendGeneral(
        _ name: StaticString,
        _ title: StaticString,
        _ size: Int,
        to text: inout TextBuffer,
        show: (inout TextBuffer) -> Void,
        value: (inout TextBuffer) -> Void
    ) {
        text.append("    <field name=\"")
        text.append(name)
        text.append("\" pos=\"0\" show=\"")
        show(&text)
        text.append("\" showname=\"")
        text.append(title)
        text.append("\" value=\"")
        value(&text)
        text.append("\" size=\"")
        text.append(size)
        text.append("\"/>\n")
    }

    private mutating func appendFrame(_ packet: Dissection, to text: inout TextBuffer) {
        append(Self.frameKeys, packet, title: "Frame", name: "frame", size: packet.frameLength.recorded, to: &text)
    }

    /// Appends a pseudo-protocol made of packet keys. Its fields have no offsets.
    private mutating func append(
        _ keys: [PacketKey],
        _ packet: Dissection,
        title: StaticString,
        name: StaticString,
        size: Int = 0,
        to text: inout TextBuffer
    ) {
        text.append("  <proto name=\"")
        text.append(name)
        text.append("\" showname=\"")
        text.append(title)
        text.append("\" size=\"")
        text.append(size)
        text.append("\" pos=\"0\">\n")
        for key in keys {
            reader.forEachValue(of: .key(key), in: packet) { datum, style in
                text.append("    <field name=\"")
                let name = text.appended { $0.append(key.rawValue) }
                text.append("\" showname=\"")
                text.append(again: name)
                text.append(": ")
                let value = text.appended { $0.appendAttribute { $0.append(datum, style) } }
                text.append("\" size=\"0\" pos=\"0\" show=\"")
                text.append(again: value)
                text.append("\"/>\n")
                return true
            }
        }
        text.append("  </proto>\n")
    }

    private mutating func append(_ tree: FieldTree, _ packet: Dissection, to text: inout TextBuffer) {
        path.removeAll()
        opened.removeAll(keepingCapacity: true)
        // Consecutive nodes are nearly always from the same run.
        var run = (index: Int32.min, offset: 0)
        for index in tree.nodes.indices {
            let node = tree.nodes[index]
            if case .end = node.kind {
                close(to: &text)
                continue
            }
            if node.run != run.index { run = (node.run, packet.offset(ofRun: Int(node.run), in: tree)) }
            let place = ByteRange(start: run.offset + node.range.start, count: node.range.count)
            switch node.kind {
            case .protocol: open(protocol: node.name, at: place, to: &text)
            case .begin(let group): open(group, node.name, at: place, to: &text)
            case .field(let value): append(value, ofNode: index, in: tree, at: place, to: &text)
            case .end: break
            }
        }
    }

    private mutating func open(protocol name: StaticString, at place: ByteRange, to text: inout TextBuffer) {
        opened.append(Scope(isProtocol: true, pathCount: path.count))
        extendPath(by: name)
        text.indent(opened.count)
        text.append("<proto name=\"")
        text.append(name)
        text.append("\" showname=\"")
        text.append(ProtocolTitles.title(of: name))
        text.append(place: place, before: ">\n")
    }

    private mutating func open(
        _ group: FieldGroup,
        _ name: StaticString,
        at place: ByteRange,
        to text: inout TextBuffer
    ) {
        var number: Int?
        var scope = Scope(pathCount: path.count)
        switch group {
        case .element(let index): number = index
        case .list: scope.list = name
        case .structure: break
        }
        opened.append(scope)
        // The elements of a list are nested in the list's own XML element.
        if number == nil { extendPath(by: name) }
        beginField(name, depth: opened.count, hasOwnName: false, to: &text)
        if let number {
            text.append(" [", number)
            text.append("]")
        }
        text.append(place: place, before: " show=\"\" value=\"\">\n")
    }

    private mutating func close(to text: inout TextBuffer) {
        guard let scope = opened.popLast() else { return }
        path.truncate(to: scope.pathCount)
        text.indent(opened.count + 1)
        if scope.isProtocol { text.append("</proto>\n") } else { text.append("</field>\n") }
    }

    private mutating func extendPath(by name: StaticString) {
        if path.count > 0 { path.append(".") }
        path.append(name)
    }

    /// Appends a field's element up to the name in its `showname`. With `hasOwnName`, its name is not yet in the path.
    @inline(always)
    private func beginField(_ name: StaticString, depth: Int, hasOwnName: Bool, to text: inout TextBuffer) {
        @inline(always)
        func write(_ line: inout TextWriter) {
            line.indent(depth)
            line.append("<field name=\"")
            path.withBytes { line.append(phrase: $0) }
            if hasOwnName {
                line.append(".")
                line.append(name: name)
            }
            line.append("\" showname=\"")
            line.append(name: name)
        }
        text.write(atMost: 2 * depth + path.count + 2 * name.utf8CodeUnitCount + TextWriter.markupRoom, write)
    }

    @inline(always)
    private func append(
        _ value: FieldValue,
        ofNode index: Int,
        in tree: FieldTree,
        at place: ByteRange,
        to text: inout TextBuffer
    ) {
        let node = tree.nodes[index]
        // An item of a list of plain values has the list's own name.
        let isItem = opened.last?.list?.isEqual(to: node.name) == true
        beginField(node.name, depth: opened.count + 1, hasOwnName: !isItem, to: &text)
        if node.isTakenApart {
            text.append(": ", place.count)
            text.append(" bytes")
            return text.append(place: place, before: " show=\"\" value=\"\"/>\n")
        }
        if case .unsigned(let number) = value, node.format == FieldTree.FormatNumber.decimal {
            // Most fields are plain numbers, which need no escapes.
            text.append(": ", number)
            text.append(place: place, before: " show=\"")
            text.append(number)
        } else {
            let format = tree.format(ofNode: index)
            text.append(": ")
            text.appendAttribute { $0.append(described: value, format, tree, index) }
            text.append(place: place, before: " show=\"")
            text.appendAttribute { text in
                FieldReader.withDatum(value, format, tree, index) {
                    text.append($0, FieldReader.Style(format: format, width: place.count))
                }
            }
        }
        tree.withBytes(ofNode: index) { run in
            let bytes = UnsafeRawBufferPointer(rebasing: run[node.range.range])
            text.write(atMost: 2 * bytes.count + TextWriter.markupRoom) {
                $0.append("\" value=\"")
                $0.append(hexadecimalOf: bytes)
                $0.append("\"/>\n")
            }
        }
    }
}

extension Dissection {
    /// The offset of a run in the frame, or else in the derived bytes that contain it.
    func offset(ofRun index: Int, in tree: FieldTree) -> Int {
        switch tree.runs[index].origin {
        case .frame, .decrypted, .decompressed, .reassembled: return 0
        case .part(let run, let offset): return self.offset(ofRun: run, in: tree) + offset
        case .datagram: break
        }
        if content.kind == .datagram || content.kind == .segment { return content.payloadOffset ?? 0 }
        return content.rest.start
    }
}

extension TextWriter {
    /// Enough for the constant text that one write adds to an element.
    fileprivate static var markupRoom: Int { 32 }

    @inline(always)
    fileprivate mutating func indent(_ depth: Int) {
        for _ in 0..<depth { append("  ") }
    }
}

extension TextBuffer {
    /// Appends a hexadecimal number without a prefix.
    fileprivate mutating func append(digits number: Int) {
        write(atMost: TextWriter.Limit.number) {
            if number < 0 { $0.append("-") }
            $0.append(hexadecimalDigits: UInt64(number.magnitude))
        }
    }

    @inline(always)
    fileprivate mutating func indent(_ depth: Int) {
        write(atMost: 2 * depth) { $0.indent(depth) }
    }

    /// Closes an attribute, and appends those for the size and the position, followed by `rest`.
    @inline(always)
    fileprivate mutating func append(place: ByteRange, before rest: StaticString) {
        @inline(always)
        func write(_ line: inout TextWriter) {
            line.append("\" size=\"")
            line.append(place.count)
            line.append("\" pos=\"")
            line.append(place.start)
            line.append("\"")
            line.append(rest)
        }
        self.write(atMost: 2 * TextWriter.Limit.number + TextWriter.markupRoom + rest.utf8CodeUnitCount, write)
    }

    /// The range of what `build` appends.
    @inline(always)
    fileprivate mutating func appended(_ build: (inout TextBuffer) -> Void) -> Range<Int> {
        let start = count
        build(&self)
        return start..<count
    }

    /// Appends a copy of a part of the text itself.
    fileprivate mutating func append(again part: Range<Int>) {
        let distance = count - part.lowerBound
        write(atMost: part.count) { $0.append($0.place - distance, part.count) }
    }

    /// Escapes what `build` appends, for an attribute in quotation marks. It must be UTF-8 without control characters.
    @inline(always)
    mutating func appendAttribute(_ build: (inout TextBuffer) -> Void) {
        let part = appended(build)
        var isPlain = true
        withBytes { isPlain = Self.isPlainXML(UnsafeRawBufferPointer(rebasing: $0[part])) }
        if !isPlain { escapeXML(from: part.lowerBound) }
    }

    /// Whether `escapeXML` would certainly change nothing. Without branches, the compiler tests many bytes at once.
    private static func isPlainXML(_ text: UnsafeRawBufferPointer) -> Bool {
        var found: UInt8 = 0
        for byte in text {
            // The quotation mark and the ampersand differ in one bit, and so do the angle brackets.
            found |= byte | 4 == UInt8(ascii: "&") ? 1 : 0
            found |= byte | 2 == UInt8(ascii: ">") ? 1 : 0
            found |= byte == 0xEF ? 1 : 0
        }
        return found == 0
    }

    @inline(never)
    private mutating func escapeXML(from start: Int) {
        let text = Array(bytes[start...])
        truncate(to: start)
        for (index, byte) in text.enumerated() {
            switch byte {
            case UInt8(ascii: "&"): append("&amp;")
            case UInt8(ascii: "<"): append("&lt;")
            case UInt8(ascii: ">"): append("&gt;")
            case UInt8(ascii: "\""): append("&quot;")
            // XML forbids U+FFFE and U+FFFF (section 2.2 of its specification), so they become U+FFFD.
            case 0xBE, 0xBF:
                let isNoCharacter = index >= 2 && text[index - 2] == 0xEF && text[index - 1] == 0xBF
                append(byte: isNoCharacter ? 0xBD : byte)
            default: append(byte: byte)
            }
        }
    }
}
