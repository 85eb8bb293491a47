/// The value of one field, as read.
public enum FieldValue: Sendable {
    case unsigned(UInt64)
    case signed(Int64)
    /// Bytes, by position in the packet.
    case bytes(ByteRange)
}

/// Receives the fields of a message in wire order, each with its place in the packet.
public protocol FieldSink {
    /// A field. `range` is its place in the buffer that is dissected.
    mutating func field(_ name: StaticString, _ value: FieldValue, at range: ByteRange, _ format: FieldFormat)
    /// A structure begins; fields up to the matching `endGroup` are inside it.
    mutating func beginGroup(_ name: StaticString, _ kind: FieldGroup, at offset: Int)
    /// The innermost group ends before `offset`.
    mutating func endGroup(at offset: Int)
    /// Whether the sink may want the field `name` in the current group. Other fields are read but not reported.
    func wantsField(_ name: StaticString) -> Bool
    /// Whether the sink wants the unused entries of fixed-size lists, which can number hundreds.
    var wantsUnusedEntries: Bool { get }
}

extension FieldSink {
    @inlinable
    public func wantsField(_ name: StaticString) -> Bool { true }

    @inlinable
    public var wantsUnusedEntries: Bool { true }
}

public enum FieldGroup: Sendable {
    /// A structure inside a message.
    case structure
    /// A list; its elements are either groups of kind `element` or fields of the list's own name. Without a count it
    /// goes up to the end of the packet.
    case list(count: Int?)
    /// One element of a list of structures.
    case element(index: Int)
}

/// Reads a message and reports every field to a sink.
public struct WireDissector<Sink: FieldSink>: WireVisitor {
    @usableFromInline
    var reader: WireReader

    /// Where the fields go.
    public var sink: Sink

    /// A dissector of `buffer`, from `offset` on.
    @inlinable
    public init(_ buffer: UnsafeRawBufferPointer, offset: Int = 0, byteOrder: ByteOrder = .little, sink: Sink) {
        reader = WireReader(buffer, offset: offset, byteOrder: byteOrder)
        self.sink = sink
    }

    @inlinable
    public static var purpose: VisitPurpose { .read }

    @inlinable
    public var byteOrder: ByteOrder {
        get { reader.byteOrder }
        set { reader.byteOrder = newValue }
    }

    @inlinable
    public var offset: Int { reader.offset }

    @inlinable
    public var remaining: Int { reader.remaining }

    @inlinable
    @inline(__always)
    func range(from start: Int) -> ByteRange {
        ByteRange(start: start, count: reader.offset - start)
    }

    @inlinable
    @inline(__always)
    public mutating func field<T: WireInteger>(
        _ name: StaticString,
        _ value: inout T,
        order: ByteOrder,
        _ format: @autoclosure () -> FieldFormat
    ) throws(WireError) {
        let start = offset
        try reader.field(name, &value, order: order, .decimal)
        guard sink.wantsField(name) else { return }
        sink.field(
            name,
            T.isSigned ? .signed(Int64(value)) : .unsigned(UInt64(value)),
            at: range(from: start),
            format()
        )
    }

    @inlinable
    @inline(__always)
    public mutating func field<let count: Int>(
        _ name: StaticString,
        _ value: inout InlineArray<count, UInt8>,
        _ format: @autoclosure () -> FieldFormat
    ) throws(WireError) {
        let start = offset
        try reader.field(name, &value, .decimal)
        guard sink.wantsField(name) else { return }
        sink.field(name, .bytes(range(from: start)), at: range(from: start), format())
    }

    @inlinable
    public mutating func field(
        _ name: StaticString,
        _ value: inout [UInt8],
        count: Int,
        _ format: @autoclosure () -> FieldFormat
    ) throws(WireError) {
        let start = offset
        try reader.field(name, &value, count: count, .decimal)
        guard sink.wantsField(name) else { return }
        sink.field(name, .bytes(range(from: start)), at: range(from: start), format())
    }

    @inlinable
    public mutating func terminated(_ name: StaticString, _ value: inout [UInt8], limit: Int) throws(WireError) {
        let start = offset
        try reader.terminated(name, &value, limit: limit)
        guard sink.wantsField(name) else { return }
        sink.field(name, .bytes(ByteRange(start: start, count: value.count)), at: range(from: start), .text)
    }

    @inlinable
    @inline(__always)
    public mutating func payload(_ name: StaticString, _ value: inout ByteRange) throws(WireError) {
        try reader.payload(name, &value)
        guard sink.wantsField(name) else { return }
        sink.field(name, .bytes(value), at: value, .decimal)
    }

    @inlinable
    public mutating func structure<S: WireStructure>(_ name: StaticString, _ value: inout S) throws(WireError) {
        sink.beginGroup(name, .structure, at: offset)
        // The group ends even where reading fails, so that what was read keeps its place in the tree.
        defer { sink.endGroup(at: offset) }
        try value.visit(&self)
    }

    @inlinable
    public mutating func list<S: WireStructure>(_ name: StaticString, _ elements: inout [S], count: Int)
        throws(WireError)
    {
        guard count >= 0, count <= remaining else {
            throw WireError(.truncated(needed: count, available: remaining), field: name, offset: offset)
        }
        elements.removeAll(keepingCapacity: true)
        sink.beginGroup(name, .list(count: count), at: offset)
        defer { sink.endGroup(at: offset) }
        for index in 0..<count {
            var element = S()
            sink.beginGroup(name, .element(index: index), at: offset)
            defer { sink.endGroup(at: offset) }
            try element.visit(&self)
            elements.append(element)
        }
    }

    @inlinable
    public mutating func list<let count: Int, S: WireStructure>(
        _ name: StaticString,
        _ elements: inout InlineArray<count, S>
    ) throws(WireError) {
        sink.beginGroup(name, .list(count: count), at: offset)
        defer { sink.endGroup(at: offset) }
        for index in elements.indices {
            sink.beginGroup(name, .element(index: index), at: offset)
            defer { sink.endGroup(at: offset) }
            try elements[index].visit(&self)
        }
    }

    @inlinable
    public mutating func list<S: WireStructure>(_ name: StaticString, _ elements: inout [S]) throws(WireError) {
        elements.removeAll(keepingCapacity: true)
        sink.beginGroup(name, .list(count: nil), at: offset)
        defer { sink.endGroup(at: offset) }
        while remaining > 0 {
            let start = offset
            var element = S()
            sink.beginGroup(name, .element(index: elements.count), at: offset)
            defer { sink.endGroup(at: offset) }
            try element.visit(&self)
            guard offset > start else { throw WireError(.invalidValue(0), field: name, offset: start) }
            elements.append(element)
        }
    }

    @inlinable
    public mutating func list<T: WireInteger>(
        _ name: StaticString,
        _ elements: inout [T],
        count: Int,
        _ format: @autoclosure () -> FieldFormat
    ) throws(WireError) {
        if !sink.wantsUnusedEntries, case .padding = format() {
            return try reader.list(name, &elements, count: count, .padding)
        }
        guard count >= 0, count <= remaining / MemoryLayout<T>.size else {
            throw WireError(.truncated(needed: count, available: remaining), field: name, offset: offset)
        }
        elements.removeAll(keepingCapacity: true)
        sink.beginGroup(name, .list(count: count), at: offset)
        defer { sink.endGroup(at: offset) }
        for _ in 0..<count {
            var element: T = 0
            try field(name, &element, order: byteOrder, format())
            elements.append(element)
        }
    }
}
