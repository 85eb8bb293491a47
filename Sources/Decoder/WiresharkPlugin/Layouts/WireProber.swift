import WireFormat

/// Feeds a layout chosen values instead of bytes, and records its steps. `WireDescriber` shows every optional part
/// once, whereas many such walks reveal what the presence, number and length of the parts depend on (`LayoutLearner`).
struct WireProber: WireVisitor {
    let run: ProbeRun

    var byteOrder: ByteOrder

    init(_ run: ProbeRun) {
        self.run = run
        byteOrder = run.byteOrder
    }

    var offset: Int { run.offset }

    var remaining: Int { run.remaining() }

    static var purpose: VisitPurpose { .read }

    /// The longest array that a layout is given. No layout depends on more elements.
    private static let arrayLimit = 64

    private func order(_ order: ByteOrder) -> FieldOrder { order == .little ? .little : .big }

    mutating func field<T: WireInteger>(
        _ name: StaticString,
        _ value: inout T,
        order: ByteOrder,
        _ format: @autoclosure () -> FieldFormat
    ) throws(WireError) {
        let width = MemoryLayout<T>.size
        let type = T.wireTypeName
        // Messages that differ only in which fields they set are different branches.
        let unset: UInt64 = if case .padding = format() { 1 << 17 } else { 0 }
        run.step(name, 1 | UInt64(width) << 8 | (T.isSigned ? 1 << 16 : 0) | unset) {
            .number(name.description, type: type.description, self.order(order), FieldStyle(format(), width: width))
        }
        let initial = UInt64(truncatingIfNeeded: value) & UInt64(truncatingIfNeeded: T.Magnitude.max)
        value = T(truncatingIfNeeded: run.value(name, initial: initial, width: width, format))
    }

    mutating func field<let count: Int>(
        _ name: StaticString,
        _ value: inout InlineArray<count, UInt8>,
        _ format: @autoclosure () -> FieldFormat
    ) throws(WireError) {
        run.step(name, 3 | UInt64(count) << 8) {
            .bytes(name.description, .constant(count), FieldStyle(format(), width: 1))
        }
        run.offset += count
    }

    mutating func field(
        _ name: StaticString,
        _ value: inout [UInt8],
        count: Int,
        _ format: @autoclosure () -> FieldFormat
    ) throws(WireError) {
        run.bytes(name, count) {
            .repeated(.bytes(name.description, .constant(count), FieldStyle(format(), width: 1)), .constant(1))
        }
        value = [UInt8](repeating: 0, count: max(0, min(count, Self.arrayLimit)))
        run.offset += max(0, min(count, ProbeRun.plenty))
    }

    mutating func terminated(_ name: StaticString, _ value: inout [UInt8], limit: Int) throws(WireError) {
        run.step(name, 4) { .terminated(name.description, limit: limit) }
        value = []
        run.offset += 1
    }

    mutating func payload(_ name: StaticString, _ value: inout ByteRange) throws(WireError) {
        run.step(name, 5) { .payload(name.description) }
        value = ByteRange(start: run.offset, count: ProbeRun.plenty)
        run.isAtEnd = true
    }

    /// Walks a structure whose steps belong to its own layout, but whose values can affect this one.
    private mutating func inside<S: WireStructure>(_ name: StaticString, _ value: inout S) throws(WireError) {
        if run.isWritten { run.path.append(name.description) }
        run.depth += 1
        defer {
            run.depth -= 1
            if run.isWritten { run.path.removeLast() }
        }
        do throws(WireError) {
            try value.visit(&self)
        } catch {
            run.isRefusedInside = true
            throw error
        }
    }

    mutating func structure<S: WireStructure>(_ name: StaticString, _ value: inout S) throws(WireError) {
        let initial = value
        run.step(name, 6) { .structure(name.description, run.layoutID(initial)) }
        try inside(name, &value)
    }

    /// Walks one representative element, and advances by the size of all elements.
    private mutating func element<S: WireStructure>(_ name: StaticString, count: Int) throws(WireError) -> S {
        var element = S()
        let start = run.offset
        try inside(name, &element)
        run.offset = start + (run.offset - start) * max(0, min(count, 1 << 20))
        return element
    }

    mutating func list<S: WireStructure>(_ name: StaticString, _ elements: inout [S], count: Int) throws(WireError) {
        run.step(name, 7, [count]) { .list(name.description, run.layoutID(S()), .constant(count)) }
        let element: S = try element(name, count: count)
        elements = Array(repeating: element, count: max(0, min(count, Self.arrayLimit)))
    }

    mutating func list<let count: Int, S: WireStructure>(
        _ name: StaticString,
        _ elements: inout InlineArray<count, S>
    ) throws(WireError) {
        let initial = elements[0]
        run.step(name, 8, [count]) { .list(name.description, run.layoutID(initial), .constant(count)) }
        guard count > 0 else { return }
        // Only the first element is walked, because the others cannot decide anything that it does not.
        let start = run.offset
        try inside(name, &elements[0])
        for index in elements.indices.dropFirst() { elements[index] = elements[0] }
        run.offset = start + (run.offset - start) * count
    }

    mutating func list<S: WireStructure>(_ name: StaticString, _ elements: inout [S]) throws(WireError) {
        run.step(name, 9) { .list(name.description, run.layoutID(S()), nil) }
        elements = [try element(name, count: 1)]
        run.isAtEnd = true
    }

    mutating func list<T: WireInteger>(
        _ name: StaticString,
        _ elements: inout [T],
        count: Int,
        _ format: @autoclosure () -> FieldFormat
    ) throws(WireError) {
        let width = MemoryLayout<T>.size
        let type = T.wireTypeName
        let order = order(byteOrder)
        run.step(name, 10 | UInt64(width) << 8, [count]) {
            .numbers(
                name.description,
                type: type.description,
                order,
                .constant(count),
                FieldStyle(format(), width: width)
            )
        }
        let value = T(truncatingIfNeeded: run.value(name, initial: 0, width: width, format))
        elements = Array(repeating: value, count: max(0, min(count, Self.arrayLimit)))
        run.offset += width * (max(0, min(count, 1 << 20)) - 1)
    }
}
