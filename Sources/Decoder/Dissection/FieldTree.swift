import Captures
import Glibc
import WireFormat

/// One entry of a field tree.
public struct FieldNode: Sendable {
    public enum Kind: Sendable {
        /// The fields of a protocol begin.
        case `protocol`
        /// A field.
        case field(FieldValue)
        /// A structure, list or element of a list begins.
        case begin(FieldGroup)
        /// The innermost protocol, structure, list or element ends.
        case end
    }

    public var kind: Kind
    /// The name of the protocol, field, structure or list.
    public var name: StaticString
    /// Its byte range, relative to the bytes that it was read from. A protocol, structure or list spans all of its
    /// contents.
    public var range: ByteRange
    /// The index of the field's format in the tree.
    var format: Int32 = 0
    /// The index of the run to which `range` refers.
    var run: Int32 = 0
    /// For a beginning: the index of the enclosing entry, or -1.
    var enclosing: Int32 = -1
    /// Whether its bytes are dissected further, and shown as other fields.
    public var isTakenApart = false
}

/// A run of bytes that fields were read from.
public struct ByteRun: Sendable {
    public enum Origin: Sendable, Hashable {
        /// The frame as it was recorded.
        case frame
        /// The payload of a UDP datagram, or of a TCP segment.
        case datagram
        /// The content of a security envelope.
        case decrypted
        /// The content of a compressed packet.
        case decompressed
        /// A message that was reassembled from several packets.
        case reassembled
        /// A part of another run of the tree, with that run's index and the offset in it.
        case part(run: Int, offset: Int)
    }

    public var origin: Origin
    /// Its range in the tree's byte storage.
    var range: Range<Int>
    /// The original address of the bytes; meaningful only while the packet is being dissected.
    var memory: Range<UInt>
}

/// The entries of a tree, valid until the tree is refilled.
public struct FieldNodes: RandomAccessCollection {
    fileprivate let tree: FieldTree

    @inline(__always)
    public var startIndex: Int { 0 }

    @inline(__always)
    public var endIndex: Int { tree.entries.count }

    @inline(__always)
    public subscript(index: Int) -> FieldNode {
        _read {
            yield tree.entry(index).pointee
        }
    }
}

/// The fields of a packet in wire order, as a flat list in which structures have a begin and an end. It is reused for
/// each packet.
///
/// The tree owns a copy of the bytes that the fields were read from, so it can outlive its packet.
public final class FieldTree: FieldSink {
    /// The entries are trivial values, without references.
    fileprivate private(set) var entries = ReusedList(filler: FieldNode(kind: .end, name: "", range: ByteRange()))
    /// The innermost entry that has begun and not ended; -1 when there is none.
    private var innermost = -1
    /// The concatenated runs of bytes that fields were read from.
    private var bytes = ReusedList<UInt8>(filler: 0)
    /// The runs that fields were read from, in the order in which they were begun.
    public private(set) var runs: [ByteRun] = []
    /// The index of the last run, or -1. Cached, because it is read for every field and packet.
    private var lastRun: Int32 = -1
    /// The display formats. A format may hold a reference-counted function or table, so entries refer to theirs by
    /// index.
    private var formats = ReusedList(filler: FieldFormat.decimal)

    /// Whether all fields are kept. If not, only the selected values are.
    private var keepsNodes = true
    /// The one-line summary does not need them.
    public internal(set) var wantsUnusedEntries = true
    /// The fields requested by name. Their values are stored separately from the entries.
    private var selection: FieldSelection?
    /// The values of the selected fields.
    private(set) var selected = SelectedValues(nil)
    private var hasSelection = false
    /// The bytes being read, if they are not copied as a whole.
    private var uncopied = UnsafeRawBufferPointer(start: nil, count: 0)

    /// The formats without associated values, which have fixed indices.
    private static let plainFormats: [FieldFormat] = [
        .decimal, .hexadecimal, .text, .ipAddress, .hardwareAddress, .padding,
    ]
    private static let plainFormatCount = 6

    /// The indices of the plain formats.
    enum FormatNumber {
        static let decimal: Int32 = 0
        static let hexadecimal: Int32 = 1
        static let text: Int32 = 2
        static let ipAddress: Int32 = 3
        static let hardwareAddress: Int32 = 4
        static let padding: Int32 = 5
    }

    public init() {
        for format in Self.plainFormats { formats.append(format) }
    }

    /// A pointer to the entry at `index`, valid until the tree is refilled.
    @inline(__always)
    func entry(_ index: Int) -> UnsafePointer<FieldNode> {
        precondition(index >= 0 && index < entries.count)
        return UnsafePointer(entries.base + index)
    }

    /// A pointer to the first `count` entries, which are contiguous; valid until the tree is refilled.
    @inline(__always)
    func firstEntries(_ count: Int) -> UnsafePointer<FieldNode> {
        precondition(count >= 0 && count <= entries.count)
        return UnsafePointer(entries.base)
    }

    @inline(__always)
    public var nodes: FieldNodes { FieldNodes(tree: self) }

    /// Sets whether all fields of the following packets are kept, and which are selected by name.
    func keep(nodes keepsNodes: Bool, _ selection: FieldSelection?) {
        self.keepsNodes = keepsNodes
        hasSelection = selection != nil
        guard selection !== self.selection else { return }
        self.selection = selection
        selected = SelectedValues(selection)
    }

    @inline(__always)
    func removeAll() {
        // Most packets leave the tree empty if only their summary is shown.
        if hasSelection || entries.count > 0 || lastRun >= 0 { forget() }
    }

    private func forget() {
        selected.removeAll()
        formats.truncate(to: Self.plainFormatCount)
        entries.truncate(to: 0)
        innermost = -1
        bytes.truncate(to: 0)
        // There is seldom more than one run, so this is faster than removing a range.
        while runs.popLast() != nil {}
        lastRun = -1
    }

    /// Copies `run` into the tree as the source of the following fields. Without an `origin`, the first run is the
    /// datagram, a run within an existing one is a part of it, and any other run is reassembled.
    func beginBytes(_ run: UnsafeRawBufferPointer, _ origin: ByteRun.Origin? = nil) {
        guard keepsNodes else {
            uncopied = run
            return
        }
        let start = UInt(bitPattern: run.baseAddress)
        let memory = start..<start + UInt(run.count)
        let found = origin ?? (runs.isEmpty ? .datagram : part(at: memory) ?? .reassembled)
        runs.append(ByteRun(origin: found, range: bytes.count..<bytes.count + run.count, memory: memory))
        lastRun += 1
        bytes.append(contentsOf: run)
    }

    /// The innermost run that contains `memory`.
    private func part(at memory: Range<UInt>) -> ByteRun.Origin? {
        guard !memory.isEmpty else { return nil }
        for index in runs.indices.reversed() where runs[index].memory.contains(memory) {
            return .part(run: index, offset: Int(memory.lowerBound - runs[index].memory.lowerBound))
        }
        return nil
    }

    /// The index of the run to which the range of the node at `index` refers.
    public func runIndex(ofNode index: Int) -> Int { Int(nodes[index].run) }

    /// Calls `body` with the bytes of a run.
    @inline(__always)
    public func withBytes<Result>(ofRun index: Int, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        body(bytes.bytes(runs[index].range))
    }

    /// Calls `body` with all the bytes that the node at `index` and its neighbours were read from: a datagram, or a
    /// carried message.
    @inline(__always)
    public func withBytes<Result>(ofNode index: Int, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        withBytes(ofRun: runIndex(ofNode: index), body)
    }

    /// The range, in the tree's byte storage, of the run that the node at `index` was read from.
    func run(ofNode index: Int) -> Range<Int> { runs[runIndex(ofNode: index)].range }

    /// How the field at `index` is shown.
    public func format(ofNode index: Int) -> FieldFormat { formats[Int(entry(index).pointee.format)] }

    @inline(__always)
    private func number(of format: FieldFormat) -> Int32 {
        switch format {
        case .decimal: FormatNumber.decimal
        case .hexadecimal: FormatNumber.hexadecimal
        case .text: FormatNumber.text
        case .ipAddress: FormatNumber.ipAddress
        case .hardwareAddress: FormatNumber.hardwareAddress
        case .padding: FormatNumber.padding
        case .labelled, .flags: numberOfNew(format)
        }
    }

    @inline(never)
    private func numberOfNew(_ format: FieldFormat) -> Int32 {
        formats.append(format)
        return Int32(truncatingIfNeeded: formats.count &- 1)
    }

    @inline(__always)
    private func append(
        _ kind: FieldNode.Kind,
        _ name: StaticString,
        _ range: ByteRange,
        format: Int32 = 0,
        enclosing: Int = -1
    ) {
        entries.append(
            FieldNode(
                kind: kind,
                name: name,
                range: range,
                format: format,
                run: lastRun,
                enclosing: Int32(truncatingIfNeeded: enclosing)
            )
        )
    }

    func beginProtocol(_ name: StaticString, at offset: Int) {
        beginGroup(.protocol, name, at: offset)
    }

    func endProtocol(at offset: Int) {
        endGroup(at: offset)
    }

    @inline(__always)
    public func wantsField(_ name: StaticString) -> Bool { keepsNodes || selected.mayWant(name) }

    /// The layout's description of a field is known at compile time, so only the number and its range are passed on.
    @inline(__always)
    public func field(_ name: StaticString, _ value: FieldValue, at range: ByteRange, _ format: FieldFormat) {
        let format = number(of: format)
        switch value {
        case .unsigned(let number):
            keep(name, number, at: range.start, Shape(width: range.count, isSigned: false, format: format))
        case .signed(let number):
            keep(
                name,
                UInt64(bitPattern: number),
                at: range.start,
                Shape(width: range.count, isSigned: true, format: format)
            )
        case .bytes(let bytes): keep(name, bytes, at: range, format)
        }
    }

    /// The wire format of a number, packed into one word.
    private struct Shape {
        private let word: Int64

        @inline(__always)
        init(width: Int, isSigned: Bool, format: Int32) {
            word = Int64(width) << 33 | (isSigned ? 1 << 32 : 0) | Int64(format)
        }

        var width: Int { Int(word >> 33) }
        var isSigned: Bool { word & 1 << 32 != 0 }
        var format: Int32 { Int32(truncatingIfNeeded: word) }

        func value(_ number: UInt64) -> FieldValue { isSigned ? .signed(Int64(bitPattern: number)) : .unsigned(number) }
    }

    /// Whether it suffices to append an entry, and there is room for it. This path makes no call, and saves no
    /// register.
    @inline(__always)
    private var onlyAppends: Bool { keepsNodes && !hasSelection && entries.hasRoom }

    @inline(never)
    private func keep(_ name: StaticString, _ number: UInt64, at start: Int, _ shape: Shape) {
        guard onlyAppends else { return keepAndSelect(name, number, at: start, shape) }
        append(.field(shape.value(number)), name, ByteRange(start: start, count: shape.width), format: shape.format)
    }

    @inline(never)
    private func keepAndSelect(_ name: StaticString, _ number: UInt64, at start: Int, _ shape: Shape) {
        let value = shape.value(number)
        if hasSelection, selected.mayWant(name) { select(value, called: name, width: shape.width, shape.format) }
        if keepsNodes { append(.field(value), name, ByteRange(start: start, count: shape.width), format: shape.format) }
    }

    @inline(never)
    private func keep(_ name: StaticString, _ bytes: ByteRange, at range: ByteRange, _ format: Int32) {
        if hasSelection, selected.mayWant(name) { select(.bytes(bytes), called: name, width: range.count, format) }
        if keepsNodes { append(.field(.bytes(bytes)), name, range, format: format) }
    }

    /// Stores a value if it is selected, along with its bytes unless the tree already has them.
    private func select(_ value: FieldValue, called name: StaticString, width: Int, _ format: Int32) {
        guard let field = selected.field(name) else { return }
        switch value {
        case .unsigned(let number): selected.append(.unsigned(number), as: field, format: format, width: width)
        case .signed(let number): selected.append(.signed(number), as: field, format: format, width: width)
        case .bytes(let range):
            let start: Int
            if keepsNodes {
                start = (runs.last?.range.lowerBound ?? 0) + range.start
            } else {
                start = bytes.count
                bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: uncopied[range.range]))
            }
            selected.append(.bytes(start..<start + range.count), as: field, format: format, width: width)
        }
    }

    @inline(__always)
    public func beginGroup(_ name: StaticString, _ kind: FieldGroup, at offset: Int) {
        beginGroup(.begin(kind), name, at: offset)
    }

    @inline(never)
    private func beginGroup(_ kind: FieldNode.Kind, _ name: StaticString, at offset: Int) {
        if hasSelection {
            if case .begin(.element) = kind { selected.beginElement() } else { selected.begin(name) }
        }
        guard keepsNodes else { return }
        append(kind, name, ByteRange(start: offset, count: 0), enclosing: innermost)
        innermost = entries.count &- 1
    }

    @inline(never)
    public func endGroup(at offset: Int) {
        if hasSelection { selected.end() }
        guard keepsNodes else { return }
        append(.end, "", ByteRange(start: offset, count: 0))
        guard innermost >= 0 else { return }
        // The index is valid, because the innermost entry was appended and entries are only removed all at once.
        let start = entries.base + innermost
        start.pointee.range.count = max(0, offset - start.pointee.range.start)
        innermost = Int(start.pointee.enclosing)
    }

    /// Whether the protocol, structure or list with `number` is selected and present.
    func hasSelected(_ number: Int32) -> Bool { selected.firstPlace(of: number) >= 0 }

    /// The number of the field of each selected value.
    var selectedFields: [Int32] { selected.fields }

    /// Passes each value of the selected field with `number` to `body`, until `body` returns false.
    @inline(__always)
    func forEachSelected(_ number: Int32, _ body: (FieldDatum, FieldReader.Style) -> Bool) {
        var place = selected.firstPlace(of: number)
        while place >= 0 {
            let value = selected[place]
            place = value.next
            // Most numbers are shown as they are.
            if case .unsigned(let number) = value.content, value.format == FormatNumber.decimal {
                guard body(.unsigned(number), FieldReader.Style()) else { return }
            } else {
                guard emitSelected(value, body) else { return }
            }
        }
    }

    private func emitSelected(_ value: SelectedValues.Value, _ body: (FieldDatum, FieldReader.Style) -> Bool) -> Bool {
        let format = formats[Int(value.format)]
        let style = FieldReader.Style(format: format, width: Int(value.width))
        switch value.content {
        case .present: return body(.present, FieldReader.Style())
        case .unsigned(let number): return body(FieldDatum(number, format), style)
        case .signed(let number): return body(.signed(number), style)
        case .bytes(let range):
            return body(FieldDatum(bytes.bytes(range), format), style)
        }
    }

    /// Marks the last field as dissected further.
    func markLastFieldAsDissected() {
        for index in nodes.indices.reversed() {
            guard case .field = entries.base[index].kind else { continue }
            entries.base[index].isTakenApart = true
            return
        }
    }

    /// Marks the fields called `name` that begin at one of `offsets`, among the packet's first `count` nodes.
    func markAsDissected(fields name: StaticString, at offsets: Set<Int>, among count: Int) {
        for index in 0..<count
        where entries.base[index].name.isEqual(to: name) && offsets.contains(entries.base[index].range.start) {
            entries.base[index].isTakenApart = true
        }
    }

    /// The first field called `name` at or after the node `start`.
    func firstField(_ name: StaticString, from start: Int = 0) -> (value: FieldValue, format: FieldFormat)? {
        for index in nodes[start...].indices {
            if case .field(let value) = nodes[index].kind, nodes[index].name.isEqual(to: name) {
                return (value, format(ofNode: index))
            }
        }
        return nil
    }
}

extension FieldTree: HeaderSink {
    public func beginHeader(_ layer: FrameProtocol, at offset: Int) { beginProtocol(layer.name, at: offset) }

    public func endHeader(at offset: Int) { endGroup(at: offset) }
}

extension StaticString {
    @inline(__always)
    package func isEqual(to other: StaticString) -> Bool {
        // The string is NUL-terminated, so even an empty name has a first byte.
        utf8CodeUnitCount == other.utf8CodeUnitCount && utf8Start[0] == other.utf8Start[0]
            && (utf8Start == other.utf8Start || memcmp(utf8Start, other.utf8Start, utf8CodeUnitCount) == 0)
    }
}

extension TextBuffer {
    /// Appends the meaning of a field's number: its label, the names of its flags, or else the number.
    mutating func append(meaningOf number: UInt64, _ format: FieldFormat) {
        switch format {
        case .labelled(let label):
            if let text = label(number) { append(text) } else { append(number) }
        case .flags(let labels):
            var isFirst = true
            var rest = number
            for flag in labels where number & flag.mask == flag.mask && flag.mask != 0 {
                if !isFirst { append(",") }
                isFirst = false
                append(flag.name)
                rest &= ~flag.mask
            }
            if rest != 0 || isFirst {
                if !isFirst { append(",") }
                append(hexadecimal: rest)
            }
        case .hexadecimal: append(hexadecimal: number)
        case .ipAddress: append(IPAddress(ipv4: UInt32(truncatingIfNeeded: number)))
        case .decimal, .text, .hardwareAddress, .padding: append(number)
        }
    }
}
