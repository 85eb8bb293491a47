import Captures
import Glibc
import WireFormat

/// One entry of a field tree.
public struct FieldNode: Sendable {
    /// What an entry is.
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

    /// What it is.
    public var kind: Kind
    /// The name of the protocol, field, structure or list.
    public var name: StaticString
    /// Its place, from the start of the bytes that it was read from. A protocol, structure or list has the place of all it holds.
    public var range: ByteRange
    /// Which of the tree's formats a field is shown by.
    var format: Int32 = 0
    /// Which of the tree's runs its place counts in.
    var run: Int32 = 0
    /// Of a beginning: the one around it; -1 when there is none.
    var enclosing: Int32 = -1
    /// Whether its bytes are shown elsewhere, as the fields of what they hold.
    public var isTakenApart = false
}

/// A run of bytes that fields were read from.
public struct ByteRun: Sendable {
    /// Where bytes come from.
    public enum Origin: Sendable, Hashable {
        /// The frame as it was recorded.
        case frame
        /// The payload of a UDP datagram, or of a TCP segment.
        case datagram
        /// What a security envelope held.
        case decrypted
        /// What a compressed packet held.
        case decompressed
        /// A message that was put together from pieces of several packets.
        case reassembled
        /// A part of another run of the tree: which one, and where it begins in it.
        case part(run: Int, offset: Int)
    }

    /// Where the bytes come from.
    public var origin: Origin
    /// Its place among all the bytes of the tree.
    var range: Range<Int>
    /// Where the bytes lay when they were copied; meaningful while the packet is dissected.
    var memory: Range<UInt>
}

/// The entries of a tree, as long as the tree is not filled anew.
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

/// The fields of a packet in wire order, as a flat list in which structures have a begin and an end. It is used again from packet to
/// packet.
///
/// It owns a copy of the bytes that the fields were read from, so that a tree outlives its packet.
public final class FieldTree: FieldSink {
    /// The entries. They are nothing but plain bytes.
    fileprivate private(set) var entries = ReusedList(filler: FieldNode(kind: .end, name: "", range: ByteRange()))
    /// The innermost entry that has begun and not ended; -1 when there is none.
    private var innermost = -1
    /// All bytes that fields were read from, one run behind the other.
    private var bytes = ReusedList<UInt8>(filler: 0)
    /// The runs that fields were read from, in the order in which they were begun.
    public private(set) var runs: [ByteRun] = []
    /// The number of the last one, which every field and every packet asks for; -1 when there is none.
    private var lastRun: Int32 = -1
    /// How fields are shown. A format may be a function or a table, which is counted at every copy; entries name theirs by number.
    private var formats = ReusedList(filler: FieldFormat.decimal)

    /// Whether the list of all fields is kept; without it there are the selected values only.
    private var keepsNodes = true
    /// A line of text says nothing of them.
    public internal(set) var wantsUnusedEntries = true
    /// Which fields are wanted by name; their values are kept apart from the list.
    private var selection: FieldSelection?
    /// The values that were found of them.
    private(set) var selected = SelectedValues(nil)
    /// Whether there is one.
    private var hasSelection = false
    /// What is being read, where it is not copied as a whole.
    private var uncopied = UnsafeRawBufferPointer(start: nil, count: 0)

    /// Formats that are nothing but a word, whose numbers are always the same.
    private static let plainFormats: [FieldFormat] = [.decimal, .hexadecimal, .text, .ipAddress, .hardwareAddress, .padding]
    private static let plainFormatCount = 6

    /// The numbers of plain formats.
    enum FormatNumber {
        static let decimal: Int32 = 0
        static let hexadecimal: Int32 = 1
        static let text: Int32 = 2
        static let ipAddress: Int32 = 3
        static let hardwareAddress: Int32 = 4
        static let padding: Int32 = 5
    }

    /// An empty tree.
    public init() {
        for format in Self.plainFormats { formats.append(format) }
    }

    /// The entry at `index`, in place; valid until the tree is filled anew.
    @inline(__always)
    func entry(_ index: Int) -> UnsafePointer<FieldNode> {
        precondition(index >= 0 && index < entries.count)
        return UnsafePointer(entries.base + index)
    }

    /// The first `count` entries, which lie one behind the other; valid until the tree is filled anew.
    @inline(__always)
    func firstEntries(_ count: Int) -> UnsafePointer<FieldNode> {
        precondition(count >= 0 && count <= entries.count)
        return UnsafePointer(entries.base)
    }

    /// The entries.
    @inline(__always)
    public var nodes: FieldNodes { FieldNodes(tree: self) }

    /// Says what is kept of the packets that follow: the list of all fields or not, and those of `selection`.
    func keep(nodes keepsNodes: Bool, _ selection: FieldSelection?) {
        self.keepsNodes = keepsNodes
        hasSelection = selection != nil
        guard selection !== self.selection else { return }
        self.selection = selection
        selected = SelectedValues(selection)
    }

    @inline(__always)
    func removeAll() {
        // Most packets that are shown as a line leave nothing here.
        if hasSelection || entries.count > 0 || lastRun >= 0 { forget() }
    }

    private func forget() {
        selected.removeAll()
        formats.truncate(to: Self.plainFormatCount)
        entries.truncate(to: 0)
        innermost = -1
        bytes.truncate(to: 0)
        // One by one: there is seldom more than one, and removing a range takes longer.
        while runs.popLast() != nil {}
        lastRun = -1
    }

    /// Copies `run` into the tree; the fields that follow are read from it. Bytes of which nothing is said are a part of what is there
    /// already when they lie in it, the datagram when they are the first ones, and otherwise put together from several packets.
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

    /// The innermost run in whose memory `memory` lies.
    private func part(at memory: Range<UInt>) -> ByteRun.Origin? {
        guard !memory.isEmpty else { return nil }
        for index in runs.indices.reversed() where runs[index].memory.contains(memory) {
            return .part(run: index, offset: Int(memory.lowerBound - runs[index].memory.lowerBound))
        }
        return nil
    }

    /// The number of the run that the place of the node at `index` counts in.
    public func runIndex(ofNode index: Int) -> Int { Int(nodes[index].run) }

    /// Calls `body` with the bytes of a run.
    @inline(__always)
    public func withBytes<Result>(ofRun index: Int, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        body(bytes.bytes(runs[index].range))
    }

    /// Calls `body` with all the bytes that the node at `index` and its neighbours were read from: a datagram, or a carried message.
    @inline(__always)
    public func withBytes<Result>(ofNode index: Int, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        withBytes(ofRun: runIndex(ofNode: index), body)
    }

    /// The bytes that the node at `index` was read from, by their place among all bytes of the tree.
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
    private func append(_ kind: FieldNode.Kind, _ name: StaticString, _ range: ByteRange, format: Int32 = 0, enclosing: Int = -1) {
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

    /// What a layout says of a field is known when this is compiled: only its number and its place are handed on.
    @inline(__always)
    public func field(_ name: StaticString, _ value: FieldValue, at range: ByteRange, _ format: FieldFormat) {
        let format = number(of: format)
        switch value {
        case .unsigned(let number): keep(name, number, at: range.start, Shape(width: range.count, isSigned: false, format: format))
        case .signed(let number):
            keep(name, UInt64(bitPattern: number), at: range.start, Shape(width: range.count, isSigned: true, format: format))
        case .bytes(let bytes): keep(name, bytes, at: range, format)
        }
    }

    /// What a number is on the wire, in one word.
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

    /// Whether an entry is all that has to be kept, and there is room for it. Then nothing is called, and no register has to be saved.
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

    /// Keeps a value if it is wanted, and its bytes where they are not kept with all others.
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
        // What is innermost was appended, and entries go all at once.
        let start = entries.base + innermost
        start.pointee.range.count = max(0, offset - start.pointee.range.start)
        innermost = Int(start.pointee.enclosing)
    }

    /// Whether the protocol, structure or list with `number` is selected and there.
    func hasSelected(_ number: Int32) -> Bool { selected.firstPlace(of: number) >= 0 }

    /// Hands every value of the selected field with `number` to `body`, until `body` wants no more.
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
                guard handOver(value, body) else { return }
            }
        }
    }

    private func handOver(_ value: SelectedValues.Value, _ body: (FieldDatum, FieldReader.Style) -> Bool) -> Bool {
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

    /// Marks the last field: what it holds is shown taken apart.
    func takeApartLastField() {
        for index in nodes.indices.reversed() {
            guard case .field = entries.base[index].kind else { continue }
            entries.base[index].isTakenApart = true
            return
        }
    }

    /// Marks the fields called `name` that begin at one of `offsets`, among the packet's first `count` nodes.
    func takeApart(fields name: StaticString, at offsets: Set<Int>, among count: Int) {
        for index in 0..<count where entries.base[index].name.isEqual(to: name) && offsets.contains(entries.base[index].range.start) {
            entries.base[index].isTakenApart = true
        }
    }

    /// The first field called `name` at or behind the node `start`.
    func firstField(_ name: StaticString, from start: Int = 0) -> (value: FieldValue, format: FieldFormat)? {
        for index in nodes[start...].indices {
            if case .field(let value) = nodes[index].kind, nodes[index].name.isEqual(to: name) { return (value, format(ofNode: index)) }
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
        // There is a NUL behind the last letter: an empty name has a first byte too.
        utf8CodeUnitCount == other.utf8CodeUnitCount && utf8Start[0] == other.utf8Start[0]
            && (utf8Start == other.utf8Start || memcmp(utf8Start, other.utf8Start, utf8CodeUnitCount) == 0)
    }
}

extension TextBuffer {
    /// A field's number with its meaning: the label, the names of the flags, or the number.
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
